"""Old messages are dropped only where that cannot make a wrong log pass."""

from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.conform import make_mapping

SPEC = """protocol tickets
type Number = 0..9
network set
message Ticket(number: Number) from Office
role Office:
    action issue(n: Number):
        {guard}
        send Ticket(n)
def issued(n: Number) -> bool: exists m in network.Ticket: m.number == n
invariant few: len(network.Ticket) < 7
model ci: Office = 1
"""
MAPPING = """[log]
keep = 1
node = "node"
[model]
skip = {skipped}
{sections}
[[event]]
name = "issue"
action = "issue"
with = {{ n = "n" }}
"""


def validate(folder: Path, numbers: list[int], guard: str = "pass", sections: str = "", skipped: str = '"few"') -> str:
    spec = folder / "tickets.pspec"
    spec.write_text(SPEC.format(guard=guard), encoding="utf-8")
    session = make_mapping(spec, MAPPING.format(sections=sections, skipped=skipped)).session({"Office": 1})
    for number in numbers:
        session.feed({"event": "issue", "node": "Office1", "n": number})
    return session.finish().verdict


@pytest.mark.parametrize(
    "guard",
    [
        "when not issued(n)",
        "when len(network.Ticket) < 6",
        "if issued(n): when false",
        "assert not issued(n)",
    ],
)
def test_an_action_sees_that_an_old_message_was_sent(guard: str, tmp_path: Path) -> None:
    assert validate(tmp_path, [0, 1, 2, 3, 4, 5], guard) == "accepted"
    assert validate(tmp_path, [0, 1, 2, 3, 4, 5, 0], guard) == "rejected"


@pytest.mark.parametrize("sections", ['[after]\n"few" = true', '[after]\n"issued(0) and issued(6)" = false'])
def test_a_mapping_sees_old_messages(sections: str, tmp_path: Path) -> None:
    assert validate(tmp_path, [0, 1, 2, 3, 4, 5], sections=sections) == "accepted"
    assert validate(tmp_path, [0, 1, 2, 3, 4, 5, 6], sections=sections) == "rejected"


@pytest.mark.parametrize("wanted", ["issued(0)", "len(network.Ticket) == 5"])
def test_a_guard_finds_an_old_message(wanted: str, tmp_path: Path) -> None:
    assert validate(tmp_path, [0, 1, 2, 3, 4, 5], f"when n < 5 or {wanted}") == "accepted"


def test_a_guard_that_misses_a_dropped_message_gives_no_verdict(tmp_path: Path) -> None:
    guard = "when n < 5 or Ticket(0, from = self) in network.Ticket"
    assert validate(tmp_path, [0, 1, 2, 3, 4, 5], guard) == "unknown"


def test_an_invariant_sees_old_messages(tmp_path: Path) -> None:
    assert validate(tmp_path, [0, 1, 2, 3, 4, 5, 6], skipped="[]") == "rejected"


def test_a_condition_at_the_end_sees_old_messages(tmp_path: Path) -> None:
    with pytest.raises(SpecError, match="few is false at its end"):
        validate(tmp_path, [0, 1, 2, 3, 4, 5, 6], sections='[end]\nholds = "few"')
