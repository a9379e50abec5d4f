"""`check --tla FOLDER` and `watch` with TLA+ modules."""

from pathlib import Path

import pytest

from pyspec import run
from pyspec.editor.background.warm import Warm
from tests.tla.commands.conftest import write
from tests.waiting import WAIT_LIMIT

FLIP = "VARIABLE x\nInit == x = TRUE\nNext == x' = ~x\nOn == x"


@pytest.fixture(autouse=True)
def modules(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write("specs/Flip", FLIP)
    write("specs/Library", "One == 1", None)
    Path("specs/setup.cfg").write_text("[metadata]\nname = other\n")


def test_every_module_with_a_configuration_is_checked():
    assert run.check("specs", with_tla=True, engine="python").ok
    write("specs/deep/Wrong", FLIP, "INIT Init NEXT Next INVARIANT On")
    result = run.check("specs", with_tla=True, engine="python", threads=1)
    assert {search.protocol: search.verdict for search in result.searches} == {"Flip": "holds", "Wrong": "violated"}


def test_a_configuration_without_its_module_is_no_pass():
    Path("specs/Flip_large.cfg").write_text("INIT Init NEXT Next INVARIANT On")
    result = run.check("specs", with_tla=True, engine="python")
    assert result.exit_code == 3 and "Flip_large.cfg" in result.text


def test_without_the_option_the_modules_are_named():
    with pytest.raises(run.UsageError, match="--tla"):
        run.check("specs")
    Path("specs/p.pspec").write_text("protocol p\nvar x: bool = false\n")
    result = run.check("specs", engine="python")
    assert result.ok and [claim.claim for claim in result.skipped] == ["specs/Flip.cfg"]


@pytest.mark.processes
def test_the_process_behind_watch_takes_a_module_with_its_configuration():
    Path("on.cfg").write_text("INIT Init NEXT Next INVARIANT On")
    warm = Warm()
    try:
        jobs = [warm.check(run.TlaModel("specs/Flip.tla", config), {"engine": "python"}) for config in (None, "on.cfg")]
        assert [job.answer.result(WAIT_LIMIT)["verdict"] for job in jobs] == ["holds", "violated"]
    finally:
        warm.close()
