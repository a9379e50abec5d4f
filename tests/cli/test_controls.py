"""The control search without a flaw checks every property, whichever the flaw violates."""

from typing import Any

import pytest

pytestmark = pytest.mark.compiler

SPEC = """protocol p
const MOST: int = 3
var x: 0..9 = 0
flaw hurts violates small in for_flaws
flaw doubles violates even in for_flaws
    "Both are judged in one search."
action up:
    when x < MOST or hurts
    when x < 9
    x += 1
    if doubles: x = 7
invariant small: x <= 5
invariant even: x != 7 or hurts
invariant tidy: x <= 4
model ci: MOST = 3
model for_flaws: MOST = 5
"""


def flaws(call: Any, text: str, arguments: str = "flaws spec.pspec --json") -> Any:
    done = call(arguments, text)
    found = done.json["flaws"]
    return {f["name"]: f for f in (found[0]["flaws"] if "results" in done.json else found)}


def test_any_property_counts_where_flaws_are_searched(pyspec_command: Any) -> None:
    """Also one that no flaw violates, in a model that only flaws name, and within bounds that only a flaw has."""
    clean = SPEC.replace("x <= 4", "x <= 5")
    assert [f["verdict"] for f in flaws(pyspec_command, clean).values()] == ["caught", "caught"]
    for text in (SPEC, SPEC.replace("in for_flaws", "with MOST = 5")):
        for arguments in ("flaws spec.pspec --json", "check --flaws -m ci* spec.pspec --json"):
            found = flaws(pyspec_command, text, arguments)
            assert [f["verdict"] for f in found.values()] == ["not clean", "not clean"]
            assert found["hurts"]["clean"]["violated"] == ["tidy"]


def test_named_only_leaves_out_what_no_flaw_names(pyspec_command: Any) -> None:
    for arguments in ("flaws --named-only spec.pspec --json", "check --flaws --named-only spec.pspec --json"):
        assert {f["verdict"] for f in flaws(pyspec_command, SPEC, arguments).values()} == {"caught"}
        assert flaws(pyspec_command, SPEC)["hurts"]["verdict"] == "not clean"
        broken = flaws(pyspec_command, SPEC.replace("MOST = 5", "MOST = 6"), arguments)
        assert (broken["hurts"]["verdict"], broken["hurts"]["clean"]["violated"]) == ("not clean", ["small"])
    assert "needs --flaws" in pyspec_command("check --named-only spec.pspec", SPEC).err
