"""The wheel has every file that the manual links to or names."""

import re
from pathlib import Path

import pytest

from tests.installed.commands import BUNDLED, CHECKOUT, SITE_PACKAGES

PATTERNS = ("README.md", "docs/*.md", "docs/language/*.md", "docs/dev/*.md")
PAGES = sorted(str(page.relative_to(CHECKOUT)) for pattern in PATTERNS for page in CHECKOUT.glob(pattern))
CODE = re.compile(r"^```.*?^```|`[^`\n]*`", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]+)")
PATH = re.compile(r"(?<![\w./-])(?:docs|specs|impl|refinement|pyspec)/[\w./-]*\w")
#: Pages for contributors name it. It runs only while the wheel is built.
BUILD_HOOK = "pyspec/_build_hook.py"


def locate_installed(path: str) -> Path:
    """Where README.md says that a path of the repository is after installation."""
    if path.startswith("pyspec/"):
        return SITE_PACKAGES / path
    return BUNDLED / path


@pytest.mark.parametrize("name", PAGES)
def test_links_and_paths_lead_to_installed_files(name: str) -> None:
    page = BUNDLED / name
    text = page.read_text(encoding="utf-8")
    linked = [page.parent / target for target in LINK.findall(CODE.sub("", text))]
    # A path that the repository lacks stands for a file of the reader.
    named = [locate_installed(path) for path in PATH.findall(text) if (CHECKOUT / path).exists() and path != BUILD_HOOK]
    assert [path for path in (*linked, *named) if not path.exists()] == []


def test_the_patterns_find_links_and_paths() -> None:
    text = "![a](images/a.svg), [`b`](b.md#c), [d](https://d), `f[x](y)`. Copy `docs/ci/pyspec.yml`, or see specs/lib."
    assert LINK.findall(CODE.sub("", text)) == ["images/a.svg", "b.md"]
    assert PATH.findall(text) == ["docs/ci/pyspec.yml", "specs/lib"]
