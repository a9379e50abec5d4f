"""Calls a function of `pyspec.run` with the options of a command, and prints its result."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, TypeVar

import click

from pyspec.run.reports import exits
from pyspec.run.reports.outcomes import RunResult
from pyspec.run.reports.text import Line, OnLine
from pyspec.run.verbs.arguments import UnusableInput, UsageError
from pyspec.run.verbs.results import Result

if TYPE_CHECKING:
    from pyspec.cli.running.reporting import Reports

R = TypeVar("R", bound=Result)


def terminal() -> OnLine:
    """A function that prints each line on standard output, or on standard error if it is an error."""
    from pyspec.cli.output.console import make_console

    out, errors = make_console(), make_console(stderr=True)

    def show(line: Line) -> None:
        (errors if line.is_error else out).print(line)

    return show


class InputRefused(click.ClickException):
    """Has the exit code of a usage error, but is printed without the usage line, which would not help."""

    exit_code = exits.WRONG


@contextmanager
def usage_errors() -> Iterator[None]:
    """Turns the library's UsageError into click's, which prints the usage line."""
    try:
        yield
    except UnusableInput as wrong:
        raise InputRefused(str(wrong)) from None
    except UsageError as wrong:
        raise click.UsageError(str(wrong)) from None


def run_verb(verb: Callable[..., R], /, *arguments: Any, ci: Reports | None, **options: Any) -> R:
    """Runs a verb and writes the reports for CI. `no_X=True` is passed as `X=False`."""
    given = {
        name.removeprefix("no_"): not value if name.startswith("no_") else value for name, value in options.items()
    }
    with usage_errors():
        result = verb(*arguments, **given)
    if result.error is not None:
        raise result.error
    if ci is not None:
        ci.write(RunResult(result.outcomes), getattr(result, "reports", ()))
    return result


def call(verb: Callable[..., R], /, *arguments: Any, as_json: bool, ci: Reports | None = None, **options: Any) -> R:
    """Like `run_verb`, and prints the text or the JSON."""
    result = run_verb(verb, *arguments, ci=ci, on_line=None if as_json else terminal(), **options)
    if as_json:
        print(json.dumps(result.to_json()))
    return result
