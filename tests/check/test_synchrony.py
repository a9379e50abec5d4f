"""Beyond the edge of a model there are more rounds, and the network becomes timely no later than it did."""

import pytest

from pyspec import run

RETRY = """protocol retry
bound GST: int = 1
type Round = 0..GST + 1
var round: Round = 0
var suspects, done: bool = false
def is_early() -> bool: round < GST
fair action finish:
    when not suspects and {may_finish}
    done = true
fair action time_out:
    when not done and not suspects and round + 1 in Round
    {guard}
    suspects = true
fair action next_round:
    when suspects
    suspects = false
    round += 1
liveness ends: eventually done
"""
each_guard = pytest.mark.parametrize(
    "guard",
    [
        "when round < GST or quiescent()",
        "when round >= GST implies quiescent()",
        "when is_early() or quiescent()",
        "if round >= GST:\n        when quiescent()",
    ],
    ids=["or", "implies", "a function", "if"],
)


def check(folder, text):
    path = folder / "retry.pspec"
    path.write_text(text)
    return run.check(path, engine="python", cache=False).to_json()


@each_guard
def test_early_timeouts_do_not_go_on_for_ever(tmp_path, guard):
    report = check(tmp_path, RETRY.format(guard=guard, may_finish="true"))
    assert report["verdict"] == "holds"
    assert report["exit_code"] == 0


@each_guard
def test_more_timely_rounds_cure_a_run_that_had_too_few(tmp_path, guard):
    (violated,) = check(tmp_path, RETRY.format(guard=guard, may_finish="round > 2"))["properties"]
    assert violated["beyond_bounds"] == {"outcome": "cured", "bounds": ["GST"]}


def test_a_later_start_of_synchrony_cures_nothing(tmp_path):
    text = """protocol stuck
bound GST: int = 1
var round: 0..GST + 1 = 0
var done, flag: bool = false
fair action finish:
    when round > GST
    done = true
fair action spin: flag = not flag
fair action time_out:
    when round <= GST and (round < GST or quiescent())
    round += 1
liveness ends: eventually round > 1
"""
    (violated,) = check(tmp_path, text)["properties"]
    assert violated["beyond_bounds"]["outcome"] == "stands"
