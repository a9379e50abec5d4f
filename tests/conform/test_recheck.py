"""`--recheck`: a fault that makes the search accept a wrong log leaves it without a verdict."""

import gc
import inspect
from dataclasses import replace

import pytest

from pyspec import run
from pyspec.conform import Limits, make_mapping
from pyspec.conform.following import plan
from pyspec.conform.log.feed import Feed
from pyspec.conform.recheck import events, order, proposals
from pyspec.conform.verdict import session
from pyspec.model.persistent.machine import FastModel
from tests.conform.walks import write

SPEC = """protocol posts
network set
message Post(number: 0..15)
var last: 0..15 = 0
var coin: 0..2 = 0
action publish(n in 0..15):
    when n != 13
    last = n
    send Post(n)
action read(m in network.Post):
    last = m.number
action bump:
    when last < 9
    last += 1
action toss:
    any side in 1..2
    coin = side
"""
RULES = """
[after]
last = "last?"
coin = "coin?"
[before]
last = "old?"
[[event]]
name = "post"
action = "publish"
with = { n = "n" }
after = { "sent.number" = "sent?" }
[[event]]
name = "read"
action = "read"
with = { "m.number" = "n" }
[[event]]
name = "bump"
steps = ["bump+"]
[[event]]
name = "toss"
action = "toss"
[[event]]
name = "look"
when = { forced = true }
put = { last = "last?" }
send = "Post(last)"
[[event]]
name = "look"
"""


def line(event, **fields):
    return {"event": event, **fields}


FIRST = line("post", n=1)


@pytest.fixture
def validate(tmp_path):
    spec = tmp_path / "posts.pspec"
    spec.write_text(SPEC, encoding="utf-8")

    def validate(*logs, sections="", **options):
        files = [write(tmp_path / f"{at}.jsonl", log) for at, log in enumerate(logs)]
        return make_mapping(spec, sections + RULES).validate(files, **options)

    return validate


def miscompile(old, new):
    """A fault in the code that is generated for the stepper and the rules."""
    load = FastModel.load
    return FastModel, "load", lambda model, source, *rest: load(model, source.replace(old, new), *rest)


def ignore_arguments(writer, action, place, param, form, earlier, original=plan._WayWriter._parameter):
    return original(writer, action, place, param, replace(form, bindings={}), earlier)


def ignore_least(step, state, values, least, most, original=plan.repeated):
    return original(step, state, values, 0, most)


def force_rule(self, line, original=session.Session.event_of):
    return replace(original(self, replace(line, record=line.record | {"forced": True})), line=line)


def invent_message(pool, form, values):
    return [plan.Rec("Post", ("number",), (7,))]


def start_elsewhere(model, original=FastModel.initial):
    return list(model.run("toss")(original(model)[0]))


NO_CONDITIONS = plan, "tests", lambda *_: []
FAULTS = {
    "guard": (miscompile("13", "14"), line("post", n=13), "publish is not enabled"),
    "effect": (miscompile("last + 1", "last - 1"), line("bump", last=0), "`last` does not agree"),
    "before": (NO_CONDITIONS, line("post", n=2, old=5), "`last` does not agree"),
    "after": (NO_CONDITIONS, line("post", n=2, last=5), "`last` does not agree"),
    "sent earlier": (miscompile("state._unsent()", "state"), line("post", n=2, sent=1), "send no Post"),
    "argument": ((plan._WayWriter, "_parameter", ignore_arguments), line("read", n=7), "the argument m"),
    "message": ((plan, "candidates", invent_message), line("read", n=7), "read is not enabled"),
    "count": ((plan, "repeated", ignore_least), line("bump", last=1), "no steps are proposed"),
    "rule": ((session.Session, "event_of", force_rule), line("look", last=5), "`last` does not agree"),
}


def plant(monkeypatch, fault, validate, *logs, **options):
    """Returns the judge's objection to a wrong log that the fault lets pass."""
    assert validate(*logs, **options).verdict == "rejected"
    monkeypatch.setattr(*fault)
    assert validate(*logs, **options).accepted
    result = validate(*logs, recheck=True, **options)
    assert result.verdict == "unknown" and not result.rechecked and not result.scope.checked
    return result.text()


@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_in_a_step(name, validate, monkeypatch):
    fault, wrong, reason = FAULTS[name]
    text = plant(monkeypatch, fault, validate, [FIRST, wrong, FIRST])
    assert "0.jsonl:2: the recheck does not confirm" in text and reason in text


def test_a_wrong_initial_state(validate, monkeypatch):
    fault = FastModel, "initial", start_elsewhere
    assert "initial state" in plant(monkeypatch, fault, validate, [line("look", coin=1)])


def test_a_step_that_may_not_be_silent(validate, monkeypatch):
    def choose_bump(silent, actions):
        return (replace(silent[0], name="bump"),)

    log = [FIRST, line("look", last=2)]
    text = plant(monkeypatch, (session, "there", choose_bump), validate, log, sections='[silent]\nactions = ["toss"]')
    assert "0.jsonl:2:" in text and "none of [silent]" in text


def test_lines_that_are_left_out(validate, monkeypatch):
    read = Feed.line
    fault = Feed, "line", lambda feed, chain, at: None if at else read(feed, chain, at)
    assert "1 of 2 lines" in plant(monkeypatch, fault, validate, [FIRST, line("post", n=13)])


def test_lines_of_one_file_that_are_swapped(validate, monkeypatch):
    read = Feed.line
    fault = Feed, "line", lambda feed, chain, at: read(feed, chain, at ^ 1)
    assert "it is taken after" in plant(monkeypatch, fault, validate, [line("read", n=1), FIRST])


@pytest.mark.parametrize("kind", ['"time"\nslack = 1', '"interval"', '"clock"'])
def test_files_that_are_merged_wrongly(kind, validate, monkeypatch):
    early = line("read", n=1, time=1, start=1, end=2, clock=[1, 0])
    late = line("post", n=1, time=4, start=3, end=4, clock=[1, 1])
    concurrent = line("post", n=1, time=3, start=2, end=4, clock=[0, 1])
    sections = f"[log]\norder = {kind}"
    assert validate([early], [concurrent], sections=sections, recheck=True).rechecked
    make = Feed.__init__
    fault = Feed, "__init__", lambda feed, chains, before: make(feed, chains)
    assert "it is taken after" in plant(monkeypatch, fault, validate, [early], [late], sections=sections)


@pytest.mark.parametrize("end", ['event = "toss"', 'holds = "last == 2"'])
def test_an_end_that_is_not_checked(end, validate, monkeypatch):
    monkeypatch.setattr(session.Session, "_ended", lambda *_: None)
    assert validate([FIRST], sections=f"[end]\n{end}", recheck=True).verdict == "unknown"


@pytest.mark.parametrize(
    ("calls", "reason"),
    [([], "not those of its rule"), ([[]], "0 times"), ([[events.ProposedCall("bump", (), dict)]], "in place of")],
)
def test_a_wrong_proposal_gives_exit_code_3(calls, reason, validate, tmp_path, monkeypatch):
    assert not validate([FIRST]).rechecked
    mapping = tmp_path / "map.toml"
    mapping.write_text(RULES, encoding="utf-8")
    files = tmp_path / "posts.pspec", tmp_path / "0.jsonl"
    passed = run.validate(*files, mapping=mapping, recheck=True)
    assert passed.exit_code == 0 and passed.to_json()["traces"][0]["rechecked"]
    monkeypatch.setattr(proposals.LogRecheck, "_propose", lambda *_: [events.ProposedWay(0, calls)])
    failed = run.validate(*files, mapping=mapping, recheck=True)
    assert failed.exit_code == 3 and reason in failed.traces[0].text()


@pytest.mark.parametrize("limits", [Limits(window=2), Limits(width=1)])
def test_a_choice_that_shows_only_after_several_batches(limits, validate, monkeypatch):
    monkeypatch.setattr(proposals, "BATCH", 2)
    again = line("post", n=1, sent=1)
    log = [line("toss"), again, again, line("bump", last=4), line("look", forced=True, last=9), line("read", n=9)]
    assert validate([*log, line("look", coin=2)], limits=limits, recheck=True).rechecked


def test_a_long_log_needs_no_more_states_or_messages(validate, monkeypatch):
    sizes = []

    def measure(judge, state, last):
        sizes.append(len(state["network.Post"]))
        sizes.append(sum(type(item) is proposals._Traced for item in gc.get_objects()))

    monkeypatch.setattr(proposals, "BATCH", 10)
    monkeypatch.setattr(events.EventJudge, "finish", measure)
    gc.collect()
    log = [line("post", n=n % 13) for n in range(200)]
    assert validate(log, sections="[log]\nkeep = 2", limits=Limits(window=5), recheck=True).rechecked
    messages, states = sizes
    assert messages <= 4 and states < 20


@pytest.mark.parametrize("module", [events, order])
def test_the_judge_imports_neither_the_search_nor_its_stepper(module):
    source = inspect.getsource(module)
    assert "conform.following" not in source and "model.persistent" not in source
