"""`make bench`: state counts with and without partial-order reduction, in pyspec and in SPIN."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.bench.commands import ran

pytestmark = pytest.mark.bench
MODELS = Path(__file__).with_name("reduction")


def spin(model, folder, *flags):
    shutil.copy(model, folder)
    for command in (["spin", "-a", model.name], ["cc", "-O1", "-w", "-DSAFETY", *flags, "-o", "pan", "pan.c"]):
        subprocess.run(command, cwd=folder, check=True, capture_output=True)
    said = subprocess.check_output(["./pan", "-m5000000"], cwd=folder, text=True)
    assert "errors: 0" in said and "not completed" not in said and "too small" not in said, said
    return int(re.search(r"(\d+) states, stored", said)[1])


def test_reduction(tmp_path, publish):
    print(f"{'states':14}{'pyspec':>12}{'reduced':>10}{'SPIN':>12}{'reduced':>10}")
    for model in sorted(MODELS.glob("*.pml")):
        spec = MODELS.parents[1] / "native/ring.pspec" if model.stem == "ring" else model.with_suffix(".pspec")
        full, reduced = (ran(f"check {spec} {flag}")[0]["distinct"] for flag in ("", "--partial-order"))
        peer = "  SPIN is not installed: skipped"
        if shutil.which("spin") and shutil.which("cc"):
            peer = f"{spin(model, tmp_path, '-DNOREDUCE'):12,}{spin(model, tmp_path):10,}"
        print(f"{model.stem:14}{full:12,}{reduced:10,}{peer}")
    publish("Partial-order reduction")
