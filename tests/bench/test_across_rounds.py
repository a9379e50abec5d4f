"""Six published protocols whose safety needs an argument about quorums across rounds. A language model wrote them."""

from pathlib import Path

import pytest

from pyspec import run

pytestmark = [pytest.mark.bench, pytest.mark.solver]

FOLDER = Path(__file__).parent / "across_rounds"
#: For each protocol, a rule and the bug that replaces it.
BUGS = {
    "ben_or": ("proposers(round, v)) > F: decided", "proposers(round, v)) >= F: decided"),
    "caspaxos": ("when b >= promise and b >= accepted.bal", "when b >= accepted.bal"),
    "matchmaker": ("when all e in log: e.round < r", "when all e in log: e.round != r"),
    "stoppable": (" and not (j < i and d.stops))", ")"),
    "streamlet": ("epoch[b] == epoch_of(parent[b]) + 1 and exists", "exists"),
    "vertical": ("when all_safe(b) or exists v in Value: chosen(b, v)", "when phase[b] != idle"),
}


@pytest.mark.parametrize("name", BUGS)
def test_it_is_proved_in_a_cpu_minute(name):
    result = run.prove(FOLDER / f"{name}_proof.pspec", cache=False, threads=1, max_seconds=60)
    assert result.ok, result.text


@pytest.mark.parametrize("name", BUGS)
def test_it_is_not_proved_with_a_bug(name, tmp_path):
    rule, bug = BUGS[name]
    text = (FOLDER / f"{name}.pspec").read_text()
    assert text.count(rule) == 1
    (tmp_path / f"{name}.pspec").write_text(text.replace(rule, bug))
    proof = (FOLDER / f"{name}_proof.pspec").copy_into(tmp_path)
    result = run.prove(proof, search=False, cache=False, threads=1, max_seconds=15)
    assert result.to_json()["verdict"] in ("refuted", "undecided")
