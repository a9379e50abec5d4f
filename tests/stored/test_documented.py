"""What the documentation of 419b15f names is still there, and its programs still run."""

from __future__ import annotations

import doctest
import pkgutil
import re
from pathlib import Path

import pytest

from tests.stored import files

pytestmark = [pytest.mark.compiler, pytest.mark.processes]

ROOT = Path(__file__).resolve().parents[2]
NAMES = """
pyspec.SpecError pyspec.load pyspec.stateful pyspec.base.diagnostics.Diagnostic pyspec.base.diagnostics.SpecError
pyspec.check.ask.Answer pyspec.check.statemodel.Choice pyspec.check.statemodel.NotEnabled
pyspec.check.statemodel.StateModel pyspec.check.walker.Move pyspec.check.walker.Walk pyspec.check.walker.WalkError
pyspec.conform.linear.check_history pyspec.conform.load_mapping pyspec.conform.make_mapping pyspec.draw.Picture
pyspec.draw.message_chart pyspec.draw.protocol_map pyspec.draw.refinement_chain pyspec.draw.state_graph
pyspec.draw.state_machines pyspec.model.errors.EvaluationError pyspec.model.result.CheckResult
pyspec.model.result.PropertyResult pyspec.model.state.State pyspec.model.trace.Step pyspec.model.trace.Trace
pyspec.model.values.Bag pyspec.model.values.Map impl.raft.PROTOCOL impl.runtime.schedule
impl.runtime.simulator.Simulation refinement.harness.mapping.ProtocolMapping
"""


@pytest.mark.parametrize("name", NAMES.split())
def test_the_name_is_still_there(name: str) -> None:
    assert pkgutil.resolve_name(name) is not None


def test_the_page_on_python_still_runs_as_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)
    flags = doctest.IGNORE_EXCEPTION_DETAIL | doctest.ELLIPSIS
    failed, tried = doctest.testfile(str(files.V1 / "python.md"), module_relative=False, optionflags=flags)
    assert tried > 15 and failed == 0


@pytest.mark.parametrize(
    "example", re.findall(r"```python\n(.*?)```", (files.V1 / "examples.md").read_text(), re.DOTALL)
)
def test_the_example_still_runs(example: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "specs").symlink_to(ROOT / "specs")
    monkeypatch.chdir(tmp_path)
    exec(compile(example, "example", "exec"), {})
