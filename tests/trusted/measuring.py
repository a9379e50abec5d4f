"""A pytest plugin that runs the collected tests against mutants.

The tests run once unchanged, to learn what each executes and costs. Each mutant then gets a forked process with a cache
and a working directory of its own. That runs the tests which reach the changed statement, until one fails.
"""

import faulthandler
import gc
import hashlib
import importlib
import os
import pickle
import resource
import signal
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Literal, NamedTuple

import pytest
from _pytest.runner import runtestprotocol

from pyspec.base.cache import cache_dir
from pyspec.base.processes import ChildDied, call_in_child
from pyspec.lang import load_text
from pyspec.refine.strategies.mutants import Change
from tests.repository import ROOT
from tests.trusted.c_code import RuntimeFile
from tests.trusted.patching import LoadedModule

#: `crashed` is any failure but that of a test's assertion: such a mutant might never give a wrong verdict.
Fate = Literal["killed", "crashed", "survived", "unreached"]
Source = LoadedModule | RuntimeFile
#: Ends a mutant that allocates for ever.
MOST_BYTES = 4 << 30
#: About a function. Hundreds of tests may pass through one, and only a few take the branch that a fault affects.
NEARBY_LINES = 15


class CaseProfile(NamedTuple):
    seconds: float
    executed: dict[Path, frozenset[int]]


class MutantRunner:
    """Tries each mutant with the tests that `tests` has for its file. `seconds` bounds their usual CPU time.

    `folder` keeps the profiles and the compiled models. They are good for as long as the mutated files stay the same.
    """

    def __init__(self, mutants: list[Change], tests: dict[Source, list[Path]], seconds: float, folder: Path) -> None:
        self.fates: list[Fate] = []
        self._mutants = mutants
        self._tests = tests
        self._seconds = seconds
        self._folder = folder
        self._kills: Counter[tuple[str, str]] = Counter()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        if session.testsfailed:
            raise session.Interrupted("the tests cannot be collected")
        modules = {module.path: module for module in self._tests}
        profiles, imported = self._profile(session.items)
        # Each child would otherwise pay for the late imports and the parser's tables.
        for name in imported:
            importlib.import_module(name)
        load_text("protocol warm\n")
        gc.freeze()
        for mutant in self._mutants:
            module = modules[ROOT / mutant.file]
            if not module.can_take(mutant.source, mutant.line):
                continue
            fate, detail = self._judge(mutant, module, {case: profiles[case.nodeid] for case in session.items})
            self.fates.append(fate)
            print(f"{fate} {mutant.file}:{mutant.line} {mutant.what}  [{detail}]", flush=True)
        return True

    def _profile(self, cases: list[pytest.Item]) -> tuple[dict[str, CaseProfile], set[str]]:
        """The profile of each case by its name, and the modules that they import."""
        profiles, imported = {}, set()
        sources = b"".join(module.path.read_bytes() for module in self._tests)
        for file in sorted({case.path for case in cases}):
            own = [case for case in cases if case.path == file]
            key = sources + file.read_bytes() + " ".join(case.nodeid for case in own).encode()
            kept = self._folder / hashlib.sha256(key).hexdigest()
            if not kept.exists():
                kept.write_bytes(pickle.dumps(self._call_apart(partial(_profile_cases, own, list(self._tests)))))
            found, names = pickle.loads(kept.read_bytes())
            profiles.update(found)
            imported.update(names)
        return profiles, imported

    def _judge(self, mutant: Change, module: Source, cases: dict[pytest.Item, CaseProfile]) -> tuple[Fate, str]:
        statement = module.find_statement(mutant.line)
        own = self._tests[module]
        reaching = [case for case in cases if case.path in own and statement in cases[case].executed[module.path]]
        if not reaching:
            return "unreached", "no test"
        reaching = self._order_cases(mutant, {case: cases[case] for case in reaching})
        chosen = {}
        seconds = 0.0
        for case in reaching:
            if seconds < self._seconds:
                chosen[case] = cases[case].seconds
                seconds += cases[case].seconds
        try:
            failure = self._call_apart(partial(_try_mutant, module, mutant, chosen))
        except ChildDied as death:
            return "crashed", str(death)
        if failure is None:
            return "survived", f"{len(chosen)} of {len(reaching)} tests"
        self._kills[mutant.file, failure[1]] += 1
        return failure

    def _order_cases(self, mutant: Change, cases: dict[pytest.Item, CaseProfile]) -> list[pytest.Item]:
        """The cheapest first. Kills in the file move a case forward; others with its statements move it back."""
        alike: Counter[tuple] = Counter()
        alike_nearby: Counter[frozenset[int]] = Counter()
        weights = {}
        file = mutant.file
        for case, profile in sorted(cases.items(), key=lambda entry: entry[1].seconds):
            kind = case.originalname, profile.executed[ROOT / file]
            alike[kind] += 1
            nearby = frozenset(line for line in kind[1] if abs(line - mutant.line) <= NEARBY_LINES)
            alike_nearby[nearby] += 1
            repeats = (alike[kind] * alike_nearby[nearby]) ** 0.5
            weights[case] = profile.seconds * repeats / (1 + 5 * self._kills[file, case.nodeid])
        return sorted(weights, key=weights.get)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo) -> pytest.TestReport | None:
        """Reports a failure by its fate and message. A traceback would take longer than most tests."""
        if call.excinfo is None or call.excinfo.errisinstance(pytest.skip.Exception):
            return None
        is_in_product = Path(call.excinfo.traceback[-1].path).is_relative_to(ROOT / "pyspec")
        fate = "crashed" if is_in_product else "killed"
        return pytest.TestReport(item.nodeid, item.location, {}, "failed", call.excinfo.exconly(), call.when, fate=fate)

    def _call_apart(self, work: Callable):
        """Calls a function in a child. It shares only compiled models: other keys cover the unchanged files on disk."""

        def enter(folder: str):
            os.environ["PYSPEC_CACHE"] = tempfile.mkdtemp(dir=folder)
            (cache_dir() / "native").symlink_to(compiled)
            tempfile.tempdir = folder
            os.chdir(folder)
            faulthandler.disable()
            return work()

        compiled = self._folder / "native"
        compiled.mkdir(exist_ok=True)
        with tempfile.TemporaryDirectory(prefix="pyspec-mutant-", ignore_cleanup_errors=True) as folder:
            return call_in_child(partial(enter, folder), reraise=(Exception,))


def _find_failure(case: pytest.Item) -> pytest.TestReport | None:
    return next((report for report in runtestprotocol(case, log=False) if report.failed), None)


def _count_seconds() -> float:
    """The CPU time of this process and its compilers."""
    spent = os.times()
    return time.process_time() + spent.children_user + spent.children_system


def _profile_cases(cases: list[pytest.Item], modules: list[Source]) -> tuple[dict[str, CaseProfile], list[str]]:
    for module in modules:
        module.record_statements()
    profiles = {}
    for case in cases:
        began = _count_seconds()
        if failure := _find_failure(case):
            raise RuntimeError(f"{case.nodeid} fails without a mutant: {failure.longrepr}")
        executed = {module.path: module.take_executed() for module in modules}
        profiles[case.nodeid] = CaseProfile(_count_seconds() - began, executed)
    return profiles, [name for name in sys.modules if name.startswith("pyspec.")]


def _try_mutant(module: Source, mutant: Change, cases: dict[pytest.Item, float]) -> tuple[Fate, str] | None:
    module.replace_code(mutant.source)
    for case, usual in cases.items():
        _set_limits(case, most_seconds=3 * usual + 5)
        if failure := _find_failure(case):
            return getattr(failure, "fate", "killed"), case.nodeid
    return None


def _set_limits(case: pytest.Item, most_seconds: float) -> None:
    """Ends this process if the case loops, waits or allocates for ever."""
    signal.setitimer(signal.ITIMER_PROF, most_seconds)
    signal.alarm(int(10 * most_seconds))
    # A compiled search reserves addresses for all memory, and bounds its own use of them.
    if sys.platform == "linux":
        most = resource.RLIM_INFINITY if case.get_closest_marker("compiler") else MOST_BYTES
        resource.setrlimit(resource.RLIMIT_AS, (most, resource.RLIM_INFINITY))
