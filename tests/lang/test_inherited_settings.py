"""What a model takes from its base, and what the settings of a flaw see of its model."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text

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


@pytest.mark.parametrize(
    ("lines", "code"), [("Lamp = 1, expect violated dark", "E0502"), ("Lamp = 1, Lamp = 2", "E0508")]
)
def test_no_setting_of_a_flaw_is_dropped(lines: str, code: str) -> None:
    with pytest.raises(SpecError) as raised:
        load_text(f"{SPEC}flaw early violates dark with {lines}\n{BASE}")
    assert raised.value.diagnostics[0].code == code
