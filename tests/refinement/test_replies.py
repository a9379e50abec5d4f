"""Client runs: the front ends' replies pass, and bugs in what clients use are found, shrunk and replayed."""

from functools import cache
from pathlib import Path
from random import Random

import pytest

from impl.raft.embedded import Replicated
from pyspec.base.user_modules import LoadError
from pyspec.refine.checker.scenario import Outcome, run
from pyspec.refine.loading import find, protocols
from pyspec.refine.mapping import ProtocolMapping
from pyspec.refine.strategies import report, screen
from pyspec.refine.strategies.campaign import Campaign, Found
from pyspec.refine.strategies.chaos import random_client_run
from pyspec.refine.strategies.shrink import smaller_scenario
from pyspec.refine.verbs.conclusion import conclude, ignore_progress, publish
from pyspec.runtime.core.packing import pack
from refinement.raft.embedded import build_mapping
from tests.impl.mutants import Mutant, replies
from tests.refinement import runs

pytestmark = pytest.mark.mutants
MUTANTS = {"zab": replies.ZOOKEEPER, "replica_set": replies.MONGODB, "raft": replies.REDIS}
#: Where to start, for the mutants that the first runs miss.
SEEDS = {
    "numbers_by_children": 4,
    "acl_by_data_version": 6,
    "failed_multi_fires": 3,
    "pzxid_stays": 6,
    "never_expires": 4,
    "election_renews_nothing": 5,
    "child_watch_misses_delete": 3,
    "restores_by_czxid": 6,
    "restores_children_by_mzxid": 6,
    "restored_watch_repeats": 3,
    "events_ignore_acl": 14,
    "snapshot_loses_events": 7,
    "old_connection_writes": 6,
    "anyone_reads_acl": 2,
    "half_a_multi": 3,
    "any_password": 3,
    "pings_renew_nothing": 3,
    "local_sync": 7,
    "empty_is_null": 2,
    "index_keeps_keys": 2,
    "no_retry_label": 5,
}


@cache
def with_clients(protocol: str) -> ProtocolMapping:
    mapping = find(protocol).cluster
    return mapping.with_clients(mapping.wire_clients[0].__name__)


def talk(protocol: str, seed: int) -> Outcome:
    return run(with_clients(protocol), random_client_run(with_clients(protocol), Random(seed)))


@pytest.mark.parametrize("protocol", protocols())
def test_correct_replies_pass(protocol: str) -> None:
    outcomes = [talk(protocol, seed) for seed in runs.seeds(12 if protocol in MUTANTS else 3)]
    assert not any(outcome.rejection for outcome in outcomes)
    assert find(protocol).uncovered != ProtocolMapping.uncovered
    if protocol in MUTANTS:
        assert all(any(one.taken[kind.spec] for one in outcomes) for kind in with_clients(protocol).whole_runs)


@pytest.mark.parametrize(
    ("protocol", "mutant"), [pytest.param(name, one, id=one.name) for name, some in MUTANTS.items() for one in some]
)
def test_a_wrong_reply_is_rejected(protocol: str, mutant: Mutant) -> None:
    with mutant.planted():
        rejections = (talk(protocol, seed).rejection for seed in range(SEEDS.get(mutant.name, 0), 60))
        assert next(filter(None, rejections)).kind == "reply"


@pytest.mark.parametrize("protocol", ["zab", "replica_set"])
def test_a_failure_is_short_and_replays(protocol: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    mapping = with_clients(protocol)
    with MUTANTS[protocol][0].planted():
        failed = talk(protocol, 1)
        assert smaller_scenario(mapping, failed, seconds=-1) is failed
        small = smaller_scenario(mapping, failed)
        found = Found("client run", "1", small.rejection, outcome=small, mapping=mapping)
        conclusion = conclude(mapping, report.campaign_data(Campaign(protocol, 0, found=found)), found)
        text = publish(conclusion, None, None, ignore_progress).text
        assert len(small.scenario.calls) <= 8 and len(text.splitlines()) <= 50
        replay = Path(text.partition("replay it with: python ")[2].split()[0]).read_text(encoding="utf-8")
        with pytest.raises(SystemExit, match="the reply differs"):
            exec(replay, {"__name__": "__main__"})
    exec(replay, {"__name__": "__main__"})


def test_a_report_unpacks_data_and_shows_where_long_values_differ() -> None:
    assert screen.make_readable(f"Entry({pack((1, b'GET', bytes(9)))!r})") == "Entry((1, b'GET', <9 bytes>))"
    (line,) = screen.fit([f"log: the specification has {[0] * 200 + [7]}, the implementation {[0] * 200 + [8]}"], 5)
    assert "7]" in line and "8]" in line


JOBS = """protocol jobs
var queue: seq[int] = []
var result: int? = none
action push(job: 1..2):
    queue += [job]
    result = none
action peek: result = none if queue == [] else queue[0]
model ci: limit len(queue) < 3
"""


@pytest.mark.parametrize("end", [0, -1])
def test_the_results_of_a_users_functions_are_checked(end: int, tmp_path: Path) -> None:
    def push(jobs: list[int], job: int) -> None:
        jobs.append(job)

    def peek(jobs: list[int]) -> int | None:
        return jobs[end] if jobs else None

    queue, spec = Replicated([], writes=[push], reads=[peek]), tmp_path / "jobs.pspec"
    spec.write_text(JOBS, encoding="utf-8")
    rejection = runs.simulations(build_mapping(queue, [(push, 1), (push, 2), (peek,)], spec), range(2, 3), 2.0)
    assert rejection.title.startswith("jobs.pspec: peek()") if end else rejection is None
    with pytest.raises(LoadError, match=r"no action that takes the call push\('x'\)"):
        build_mapping(queue, [(push, "x")], spec)
