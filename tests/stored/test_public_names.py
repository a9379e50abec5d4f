"""What a release exported stays, and a new name is exported only if the manual documents it."""

import importlib
import re

from pyspec.base.moved import moved, renamed
from tests.repository import ROOT
from tests.stored.signatures import PACKAGES, PUBLIC_NAMES, list_exports

RELEASED = [tuple(line.split(":")) for line in PUBLIC_NAMES.read_text(encoding="utf-8").split()]
FOR_MAINTAINERS = {"architecture.md", "contributing.md"}


def is_documented(module: str, name: str, pages: list[str]) -> bool:
    """A bare word is not enough: `Action` or `load` stands on many pages, with other meanings."""
    where = re.escape(module)
    return any(re.search(rf"\b{where}\.{name}\b|from {where} import [\w, ]*\b{name}\b", page) for page in pages)


def test_no_released_name_disappears() -> None:
    assert len(RELEASED) >= 748
    for module, name in RELEASED:
        assert hasattr(importlib.import_module(module), name), (module, name)


def test_a_new_export_is_in_the_manual() -> None:
    moves = moved()
    promised = {(moves.get(module, module), name) for module, name in RELEASED}
    promised |= {tuple(old.split(":")) for old in renamed()}
    exported = set()
    for path in (path for package in PACKAGES for path in (ROOT / package).rglob("*.py")):
        if b"__all__" in path.read_bytes():
            module = ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
            exported |= {(module, name) for name in list_exports(importlib.import_module(module))}
    assert ("pyspec", "load") in exported
    pages = [page.read_text("utf-8") for page in (ROOT / "docs").glob("*.md") if page.name not in FOR_MAINTAINERS]
    undocumented = [export for export in sorted(exported - promised) if not is_documented(*export, pages)]
    assert not undocumented, "document these, or re-export them with `import NAME as NAME`"


def test_a_name_is_documented_together_with_its_module() -> None:
    pages = ["from pyspec.draw import chart, table\nAn `Action` is drawn by `pyspec.draw.machine`."]
    names = ["table", "machine", "Action", "char"]
    assert [name for name in names if is_documented("pyspec.draw", name, pages)] == ["table", "machine"]
    assert not is_documented("pyspec.lang", "table", pages)
