"""Prepare the folder for `pyspec cluster up`. On an existing cluster every option takes effect or is refused."""

from dataclasses import dataclass, replace
from pathlib import Path

from pyspec.base.user_modules import Reference
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.processes import cluster, plan
from pyspec.runtime.processes.options import options_of
from pyspec.runtime.processes.plan import ClusterPlan, PlanError

FIRST_PORT = 7101


@dataclass(frozen=True, slots=True)
class Wanted:
    """The cluster that the user asks for. None stands for an option that was not given."""

    core: Protocol
    source: Reference | None = None
    nodes: int | None = None
    port: int | None = None
    password: str | None = None
    settings: tuple[str, ...] = ()
    traces: bool = False


def prepare(folder: Path, wanted: Wanted) -> ClusterPlan:
    """Create a cluster, or update the stopped one in the folder. Return its plan. Raises PlanError."""
    made = _update(folder, wanted) if (folder / "cluster.json").exists() else _create(folder, wanted)
    for node in made.clients:
        made.node(folder, node).check_data()
    if taken := cluster.taken(made):
        advice = "stop the program that listens there, or start with --port 0 (free ports) in another --folder"
        raise PlanError(f"{', '.join(taken)} is in use: {advice}")
    return made


def _create(folder: Path, wanted: Wanted) -> ClusterPlan:
    nodes = wanted.nodes or wanted.core.nodes
    port = FIRST_PORT if wanted.port is None else wanted.port
    if not 0 <= port <= plan.LAST_PORT + 1 - 2 * nodes:
        raise PlanError(f"--port {port}: {nodes} nodes need {2 * nodes} ports between 1 and {plan.LAST_PORT}")
    options = options_of(wanted.core, wanted.settings, nodes)
    name, password = wanted.core.name, wanted.password or ""
    return cluster.create(folder, name, nodes, port, password, wanted.traces, options=options, source=wanted.source)


def _update(folder: Path, wanted: Wanted) -> ClusterPlan:
    old = plan.load(folder)
    if any(cluster.pid_of(folder, node) is not None for node in old.clients):
        raise PlanError(f"the cluster in {folder} is running: stop it with `pyspec cluster down`")
    _refuse_conflicts(folder, old, wanted)
    made = replace(old, password=wanted.password or old.password, traces=old.traces or wanted.traces)
    if wanted.source is not None:  # the file may have moved
        made = replace(made, source=str(wanted.source), source_folder=wanted.source.folder)
    for node in made.clients:
        made.node(folder, node).check_exposure()
    if made != old:
        plan.save(made, folder)
    return made


def _refuse_conflicts(folder: Path, old: ClusterPlan, wanted: Wanted) -> None:
    """Raise PlanError for an option that contradicts the existing cluster."""
    path, size = folder / "cluster.json", len(old.members)
    options = options_of(wanted.core, wanted.settings, wanted.nodes or size)
    if old.protocol != wanted.core.name or bool(old.source) != bool(wanted.source) or wanted.nodes not in (None, size):
        held = f"{folder} holds a cluster of {old.source or old.protocol} with {size} nodes"
        raise PlanError(f"{held}; name another folder with --folder")
    if any(old.options.get(key) != value for key, value in options.items()):
        raise PlanError(f"{folder} holds a cluster with other options; see {path}")
    # Port 0 asks for any ports, which the cluster's own are.
    ports = [plan.parse_address(address)[1] for address in old.clients.values()]
    if wanted.port and wanted.port not in ports[:1]:
        held = f"{folder} holds a cluster on the ports {', '.join(map(str, ports))}"
        raise PlanError(f"{held}; leave out --port, or name another folder with --folder")
    # A typing error or an empty shell variable must not change or remove a password.
    if old.password and wanted.password not in (None, old.password):
        raise PlanError(f"{folder} holds a cluster with another password; to change it, edit {path}")
