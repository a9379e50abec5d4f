"""What a model takes from its base, and what the settings of a flaw see of its model."""

from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.run import check

SPEC = """protocol lamps
sort Lamp
const MAIN: Lamp
var lit: set[Lamp] = {}
action light(l: Lamp): lit += {l}
invariant dark: lit == {}
invariant main_dark: MAIN not in lit
"""
BASE = "model ci:\n    Lamp = {hall, desk}, MAIN = hall\n    expect 4 states\n    expect violated dark\n"


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("", ["states", "dark"]),
        (": MAIN = desk", ["dark"]),
        (": expect violated main_dark", ["main_dark"]),
        (": MAIN = desk  expect 4 states", ["states"]),
    ],
)
def test_expectations_are_inherited_unless_the_model_has_its_own(lines: str, expected: list[str]) -> None:
    model = load_text(f"{SPEC}{BASE}model other from ci{lines}\n").models[1]
    assert [expect.name or expect.kind for expect in model.expects] == expected


@pytest.mark.parametrize(
    ("models", "flaw"),
    [
        (BASE, "in ci with MAIN = desk"),
        (BASE, "with MAIN = desk"),
        (f"{BASE}model big from ci: MAIN = hall", "in big with MAIN = desk"),
        ("model ci: Lamp = 2, MAIN = Lamp1\nmodel big from ci: MAIN = Lamp2", "in ci with MAIN = Lamp2"),
    ],
)
def test_a_flaw_sees_the_elements_of_its_model(models: str, flaw: str) -> None:
    (loaded,) = load_text(f"{SPEC}flaw early violates dark {flaw}\n{models}\n").flaws
    assert [setting.name for setting in loaded.overrides] == ["MAIN"]


def test_a_flaw_cannot_set_a_name_twice() -> None:
    with pytest.raises(SpecError, match="`Lamp` is set twice"):
        load_text(f"{SPEC}flaw early violates dark with Lamp = 1, Lamp = 2\n{BASE}")


@pytest.mark.parametrize(("model", "consts", "code"), [("ci", {}, 0), ("more", {}, 3), ("ci", {"crashes": 1}, 3)])
def test_a_budget_that_every_role_overrides_is_skipped(
    tmp_path: Path, model: str, consts: dict[str, int], code: int
) -> None:
    role = "role Node:\n    lit: bool = false\n    action start: lit = true\n"
    models = "model ci: Node = 1, Node.crashes <= 0\nmodel more from ci: crashes <= 1\n"
    text = f"protocol nodes\n{role}step stays: all n in Node: n.lit implies n.lit'\n{models}"
    (tmp_path / "nodes.pspec").write_text(text)
    result = check(tmp_path / "nodes.pspec", model=model, consts=consts, engine="python")
    assert result.exit_code == code
    assert len(result.scope.skipped) == (code == 3)
