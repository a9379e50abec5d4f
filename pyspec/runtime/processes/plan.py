"""The folder of a local cluster, and its plan: the configuration in `cluster.json`.

cluster.json   the plan: protocol, nodes, ports, password
certs/         the authority and the nodes' certificates
n1/            data/, log.jsonl, pid
traces/        n1.jsonl ..., if traces were asked for
"""

import ipaddress
import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field, fields
from pathlib import Path
from typing import Any

from pyspec.base.user_modules import Reference
from pyspec.runtime.core import protocol as protocols
from pyspec.runtime.storage.claim import OWNER, has_log
from pyspec.runtime.storage.disk import sync_folder
from pyspec.runtime.storage.private import CERTIFICATES, keep_private

FORM = 1
"""The format version of `cluster.json`. Later versions state theirs in the field `form`."""

FIRST = frozenset(
    ("protocol", "members", "clients", "peers", "password", "tick_ms", "options", "traces", "exact", "faults")
)
"""The fields that `cluster.json` had in its first version; each later one needs a default."""

LAST_PORT = 65535


class PlanError(Exception):
    """An invalid cluster folder, or an invalid request about one."""


@dataclass(frozen=True, slots=True)
class NodePlan:
    """What one node process needs to know. A node inside a program has an empty `client_address`."""

    name: str
    members: tuple[str, ...]
    client_address: str
    peer_address: str
    peers: Mapping[str, str]
    data: Path
    certs: Path
    password: str = ""
    tick_ms: int = 50
    options: Mapping[str, Any] = field(default_factory=dict)
    trace: Path | None = None
    exact: bool = False
    faults: bool = False
    clients: Mapping[str, str] = field(default_factory=dict)

    def check_exposure(self) -> None:
        """Raise PlanError if the node would listen beyond loopback without a password."""
        if not self.client_address:  # the password is for clients; peers have certificates
            return
        for address in (self.client_address, self.peer_address):
            if not self.password and not is_loopback(parse_address(address)[0]):
                advice = "give `up` a --password, or set `password` in cluster.json"
                raise PlanError(f"{self.name} would listen on {address}, beyond loopback, without a password: {advice}")

    @property
    def receipt(self) -> Path:
        """The file beside the node's folder which shows that it has had a log."""
        return self.data.parent.with_suffix(".created")

    @property
    def has_data(self) -> bool:
        """Whether the node's folder has what it stored. Earlier releases made no log before the first record."""
        return has_log(self.data) or ((self.data / OWNER).exists() and not self.receipt.exists())

    def mark_created(self) -> None:
        """Give the node an empty log if it has none, and the receipt."""
        with suppress(OSError):  # a full disk: another start will do it
            if not has_log(self.data):
                (self.data / "log-00000000").touch(mode=0o600)
                sync_folder(self.data)
            self.receipt.touch()

    def check_data(self) -> None:
        """Raise PlanError if the node's folder was emptied. The node would have forgotten its votes and its writes."""
        if self.has_data:
            return
        advice = f"start the other nodes with `restart`, then run `pyspec cluster replace {self.name}`"
        if len(self.peers) == 1:
            advice = "restore it from a backup"
        raise PlanError(f"{self.name} could undo acknowledged writes, since {self.data} has lost its data: {advice}")

    def keep_private(self) -> None:
        """Keep all that this node stores from git and from other users."""
        own = ("cluster.json*", "traces") if self.client_address else ()
        keep_private(self.certs.parent, *own, "certs", "*.created", *self.peers)
        keep_private(self.certs, *CERTIFICATES)
        keep_private(self.data.parent, "*")
        if self.trace is not None:
            keep_private(self.trace.parent, "*")


@dataclass(frozen=True, slots=True)
class ClusterPlan:
    """The contents of `cluster.json`. Addresses are `host:port`; `exact` traces can be replayed.

    A user's protocol is imported as `source` (`module:NAME`) from `source_folder`.
    """

    protocol: str
    members: tuple[str, ...]
    clients: Mapping[str, str]
    peers: Mapping[str, str]
    password: str = ""
    tick_ms: int = 50
    options: Mapping[str, Any] = field(default_factory=dict)
    traces: bool = False
    exact: bool = False
    faults: bool = True
    source: str = ""
    source_folder: str = ""

    def core(self) -> protocols.Protocol:
        """The protocol that the nodes run."""
        if not self.source:
            return protocols.find(self.protocol)
        module, _, attribute = self.source.partition(":")
        return protocols.load(Reference(module, attribute, self.source_folder))

    def node(self, folder: Path, name: str) -> NodePlan:
        """The plan of one node."""
        if name not in self.clients:
            raise PlanError(f"no node {name!r}; there are: {', '.join(sorted(self.clients))}")
        trace = folder / "traces" / f"{name}.jsonl" if self.traces else None
        return NodePlan(
            name=name,
            members=self.members if name in self.members else (),
            client_address=self.clients[name],
            peer_address=self.peers[name],
            peers=self.peers,
            data=folder / name / "data",
            certs=folder / "certs",
            password=self.password,
            tick_ms=self.tick_ms,
            options=self.options,
            trace=trace,
            exact=self.exact,
            faults=self.faults,
            clients=self.clients,
        )


def parse_address(address: str) -> tuple[str, int]:
    """`host:port` as a pair. An IPv6 address may stand in brackets."""
    host, _, port = address.rpartition(":")
    if not host or not port.isdigit() or int(port) > LAST_PORT:
        raise PlanError(f"{address!r} is not host:port")
    return host.removeprefix("[").removesuffix("]"), int(port)


def is_loopback(host: str) -> bool:
    """Whether only this machine can reach a host. Names other than `localhost` may resolve to anything."""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def save(plan: ClusterPlan, folder: Path) -> None:
    """Write `cluster.json`. Newer fields are omitted while they have their defaults, so older versions can read it."""
    folder.mkdir(parents=True, exist_ok=True)
    late = {field.name: field.default for field in fields(plan) if field.name not in FIRST}
    said = {name: value for name, value in asdict(plan).items() if name not in late or value != late[name]}
    # Only the owner may read the password, and a node that starts meanwhile must find a whole file.
    draft = folder / "cluster.json.new"
    draft.unlink(missing_ok=True)
    draft.touch(mode=0o600)
    draft.write_text(json.dumps(said, indent=2) + "\n", encoding="utf-8")
    draft.replace(folder / "cluster.json")


def load(folder: Path) -> ClusterPlan:
    """Read `cluster.json`. Raises PlanError if it is missing or invalid."""
    path = folder / "cluster.json"
    try:
        data = json.loads(path.read_text(encoding="utf-8-sig"))
        form = data.pop("form", FORM)
        unknown = sorted(set(data) - {field.name for field in fields(ClusterPlan)})
        if form != FORM or unknown:
            what = ", ".join(unknown) or f"form {form}"
            raise PlanError(f"{path} is of a later version: this one does not know {what}")
        if not isinstance(data.get("password") or "", str):
            raise TypeError("the password must be a string")
        return ClusterPlan(**{**data, "members": tuple(data["members"])})
    except FileNotFoundError as problem:
        raise PlanError(f"no cluster in {folder}: start one with `pyspec cluster up PROTOCOL`") from problem
    except (OSError, ValueError, TypeError, KeyError, AttributeError) as problem:
        raise PlanError(f"{path} cannot be read: {problem}") from problem
