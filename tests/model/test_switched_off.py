"""An action that a constant or a flaw disables still fails where it would before its guard."""

from pathlib import Path

import pytest

from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.run import check


def write(folder: Path, action: str, switch: str = "const ON: bool = false") -> Path:
    path = folder / "off.pspec"
    path.write_text(
        f"protocol off\n{switch}\nvar x: 0..1 = 0\n{action}\n    when ON\n    x = 1\ninvariant low: x == 0\n"
    )
    return path


@pytest.mark.parametrize("switch", ["const ON: bool = false", "flaw ON violates low"])
@pytest.mark.parametrize("action", ["action a:\n    assert x == 1", "action a:\n    x = x + 2"])
def test_a_failure_before_the_guard_is_found(tmp_path: Path, action: str, switch: str) -> None:
    assert check(write(tmp_path, action, switch), engine="python").exit_code == 1


@pytest.mark.compiler
@pytest.mark.parametrize("engine", ["python", "auto"])
def test_a_kept_action_is_not_expected_to_fire(tmp_path: Path, engine: str) -> None:
    path = write(tmp_path, "action stay: x = 0\naction a:\n    assert x == 0")
    assert check(path, engine=engine, strict=True).exit_code == 0


def test_an_action_without_a_statement_that_can_fail_is_removed(tmp_path: Path) -> None:
    assert not instantiate(load_spec(write(tmp_path, "action a(k in 0..1 // x):"))).spec.actions
