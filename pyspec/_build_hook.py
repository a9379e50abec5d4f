"""A Hatch build hook that puts `impl` and `refinement` into the wheel as subpackages of `pyspec.bundled`.

Their imports of each other are rewritten to the new names, as pip does with the libraries that it vendors.
It also adds the pages of the manual, because help texts and hints name them.
"""

import re
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

IMPORT = re.compile(rb"^(\s*from )((?:impl|refinement)(?:\.\w+)* import )", re.MULTILINE)
PAGES = ("docs/*.md", "docs/servers/*.md", "docs/decisions/*.md")
FORWARD = b"""
if "." not in __name__:  # found through PYTHONPATH: let pyspec.base.moved find the submodules, so each runs once
    __path__ = []
"""


class Bundle(BuildHookInterface[Any]):
    """Adds the rewritten files. An editable install uses the checkout's own."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self.copies = tempfile.TemporaryDirectory()
        if version == "editable":
            return
        for package in ("impl", "refinement"):
            top = Path(self.root, package)
            for path in (*top.rglob("*.py"), *top.rglob("*.toml")):
                text = IMPORT.sub(rb"\1pyspec.bundled.\2", path.read_bytes())
                copy = Path(self.copies.name, path.relative_to(self.root))
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(text + FORWARD if path == top / "__init__.py" else text)
            build_data["force_include"][str(Path(self.copies.name, package))] = f"pyspec/bundled/{package}"
        for pattern in PAGES:
            for page in Path(self.root).glob(pattern):
                build_data["force_include"][str(page)] = f"pyspec/bundled/{page.relative_to(self.root).as_posix()}"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self.copies.cleanup()
