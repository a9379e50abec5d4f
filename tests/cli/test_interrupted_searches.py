"""An engine turns Ctrl-C into an unfinished result. Whichever search of a command it hits, the command exits with 3."""

from pathlib import Path

import pytest

from pyspec.check.search import Search
from pyspec.cli.main import guarded
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.run.search.request import Request
from pyspec.run.verbs.prove.searching import search_for

SPEC = """protocol steps
enum Mode: idle, busy
var x: 0..5 = 0
var mode: Mode = idle
flaw jumps violates small
action up:
    when x < 3
    x += 1
    mode = busy
action jump:
    when jumps
    x = 5
invariant small: x < 4
reachable top: x == 3
scenario climbs:
    up
    up
model ci
"""
COMMANDS = [
    "check steps.pspec --flaws",
    "check steps.pspec --budget top=60",
    "flaws steps.pspec",
    "explore steps.pspec --site out",
    "explore steps.pspec --site out --scenario climbs",
    "diagram steps.pspec --all out",
    "diagram steps.pspec --flaw jumps -o out",
    "diagram steps.pspec --reach top -o out",
    "diagram steps.pspec --scenario climbs -o out",
    "diff steps.pspec other.pspec",
    "mutate steps.pspec --jobs 1",
    "import Steps.tla -o out/steps.pspec",
]
MODULE = "---- MODULE Steps ----\nVARIABLE x\nInit == x = TRUE\nNext == x' = ~x\n====\n"
MAX_SEARCHES = 7


@pytest.mark.parametrize("command", COMMANDS)
def test_no_search_swallows_an_interrupt(command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("CC", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))  # without a compiler, the interpreter runs every search
    check_states = Search._check
    searches: list[object] = []

    def interrupt(self, *args):
        if self not in searches:
            searches.append(self)
            if len(searches) == hit:
                raise KeyboardInterrupt
        return check_states(self, *args)

    monkeypatch.setattr(Search, "_check", interrupt)
    endings = []
    for hit in range(1, MAX_SEARCHES + 1):
        folder = tmp_path / str(hit)
        folder.mkdir()
        monkeypatch.chdir(folder)
        monkeypatch.setenv("PYSPEC_CACHE", str(folder / "cache"))
        (folder / "steps.pspec").write_text(SPEC)
        (folder / "other.pspec").write_text(SPEC.replace("x < 3", "x <= 2"))
        (folder / "Steps.tla").write_text(MODULE)
        (folder / "Steps.cfg").write_text("INIT Init\nNEXT Next\n")
        searches.clear()
        code = guarded(command.split())
        if len(searches) < hit:
            break
        endings.append((code, (folder / "out").exists()))
    assert endings and set(endings) == {(3, False)}


def test_the_search_before_a_proof_passes_an_interrupt_on(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(Search, "_check", interrupt)
    with pytest.raises(KeyboardInterrupt):
        search_for(60, Request("", engine="python"), instantiate(load_text(SPEC)))
