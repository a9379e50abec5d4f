"""`new --bare` gives the same protocol, which harmless edits do not fail and harmful ones do."""

import json
from pathlib import Path
from random import Random

import pytest

from pyspec.base.library import find, in_folders, library
from pyspec.lang import load_spec
from pyspec.lang.modules.link import read
from pyspec.lang.queries.lints import lint
from pyspec.lang.text.format import format_text
from tests.library import library_spec


def list_violated(done):
    return {prop["name"] for prop in json.loads(done.out)["properties"] if prop["verdict"] == "violated"}


@pytest.mark.library
@pytest.mark.parametrize("name", [*library(), *in_folders().values()])
def test_a_bare_copy_has_nothing_spare(pyspec_command, name):
    assert pyspec_command(f"new mine --from {name} --bare").code == 0
    copy, original = load_spec("mine.pspec"), library_spec(Path(find(name)) if "/" in name else library()[name])
    assert not (lint(copy) or copy.flaws or copy.scenarios or copy.refines)
    assert not {prop.kind for prop in copy.properties} & {"lemma", "reachable"}
    assert len(copy.models) == min(2, len(original.models))
    assert all(expected.kind == "violated" for model in copy.models for expected in model.expects)
    file = read("mine.pspec")
    assert format_text(file) == file.text
    assert "survives:" not in file.text
    crashing = [
        any(setting.name.endswith("crashes") for model in spec.models for setting in model.settings)
        for spec in (copy, original)
    ]
    assert crashing[0] == crashing[1]


@pytest.mark.library
@pytest.mark.compiler
@pytest.mark.usefixtures("unoptimized")
@pytest.mark.parametrize(
    ("name", "model", "old", "new", "violated"),
    [
        ("paxos", "ci_crashing", "when b > max_ballot", "when b >= max_ballot", None),
        ("paxos", "ci_crashing", "stable max_ballot", "max_ballot", "agreement"),
        ("raft", "ci_crash", "mode = leader\n        votes = {}", "mode = leader", None),
        ("raft", "ci_crash", "if not majority(followers): acknowledge_own(k)", "pass", "committed_is_durable"),
    ],
)
def test_only_a_harmful_edit_fails(pyspec_command, name, model, old, new, violated):
    pyspec_command(f"new mine --from {name} --bare")
    text = Path("mine.pspec").read_text()
    assert old in text
    done = pyspec_command(f"check spec.pspec -m {model} --json", text.replace(old, new))
    assert violated in list_violated(done) if violated else done.code == 0


def make_condition(random: Random, depth: int) -> str:
    if not depth:
        return random.choice(["bug", "not bug", "n < 5", "n % 2 == 0", "(exists i in 0..n: i == 3 or bug)"])
    forms = ["{} and {}", "{} or {} or {}", "not ({})", "({} or {}) and {}", "({} implies {})", "({} if {} else {})"]
    return random.choice(forms).format(*(make_condition(random, random.randrange(depth)) for _ in range(3)))


@pytest.mark.parametrize("seed", range(8))
def test_folding_a_flaw_away_keeps_every_step(pyspec_command, seed):
    random = Random(seed)
    text = "protocol p\nvar n: 0..9 in 0..9\nvar last: 0..999 = 0\ninvariant low: last < 999\nflaw bug violates low\n"
    for at in range(12):
        guard, first, second = (make_condition(random, random.randrange(3)) for _ in range(3))
        text += f"action a{at}:\n    when last == 0\n    when {guard}\n    if {first}:\n        let k = 2\n"
        text += f"        any v in 1..k\n        last = v\n    elif {second}: last = 3\n"
        text += "    else:\n        any w in 1..5\n        last = w\n"
    assert not pyspec_command("new mine --from spec.pspec --bare", text).err
    assert "bug" not in Path("mine.pspec").read_text()
    fired = []
    for file in ("spec.pspec", "mine.pspec"):
        report = json.loads(pyspec_command(f"check {file} --engine python --json").out)
        fired.append({action["name"]: action["fired"] for action in report["actions"] if action["fired"]})
    assert fired[0] == fired[1] != {}


def test_nothing_is_written_if_a_guarantee_needs_a_flaw(pyspec_command):
    text = "protocol p\ninvariant calm: not x\nflaw f violates calm\n    declare:\n        var x: bool = false\n"
    done = pyspec_command("new mine --from spec.pspec --bare", text)
    assert (done.code, "without --bare" in done.err, Path("mine.pspec").exists()) == (2, True, False)
    assert "--bare needs --from" in pyspec_command("new mine --bare").err
