"""TLC replaces the operators of a module by those of a Java class beside it, so such a module has no verdict here."""

import pytest

from pyspec import run

MAIN = "---- MODULE Main ----\nEXTENDS Rules\nVARIABLE x\nInit == x = 0\nNext == x' = x\nInv == Ok(x)\n====\n"


@pytest.mark.parametrize("module", ["Main", "Rules"])
def test_a_class_that_is_added_after_a_pass_is_refused(module, tmp_path):
    (tmp_path / "Main.tla").write_text(MAIN)
    (tmp_path / "Rules.tla").write_text("---- MODULE Rules ----\nOk(v) == TRUE\n====\n")
    (tmp_path / "Main.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Inv\n\\* pyspec: skip U0801 in Inv")
    assert run.check(tmp_path / "Main.tla", engine="python").ok
    (tmp_path / f"{module}.class").write_bytes(b"\xca\xfe\xba\xbe")
    result = run.check(tmp_path / "Main.tla", engine="python")
    assert result.exit_code == 2
    assert f"{module}.class" in result.text
