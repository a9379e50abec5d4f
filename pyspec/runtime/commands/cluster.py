"""`pyspec cluster`: run a reference implementation on this machine and inject faults into it."""

import json
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import click

from pyspec.base import user_modules
from pyspec.cli.output.help import MANUAL, UncutGroup
from pyspec.runtime.commands import record_layout
from pyspec.runtime.core import protocol
from pyspec.runtime.processes import certs, cluster, plan, replacement, startup
from pyspec.runtime.processes.node import run
from pyspec.runtime.processes.plan import PlanError

PATH = click.Path(path_type=Path)
FOLDER = click.option("--folder", type=PATH, default=Path(".cluster"), show_default=True, help="The cluster's folder.")


class Usage(click.ClickException):
    """A request that cannot be carried out; exit code 2."""

    exit_code = 2


class Group(UncutGroup):
    """A command group that reports invalid requests as messages instead of tracebacks."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        return super().parse_args(ctx, args or ["--help"])

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command."""
        try:
            return super().invoke(ctx)
        except (PlanError, protocol.UnknownProtocol, user_modules.LoadError) as problem:
            raise Usage(str(problem)) from problem
        except Exception as problem:
            in_user_code = user_modules.describe(problem)
            if in_user_code is None:
                raise
            raise Usage(in_user_code) from problem


@click.group("cluster", cls=Group, epilog=MANUAL)
def main() -> None:
    """Run a local cluster for ordinary clients, and inject faults into it.

    The clusters are reference implementations, for teaching, research and testing client code. See docs/clusters.md.
    """


@main.command()
@click.argument("name")
@click.option(
    "--nodes", type=click.IntRange(1, 9), help="Size of a new cluster.  [default: 3, or what the protocol needs]"
)
@click.option(
    "--port", type=int, help=f"First client port of a new cluster; 0 takes free ports.  [default: {startup.FIRST_PORT}]"
)
@click.option("--password", help="Require this password from clients, from now on.")
@click.option(
    "--set",
    "settings",
    multiple=True,
    metavar="NAME=VALUE",
    help="A protocol option for a new cluster. Repeatable.",
)
@click.option("--traces", is_flag=True, help="Write traces/<node>.jsonl.")
@click.option("--detach", is_flag=True, help="Leave the cluster running and return.")
@click.option("--seconds", type=float, default=None, help="Stop after this many seconds.")
@FOLDER
def up(
    name: str,
    nodes: int | None,
    port: int | None,
    password: str | None,
    settings: tuple[str, ...],
    traces: bool,
    detach: bool,
    seconds: float | None,
    folder: Path,
) -> None:
    """Start a new cluster or restart the one in the folder, show its status, and stop it on Ctrl-C.

    NAME is one of `pyspec cluster protocols`, a file that defines PROTOCOL (my_core.py), or package.module:PROTOCOL.
    """
    if detach and seconds is not None:
        raise Usage("--seconds cannot stop a cluster that --detach leaves running; give one of them")
    made = startup.prepare(folder, startup.Wanted(*named(name), nodes, port, password, settings, traces))
    processes = {node: cluster.start(folder, node) for node in made.clients}
    try:
        if not cluster.wait_ready(folder):
            report_failure(folder, processes)
        for node, address in made.clients.items():
            click.echo(f"{node}  redis-cli -h {address.replace(':', ' -p ')}")
        if connection := made.core().connection:
            click.echo(connection.format(hosts=",".join(made.clients.values())))
        if not detach:
            click.echo("Ctrl-C stops the cluster; to inject faults, see `pyspec cluster --help` in another terminal")
            watch(folder, seconds)
    except BaseException:  # interrupted, or the output was closed: leave no nodes running unnoticed
        cluster.stop(folder)
        raise


def named(name: str) -> tuple[protocol.Protocol, user_modules.Reference | None]:
    """Return the protocol that an argument names, and its location if it is a user's."""
    if not user_modules.is_reference(name):
        return protocol.find(name), None
    source = user_modules.parse(name, "PROTOCOL")
    return protocol.load(source), source


def report_failure(folder: Path, processes: dict[str, subprocess.Popen[bytes]]) -> None:
    """Stop the nodes that started, and report why the cluster did not come up."""
    ended = [node for node, process in processes.items() if process.poll() is not None]
    cluster.stop(folder)
    reasons = "".join([f"\n  {node}: {last_words(folder / node / 'log.jsonl')}" for node in ended])
    more = (
        "\nTo run without them, start the others one by one with `restart`."
        if ended and len(ended) < len(processes)
        else ""
    )
    count = f"{len(ended)} of {len(processes)} nodes exited"
    raise Usage(f"the cluster did not come up ({count}); the logs are {folder}/*/log.jsonl{reasons}{more}")


def last_words(log: Path) -> str:
    """Return the reason why a node exited, from the last line of its log."""
    line = (log.read_text(encoding="utf-8", errors="replace").splitlines() or [""])[-1]
    try:
        return str(json.loads(line)["problem"])
    except ValueError, LookupError, TypeError:
        return line or "its log is empty"


def watch(folder: Path, seconds: float | None) -> None:
    """Print the status whenever it changes, until interrupted or `seconds` have passed. Then stop the cluster."""
    limit = None if seconds is None else time.monotonic() + seconds
    stopping: list[int] = []
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda got, frame: stopping.append(got))
    shown = ""
    while not stopping and (limit is None or time.monotonic() < limit):
        table = table_of(cluster.status(folder), HIDDEN | {"round"})
        if table != shown:
            lines = shown.count("\n")
            click.echo((f"\x1b[{lines}A\x1b[J" if sys.stdout.isatty() and lines else "") + table, nl=False)
            shown = table
        time.sleep(0.3)
    left = cluster.stop(folder)
    click.echo("stopped" if not left else f"stopped; had to kill {', '.join(left)}")


HIDDEN = frozenset(["node", "protocol", "match", "granted", "clients", "loss", "delay", "vote", "last_term", "base"])
HIDDEN |= {"incoming", "machine_version", "persisted", "durable"}


def table_of(views: dict[str, dict[str, Any]], hidden: frozenset[str] = HIDDEN) -> str:
    """Format the status of a cluster as a table with one line per node, without the `hidden` columns."""
    columns = sorted({key for view in views.values() for key in view} - hidden - {"role", "address", "blocked"})
    columns = ["role", *columns, "blocked", "address"]
    rows = [["node", *columns]]
    rows += [[name, *(text_of(view.get(column, "")) for column in columns)] for name, view in views.items()]
    widths = [max(len(row[place]) for row in rows) for place in range(len(rows[0]))]
    return "".join("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() + "\n" for row in rows)


def text_of(value: Any) -> str:
    """Format one table cell."""
    return ",".join(map(str, value)) if isinstance(value, list) else str(value)


@main.command()
@click.argument("name")
@FOLDER
def node(name: str, folder: Path) -> None:
    """Run one node in the foreground. This is the process that `up` and `restart` start."""
    sys.exit(run(name, folder))


@main.command()
@click.argument("name")
@FOLDER
def kill(name: str, folder: Path) -> None:
    """Kill a node (SIGKILL)."""
    cluster.kill(folder, name)


@main.command()
@click.argument("name")
@FOLDER
def restart(name: str, folder: Path) -> None:
    """Start a node again, and wait until it answers."""
    cluster.start(folder, name)
    if not cluster.wait_answer(folder, name):
        raise PlanError(f"{name} does not answer; see {folder / name / 'log.jsonl'}")


@main.command()
@click.argument("name")
@FOLDER
def pause(name: str, folder: Path) -> None:
    """Suspend a node's process (SIGSTOP) until `resume`."""
    cluster.send_signal(folder, name, signal.SIGSTOP)


@main.command()
@click.argument("name")
@FOLDER
def resume(name: str, folder: Path) -> None:
    """Resume a paused node (SIGCONT)."""
    cluster.send_signal(folder, name, signal.SIGCONT)


@main.command()
@click.argument("groups", nargs=-1, required=True)
@FOLDER
def partition(groups: tuple[str, ...], folder: Path) -> None:
    """Split the network: `partition n1 n2,n3`. Nodes that are not named are isolated."""
    cluster.partition(folder, [group.split(",") for group in groups])


@main.command()
@FOLDER
def heal(folder: Path) -> None:
    """End partitions, loss and delay."""
    cluster.heal(folder)


@main.command()
@click.argument("name")
@click.argument("words", nargs=-1, required=True)
@FOLDER
def fault(name: str, words: tuple[str, ...], folder: Path) -> None:
    """Inject a fault at one node: `fault n1 loss 0.1`, `fault n1 delay 0.05`, `fault n1 admin resign`."""
    cluster.order(folder, name, "FAULT", *words)


@main.command()
@click.option("--json", "as_json", is_flag=True)
@FOLDER
def status(as_json: bool, folder: Path) -> None:
    """Show the status that each node reports."""
    views = cluster.status(folder)
    click.echo(json.dumps(views, indent=2) if as_json else table_of(views), nl=as_json)


@main.command()
@FOLDER
def grow(folder: Path) -> None:
    """Add a node to cluster.json and start it. With Raft, `MEMBER ADD` then makes it a member."""
    name = cluster.grow(folder, changing(folder).open)
    cluster.start(folder, name)
    click.echo(f"{name} {plan.load(folder).peers[name]}")


@main.command()
@click.argument("name")
@FOLDER
def drop(name: str, folder: Path) -> None:
    """Remove a stopped node from cluster.json permanently. With Raft, run `MEMBER REMOVE` first."""
    cluster.drop(folder, name, changing(folder).open)


@main.command(name="replace")
@click.argument("name")
@click.option(
    "--lease",
    type=click.FloatRange(0, 7 * 86400),
    metavar="SECONDS",
    help="For redlock: the longest lease that clients take. The node stays down for that long.",
)
@FOLDER
def replace_node(name: str, lease: float | None, folder: Path) -> None:
    """Replace a node whose disk is damaged or lost, while the others serve. Its old files are kept."""
    new = replacement.replace_node(folder, name, lease)
    click.echo(f"{new}  redis-cli -h {plan.load(folder).clients[new].replace(':', ' -p ')}")


def changing(folder: Path) -> protocol.Protocol:
    """Return a cluster's protocol. Raises PlanError if its membership is fixed."""
    found = plan.load(folder).core()
    if not found.open and b"MEMBER" not in found.writes:
        raise PlanError(f"the membership of a {found.name} cluster is fixed")
    return found


@main.command()
@FOLDER
def down(folder: Path) -> None:
    """Stop a cluster."""
    left = cluster.stop(folder)
    click.echo("stopped" if not left else f"stopped; had to kill {', '.join(left)}")


@main.command(name="certs")
@click.argument("names", nargs=-1, required=True)
@click.option("--folder", type=click.Path(path_type=Path), required=True)
def make_certs(names: tuple[str, ...], folder: Path) -> None:
    """Create node certificates, and a certificate authority if there is none."""
    certs.make(folder, names)
    click.echo(f"certificates for {', '.join(names)} in {folder}")


@main.command(name="record-layout")
@click.argument("name")
def record(name: str) -> None:
    """Record the fields of a protocol's messages and records, so that later versions can read them."""
    record_layout.record(named(name)[0])


@main.command()
def protocols() -> None:
    """List the bundled protocols."""
    click.echo("\n".join(protocol.names()))


command = main
