"""After any edit, the stored searches of scenarios give the report that new searches give."""

import pytest

from pyspec import run
from pyspec.run.search import runner

TEXT = """protocol p
const STEP: int = 1
enum Side: left, right
var n: 0..9 = 0
var side: Side = left
def top() -> int: 4
def is_low() -> bool: n < top()
action up(s: Side):
    when is_low()
    n += STEP
    side = s
action reset: n = 0
invariant small: n < 9
scenario climbs:
    up
    ... of up
    when n == 3
scenario overshoots is impossible:
    ... of up
    when n == 5
model ci: limit n < 8
"""
#: Edits that no search of a scenario can see.
HARMLESS = [("protocol p", "# moved\nprotocol p"), ("small: n < 9", "small: n < 2"), ("reset: n = 0", "reset: n = 1")]
DECIDING = [
    ("int = 1", "int = 2"),
    ("left, right", "right, left"),
    ("0..9 = 0", "0..9 = 5"),
    ("0..9", "0..3"),
    ("int: 4", "int: 5"),
    ("n < top", "n <= top"),
    ("side = s", "side = right"),
    ("n == 5", "n == 4"),
    ("limit n < 8", "limit n < 2"),
]


@pytest.fixture
def check(tmp_path, monkeypatch):
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))

    def check_scenarios(text, **options):
        (tmp_path / "p.pspec").write_text(text)
        report = run.check(tmp_path / "p.pspec", engine="python", **options).to_json()
        return (
            [prop for prop in report["properties"] if prop["kind"] == "scenario"],
            report["checked"],
            report["skipped"],
        )

    return check_scenarios


@pytest.mark.parametrize("edit", HARMLESS)
def test_an_edit_elsewhere_needs_no_search(check, monkeypatch, edit):
    check(TEXT)
    fresh = check(TEXT.replace(*edit), cache=False)
    monkeypatch.setattr(runner, "execute", None)
    assert check(TEXT.replace(*edit)) == fresh


@pytest.mark.parametrize("edit", DECIDING)
def test_any_other_edit_is_searched(check, edit):
    before = check(TEXT)
    after = check(TEXT.replace(*edit))
    assert after == check(TEXT.replace(*edit), cache=False)
    assert after[0] != before[0]


def test_a_damaged_search_is_repeated(check, tmp_path):
    before = check(TEXT)
    for path in (tmp_path / "cache" / "verdicts").iterdir():
        path.write_bytes(path.read_bytes()[:-1])
    assert check(TEXT) == before
