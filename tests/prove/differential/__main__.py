"""Runs the seeds from FIRST on, prints each false proof, and ends with the totals."""

import sys
import tempfile
from collections import Counter
from pathlib import Path

from tests.prove.differential.cases import run

first, count = map(int, sys.argv[1:])
totals: Counter[str] = Counter({"false proofs": 0})
with tempfile.TemporaryDirectory() as folder:
    for seed in range(first, first + count):
        case = run(seed, Path(folder))
        totals.update(case.counts)
        if case.false_proofs:
            totals["false proofs"] += 1
            print(f"seed {seed} proves {', '.join(case.false_proofs)}:\n{case.text}", flush=True)
for what, number in sorted(totals.items()):
    print(f"{number:8,} {what}")
sys.exit(totals["false proofs"] > 0)
