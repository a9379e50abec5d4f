"""Check a client's write before it is replicated, and translate it to a command of the tree."""

from impl.zab.front.jute import Named
from impl.zab.tree import BAD, CONTAINER, EPHEMERAL, SEQUENTIAL, Acl, Code, Identity, Refused

LARGEST = 0xFFFFF
"""The maximum size of a request in bytes (jute.maxbuffer)."""

MOST_DATA = LARGEST - 88
"""The maximum size of a znode's data: with its header and Stat, a reply must fit the Java client's jute.maxbuffer."""

LONGEST_PATH, DEEPEST_PATH = 1 << 16, 1000
MOST_ACL_ENTRIES, LONGEST_ID = 1000, 500
WITH_TTL = (5, 6)
"""The create modes of TTL znodes."""
SYSTEM_PATHS = ("/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config")


def command(operation: Named, identities: tuple[Identity, ...]) -> Named:
    """Return the name and arguments of the tree's command. Raises Refused."""
    name, *arguments = operation
    if name == "multi":
        return (name, *[_inner(one, identities) for one in arguments])
    if name == "create_ttl":
        raise Refused(Code.UNIMPLEMENTED)
    if name in ("create", "create2", "container"):
        return _create(operation, identities)
    path = arguments[0]
    if name == "delete":
        _require(path not in SYSTEM_PATHS and "\0" not in path)
    else:
        _require(path.startswith("/") and not BAD.search(path))
    if name == "set":
        _require(len(arguments[1] or b"") <= MOST_DATA)
    elif name == "set_acl":
        _check_acl(arguments[1], identities)
    return operation


def _inner(operation: Named, identities: tuple[Identity, ...]) -> Named:
    try:
        return command(operation, identities)
    except Refused as problem:
        # A transaction reports its first error, and only the tree knows whether an earlier operation fails.
        # So the refused operation is replaced by one that always fails in the same way.
        unimplemented = problem.code == Code.UNIMPLEMENTED
        return ("create", "/", None, (), -1) if unimplemented else ("delete", "/", -1)


def _create(operation: Named, identities: tuple[Identity, ...]) -> Named:
    name, path, data, acl, flags = operation
    sets_quota = path.startswith("/zookeeper/quota/")
    if flags in WITH_TTL or sets_quota:
        raise Refused(Code.UNIMPLEMENTED)
    _require(flags == CONTAINER or (name != "container" and 0 <= flags <= EPHEMERAL | SEQUENTIAL))
    _require(len(path.encode()) <= LONGEST_PATH and path.count("/") <= DEEPEST_PATH)
    _require(len(data or b"") <= MOST_DATA)
    _check_acl(acl, identities)
    if path == "/" and not flags & SEQUENTIAL:
        raise Refused(Code.NODE_EXISTS)
    return ("container", path, data, acl) if flags == CONTAINER else ("create", path, data, acl, flags)


def _check_acl(acl: Acl, identities: tuple[Identity, ...]) -> None:
    entries = sum([len(identities) if scheme == "auth" else 1 for _, scheme, _ in acl])
    _require(entries <= MOST_ACL_ENTRIES and all(len(who.encode()) <= LONGEST_ID for _, _, who in acl))


def _require(condition: bool) -> None:
    if not condition:
        raise Refused(Code.BAD_ARGUMENTS)
