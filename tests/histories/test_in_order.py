"""The reader for histories that are in order gives what the general one gives, or nothing."""

import json
import random

from pyspec.base.diagnostics import SpecError
from pyspec.histories.linear.history import make_history, read_history
from pyspec.histories.linear.in_order import UnusualHistory, read_in_order
from pyspec.histories.operations import formats
from tests.histories.simulated import Workload, simulate

FIELDS = ["process", "type", "f", "key", "value", "result", "time", "index", "until", "order", "start"]
VALUES = [None, True, 0, 1, 1.0, 7, "", "1", ":ok", "ok", "fail", "info", "invoke", "fault", "nemesis", "READ", [1, 2]]


def make_lines(chance):
    rows = list(simulate(Workload(chance.choice([1, 2, 20]), 3, keys=2, crashing=0.05), seed=chance.randrange(99)))
    rows.insert(chance.randrange(len(rows)), {"process": "nemesis", "type": "info", "f": "start"})
    unit = chance.choice([None, 1, 0.1])
    ties = chance.choice([0, 0.05, 0.7])
    is_indexed, is_paired, is_jepsen = (chance.random() < share for share in (0.3, 0.15, 0.5))
    time = 0
    for index, row in enumerate(rows):
        time += chance.random() >= ties
        row |= {"time": time * unit} if unit else {}
        row |= {"index": index} if is_indexed else {}
        if is_jepsen and "result" in row:
            row["value"] = row.pop("result")
        if is_paired and "key" in row:
            row["value"] = [row.pop("key"), row.get("value")]
    for _ in range(chance.randrange(3)):
        chance.choice(rows)[chance.choice(FIELDS)] = chance.choice(VALUES)
    chance.choice(rows).pop(chance.choice(FIELDS), None)
    return list(map(json.dumps, rows))


def attempt(read):
    try:
        return read()
    except SpecError as refusal:
        return refusal.diagnostics


def test_both_readers_agree(tmp_path):
    path = tmp_path / "history.jsonl"
    quick = 0
    for seed in range(1500):
        path.write_text("\n".join(make_lines(random.Random(seed))))
        rows = list(formats.records(path.read_text(), str(path)))
        assert attempt(lambda: read_history(path)) == attempt(lambda rows=rows: make_history(rows, str(path))), seed
        try:
            read_in_order(rows)
        except UnusualHistory:
            continue
        quick += 1
    assert 200 < quick < 1300
