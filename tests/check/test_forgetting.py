"""`forget` lines: each condition on a rule, and what a check does if one fails."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from pyspec import SpecError
from pyspec.check import plan, search
from pyspec.check.driver import INTERPRETER
from pyspec.check.forgetting.conditions import ForgetConditions
from pyspec.check.forgetting.same_states import SAME_STATES
from pyspec.check.options import SearchOptions
from pyspec.check.sizing import rule_trials
from pyspec.lang import load_spec, load_text
from pyspec.model.instances.instance import instantiate
from pyspec.model.traces.replay import EngineDisagreement
from pyspec.run import flaws
from pyspec.run.search.runner import Request, run

RULE = "    forget m in network.Beat: m.to.term > m.term\n"
BEATS = f"""protocol beats
bound TERMS: int = 3
message Beat(term: 0..TERMS, urgent: bool) to Node
var alarm: bool = false
role Node:
    stable term: 0..TERMS = 0
    heard: bool = false
    action advance:
        when term < TERMS
        term += 1
        heard = false
    action beat(urgent: bool):
        when term > 0 and not heard
        send Beat(term, urgent) to self
    on Beat(t, urgent):
        when t == term
        heard = true
invariant calm: not alarm
model ci:
    Node = 1
{RULE}"""
GUARD = "when t == term"
FULL_STATES = 148
REDUCED_STATES = 22


def decide(text, **options):
    return plan.decide(instantiate(load_text(text)), SearchOptions(**options), INTERPRETER).result


def declare(lines, text=BEATS):
    return text.replace("model ci", f"{lines}\nmodel ci")


def look(body):
    return declare(f"action look(n: Node):\n    {body}")


def list_dropped(result):
    return [warning for warning in result.warnings if warning.code == "W0803"]


def compare(text, **options):
    """The result with the rules, which must have the verdicts of the one without."""
    result = decide(text, **options)
    full = decide("".join(line for line in text.splitlines(True) if not line.startswith("    forget")), **options)
    assert (result.verdict, result.error, result.idle_actions) == (full.verdict, full.error, full.idle_actions)
    assert [(p.name, p.verdict, p.evidence) for p in result.properties] == [
        (p.name, p.verdict, p.evidence) for p in full.properties
    ]
    assert [w.message for w in result.warnings if w.code != "W0803"] == [w.message for w in full.warnings]
    return result


def test_a_right_rule_leaves_fewer_states_and_an_exhaustive_verdict():
    result = compare(BEATS)
    assert (result.distinct, decide(BEATS.replace(RULE, "")).distinct) == (REDUCED_STATES, FULL_STATES)
    assert result.properties[0].evidence == "exhaustive"
    assert [action.name for action in result.actions] == ["advance", "beat", "on_Beat"]


RIGHT = {
    "a crash": BEATS + "    crashes <= 1",
    "a limit": BEATS + "    limit count(m in network.Beat where m.term == m.to.term) < 2",
    "the same value": BEATS.replace(GUARD, f"term = max(term, t)\n        {GUARD}"),
    "an obsolete answer": BEATS.replace(GUARD, f"send Beat(t, true) to self\n        {GUARD}"),
    "a guard in a branch": BEATS.replace(GUARD, "if t < term: when false"),
    "a count": look("alarm = count(m in network.Beat where m.term == n.term) == 3"),
    "a member": look("alarm = Beat(n.term, true, to = n) in network"),
    "a later guard": look("let mail = network.Beat\n    when mail != {} and n.term == 0\n    alarm = true"),
    "a choice": look("any m in network.Beat\n    when m.term > n.term\n    alarm = true"),
    "a read after a write": look("let t = n.term\n    n.term = 3\n    alarm = Beat(t, true, to = n) in network"),
    "a property": declare("invariant early: all m in network.Beat: m.term <= m.to.term"),
    "a timer": BEATS.replace(
        "    heard: bool", "    timer nap\n    on timeout nap: heard = true\n    heard: bool"
    ).replace("term += 1", "term += 1\n        set nap"),
    "a process": declare("process watch:\n    await exists m in network.Beat: m.term == 3\n    alarm = true"),
    "two rules": BEATS + "    forget m in network.Beat: m.to.term == m.term and m.to.heard",
    "an error of the protocol": look("n.term += 1"),
}
RIGHT["clocks"] = declare("clocks tick", RIGHT["a timer"].replace("timer nap", "timer nap: 2"))


@pytest.mark.parametrize("text", RIGHT.values(), ids=RIGHT)
def test_a_rule_is_used_despite(text):
    result = compare(text)
    assert not list_dropped(result)
    assert len(result.notes) == 1 and "without obsolete messages" in result.notes[0]


def before_guard(statement):
    return BEATS.replace(GUARD, f"{statement}\n        {GUARD}")


OLD = "(exists m in network.Beat: m.term < n.term)"
WRONG = {
    "a crash": (BEATS.replace("stable ", "") + "    crashes <= 1", "after crash, it is no longer true of Beat(term=1"),
    "a change": (BEATS.replace(GUARD, "when t <= term"), "on_Beat may still act on Beat(term=1, to=Node1, ...)"),
    "a change long after": (BEATS.replace(GUARD, "when t in {term, term - 2} and urgent"), "on_Beat may still act"),
    "an assertion": (before_guard("assert t > term - 2"), "on_Beat"),
    "an unused value": (before_guard("let share = 1 // (term - t - 2)"), "on_Beat"),
    "an answer": (before_guard("send Beat(term, true) to self"), "on_Beat"),
    "a loop": (before_guard("for n in Node: alarm = t < n.term"), "on_Beat"),
    "a branch": (before_guard("either: pass\n        or: alarm = t < term"), "on_Beat"),
    "a second message": (BEATS.replace(GUARD, "any m in network.Beat where m.term == t and m.urgent"), "on_Beat"),
    "two together": (look("alarm = count(m in network.Beat where m.term < n.term) == 2"), "look still reads"),
    "a member": (look("if n.term == 3: alarm = Beat(1, true, to = n) in network"), "at line 20"),
    "a universal": (look("alarm = not all m in network.Beat: m.term == n.term"), "look"),
    "a disjunct": (look(f"alarm = alarm or {OLD}"), "look"),
    "a conclusion": (look(f"alarm = not (n.heard implies not {OLD})"), "look"),
    "an alternative": (look(f"alarm = false if n.heard else {OLD}"), "look"),
    "a key": (declare("var marks: map[bool, bool] = {b: false for b in bool}", look(f"marks[{OLD}] = true")), "look"),
    "a sent field": (look(f"send Beat(n.term, {OLD}) to n"), "look"),
    "a fold": (look(f"alarm = fold a = false, k in Node: {OLD}"), "look"),
    "a choice": (look("any m in network.Beat\n    alarm = m.term < n.term"), "look"),
    "an error before a guard": (look("when 1 // (len(network.Beat) - 3) > 5 and n.term < 0"), "look"),
    "a read between writes": (
        look("let t = n.term\n    n.term = 0\n    alarm = len(network.Beat) > 2\n    n.term = t"),
        "look",
    ),
    "a parameter": (declare("action look(t in {m.term for m in network.Beat}): alarm = t == 3"), "look may still act"),
    "a limit": (BEATS + "    limit len(network.Beat) < 3", "a limit still reads"),
    "an idle handler": (BEATS.replace(f"{GUARD}\n        heard = true", "when t < term"), "on_Beat takes only"),
    "an unsent message": (BEATS.replace(GUARD, "when t in {0, term}"), "if that can have been sent"),
    "no value": (BEATS.replace("> m.term", "// m.term > 1"), "its check failed at line 21"),
    "its own messages": (BEATS.replace("> m.term", "> len(network.Beat)"), "it reads network.Beat"),
    "a bag": (BEATS.replace("to Node", "to Node via bag") + "    limit len(network.Beat) < 2", "is a bag"),
    "a capacity": (BEATS + "    capacity network = 3", "exceeds the capacity"),
    "a long handler": (before_guard("\n        ".join(f"let v{at} = t + 1" for at in range(400))), "too deeply"),
    "no range": (BEATS.replace("term: 0..TERMS,", "term: int,"), "give them ranges"),
}


@pytest.mark.parametrize(("text", "reason"), WRONG.values(), ids=WRONG)
def test_a_rule_is_dropped_for(text, reason):
    (warning,) = list_dropped(compare(text, keep_going=True))
    assert reason in warning.message
    assert text.splitlines()[warning.span.line - 1].startswith("    forget")


def test_the_warning_has_a_run_that_sends_the_message():
    (warning,) = list_dropped(decide(WRONG["a change"][0]))
    assert "beat" in warning.hint and "can have been sent" not in warning.message
    assert list_dropped(decide(WRONG["a crash"][0]))[0].hint.endswith("the next step is Node1 crashes")


VOTES = """protocol votes
signed message Vote(round: 1..1) from Voter
message Proof(vote: Vote) from Voter
byzantine role Voter:
    round: 0..2 = 0
    fooled: bool = false
    action vote:
        when round < 2
        round += 1
        if round == 1: send Vote(1)
    on Proof(shown):
        when shown.from == self and round == 2
        fooled = true
invariant wise: all v in Voter: not v.fooled
model ci:
    Voter = 2, byzantine = 1
    forget m in network.Vote: m.from.round > m.round
"""


def test_a_signature_that_a_byzantine_node_can_still_show_is_not_forgotten():
    result = compare(VOTES)
    assert result.verdict == "violated" and list_dropped(result)


def test_the_other_rules_stay():
    result = compare(BEATS + "    forget m in network.Beat: m.urgent")
    assert (len(list_dropped(result)), result.distinct) == (1, REDUCED_STATES)


IGNORING = BEATS.replace(
    f"{GUARD}\n        heard = true", "when t < term or not heard\n        heard = heard or t == term"
)
NEEDY = {
    "an invariant": declare("invariant needy: len(network.Beat) < 3"),
    "a goal": declare("reachable needy: len(network.Beat) == 3"),
    "a step": declare("step needy: network.Beat <= network.Beat'"),
    "a step without effect": declare("step needy: all n in Node: n.heard implies not n.heard'", IGNORING),
    "a premise": declare("invariant needy: all m in network.Beat: m.term < m.to.term implies not alarm"),
    "the premise of a step": declare("step needy: all n in Node: n.heard and n.heard' implies not alarm'", IGNORING),
    "a state beyond a limit": declare("invariant needy: all n in Node: n.term < 2 or network.Beat == {}")
    + "    limit all n in Node: n.term < 2",
    "liveness": declare("liveness needy: eventually alarm"),
    "a terminal": declare("deadlock free\nterminal over: len(network.Beat) < 3", IGNORING),
}


def test_a_standstill_is_found_in_the_full_model():
    text = declare("deadlock free").replace("bound TERMS", "const TERMS")
    assert "U0802" in [warning.code for warning in compare(text, keep_going=True).warnings]


@pytest.mark.parametrize("text", NEEDY.values(), ids=NEEDY)
def test_the_full_search_decides(text):
    result = compare(text, keep_going=True)
    assert not list_dropped(result) and result.distinct <= REDUCED_STATES
    assert any(f"the full search is needed for {result.properties[1].name}" in note for note in result.notes)


def test_a_premise_that_needs_a_change_is_vacuous_without_the_full_search():
    result = compare(declare("step rings: not alarm and alarm' implies all n in Node: n.heard", IGNORING))
    assert any(warning.claim == "rings" for warning in result.warnings) and len(result.notes) == 1


def add_note(text):
    """Declares a message that is always obsolete."""
    return declare("message Note(urgent: bool) to Node", text) + "    forget m in network.Note: true\n"


def test_a_run_that_only_sends_an_obsolete_message_leaves_the_initial_state():
    text = add_note(look("send Note(true) to n")) + "    limit all n in Node: n.term == 0"
    assert compare(text).depth == 1


def interrupt_search(monkeypatch, is_chosen):
    """Lets Ctrl-C stop the searches with some options. Returns what has stopped each search."""
    endings = []
    check_once = search.check

    def check_or_stop(instance, options):
        if is_chosen(options):
            result = replace(check_once(instance, replace(options, max_states=1)), stopped_by="interrupt")
        else:
            result = check_once(instance, options)
        endings.append(result.stopped_by)
        return result

    monkeypatch.setattr(search, "check", check_or_stop)
    return endings


def test_no_search_follows_ctrl_c_while_a_warning_is_explained(monkeypatch):
    endings = interrupt_search(monkeypatch, lambda options: options.max_states)
    with pytest.raises(KeyboardInterrupt):
        decide(WRONG["a change"][0])
    assert endings == [None, "interrupt"]


def test_a_counterexample_has_all_messages_even_beyond_a_default_capacity():
    text = BEATS.replace("= 3", "= 40").replace("when term < TERMS", "when term < 20 and (heard or term == 0)")
    result = decide(declare("invariant young: all n in Node: n.term < 20", text))
    assert len(result.properties[1].trace.states()[-1].values()["network.Beat"]) == 19


def test_a_rule_that_names_a_node_ends_the_symmetry():
    text = BEATS.replace("Node = 1", "Node = 2, TERMS = 1")
    assert decide(text).symmetry and not decide(text.replace("> m.term", "> m.term and m.to == Node1")).symmetry


def test_a_view_switches_the_rules_off():
    result = compare(BEATS + "    view (alarm, network.Beat, {n: (n.term, n.heard) for n in Node})")
    assert (result.distinct, result.notes) == (FULL_STATES, ("no message is forgotten with a view",))


def test_a_recheck_compares_the_states(monkeypatch):
    assert [(c.evidence, c.extent) for c in decide(BEATS, recheck=True).compared if c.claim == SAME_STATES] == [
        ("exhaustive", "7 states")
    ]
    monkeypatch.setattr(ForgetConditions, "for_obsolete", lambda *_: None)
    with pytest.raises(EngineDisagreement, match="forgetting changes"):
        decide(BEATS.replace("> m.term", ">= m.term"), recheck=True)


# ---------------------------------------------------------------------------------------------- the language


def test_forget_is_still_a_name():
    text = BEATS.replace("TERMS", "forget").replace("Node = 1", "forget = 3, Node = 4 - forget int in 0..9 check calm,")
    assert decide(text.replace(",\n    forget", ", forget")).distinct == REDUCED_STATES
    assert decide(BEATS.replace("advance", "forget").replace("Beat: ", "Beat:\n        ")).distinct == REDUCED_STATES


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [("network.Beat", "Node", "E0505"), ("network.Beat", "network.Bet", "E0402"), (" > m.term", "", "E0301")],
)
def test_a_malformed_rule_is_an_error(old, new, code):
    with pytest.raises(SpecError, match=code):
        load_text(BEATS.replace(old, new))


def test_rules_add_up():
    assert len(instantiate(load_text(f"{BEATS}model more from ci:\n{RULE}"), "more").forgets) == 2


def test_a_rule_may_name_a_message_of_a_module(tmp_path):
    (tmp_path / "beats.pspec").write_text(BEATS.replace("protocol", "module").partition("model ci")[0])
    own = "model own from ci: forget m in network.b.Beat: m.to.term > m.term"
    (tmp_path / "top.pspec").write_text(f"protocol top\nimport beats as b\nmodel ci: b.Node = 1\n{own}\n")
    instances = (instantiate(load_spec(tmp_path / "top.pspec"), model) for model in ("ci", "own"))
    counts = [plan.decide(instance, SearchOptions(), INTERPRETER).result.distinct for instance in instances]
    assert counts == [FULL_STATES, REDUCED_STATES]


# ---------------------------------------------------------------------------------------------- the command


def check(tmp_path, text, **options):
    path = tmp_path / "beats.pspec"
    path.write_text(text)
    return run(Request(str(path), threads=1, draft=True, **options))


def test_the_cache_tells_rules_apart(tmp_path):
    counts = [check(tmp_path, text)["distinct"] for text in (BEATS, BEATS.replace(RULE, ""), BEATS)]
    assert counts == [REDUCED_STATES, FULL_STATES, REDUCED_STATES]


FLAWED = declare("flaw odd violates calm")
NOTING = (
    "term += 1\n        if odd:\n            any urgent in bool\n            if term == 3: send Note(urgent) to self"
)
FLAWS = {
    "changes only obsolete messages": (add_note(FLAWED.replace("term += 1", NOTING)), False),
    "only ends a rule": (FLAWED.replace(GUARD, f"{GUARD} or (odd and t == 0)"), True),
    "is never met": (FLAWED.replace(GUARD, f"{GUARD} or (odd and t > term)"), True),
}


@pytest.mark.parametrize(("text", "is_idle"), FLAWS.values(), ids=FLAWS)
def test_the_full_model_tells_whether_a_flaw_changes_nothing(tmp_path, text, is_idle):
    report = check(tmp_path, text, flaws=("odd",), engine="python")
    assert [problem["code"] for problem in report["errors"]] == (["E0719"] if is_idle else [])
    result = flaws(tmp_path / "beats.pspec", engine="python").to_json()
    assert result["flaws"][0]["changes_nothing"] == is_idle


def test_both_pinned_counts_are_those_after_forgetting(tmp_path):
    report = check(tmp_path, BEATS.replace("Node = 1", "Node = 2 expect 484 states, 253 symmetric"), engine="python")
    assert [line["met"] for line in report["expectations"]] == [True, True]


def test_a_distributed_search_does_not_compare_those_counts(tmp_path):
    one_rank = SimpleNamespace(rank=0, size=1, allgather=lambda value: [value], alltoall=lambda values: values)
    report = check(tmp_path, f"{BEATS}    expect {REDUCED_STATES} states", ranks=one_rank, engine="native")
    assert (report["distinct"], report["expectations"]) == (FULL_STATES, [])
    assert {"claim": "expect 22 states", "reason": "--mpi forgets no message", "excused": True} in report["skipped"]


THREE = BEATS.replace("Node = 1", "Node = 3")
SAVED = {
    "reduced": (THREE, 500),
    "dropped": (THREE + "    forget m in network.Beat: m.urgent", 500),
    "apart": (declare("step grows: network.Beat <= network.Beat'", BEATS.replace("Node = 1", "Node = 2")), 1000),
}


@pytest.mark.parametrize(("text", "budget"), SAVED.values(), ids=SAVED)
def test_a_saved_search_resumes(tmp_path, text, budget):
    folder = tmp_path / "saved"
    first = check(tmp_path, text, checkpoint=str(folder), max_states=budget)
    assert first["stopped_by"] == "states" and (folder / "checkpoint").exists()
    resumed = check(tmp_path, text, resume=str(folder))
    assert resumed["verdict"] == "holds" and resumed["distinct"] in (253, 2024)
    before, after = ([line for line in report["warnings"] if line["code"] != "U0801"] for report in (first, resumed))
    assert before == after
    assert not list(folder.iterdir())


def test_a_saved_search_does_not_resume_with_another_rule(tmp_path):
    check(tmp_path, THREE, checkpoint=str(tmp_path / "saved"), max_states=500)
    with pytest.raises(SpecError, match="E0908"):
        check(tmp_path, THREE.replace("> m.term", "> m.term + 1"), resume=str(tmp_path / "saved"))


def check_unfinished(tmp_path, text, seconds=100.0):
    """The report of a search without the rule that is said to have taken so long."""
    decide_really = plan.decide

    def decide_slowly(*args, **options):
        result, instance = decide_really(*args, **options)
        return replace(result, seconds=seconds), instance

    text = text.replace(RULE, "").replace("Node = 1", "Node = 2")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(plan, "decide", decide_slowly)
        return check(tmp_path, text, engine="python", max_states=2000)


def propose(tmp_path, text, seconds=100.0):
    report = check_unfinished(tmp_path, text, seconds)
    return [line for line in report["growth"]["suggestions"] if line["kind"] == "forget"]


def test_a_short_search_gets_no_proposal(tmp_path):
    assert not propose(tmp_path, BEATS, seconds=1.0)


@pytest.mark.parametrize(
    ("searched", "limit", "allotted"),
    [(5, None, 0), (10, None, 5), (1000, None, 30), (10, 10, 0), (10, 100, 5), (100, 100, 5), (61, 60, 3)],
)
def test_proposals_get_a_share_of_the_search_and_of_its_time_limit(searched, limit, allotted):
    assert rule_trials.allot_to_rules(searched, limit) == pytest.approx(allotted)


@pytest.mark.parametrize("option", ["whole", "keep_going"], ids=["smaller models", "rules"])
def test_ctrl_c_ends_all_trials_and_keeps_the_report(tmp_path, monkeypatch, option):
    endings = interrupt_search(monkeypatch, lambda options: getattr(options, option))
    report = check_unfinished(tmp_path, BEATS)
    assert endings.index("interrupt") == len(endings) - 1
    assert report["stopped_by"] == "interrupt" and report["distinct"] >= 2000


def test_a_proposed_rule_has_the_gain_that_it_states(tmp_path):
    (proposed,) = propose(tmp_path, BEATS)
    assert proposed["line"] == RULE.strip()
    assert "the whole search then has 253 states" in proposed["why"]


def test_a_proposal_names_the_properties_that_it_cannot_serve(tmp_path):
    proposed = propose(tmp_path, NEEDY["a step"])
    assert [line["line"] for line in proposed] == ["skip needy", RULE.strip()]


def test_a_guess_that_the_search_refutes_is_not_proposed(tmp_path):
    assert not propose(tmp_path, before_guard("let share = 1 // t"))


def test_a_proposal_names_constants_so_that_it_fits_other_sizes(tmp_path):
    (proposed,) = propose(tmp_path, BEATS.replace(GUARD, f"{GUARD} and term < TERMS"))
    assert "m.to.term >= TERMS" in proposed["line"]


def test_a_large_search_that_was_too_short_says_how_to_get_proposals(tmp_path, monkeypatch):
    monkeypatch.setattr(rule_trials, "MANY_STATES", 2000)
    assert [line["line"] for line in propose(tmp_path, BEATS, seconds=1.0)] == ["--max-seconds 60"]
