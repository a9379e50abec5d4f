"""A pytest plugin that runs kazoo's own tests against a Zab cluster instead of the Java servers.

    python -m pytest -p tests.impl.kazoo_suite --pyargs kazoo.tests.test_lock

With ZOOKEEPER_CLASSPATH set they run against the real servers, for comparison.

The tests that need client TLS fail. So does `test_create_large_value`, which expects a dropped connection where this
server answers `BadArguments`. `test_cache` needs the package objgraph.
"""

import atexit
import contextlib
import importlib
import os
import shutil
import sys
import tempfile
from pathlib import Path
from unittest import mock

from pyspec.runtime.processes import cluster
from tests.impl.live import Live, running

os.environ.setdefault("ZOOKEEPER_VERSION", "3.9.4")
for name in ("OpenSSL", "jks"):  # with which kazoo makes certificates for the Java servers
    sys.modules.setdefault(name, mock.MagicMock())

harness = importlib.import_module("kazoo.testing.harness")


def pytest_configure(config) -> None:
    """Kazoo's tests expect warnings to be warnings, not errors as ours do."""
    config.addinivalue_line("filterwarnings", "default")


def pytest_collection_modifyitems(items) -> None:
    """Leave out the tests that listen on all addresses or look up a host name: these runs stay on loopback."""
    items[:] = [item for item in items if "TestReconfig" not in item.nodeid and "invalid_hostname" not in item.name]


class Server:
    """One node, with the interface that kazoo's tests expect of a server."""

    def __init__(self, live: Live, name: str) -> None:
        self._live, self._name = live, name
        self.address = self.secure_address = live.plan.clients[name]

    @property
    def running(self) -> bool:
        """Whether its process is there."""
        return cluster.pid_of(self._live.folder, self._name) is not None

    def run(self) -> None:
        """Start it, unless it runs."""
        if not self.running:
            self._live.start(self._name)

    def stop(self) -> None:
        """Kill it."""
        if self.running:
            self._live.kill(self._name)


class Cluster(list[Server]):
    """All nodes, with the interface that kazoo's tests expect of a cluster."""

    def start(self) -> None:
        """Start those that do not run."""
        for server in self:
            server.run()

    def stop(self) -> None:
        """Kill all."""
        for server in self:
            server.stop()

    def terminate(self) -> None:
        """Do nothing: the cluster is stopped when the process exits."""

    def get_logs(self) -> list[str]:
        """Return no logs. The tests do not check them."""
        return []


def started() -> Cluster:
    """A cluster for the rest of this process."""
    folder = tempfile.mkdtemp()
    atexit.register(shutil.rmtree, folder)
    stack = contextlib.ExitStack()
    atexit.register(stack.close)
    live = stack.enter_context(running(Path(folder), "zab"))
    return Cluster([Server(live, name) for name in live.nodes])


if "ZOOKEEPER_CLASSPATH" not in os.environ:
    servers = started()
    harness.get_global_cluster = lambda: servers
