"""Guided walks do not pass for lack of time."""

from pyspec.refine.verbs.searches import guided


def test_a_budget_that_ends_before_the_first_walk_is_no_pass() -> None:
    assert guided("crdt_counter", seconds=1e-9).exit_code == 3
