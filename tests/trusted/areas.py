"""The files on which a pass rests, and the tests that should notice a fault in them."""

from pathlib import Path
from typing import NamedTuple

from tests.repository import ROOT


class TrustedArea(NamedTuple):
    """Patterns of names without their endings, below pyspec/ and below tests/."""

    sources: str
    tests: str
    needs_compiler: bool = False
    without: str = ""  # names of sources

    def list_sources(self) -> list[Path]:
        return [path for path in _expand(ROOT / "pyspec", self.sources) if path.stem not in self.without.split()]

    def list_tests(self) -> list[Path]:
        return _expand(ROOT / "tests", self.tests)


def _expand(folder: Path, patterns: str) -> list[Path]:
    found = []
    for pattern in patterns.split():
        files = sorted([*folder.glob(f"{pattern}.py"), *folder.glob(f"{pattern}.[ch]")])
        assert files, f"no file matches {pattern}"
        found += [file for file in files if file.stem != "__init__"]
    return found


_NATIVE_TESTS = (
    "native/test_* test_operator_values test_failures check/test_liveness check/test_temporal cli/test_diff_speed "
    "lang/test_choose_any lang/test_recursion lang/test_refines lang/test_value_forms random_specs/test_agreement "
    "run/test_checkpoints trusted/test_generated_c cli/test_together"
)
#: No exhaustive pass rests on samples or diagrams, and MPI runs in other processes, which would not have the mutant.
#: Covering has an area of its own.
_NOT_MUTATED = "guided guide facts distance walk work classes steps ranks covering cover antichains elements"

AREAS = {
    "symmetry": TrustedArea("model/instances/symmetry check/canonical", "trusted/test_symmetry model/test_instance"),
    "partial_order": TrustedArea(
        "native/reduction/accesses native/reduction/guards native/reduction/transitions native/reduction/visible "
        "native/search/reduced",
        "trusted/test_dependence trusted/test_reduced",
    ),
    "covering": TrustedArea(
        "check/covering/* native/codegen/covering native/runtime/cover native/runtime/antichains "
        "native/runtime/elements check/plan/covering_attempts",
        "check/test_covering check/test_covering_random",
        needs_compiler=True,
    ),
    "polarity": TrustedArea("lang/core/polarity", "trusted/test_polarity lang/test_forging_choice"),
    "forging": TrustedArea(
        "lang/desugar/forging lang/desugar/forging_choice lang/desugar/forged_reads lang/desugar/signatures "
        "lang/desugar/hidden_errors lang/desugar/invariance lang/desugar/silence",
        "trusted/test_forging lang/test_forging_choice lang/test_signed_messages run/test_forging_notes",
    ),
    "chosen_sets": TrustedArea("model/choices/*", "random_specs/test_chosen_sets model/test_chosen_sets"),
    "real_time": TrustedArea(
        "check/realtime/gaps check/realtime/reads check/realtime/covers check/realtime/finer check/plan/between_ticks "
        "lang/desugar/timers",
        "trusted/test_time realtime/test_timed_verdicts realtime/test_real_runs lang/test_timers",
    ),
    "faults": TrustedArea("lang/desugar/faults", "trusted/test_faults lang/test_crashes_across_files"),
    "cache": TrustedArea(
        "run/search/key run/search/cache run/search/sources", "trusted/test_keys cli/test_cache cli/test_sources"
    ),
    "ledger": TrustedArea("check/plan/ledger", "trusted/test_merging check/test_ledger run/test_one_plan"),
    "processes": TrustedArea(
        "lang/desugar/processes/*",
        "trusted/test_joining trusted/test_process_steps processes/test_* lang/test_edits_as_text",
    ),
    "codegen": TrustedArea("native/codegen/*", _NATIVE_TESTS, needs_compiler=True, without=_NOT_MUTATED),
    "runtime": TrustedArea(
        "native/runtime/* native/runtime/common/*", _NATIVE_TESTS, needs_compiler=True, without=_NOT_MUTATED
    ),
}
