"""A real browser for tests. Needs the package playwright and a Chromium on the path."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from tests.waiting import WAIT_LIMIT

BROWSER = shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
#: The browser is to ask for nothing but the page.
QUIET = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]  # fmt: skip


@pytest.fixture(scope="module")
def browser() -> Iterator[Any]:
    api = pytest.importorskip("playwright.sync_api", reason="the package playwright is not installed")
    if BROWSER is None:
        pytest.skip("there is no Chromium on this machine")
    with api.sync_playwright() as play:
        made = play.chromium.launch(executable_path=BROWSER, args=QUIET)
        yield made
        made.close()


@contextmanager
def visit(browser: Any, address: str, *origins: str, width: int = 1280) -> Iterator[Any]:
    """The page. Script errors, dialogs and requests to other origins fail the test, and those requests are blocked."""
    wrong: list[str] = []
    context = browser.new_context(viewport={"width": width, "height": 800})
    context.set_default_timeout(WAIT_LIMIT * 1000)
    context.route(
        lambda url: not url.startswith(origins), lambda route: (wrong.append(route.request.url), route.abort())
    )
    context.on("weberror", lambda problem: wrong.append(str(problem.error)))
    # The page itself reports a server that has stopped or refuses.
    context.on("console", lambda said: "/do/" in said.location["url"] or wrong.append(said.text))
    page = context.new_page()
    page.on("dialog", lambda dialog: dialog.accept("kept") if dialog.type != "alert" else wrong.append(dialog.message))
    try:
        page.goto(address)
        yield page
        assert page.locator("img").count() == 0
    finally:
        context.close()
    assert not wrong


def is_in_view(page: Any, selector: str) -> bool:
    """Waits for an element, and says whether all of it is in the window."""
    box, window = page.wait_for_selector(selector).bounding_box(), page.viewport_size
    return bool(0 <= box["y"] <= window["height"] - box["height"] and 0 <= box["x"] <= window["width"] - box["width"])
