"""The packaged extension in a real VS Code: code-server, in Chromium. Nothing is downloaded.

It needs `code-server` (with Node 22) and `chromium` on the path, and the package `playwright`.
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

VSIX = Path(__file__).resolve().parents[2] / "docs/editors/vscode/pspec.vsix"
pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not shutil.which("code-server"), reason="code-server is not installed"),
    pytest.mark.skipif(not VSIX.exists(), reason="not built: `npm run vsix` in docs/editors/vscode"),
]

LOCK = """protocol lock
sort Worker
var holders: set[Worker] = {}
action take(w: Worker):
    holders += {w}
invariant exclusive: len(holders) <= 1
model ci: Worker = 2
"""
SETTINGS = {
    "pyspec.path": str(Path(sys.executable).with_name("pyspec")),
    "workbench.startupEditor": "none",
    "workbench.secondarySideBar.defaultVisibility": "hidden",
    "workbench.enableExperiments": False,
    "chat.disableAIFeatures": True,
    "extensions.autoCheckUpdates": False,
    "telemetry.telemetryLevel": "off",
    "window.autoDetectColorScheme": True,
}


@pytest.fixture
def address(tmp_path):
    """The address of an editor on loopback that uses no marketplace and checks for no updates."""
    for scope in ("User", "Machine"):
        (tmp_path / "data" / scope).mkdir(parents=True)
        (tmp_path / "data" / scope / "settings.json").write_text(json.dumps(SETTINGS))
    (tmp_path / "config.yaml").write_text("bind-addr: 127.0.0.1:0\nauth: none\n")
    env = {**os.environ, "EXTENSIONS_GALLERY": "{}", "HOME": str(tmp_path)}
    command = ["code-server", f"--config={tmp_path}/config.yaml", f"--user-data-dir={tmp_path}/data"]
    command += [f"--extensions-dir={tmp_path}/extensions"]  # some builds share one folder otherwise
    command += [f"--disable-{what}" for what in ("telemetry", "update-check", "workspace-trust", "proxy")]
    subprocess.run([*command, "--install-extension", VSIX], env=env, check=True)
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True, start_new_session=True) as server:
        try:
            yield next(found[0] for line in server.stdout if (found := re.search(r"http://127.0.0.1:\d+", line)))
        finally:
            os.killpg(server.pid, signal.SIGKILL)


def test_verdict_counterexample_and_diagnostic_in_the_editor(browser, address, tmp_path):
    (tmp_path / "work").mkdir()
    (tmp_path / "work/lock.pspec").write_text(LOCK)
    page = browser.new_page(viewport={"width": 1400, "height": 800})
    page.set_default_timeout(90_000)
    page.goto(f"{address}/?folder={tmp_path}/work")
    page.get_by_role("treeitem", name="lock.pspec").dblclick()
    page.locator(".codelens-decoration a", has_text="violated").first.click()
    page.locator(".view-line", has_text="take(Worker2)").wait_for()
    page.screenshot(path=tmp_path / "counterexample.png")

    page.locator(".codelens-decoration a", has_text="draw").first.click()
    page.locator(".tab", has_text=".svg").first.wait_for()
    # A picture that took the focus once it has loaded would swallow the keys below.
    assert page.locator(".editor-group-container.active .tab.active").inner_text().strip() == "lock.pspec"

    page.locator(".view-line", has_text=re.compile(r"sort\sWorker")).click()
    page.keyboard.press("Control+End")
    page.keyboard.type("reachable taken: {} != hol", delay=30)
    page.locator(".suggest-widget .monaco-list-row", has_text="holders").wait_for()
    page.locator(".squiggly-error").first.wait_for(state="attached")
    page.screenshot(path=tmp_path / "completion.png")
    page.keyboard.press("Tab")
    page.locator(".squiggly-error").first.wait_for(state="detached")
    page.locator(".codelens-decoration a", has_text="reached").wait_for()
