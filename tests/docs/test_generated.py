"""The generated pages in the repository are up to date."""

from __future__ import annotations

import pytest

from tests.docs.generate import PAGES, ROOT

pytestmark = [pytest.mark.compiler, pytest.mark.library, pytest.mark.processes]


@pytest.mark.parametrize("name", PAGES)
def test_page_is_up_to_date(name: str) -> None:
    assert (ROOT / name).read_text(encoding="utf-8") == PAGES[name](), f"{name} is out of date; run `make docs`"
