"""`make bench`: five protocols from source file to verdict, against SPIN, stateright and Rumur.

The peers share no code with pyspec, so their counts are also an oracle.
"""

import statistics

import pytest

from tests.bench.protocols.checkers import PEERS, SizedModel, is_installed, run_pyspec

SMALL = (
    SizedModel("paxos", {"Acceptor": 3, "Value": 2, "BALLOTS": 3}, 185_369),
    SizedModel("replicated_set", {"Replica": 3, "Element": 2, "OWN": 2, "TOTAL": 4}, 69_309),
    SizedModel("lock", {"Thread": 4}, 15_920, depth=20_000),
    SizedModel("raft", {"Server": 3, "TERMS": 2, "ENTRIES": 1, "APPENDS": 4}, 13_683),
    SizedModel("broadcast", {"Node": 4, "Value": 1}, 80_912),
)
FULL = (
    SizedModel("paxos", {"Acceptor": 3, "Value": 2, "BALLOTS": 4}, 8_220_065),
    SizedModel("replicated_set", {"Replica": 3, "Element": 3, "OWN": 2, "TOTAL": 6}, 11_112_706),
    SizedModel("lock", {"Thread": 6}, 8_777_632, depth=3_000_000),
    SizedModel("raft", {"Server": 3, "TERMS": 3, "ENTRIES": 2, "APPENDS": 3}, 5_848_321),
    SizedModel("broadcast", {"Node": 4, "Value": 2}, 5_299_925),
)
#: Drawn at random. Do not profile or tune on these: they show what to expect of a new model.
SET_ASIDE = ("raft", "broadcast")
CHECKERS = {"pyspec": run_pyspec, **PEERS}


@pytest.mark.bench
@pytest.mark.parametrize("checker", CHECKERS)
def test_small_sizes_have_equal_counts(checker, tmp_path):
    if checker in PEERS and not is_installed(checker):
        pytest.skip(f"{checker} is not installed")
    assert [CHECKERS[checker](model, tmp_path).states for model in SMALL] == [model.states for model in SMALL]


@pytest.mark.bench
def test_full_sizes(tmp_path, publish):
    if missing := [peer for peer in PEERS if not is_installed(peer)]:
        pytest.skip(f"not installed: {', '.join(missing)}")
    heads = "".join(f"{checker:>12}" for checker in CHECKERS)
    times = [f"{'CPU seconds':22}{'states':>12}{heads}{'speed-up':>10}"]
    peaks = [f"{'peak MB':34}{heads}"]
    gains = []
    for model in FULL:
        costs = [run(model, tmp_path) for run in CHECKERS.values()]
        with (tmp_path / "progress.txt").open("a") as progress:
            print(model.name, costs, file=progress)
        assert {cost.states for cost in costs} == {model.states}
        ours, *theirs = costs
        gains.append(min(cost.seconds for cost in theirs) / ours.seconds)
        name = f"{model.name}, set aside" if model.name in SET_ASIDE else model.name
        seconds = "".join(f"{cost.seconds:12.1f}" for cost in costs)
        times.append(f"{name:22}{model.states:12,}{seconds}{gains[-1]:10.1f}")
        peaks.append(f"{model.name:34}" + "".join(f"{cost.peak / 1e6:12,.0f}" for cost in costs))
    print(*times, f"{'geometric mean':82}{statistics.geometric_mean(gains):10.1f}", "", *peaks, sep="\n")
    publish("Five protocols")
