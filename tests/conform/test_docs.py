"""What docs/trace-validation.md shows besides commands: the code runs, the mappings fit their specification."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path

import pytest

from pyspec.base.limits import MOST_DEPTH, MOST_DIGITS
from pyspec.base.text import MOST_BYTES, MOST_CHARACTERS
from pyspec.conform import make_mapping
from pyspec.conform.log.mapping import MOST_PATH
from pyspec.conform.log.toml_limits import MOST_MAPPING_BYTES
from pyspec.histories.operations.times import MOST_TIME_DIGITS
from tests.conform.walks import ROOT
from tests.library import library_path

PAGE = (ROOT / "docs" / "trace-validation.md").read_text(encoding="utf-8")
MAPPINGS = (ROOT / "docs" / "log-mappings.md").read_text(encoding="utf-8")


def section(title: str) -> str:
    return PAGE.partition(f"\n## {title}\n")[2].partition("\n## ")[0]


def test_the_python_example(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)
    (code,) = re.findall(r"```python\n(.*?)```", section("From Python"), re.DOTALL)
    exec(code, {})


def test_rules_that_are_shown_are_those_of_the_whole_mapping() -> None:
    (shown,) = re.findall(r"```toml\n(.*?)```", section("Mapping another Raft implementation"), re.DOTALL)
    whole = tomllib.loads((ROOT / "specs" / "logs" / "etcd_raft.toml").read_text(encoding="utf-8"))["event"]
    assert all(rule in whole for rule in tomllib.loads(shown)["event"])


@pytest.mark.parametrize("path", sorted((ROOT / "specs" / "logs").iterdir()), ids=lambda path: path.stem)
def test_mappings_of_the_library_fit_their_specification(path: Path) -> None:
    spec = {"pbft": "pbft_messages"}.get(path.stem, "raft")
    assert len(make_mapping(library_path(spec), path.read_text(encoding="utf-8")).typed.rules) > 3


def test_every_key_of_a_mapping_is_described() -> None:
    from pyspec.conform.log.mapping import EVENT_KEYS, SECTIONS

    log = SECTIONS["log"]
    assert log is not None
    for key in {*log, *EVENT_KEYS}:
        assert f"`{key}`" in MAPPINGS, key
    for name in SECTIONS:
        assert f"[{name}]" in MAPPINGS, name


def test_the_page_on_transactions_runs_and_has_every_level() -> None:
    from pyspec.histories.transactions import NAMES

    text = (ROOT / "docs" / "histories.md").read_text(encoding="utf-8")
    (code,) = re.findall(r"```python\n(.*?)```", text.partition("\n## From Python\n")[2], re.DOTALL)
    exec(code, {})
    assert [name for name in NAMES if f"`{name}`" not in text] == []


def test_the_limits_are_stated() -> None:
    histories = (ROOT / "docs" / "histories.md").read_text(encoding="utf-8")
    shared = [f"{MOST_DEPTH} levels", f"{MOST_DIGITS:,} digits", f"{MOST_CHARACTERS:,} characters"]
    assert all(limit in histories for limit in [*shared, f"{MOST_BYTES >> 30} GiB", f"{MOST_TIME_DIGITS} digits"])
    assert all(limit in MAPPINGS for limit in [*shared, f"{MOST_MAPPING_BYTES >> 20} MiB", f"{MOST_PATH} characters"])


def test_every_model_is_described() -> None:
    from pyspec.histories.linear import MODELS

    text = (ROOT / "docs" / "histories.md").read_text(encoding="utf-8")
    for name, model in MODELS.items():
        assert f"`{name}`" in text
        assert set(re.findall(r"`([a-z]+)`", text)) >= set(list(model.rules)[:2]), name
