"""Takes a model from its source file to a verdict in each model checker, on one thread and without reductions.

What does not depend on the model is built beforehand: the C runtime of pyspec, and the crates that stateright needs.
The peers are told the number of states, so their tables need not grow; pyspec is not.
"""

from __future__ import annotations

import json
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.bench.peers import measured, number_before

MODELS = Path(__file__).parent / "models"


@dataclass(frozen=True)
class SizedModel:
    """A model with its sizes. The peers get the names of the sizes in capitals."""

    name: str
    sizes: dict[str, int]
    states: int
    has_cycles: bool = False  # a depth-first search then gets very deep

    def source(self, suffix: str, constant: str) -> str:
        """The text for a peer. `constant` is the format of a size's declaration."""
        sizes = [constant.format(name.upper(), size) for name, size in self.sizes.items()]
        return "\n".join([*sizes, (MODELS / f"{self.name}.{suffix}").read_text()])


@dataclass(frozen=True)
class SearchCost:
    """What a search without a violation took."""

    states: int
    seconds: float  # of CPU, compiling included
    peak: int  # bytes


def _run(folder: Path, command: str, **environment: str) -> tuple[str, float, int]:
    out, seconds, _, peak = measured(["/bin/sh", "-c", f"cd {shlex.quote(str(folder))} && {command}"], **environment)
    return out, seconds, peak


def run_pyspec(model: SizedModel, folder: Path) -> SearchCost:
    sizes = [f"-c{name}={size}" for name, size in model.sizes.items()]
    options = ["--json", "--no-symmetry", "--threads=1"]
    command = [sys.executable, "-m", "pyspec", "check", str(MODELS / f"{model.name}.pspec"), *sizes, *options]
    with tempfile.TemporaryDirectory(dir=folder) as cache:
        measured([sys.executable, "-c", "from pyspec.native.search.build import *; prepare()"], PYSPEC_CACHE=cache)
        out, seconds, peak = _run(folder, shlex.join(command), PYSPEC_CACHE=cache)
    return SearchCost(json.loads(out)["distinct"], seconds, peak)


def run_spin(model: SizedModel, folder: Path, storage: str = "-DNOCOMP") -> SearchCost:
    shutil.copy(MODELS / "each.pml", folder)
    (folder / "model.pml").write_text(model.source("pml", "#define {} {}"))
    flags = f"-O2 -march=native -w -DSAFETY -DNOREDUCE -DNOBOUNDCHECK -DNOFAIR {storage}"
    _, compiling, _ = _run(folder, f"spin -a model.pml && cc {flags} -o pan pan.c")
    depth = model.states if model.has_cycles else 1000
    out, seconds, peak = _run(folder, f"./pan -E -n -b -m{depth} -w{model.states.bit_length()}")
    assert "errors: 0" in out, out
    return SearchCost(number_before("states, stored", out), compiling + seconds, peak)


def run_stateright(model: SizedModel, folder: Path) -> SearchCost:
    for name in ("Cargo.toml", "checker.rs"):
        shutil.copy2(MODELS / name, folder)
    # Depth first needs half the memory, but copies the path for each state.
    main = f"use protocols::*;\nfn main() {{ check::<State, {str(not model.has_cycles).lower()}>() }}\n"
    (folder / "model.rs").write_text(model.source("rs", "const {}: usize = {};") + main)
    build = "RUSTFLAGS=-Ctarget-cpu=native cargo build --quiet --release --offline --jobs 1 --target-dir target"
    _run(folder, f"{build} --lib")
    _, compiling, _ = _run(folder, build)
    out, seconds, peak = _run(folder, "target/release/model")
    return SearchCost(number_before("states", out), compiling + seconds, peak)


def run_rumur(model: SizedModel, folder: Path, more: str = "") -> SearchCost:
    (folder / "model.m").write_text(model.source("m", "const {}: {};"))
    off = ("deadlock-detection", "symmetry-reduction", "scalarset-schedules", "counterexample-trace", "colour")
    options = " ".join(f"--{option} off" for option in off)
    generate = f"rumur --quiet --threads 1 {options} {more} --set-capacity {64 * model.states} --output model.c model.m"
    _, compiling, _ = _run(folder, f"{generate} && cc -O3 -march=native -fwhole-program -o model model.c -lpthread")
    out, seconds, peak = _run(folder, "./model")
    return SearchCost(number_before("states", out.strip().splitlines()[-1]), compiling + seconds, peak)


PEERS: dict[str, Callable[[SizedModel, Path], SearchCost]] = {
    "SPIN": run_spin,
    "stateright": run_stateright,
    "Rumur": run_rumur,
}


def is_installed(peer: str) -> bool:
    if peer != "stateright":
        return shutil.which(peer.lower()) is not None
    if not shutil.which("cargo"):
        return False
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(MODELS / "Cargo.toml", folder)
        return subprocess.run(["cargo", "fetch", "--quiet", "--offline"], cwd=folder, check=False).returncode == 0
