"""The process of one node: `python -m pyspec.runtime.processes.node node n1 --folder DIR`."""

import asyncio
import signal
import sys
from pathlib import Path

from pyspec.runtime.core.journal import Journal
from pyspec.runtime.processes import plan
from pyspec.runtime.processes.host import Host


def run(name: str, folder: Path) -> int:
    """Run a node of the cluster in `folder` until a signal ends it. Logs to standard output; returns the exit code."""
    cluster_plan = plan.load(folder)
    journal = Journal(name, sys.stdout)
    node_plan = cluster_plan.node(folder, name)
    node_plan.check_data()
    node_plan.keep_private()
    node_plan.mark_created()
    try:
        asyncio.run(serve(Host(cluster_plan.core(), node_plan, journal)))
    except Exception as problem:  # noqa: BLE001  # the last line of the log says why the node ended
        journal.write("died", kind=type(problem).__name__, problem=str(problem))
        return 1
    return 0


async def serve(host: Host) -> None:
    """Run a host until a signal ends it."""
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    await host.run(stop)


if __name__ == "__main__":
    sys.exit(run(sys.argv[2], Path(sys.argv[4])))
