"""ZooKeeper's data model as a state machine: znodes, sessions, and the events that trigger watches.

It follows the ZooKeeper Programmer's Guide (data model, sessions, access control lists), with the errors of ZooKeeper
3.9. A write is `(TREE, session, identities, name, arguments...)`. A read is `(LOOK, identities, name, argument)` and is
answered locally. A result is the last zxid, an error code (0 for none), and a value.

Logs are replayed by later releases, so the outcome of a write must never change. Version 2 adds the writes `container`
and `reap`. Version 3 adds `move`, which resumes a session and shuts out its earlier connections. The new connection
puts `"via", zxid` before the name of each write, with the zxid of its `move`.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from enum import IntEnum
from functools import lru_cache
from ipaddress import ip_address, ip_network
from random import Random
from typing import Any

from impl.shared.machine import Results, StateMachine
from pyspec.runtime.core.effects import Command
from pyspec.runtime.core.maps import Map
from pyspec.runtime.core.packing import pack, unpack

TREE, LOOK = b"TREE", b"LOOK"
CREATED, DELETED, CHANGED, CHILD, CLOSED, MOVED = 1, 2, 3, 4, -1, -2
"""Event kinds. CLOSED and MOVED concern a session, the others a znode."""

READ, WRITE, CREATE, DELETE, ADMIN = 1, 2, 4, 8, 16
EPHEMERAL, SEQUENTIAL, CONTAINER = 1, 2, 4
ANYONE = ((31, "world", "anyone"),)
NOTHING: Map[Any, Any] = Map()
BAD = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\uf8ff\ufff0-\uffff]|//|/\\.\\.?(/|$)|./$")
"""Matches what is illegal in a path."""

NOTICED = 500
"""Milliseconds by which wall-clock time must drift from log time before the new offset is replicated."""

REAP_AFTER = 60_000
"""Milliseconds between two deletions of empty containers, as ZooKeeper's znode.container.checkIntervalMs."""

MOVES_SINCE = 3
"""The data version that has `move` and `via`."""

MOST_READ = 16 << 20
"""The maximum number of bytes that one `multi` reads."""

Identity = tuple[str, str]
Acl = tuple[tuple[int, str, str], ...]
Event = tuple[int, str | int] | tuple[int, str, Acl]
"""A kind and a session or path. If not everyone may read the znode, its access control list follows."""


class Code(IntEnum):
    """ZooKeeper's error codes."""

    INCONSISTENT = -2
    MARSHALLING_ERROR = -5
    UNIMPLEMENTED = -6
    BAD_ARGUMENTS = -8
    NO_NODE = -101
    NO_AUTH = -102
    BAD_VERSION = -103
    NO_CHILDREN_FOR_EPHEMERALS = -108
    NODE_EXISTS = -110
    NOT_EMPTY = -111
    SESSION_EXPIRED = -112
    INVALID_ACL = -114
    SESSION_MOVED = -118
    NO_WATCHER = -121
    AUTH_REQUIRED = -124


class Refused(Exception):
    """An operation failed with an error code."""

    def __init__(self, code: Code) -> None:
        super().__init__(code.name)
        self.code = code


@dataclass(frozen=True, slots=True)
class Node:
    """A znode. `born` counts all children ever created, and `owner` is the session of an ephemeral znode."""

    data: bytes | None
    acl: tuple[tuple[int, str, str], ...]
    created: int
    ctime: int
    owner: int
    changed: int
    mtime: int
    touched: int
    version: int = 0
    born: int = 0
    rights: int = 0
    children: Map[str, None] = NOTHING

    def stat(self) -> tuple[int, ...]:
        """Return the fields of ZooKeeper's Stat, in wire order."""
        children, changes = len(self.children), 2 * self.born - len(self.children)
        times = (self.created, self.changed, self.ctime, self.mtime)
        return (*times, self.version, changes, self.rights, self.owner, len(self.data or b""), children, self.touched)


@dataclass(frozen=True, slots=True)
class Session:
    """A client session. It expires, with its ephemeral znodes, after `timeout` milliseconds without a renewal.

    `moved` is the zxid of the `move` that made its present connection, or 0.
    """

    password: bytes
    timeout: int
    heard: int
    nodes: Map[str, None] = NOTHING
    moved: int = 0


@dataclass(frozen=True, slots=True)
class Containers:
    """The paths of container znodes. The `vacant` ones have lost their last child, and are deleted at time `due`."""

    paths: Map[str, None] = NOTHING
    vacant: Map[str, None] = NOTHING
    due: int = 0


@dataclass(frozen=True, slots=True)
class Tree:
    """All znodes and sessions, and the events of the latest commands.

    `ahead` is the offset of wall-clock time from log time.
    """

    nodes: Map[str, Node]
    sessions: Map[int, Session] = NOTHING
    zxid: int = 0
    ahead: int = 0
    events: tuple[Event, ...] = field(default=(), compare=False)
    containers: Containers = Containers()


def split(path: str) -> tuple[str, str]:
    """Return the parent's path and the znode's name."""
    parent, _, name = path.rpartition("/")
    return parent or "/", name


@lru_cache(maxsize=64)  # a transaction may check one long list of addresses thousands of times
def permits(acl: tuple[tuple[int, str, str], ...], wanted: int, identities: tuple[Identity, ...]) -> bool:
    """Whether an access control list grants any of the `wanted` permissions to one of these identities."""
    return any(rights & wanted and _is(scheme, who, identities) for rights, scheme, who in acl)


def _is(scheme: str, who: str, identities: tuple[Identity, ...]) -> bool:
    if scheme == "ip":
        return any(kind == "ip" and ip_address(own) in ip_network(who, strict=False) for kind, own in identities)
    return (scheme, who) in (("world", "anyone"), *identities)


def _address(who: str) -> bool:
    try:
        ip_network(who, strict=False)
    except ValueError:
        return False
    return True


class Draft:
    """A tree being edited. Its parts are immutable, so a failed command is undone by restoring them."""

    def __init__(self, tree: Tree, now: int) -> None:
        self.nodes, self.sessions, self.containers = tree.nodes, tree.sessions, tree.containers
        self.zxid, self.ahead, self.now = tree.zxid, tree.ahead, now
        self.events: list[Event] = []
        self.session, self.identities = 0, tuple[Identity, ...]()

    def freeze(self) -> Tree:
        """Return the edited tree."""
        return Tree(self.nodes, self.sessions, self.zxid, self.ahead, tuple(self.events), self.containers)

    def _savepoint(self) -> tuple[Any, ...]:
        return self.nodes, self.sessions, self.containers, len(self.events)

    def _roll_back(self, savepoint: tuple[Any, ...]) -> None:
        self.nodes, self.sessions, self.containers, events = savepoint
        del self.events[events:]

    def _notify(self, kind: int, path: str, node: Node) -> None:
        self.events.append((kind, path) if node.acl == ANYONE else (kind, path, node.acl))

    @property
    def date(self) -> int:
        """Wall-clock time in milliseconds since 1970."""
        return self.now + self.ahead

    def run(self, session: int, identities: tuple[Identity, ...], name: str, *arguments: Any) -> Any:
        """Run one command atomically."""
        self.session, self.identities = session, identities
        moved = 0
        if name == "via":
            moved, name, arguments = arguments[0], arguments[1], arguments[2:]
        before = self._savepoint()
        self.zxid += 1
        try:
            if name not in FREE and session not in self.sessions:
                raise Refused(Code.SESSION_EXPIRED)
            # A write that was delayed at the client's earlier server must not follow those of its new connection.
            if name in FENCED and self.sessions[session].moved != moved:
                raise Refused(Code.SESSION_MOVED)
            value = WRITES[name](self, *arguments)
        except Refused as problem:
            self._roll_back(before)
            return (self.zxid, int(problem.code), None)
        return (self.zxid, 0, value)

    # ------------------------------------------------------------------------------------------ sessions

    def open(self, password: bytes, timeout: int) -> None:
        """Open a session under an unused number."""
        if self.session in self.sessions:
            raise Refused(Code.SESSION_EXPIRED)
        self.sessions = self.sessions.set(self.session, Session(password, timeout, self.now))

    def resume(self, password: bytes) -> int:
        """Resume a session if the password matches, and return its timeout."""
        if self.sessions[self.session].password != password:
            raise Refused(Code.SESSION_EXPIRED)
        self.sessions = self.sessions.set(self.session, replace(self.sessions[self.session], heard=self.now, moved=0))
        self.events.append((MOVED, self.session))
        return self.sessions[self.session].timeout

    def move(self, password: bytes) -> int:
        """Resume a session, and from now on refuse the writes of its earlier connections."""
        timeout = self.resume(password)
        self.sessions = self.sessions.set(self.session, replace(self.sessions[self.session], moved=self.zxid))
        return timeout

    def clock(self, ahead: int) -> None:
        """Set the offset of wall-clock time from log time."""
        self.ahead = ahead

    def touch(self, *sessions: int) -> None:
        """Renew these sessions."""
        for number in sessions:
            if number in self.sessions:
                self.sessions = self.sessions.set(number, replace(self.sessions[number], heard=self.now))

    def close(self) -> None:
        """Close the session and delete its ephemeral znodes."""
        for path in sorted(self.sessions[self.session].nodes):
            self.remove(path)
        self.sessions = self.sessions.delete(self.session)
        self.events.append((CLOSED, self.session))

    def expire(self) -> None:
        """Close the sessions that have timed out."""
        for number in overdue(self.sessions, self.now):
            self.session = number
            self.close()

    # --------------------------------------------------------------------------------------------- nodes

    def find(self, path: str, version: int = -1, wanted: int = 0) -> Node:
        """Return a znode, checking that it exists, grants a `wanted` permission and has `version` (-1 for any)."""
        node = self.nodes.get(path)
        if node is None:
            raise Refused(Code.NO_NODE)
        if wanted and not permits(node.acl, wanted, self.identities):
            raise Refused(Code.NO_AUTH)
        if version not in (-1, node.version):
            raise Refused(Code.BAD_VERSION)
        return node

    def listed(self, acl: tuple[tuple[int, str, str], ...]) -> tuple[tuple[int, str, str], ...]:
        """Validate an access control list, expanding the `auth` scheme to the client's authenticated identities."""
        found: list[tuple[int, str, str]] = []
        for rights, scheme, who in acl:
            proved = [one for one in self.identities if one[0] != "ip"]
            known = (scheme, who) == ("world", "anyone") or (scheme == "digest" and who.count(":") == 1)
            if scheme == "auth" and proved:
                found += [(rights, *one) for one in proved]
            elif known or (scheme == "ip" and _address(who)):
                found.append((rights, scheme, who))
            else:
                raise Refused(Code.INVALID_ACL)
        if not found:
            raise Refused(Code.INVALID_ACL)
        return tuple(dict.fromkeys(found))

    def create(self, path: str, data: bytes | None, acl: tuple[tuple[int, str, str], ...], flags: int) -> Any:
        """Create a znode. Return its path and its Stat."""
        if not 0 <= flags <= EPHEMERAL | SEQUENTIAL:
            raise Refused(Code.UNIMPLEMENTED)
        if not path.startswith("/") or path == "/" or BAD.search(path + "1" if flags & SEQUENTIAL else path):
            raise Refused(Code.BAD_ARGUMENTS)
        acl, above = self.listed(acl), split(path)[0]
        parent = self.find(above, wanted=CREATE)
        if flags & SEQUENTIAL:
            path += f"{parent.born:010d}"
        if path in self.nodes:
            raise Refused(Code.NODE_EXISTS)
        if parent.owner:
            raise Refused(Code.NO_CHILDREN_FOR_EPHEMERALS)
        owner = self.session if flags & EPHEMERAL else 0
        node = Node(data, acl, self.zxid, self.date, owner, self.zxid, self.date, self.zxid)
        children = parent.children.set(split(path)[1], None)
        parent = replace(parent, children=children, born=parent.born + 1, touched=self.zxid)
        self.nodes = self.nodes.set(path, node).set(above, parent)
        if owner:
            session = self.sessions[owner]
            self.sessions = self.sessions.set(owner, replace(session, nodes=session.nodes.set(path, None)))
        if above in self.containers.vacant:
            self.containers = replace(self.containers, vacant=self.containers.vacant.delete(above))
        self._notify(CREATED, path, node)
        self._notify(CHILD, above, parent)
        return path, node.stat()

    def container(self, path: str, data: bytes | None, acl: Acl) -> Any:
        """Create a container: a znode that is deleted some time after its last child."""
        created = self.create(path, data, acl, 0)
        self.containers = replace(self.containers, paths=self.containers.paths.set(path, None))
        return created

    def reap(self) -> None:
        """Delete the vacant containers if that is due. Parents that become vacant wait for the next time."""
        if self.containers.vacant and self.containers.due <= self.now:
            self.containers = replace(self.containers, due=self.now + REAP_AFTER)
            for path in sorted(self.containers.vacant):
                self.remove(path)

    def delete(self, path: str, version: int) -> None:
        """Delete a znode that has no children."""
        if path == "/" or not path.startswith("/"):
            raise Refused(Code.BAD_ARGUMENTS)
        if split(path)[0] in self.nodes:
            self.find(split(path)[0], wanted=DELETE)
        if self.find(path, version).children:
            raise Refused(Code.NOT_EMPTY)
        self.remove(path)

    def remove(self, path: str) -> None:
        """Remove a znode from the tree and from its session, without checks."""
        node, (above, name) = self.nodes[path], split(path)
        owner, parent = node.owner, self.nodes[above]
        parent = replace(parent, children=parent.children.delete(name), touched=self.zxid)
        self.nodes = self.nodes.delete(path).set(above, parent)
        if owner:
            session = self.sessions[owner]
            self.sessions = self.sessions.set(owner, replace(session, nodes=session.nodes.delete(path)))
        paths, vacant, due = self.containers.paths, self.containers.vacant, self.containers.due
        if above in paths and not parent.children:
            vacant, due = vacant.set(above, None), due if vacant else self.now + REAP_AFTER
        if path in paths:
            paths, vacant = paths.delete(path), vacant.delete(path) if path in vacant else vacant
        self.containers = Containers(paths, vacant, due if vacant else 0)
        self._notify(DELETED, path, node)
        self._notify(CHILD, above, parent)

    def set(self, path: str, data: bytes | None, version: int) -> tuple[int, ...]:
        """Set a znode's data."""
        node = self.find(path, version, WRITE)
        node = replace(node, data=data, version=node.version + 1, changed=self.zxid, mtime=self.date)
        self.nodes = self.nodes.set(path, node)
        self._notify(CHANGED, path, node)
        return node.stat()

    def set_acl(self, path: str, acl: tuple[tuple[int, str, str], ...], version: int) -> tuple[int, ...]:
        """Set a znode's access control list."""
        acl = self.listed(acl)
        node = self.find(path, wanted=ADMIN)
        if version not in (-1, node.rights):
            raise Refused(Code.BAD_VERSION)
        node = replace(node, acl=acl, rights=node.rights + 1)
        self.nodes = self.nodes.set(path, node)
        return node.stat()

    def check(self, path: str, version: int) -> None:
        """Fail unless a znode has this version."""
        self.find(path, version, READ)

    def multi(self, *commands: tuple[Any, ...]) -> Any:
        """Run all commands or none. Return each one's name and value, or its error code."""
        before, results = self._savepoint(), list[tuple[Any, ...]]()
        for place, (name, *arguments) in enumerate(commands):
            try:
                results.append((name, WRITES[name](self, *arguments)))
            except Refused as problem:
                self._roll_back(before)
                after = [int(Code.INCONSISTENT)] * (len(commands) - place - 1)
                return tuple([("error", code) for code in (*[0] * place, int(problem.code), *after)])
        return tuple(results)


WRITES: dict[str, Callable[..., Any]] = {
    "open": Draft.open,
    "resume": Draft.resume,
    "move": Draft.move,
    "touch": Draft.touch,
    "close": Draft.close,
    "expire": Draft.expire,
    "clock": Draft.clock,
    "create": Draft.create,
    "delete": Draft.delete,
    "set": Draft.set,
    "set_acl": Draft.set_acl,
    "check": Draft.check,
    "multi": Draft.multi,
    "container": Draft.container,
    "reap": Draft.reap,
}
FREE = frozenset(("open", "touch", "expire", "clock", "reap"))
INNER = frozenset(("create", "container", "delete", "set", "check"))
"""The operations allowed inside `multi`."""
FENCED = INNER | {"set_acl", "multi", "close"}
"""The writes that only a session's present connection may make."""

SHAPES: dict[str, tuple[type, ...]] = {
    "open": (bytes, int),
    "resume": (bytes,),
    "move": (bytes,),
    "close": (),
    "expire": (),
    "clock": (int,),
    "create": (str, bytes, tuple, int),
    "delete": (str, int),
    "set": (str, bytes, int),
    "set_acl": (str, tuple, int),
    "check": (str, int),
    "container": (str, bytes, tuple),
    "reap": (),
}


def overdue(sessions: Map[int, Session], now: int) -> list[int]:
    """Return the sessions that have timed out by `now`."""
    return sorted([number for number, session in sessions.items() if session.heard + session.timeout < now])


def due(tree: Tree, now: int) -> Command | None:
    """Return the command that expires sessions or deletes vacant containers, if it is time for one."""
    if overdue(tree.sessions, now):
        return (TREE, 0, (), "expire")
    return (TREE, 0, (), "reap") if tree.containers.vacant and tree.containers.due <= now else None


def look(tree: Tree, identities: tuple[Identity, ...], name: str, path: Any) -> Any:
    """Read a znode's `data`, `children`, `acl`, number of `descendants`, or nothing (`stat`), together with its Stat.

    `exists` is `stat` without a permission check. In place of a path, `ephemerals` takes a session, and `multi` takes
    pairs of a name and a path.
    """
    if name == "ephemerals":
        return (tree.zxid, 0, tuple(sorted(tree.sessions[path].nodes)) if path in tree.sessions else ())
    if name == "multi":
        return _look_at_all(tree, identities, path)
    node = tree.nodes.get(path)
    if node is None:
        return (tree.zxid, int(Code.NO_NODE), None)
    if name != "exists" and not permits(node.acl, READ | ADMIN if name == "acl" else READ, identities):
        return (tree.zxid, int(Code.NO_AUTH), None)
    value: Any = None
    if name == "data":
        value = node.data
    elif name == "children":
        value = tuple(sorted(node.children))
    elif name == "descendants":
        prefix = path.rstrip("/") + "/"
        value = sum([other.startswith(prefix) for other in tree.nodes if other != "/"])
    elif name == "acl":
        open_ = permits(node.acl, ADMIN, identities)
        value = tuple([(rights, scheme, who if open_ else _masked(scheme, who)) for rights, scheme, who in node.acl])
    return (tree.zxid, 0, (value, node.stat()))


def _look_at_all(tree: Tree, identities: tuple[Identity, ...], reads: tuple[tuple[str, str], ...]) -> Any:
    results, size = list[tuple[str, Any]](), 0
    for name, path in reads:
        _, error, found = look(tree, identities, name, path)
        results.append(("error", error) if error else (name, found))
        if not error:
            size += len(found[0] or b"") if name == "data" else sum([4 + len(child) for child in found[0]])
        if size > MOST_READ:
            return (tree.zxid, int(Code.BAD_ARGUMENTS), None)
    return (tree.zxid, 0, tuple(results))


def _masked(scheme: str, who: str) -> str:
    """Hide a password digest from a client without the ADMIN permission."""
    return who.partition(":")[0] + ":x" if scheme == "digest" else who


def random_command(random: Random) -> Command:
    """Return a random command of one of two sessions on a few paths. Many of these commands fail."""
    session, path = random.choice((1, 2)), random.choice(("/a", "/b", "/a/c"))
    create = ("create", path, b"1", ANYONE, random.randrange(4))
    commands: tuple[tuple[Any, ...], ...] = (
        ("open", b"secret", 3000),
        ("touch", session),
        ("close",),
        create,
        create,
        ("set", path, b"%d" % random.randrange(9), random.choice((-1, 0, 1))),
        ("delete", path, random.choice((-1, 0))),
        ("multi", ("check", "/a", random.choice((-1, 0))), create, ("delete", path, -1)),
    )
    return (TREE, session, (), *random.choice(commands))


def execute(tree: Tree, commands: tuple[Command, ...], time: int, clock: int | None) -> tuple[Tree, Results]:
    """Run commands."""
    if not commands and not tree.events:
        return tree, ()
    draft = Draft(tree, time)
    results = [draft.run(*rest) if name == TREE else look(draft.freeze(), *rest) for name, *rest in commands]
    return draft.freeze(), tuple(results)


def valid(command: Any) -> bool:
    """Whether untrusted data is a well-formed command."""
    if type(command) is not tuple or len(command) < 4:
        return False
    if command[0] == LOOK:
        return (
            len(command) == 4 and type(command[1]) is tuple and all(map(_identity, command[1])) and _look(*command[2:])
        )
    if command[0] != TREE or type(command[1]) is not int:
        return False
    identities, name, *arguments = command[2:]
    sound = type(identities) is tuple and all(map(_identity, identities))
    if name == "via" and tuple(map(type, arguments[:2])) == (int, str):
        _, name, *arguments = arguments
    if name == "multi":
        return sound and all(type(one) is tuple and one and one[0] in INNER and _fits(*one) for one in arguments)
    return sound and type(name) is str and _fits(name, *arguments)


def command_version(command: Any) -> int:
    """Return the data version that a node needs to execute a command."""
    if not (valid(command) and command[0] == TREE):
        return 1
    if command[3] in ("move", "via"):
        return MOVES_SINCE
    names = [one[0] for one in command[4:]] if command[3] == "multi" else [command[3]]
    return 2 if "container" in names or "reap" in names else 1


def value_version(tree: Tree) -> int:
    """Return the data version that a node needs to load a tree."""
    if any(session.moved for session in tree.sessions.values()):
        return MOVES_SINCE
    return 2 if tree.containers.paths else 1


def _look(name: Any, path: Any) -> bool:
    if name == "multi":
        return type(path) is tuple and all(_identity(one) and one[0] in ("data", "children") for one in path)
    if name == "ephemerals":
        return type(path) is int
    return name in ("data", "children", "acl", "exists", "stat", "descendants") and type(path) is str


def _identity(value: Any) -> bool:
    return type(value) is tuple and tuple(map(type, value)) == (str, str)


def _fits(name: str, *arguments: Any) -> bool:
    if name == "touch":
        return all(type(one) is int for one in arguments)
    shape = SHAPES.get(name)
    if shape is None or len(arguments) != len(shape):
        return False
    fits = all(type(a) is kind or (a is None and kind is bytes) for a, kind in zip(arguments, shape, strict=True))
    lists = [one for one in arguments if type(one) is tuple]
    return fits and all(
        type(row) is tuple and tuple(map(type, row)) == (int, str, str) for rows in lists for row in rows
    )


def dump(tree: Tree, same: bool) -> Iterator[bytes]:
    """Serialize a tree. `load` derives children from the paths. What later versions add is left out if unused."""
    rows = sorted(tree.nodes.items()) if same else tree.nodes.items()
    sessions = tuple(
        [(n, s.password, s.timeout, s.heard, *([s.moved] if s.moved else [])) for n, s in sorted(tree.sessions.items())]
    )
    containers = (sorted(tree.containers.paths), tree.containers.due) if tree.containers.paths else ()
    yield pack((tree.zxid, tree.ahead, sessions, tuple([(path, *_row(node)) for path, node in rows]), *containers))


def _row(node: Node) -> tuple[Any, ...]:
    return tuple([getattr(node, name) for name in Node.__dataclass_fields__ if name != "children"])


def load(data: bytes) -> Tree:
    """The tree that `dump` described."""
    zxid, ahead, sessions, rows, *later = unpack(data)
    paths, reap_at = later or ((), 0)
    children: dict[str, dict[str, None]] = {}
    owned: dict[int, dict[str, None]] = {}
    for path, *row in rows:
        if path != "/":
            children.setdefault(split(path)[0], {})[split(path)[1]] = None
        if row[4]:
            owned.setdefault(row[4], {})[path] = None
    nodes = {path: replace(Node(*row), children=Map(children.get(path, {}))) for path, *row in rows}
    known = {
        n: Session(secret, timeout, heard, Map(owned.get(n, {})), *moved)
        for n, secret, timeout, heard, *moved in sessions
    }
    vacant = [path for path in paths if nodes[path].born and not nodes[path].children]
    containers = Containers(Map(dict.fromkeys(paths)), Map(dict.fromkeys(vacant)), reap_at)
    return Tree(Map(nodes), Map(known), zxid, ahead, containers=containers)


def _empty() -> Tree:
    draft = Draft(Tree(Map({"/": Node(b"", ANYONE, 0, 0, 0, 0, 0, 0)})), 0)
    for path in ("/zookeeper", "/zookeeper/quota", "/zookeeper/config"):
        draft.create(path, b"", ANYONE, 0)
    return replace(draft.freeze(), events=())


ZNODES = StateMachine(
    empty=_empty(),
    execute=execute,
    valid=valid,
    dump=dump,
    load=load,
    reads=frozenset(),
    writes=frozenset(),
    example=lambda text: (TREE, 0, (), "expire"),
    local=frozenset((LOOK,)),
    tell=lambda tree, ahead: (TREE, 0, (), "clock", ahead) if abs(ahead - tree.ahead) >= NOTICED else None,
    due=due,
    events=lambda tree: tree.events,
    version=MOVES_SINCE,
    command_version=command_version,
    value_version=value_version,
    elected=lambda tree: (TREE, 0, (), "touch", *sorted(tree.sessions)) if tree.sessions else None,
)
