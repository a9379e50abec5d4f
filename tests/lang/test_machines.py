"""The `machine` declaration: it changes no model, takes no name, and its mistakes have a place."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_spec, load_text

BASE = """protocol p
enum Mode: off, running
var machine: Mode = off
var fault: bool? = none
action by:
    machine = running
    fault = true
"""
MACHINE = """machine fault(by, step: bool where by != step):
    "none": fault == none
    fault: fault
    by: all a in bool:
        a or machine == off
    when: true
        "the rest"
    fault -> by, when by by: "goes"
    fault "none", fault -> by: "fails"
"""


def test_its_words_and_names_collide_with_nothing():
    spec = load_text(BASE + MACHINE + 'machine machine:\n    off -> _: "starts"\n')
    assert spec == load_text(BASE)
    first, second = spec.machines
    assert first.states == ("none", "fault", "by", "when") and first.meanings == {"when": "the rest"}
    assert [(words.is_fault, words.actions) for words in first.words] == [(False, ("by",)), (True, ())]
    assert second.words[0].targets == ("off", "running")


def test_an_importer_does_not_have_it(tmp_path):
    (tmp_path / "p.pspec").write_text(BASE + "machine m in small:\n    a: true\nmodel small\n")
    (tmp_path / "q.pspec").write_text("protocol q\nimport p\n")
    assert load_spec(tmp_path / "q.pspec").machines == ()


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("m:\n    a: 3", "bool"),
        ('m:\n    a: true\n    b: "words"', "`b` has no condition"),
        ('m:\n    a -> b: "words"', "not a variable of an enum type"),
        ('m(b: bool):\n    "words"', "has no states"),
        ('machine:\n    off -> runing: "words"', "no state `runing`"),
        ('machine:\n    _ -> _ by go: "words"', "unknown action `go`"),
        ("m(b: bool where b == fault):\n    a: true", "cannot read the state"),
        ("m in big:\n    a: true", "unknown model"),
        ("m:\n    a: true\nmachine m:\n    a: true", "declared twice"),
        ("m:\n    a: machine' == off", "next state"),
        ("m:\n    a: enabled(by)", "enabled"),
    ],
)
def test_mistakes(text, says):
    with pytest.raises(SpecError, match=says) as wrong:
        load_text(f"{BASE}machine {text}\n")
    assert wrong.value.diagnostics[0].span.line >= 8
