"""`check --flaw NAME` shows a counterexample for each flaw of the library.

`make check` looks only for the property that a flaw names. This command reports whichever fails first.
"""

import re
from pathlib import Path

import pytest

from pyspec import run
from tests.library import list_protocols

pytestmark = [pytest.mark.compiler, pytest.mark.library]

FLAWS = [
    pytest.param(path, name, id=f"{path.stem}-{name}")
    for path in list_protocols()
    for name in re.findall(r"(?m)^flaw (\w+)", path.read_text(encoding="utf-8"))
]


@pytest.mark.sampled(100)
@pytest.mark.parametrize(("path", "flaw"), FLAWS)
def test_a_flaw_has_a_counterexample(path: Path, flaw: str) -> None:
    done = run.check(path, flaws=flaw, threads=1)
    assert done.exit_code == 1, done.text


@pytest.mark.usefixtures("unoptimized")
@pytest.mark.parametrize(
    ("name", "flaw"),
    [
        pytest.param("pbft_view_change", "forgets_prepared", id="a mapping that lists forged messages"),
        pytest.param("zab_sync", "logs_diff_late", id="a model of its own"),
        pytest.param("paxos", "promise_not_synced", id="settings of its own"),
    ],
)
def test_each_kind_of_flaw_has_one(name: str, flaw: str) -> None:
    assert run.check(name, flaws=flaw, threads=1).exit_code == 1
