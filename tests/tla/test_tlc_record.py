"""The record of TLC's answers stands in for TLC only on the same input, and is checked where TLC is present."""

from dataclasses import replace

import pytest

from tests.tla import tlc_record
from tests.tla.tlc import TlcResult
from tests.tla.tlc_record import ask_tlc

HOLDS = TlcResult("holds", None, None, 3, 4, 3, 0, "", 0)


@pytest.fixture
def module(tmp_path, monkeypatch):
    for name in ("M.tla", "M.cfg", "Base.tla", "record"):
        (tmp_path / name).touch()
    monkeypatch.setenv("PYSPEC_TLC_RECORD", "1")
    monkeypatch.setattr(tlc_record, "RECORD", tmp_path / "record")
    monkeypatch.setattr(tlc_record, "has_tlc", lambda: True)
    monkeypatch.setattr(tlc_record, "run_tlc", lambda *_, **__: HOLDS)
    ask_tlc(tmp_path / "M.tla")
    return tmp_path / "M.tla"


@pytest.mark.parametrize("changed", ["M.tla", "M.cfg", "Base.tla"])
def test_an_answer_is_for_one_input(module, monkeypatch, changed):
    monkeypatch.setattr(tlc_record, "has_tlc", lambda: False)
    assert ask_tlc(module) == HOLDS
    with pytest.raises(pytest.skip.Exception):
        ask_tlc(module, options=["-deadlock"])
    module.with_name(changed).write_text("other")
    with pytest.raises(pytest.skip.Exception):
        ask_tlc(module)


def test_tlc_must_agree_with_the_record(module, monkeypatch):
    monkeypatch.setattr(tlc_record, "run_tlc", lambda *_, **__: replace(HOLDS, distinct=2))
    with pytest.raises(AssertionError, match="disagrees with the record"):
        ask_tlc(module)
