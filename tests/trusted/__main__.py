"""Plants a seeded sample of one-line faults in the code on which a pass rests, and lists which the tests catch."""

import argparse
import sys
import tempfile
from collections import Counter
from itertools import zip_longest
from pathlib import Path
from random import Random

import pytest

from pyspec.refine.strategies.mutants import Change
from tests.trusted.areas import AREAS
from tests.trusted.c_code import RuntimeFile
from tests.trusted.measuring import MutantRunner, Source
from tests.trusted.patching import LoadedModule

#: Tests of `.ci/run`. Another process would not have the mutant.
MARKS = "not slow and not solver and not processes and not library"
#: pyspec is a plugin too, and is imported before pytest could rewrite its assertions.
PYTEST_OPTIONS = ("-q", "-p", "no:cacheprovider", "--assert=plain")


def open_source(path: Path) -> Source:
    return LoadedModule(path) if path.suffix == ".py" else RuntimeFile(path)


def shuffle_mutants(modules: list[Source], seed: str) -> list[Change]:
    mutants = list({mutant.source: mutant for module in modules for mutant in module.list_mutants()}.values())
    Random(seed).shuffle(mutants)
    return mutants


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.trusted", description=__doc__)
    parser.add_argument("--area", action="append", choices=AREAS, help="default: all")
    parser.add_argument("--seed", default="0")
    parser.add_argument("--count", type=int, default=300)
    parser.add_argument("--seconds", type=float, default=60, help="CPU time of the tests for one mutant")
    parser.add_argument("--least", type=int, default=0, help="fail if a smaller percentage is caught")
    parser.add_argument("--line", action="append", help="only the mutants whose FILE:LINE ends so")
    parser.add_argument("--folder", type=Path, help="keeps the tests' profiles and compiled models for the next run")
    options = parser.parse_args()

    areas = [AREAS[name] for name in options.area or AREAS]
    modules = {area: [open_source(path) for path in area.list_sources()] for area in areas}
    by_area = [shuffle_mutants(modules[area], options.seed) for area in areas]
    # The areas take turns, or the two largest would get most of the sample.
    mutants = [mutant for turn in zip_longest(*by_area) for mutant in turn if mutant]
    sample = mutants[: options.count]
    if options.line:
        sample = [mutant for mutant in sample if f"{mutant.file}:{mutant.line}".endswith(tuple(options.line))]
    tests = {module: area.list_tests() for area in areas for module in modules[area]}
    files = sorted({str(file) for area in areas for file in area.list_tests()})
    marks = MARKS if any(area.needs_compiler for area in areas) else f"{MARKS} and not compiler"
    with tempfile.TemporaryDirectory(prefix="pyspec-mutants-") as temporary:
        folder = Path(options.folder or temporary).resolve()
        folder.mkdir(exist_ok=True)
        runner = MutantRunner(sample, tests, options.seconds, folder)
        if status := pytest.main([*PYTEST_OPTIONS, "-m", marks, *files], plugins=[runner]):
            return status

    fates = Counter(runner.fates)
    caught = fates["killed"] + fates["crashed"]
    print(f"seed {options.seed}: caught {caught} of {fates.total()}, drawn from {len(mutants)}: {dict(fates)}")
    return int(100 * caught < options.least * fates.total())


if __name__ == "__main__":
    sys.exit(main())
