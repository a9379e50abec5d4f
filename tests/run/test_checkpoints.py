"""A checkpoint folder holds the first search of a command; the further ones keep out of it, and say so."""

import pytest

from pyspec import run
from pyspec.native.search import engine

LADDER = """protocol ladder
var x: 0..60 = 0
action up:
    when x < 60
    x += 1
invariant early: x != 1
invariant never: x != 99
"""

pytestmark = [pytest.mark.compiler, pytest.mark.skipif(not engine.available(), reason="there is no C compiler")]


@pytest.mark.usefixtures("toy_claims")
def test_a_property_with_a_budget_does_not_collide_with_the_saved_search(tmp_path):
    (tmp_path / "ladder.pspec").write_text(LADDER.replace("x != 1", "x != 98"))
    asked = {"budgets": {"early": 600}, "engine": "native"}
    assert run.check(tmp_path / "ladder.pspec", checkpoint=tmp_path / "saved", max_states=10, **asked).exit_code == 3
    assert run.check(tmp_path / "ladder.pspec", resume=tmp_path / "saved", **asked).ok


@pytest.mark.usefixtures("toy_claims")
def test_a_search_beyond_an_expected_violation_says_how_to_save_it(tmp_path):
    (tmp_path / "ladder.pspec").write_text(f"{LADDER}model ci: expect violated early\n")
    asked = {"max_states": 10, "engine": "native", "checkpoint": tmp_path / "saved"}
    result = run.check(tmp_path / "ladder.pspec", **asked)
    assert result.exit_code == 3 and "add --keep-going" in result.text
    assert run.check(tmp_path / "ladder.pspec", keep_going=True, **asked).exit_code == 3
    assert run.check(tmp_path / "ladder.pspec", keep_going=True, resume=tmp_path / "saved").ok
