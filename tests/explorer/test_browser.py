"""The page in a real browser, by keyboard, narrow and wide. Needs the package playwright and a Chromium on the path."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from typing import Any

import pytest

from pyspec.base.source import Source
from pyspec.explorer.server import Explorer
from pyspec.explorer.session import Session
from tests.explorer.specs import SCENARIOS, VOTES


@pytest.fixture
def page(browser: Any, request: pytest.FixtureRequest) -> Iterator[Any]:
    """The page, opened by its link; what it reports as wrong, and requests to elsewhere, fail the test."""
    wrong: list[str] = []
    with Explorer(Session(Source("votes.pspec", getattr(request, "param", VOTES)))) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        context = browser.new_context(viewport={"width": 390, "height": 800}, color_scheme="dark")
        made = context.new_page()
        made.on("pageerror", lambda problem: wrong.append(str(problem)))
        made.on("console", lambda said: wrong.append(said.text))
        made.on("request", lambda asked: None if "127.0.0.1" in asked.url else wrong.append(asked.url))
        made.goto(server.link())
        made.wait_for_selector("#moves button")
        yield made
        context.close()
        server.shutdown()
    assert not wrong


def test_by_keyboard(page: Any) -> None:
    page.keyboard.press("1")
    page.wait_for_selector("#position:has-text('Step 1: Node1.ask(Node2)')")
    assert "token" not in page.url and "p=0.0" in page.url
    page.keyboard.press("ArrowLeft")
    page.wait_for_selector("#position:has-text('Step 0 of 1')")
    page.keyboard.press("/")
    page.keyboard.type("Node2.mode == won")
    page.keyboard.press("Enter")
    page.wait_for_selector("#here:has-text('3 steps')")
    page.keyboard.press("Escape")
    page.keyboard.press("ArrowRight")
    page.wait_for_selector("#position:has-text('Step 1 of 3')")
    assert "Step 1 of 3" in page.locator("#say").inner_text()
    page.reload()
    page.wait_for_selector("#position:has-text('Step 1')")


def test_it_fits_a_narrow_window_and_a_wide_one(page: Any) -> None:
    for width in (390, 1440):
        page.set_viewport_size({"width": width, "height": 800})
        page.wait_for_timeout(300)
        assert page.locator("html").evaluate("e => e.scrollWidth") <= width


def test_a_node_of_the_graph_unfolds_by_a_click(page: Any) -> None:
    page.click("nav >> text=Graph")
    page.fill("#expression", "n in Node: n.mode")
    page.keyboard.press("Enter")
    page.wait_for_selector("#graph:has-text('not expanded yet')")
    page.click("#unfold-all")
    page.wait_for_selector("#graph:has-text('Exact')")


LONG_NAMES = """protocol long_names
role Coordinator:
    steps: 0..2 = 0
    action become_follower(peer in others):
        when steps < 2
        steps += 1
    action step_down_after_the_election_timeout_has_expired:
        when steps < 2
        steps += 1
model ci: Coordinator = 2
"""
#: The words, and the short names, that are on more than one line.
BROKEN = """root => {
  const broken = [], texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT), range = new Range();
  while (texts.nextNode()) {
    for (const word of texts.currentNode.data.matchAll(/become_follower|[a-z0-9]+/gi)) {
      range.setStart(texts.currentNode, word.index);
      range.setEnd(texts.currentNode, word.index + word[0].length);
      if (new Set([...range.getClientRects()].map((box) => box.top)).size > 1) broken.push(word[0]);
    }
  }
  return broken;
}"""


@pytest.mark.parametrize("page", [LONG_NAMES], ids=["long_names"], indirect=True)
def test_names_do_not_break_inside_a_word(page: Any) -> None:
    for number, name in enumerate(("become_follower", "step_down"), 1):
        page.click(f"#moves button:has-text('{name}')")
        page.wait_for_selector(f"#position:has-text('Step {number}')")
    for width in (320, 390, 1000, 1440):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.locator("body").evaluate(BROKEN) == []
        assert page.locator("#path ol").evaluate("e => e.scrollWidth <= e.clientWidth")
    assert "Coordinator1.become_follower(Coordinator2)" in page.locator("#path").inner_text()


@pytest.mark.parametrize("page", [SCENARIOS], ids=["scenarios"], indirect=True)
def test_a_run_with_a_flaw_is_charted_and_the_flaw_stays_in_sight(page: Any) -> None:
    page.click("[aria-label='two_win: show its run']")
    page.wait_for_selector("#position:has-text('Step 0 of')")
    page.click("nav >> text=Chart")
    page.wait_for_selector("#chart:has-text('Yes')")
    assert page.locator("#chart-position").inner_text().startswith("Step 0 of")
    page.click("nav >> text=Path")
    page.click("[data-do=start]")
    page.wait_for_selector("#position:has-text('Step 0: ')")
    page.locator("#marks").scroll_into_view_if_needed()
    box = page.locator("#instance >> text=greedy").bounding_box()
    assert 0 <= box["y"] < 200 and page.locator("html").evaluate("e => e.scrollWidth") <= 390
    page.click("#instance button")
    page.wait_for_selector("#instance:not(:has-text('greedy'))")
