"""The general representation gives the known results of the modules with which the translation is tested."""

from __future__ import annotations

from pathlib import Path

import pytest

from pyspec.check.options import SearchOptions
from pyspec.model.traces.result import CheckResult
from pyspec.tla.general import checking
from pyspec.tla.model import TlaModel
from tests.tla.translate import test_behaviours as behaviours
from tests.tla.translate import test_dropped_operands as operands
from tests.tla.translate import test_expressions as expressions
from tests.tla.translate.helpers import violated, write
from tests.tla.translate.test_random_expressions import written

GROUPS = [*expressions.HOLDS, "community modules"]


def check(path: Path, keep_going: bool = True) -> CheckResult:
    files = TlaModel(path)
    return checking.check(files, files.read_config(), SearchOptions(keep_going=keep_going), ())[1]


@pytest.mark.parametrize("name", behaviours.MODELS)
def test_behaviours(tmp_path: Path, name: str) -> None:
    model = behaviours.MODELS[name]
    result = check(behaviours.written(tmp_path, model))
    assert (result.error, result.warnings) == (None, ())
    assert bool(violated(result)) == bool(model.violated)
    assert all(any(part.startswith(name) for part in model.violated) for name in violated(result))
    assert model.states in (None, result.distinct)


@pytest.mark.parametrize("name", GROUPS)
def test_formulas_hold_and_their_negations_fail(tmp_path: Path, name: str) -> None:
    path = expressions.group(tmp_path, name)
    result = check(path)
    assert (result.error, result.warnings, violated(result)) == (None, (), [])
    lines = path.read_text().splitlines()
    negated = [line.replace(" == ", " == ~(", 1) + ")" if line.startswith("Line") else line for line in lines]
    path.write_text("\n".join(negated))
    assert len(violated(check(path))) == sum(line.startswith("Line") for line in lines)


@pytest.mark.parametrize("formula", expressions.ERRORS)
def test_an_undefined_value_is_an_error(tmp_path: Path, formula: str) -> None:
    assert check(expressions.model(tmp_path, formula)).error is not None


@pytest.mark.parametrize("seed", [*range(8), *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(8, 200))])
def test_random_expressions(tmp_path: Path, seed: int) -> None:
    result = check(written(tmp_path, seed))
    assert (result.error, result.warnings, violated(result)) == (None, (), [])


def fails(folder: Path, step: str, invariant: str) -> bool:
    result = check(write(folder, f"{operands.MODEL}Next == {step}\nInv == {invariant}", operands.CONFIG))
    assert result.error or result.verdict == "holds"
    return result.error is not None


# TLC refuses to test a number for membership in STRING, so those formulas always fail.
@pytest.mark.parametrize("formula", [formula for formula in operands.FORMULAS if "notin STRING" not in formula])
def test_an_invariant_fails_once_its_operand_has_no_value(tmp_path: Path, formula: str) -> None:
    assert not fails(tmp_path, r"n = 2 /\ Lose", formula)
    assert fails(tmp_path, "Lose", formula)


@pytest.mark.parametrize("action", operands.ACTIONS)
def test_an_action_fails_once_its_operand_has_no_value(tmp_path: Path, action: str) -> None:
    assert not fails(tmp_path, rf"(n = 2 /\ Lose) \/ ({action})", "TRUE")
    assert fails(tmp_path, rf"Lose \/ ({action})", "TRUE")


@pytest.mark.parametrize("formula", operands.UNEVALUATED)
def test_what_tlc_does_not_evaluate_is_no_error(tmp_path: Path, formula: str) -> None:
    assert not fails(tmp_path, "Lose", formula)
