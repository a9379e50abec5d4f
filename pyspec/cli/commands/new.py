"""`pyspec new`: creates a specification from a template or by copying one."""

from __future__ import annotations

import re
from pathlib import Path

import click

from pyspec.base.diagnostics import error
from pyspec.base.files import write_all
from pyspec.base.library import home
from pyspec.cli.output.console import make_console
from pyspec.run.reports import exits
from pyspec.run.reports.text import plain
from pyspec.run.search.discovery import locate

_FIRST = '''protocol {name}
"""Two workers share one lock: at most one of them holds it."""

sort Worker

var holders: set[Worker] = {{}}

action take(w: Worker):
    when holders == {{}}           # remove this line and check again
    holders += {{w}}

action give_back(w: Worker):
    when w in holders
    holders -= {{w}}

invariant exclusive: len(holders) <= 1
reachable taken: holders != {{}}

model ci: Worker = 2
'''


@click.command("new")
@click.argument("name", metavar="NAME")
@click.option(
    "--from", "source", metavar="SPEC", help="The specification to copy: a name from `pyspec list`, or a file."
)
def command(name: str, source: str | None) -> int:
    """Create NAME.pspec from a small template, or as a copy of another specification with its imports.

    No file is overwritten.
    """
    name = name.removesuffix(".pspec")
    if not re.fullmatch(r"[A-Za-z][A-Za-z0-9_]*", name):
        raise click.UsageError(f"{name!r} is not a valid protocol name: use letters, digits and _")
    files = {f"{name}.pspec": _FIRST.format(name=name)} if source is None else _copy(name, locate(source))
    taken = [file for file in files if Path(file).exists() and Path(file).read_bytes() != files[file].encode()]
    if taken:
        raise click.UsageError(f"{', '.join(taken)} already exists; nothing was written")
    write_all((Path(file), text) for file, text in files.items())
    console = make_console()
    console.print(plain("wrote " + ", ".join(files)))
    console.print(plain(f"now: pyspec check {name}.pspec"))
    return exits.OK


def _copy(name: str, source: str) -> dict[str, str]:
    """Returns file name -> text for a renamed copy of a specification and for its dependencies."""
    from pyspec.lang import load_spec
    from pyspec.lang.modules.link import read

    spec = load_spec(source)
    folder = Path(source).resolve().parent
    found: dict[str, str] = {}
    for file in spec.files:
        text = read(Path(file)).text
        if Path(file).resolve() == Path(source).resolve():
            found[f"{name}.pspec"] = re.sub(r"(?m)^protocol\s+\w+", f"protocol {name}", text, count=1)
        elif Path(file).resolve().is_relative_to(folder):
            found[Path(file).resolve().relative_to(folder).as_posix()] = text
        elif not Path(file).resolve().is_relative_to(home() / "specs" / "lib"):  # those are found from anywhere
            raise error("E0004", f"{source} needs {file}, which is not in its folder; copy both by hand")
    return found
