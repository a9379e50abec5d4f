"""`pyspec explore`: serves the browser explorer on a loopback address."""

from __future__ import annotations

import os
import sys
import webbrowser

import click

from pyspec.cli.output.console import make_console
from pyspec.cli.output.help import MANUAL
from pyspec.cli.running import options
from pyspec.run.reports.outcomes import RunResult
from pyspec.run.search import tla


@click.command("explore", epilog=MANUAL)
@options.spec_argument()
@options.model_options()
@click.option("--trace", metavar="FILE", help="Open a saved trace: the output of --json, or of `save` in the repl.")
@click.option("--log", "logs", multiple=True, metavar="FILE", help="Open a program's log, validated against SPEC.")
@click.option("--map", "mapping", metavar="MAP.toml", help="The mapping from the log's events to actions.")
@click.option("--at", "place", metavar="PLACE", help="Open at a saved position: the part of a page link after `&`.")
@click.option("--port", type=click.IntRange(0, 65535), default=0, help="Default: a free port.")
@click.option("--browser/--no-browser", default=None, help="Open the page. Default: if there is a display.")
def command(
    spec: str,
    model: str | None,
    consts: tuple[tuple[str, str], ...],
    flaws: tuple[str, ...],
    trace: str | None,
    logs: tuple[str, ...],
    mapping: str | None,
    place: str | None,
    port: int,
    browser: bool | None,
) -> int:
    """Explore a specification in the browser: take steps, search for states, inspect traces and the state graph.

    The page is served on a loopback address, to anyone who has the link, until Ctrl-C. See docs/exploring.md.
    """
    from pyspec.check.walker import WalkError
    from pyspec.explorer.choice import Choice
    from pyspec.explorer.server import Explorer
    from pyspec.explorer.session import Session
    from pyspec.lang.modules.link import read

    if bool(logs) != bool(mapping):
        raise click.UsageError("--log and --map must be given together")
    spec = tla.fitted(spec, "roomy")
    session = Session(read(spec), Choice(model, consts, flaws))
    code = RunResult(tla.report_omissions(make_console(stderr=True), spec)).exit_code
    try:
        if place is not None:
            session.restore(place)
        if trace is not None:
            session.open(trace)
        if mapping is not None:
            session.follow_log(logs, mapping)
    except WalkError as wrong:
        raise click.UsageError(str(wrong)) from None
    try:
        server = Explorer(session, port)
    except OSError as wrong:
        raise click.UsageError(f"port {port} cannot be used: {wrong.strerror}") from None
    with server:
        link = server.link()
        make_console().out(f"{link}\nPress Ctrl-C to stop.", highlight=False)
        sys.stdout.flush()
        if browser or (browser is None and has_display()):
            webbrowser.open(link)
        try:
            server.serve_forever()
        except KeyboardInterrupt:
            return code
    return code


def has_display() -> bool:
    """Whether the command runs in a terminal with a display for a browser."""
    shown = sys.platform == "darwin" or any(os.environ.get(name) for name in ("DISPLAY", "WAYLAND_DISPLAY"))
    return sys.stdout.isatty() and shown
