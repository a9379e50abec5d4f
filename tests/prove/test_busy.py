"""An attempt that the clock has ended on a busy machine is made again."""

from types import SimpleNamespace

import pytest

from pyspec.prove.conditions import solve


@pytest.mark.parametrize(
    ("took", "worked", "until", "limits"),
    [
        (6, 2, 100, [6, 18]),
        (6, 2, 10, [6, 4]),
        (6, 6, 100, [6]),
        (3, 1, 100, [6]),
        (6, 2, 0, []),
        (6, 0.375, 200, [6, 96]),
    ],
)
def test_the_limits_of_an_attempt(took, worked, until, limits, monkeypatch):
    wall, processor = iter((0, took)), iter((0, worked))
    monkeypatch.setattr(solve, "time", SimpleNamespace(monotonic=wall.__next__, process_time=processor.__next__))
    assert list(solve._clocks(6, until)) == limits
