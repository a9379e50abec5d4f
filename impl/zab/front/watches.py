"""The watches of a node's clients. They are not replicated: a client sets them again when it reconnects."""

from collections.abc import Iterator
from enum import IntEnum

from impl.zab.tree import CHILD, DELETED, Code, Refused, split

MOST_BYTES = 64 << 20
"""The memory that one connection's watches may take, counting each as its path and `OVERHEAD` bytes."""
OVERHEAD = 400


class Mode(IntEnum):
    """The kinds of watches, numbered as ZooKeeper's WatcherType. The first two fire once."""

    CHILDREN = 1
    DATA = 2
    PERSISTENT = 4
    RECURSIVE = 5


ANY = 3
"""The WatcherType that stands for all modes."""
Watch = tuple[Mode, str]


class Watches[Client]:
    """Watches, indexed both by path and by client."""

    def __init__(self) -> None:
        self._clients: dict[Watch, set[Client]] = {}
        self._watches: dict[Client, set[Watch]] = {}
        self._bytes: dict[Client, int] = {}

    def has(self, client: Client, watch: Watch) -> bool:
        """Whether a client has this watch."""
        return client in self._clients.get(watch, ())

    def add(self, client: Client, watch: Watch) -> None:
        """Set a watch. Raises Refused if the client has too many."""
        if self.has(client, watch):
            return
        size = self._bytes.get(client, 0) + OVERHEAD + len(watch[1])
        if size > MOST_BYTES:
            raise Refused(Code.BAD_ARGUMENTS)
        self._bytes[client] = size
        self._clients.setdefault(watch, set()).add(client)
        self._watches.setdefault(client, set()).add(watch)

    def remove(self, client: Client, watch: Watch) -> None:
        """Remove a watch that the client has."""
        self._bytes[client] -= OVERHEAD + len(watch[1])
        self._watches[client].remove(watch)
        self._clients[watch].remove(client)
        if not self._clients[watch]:
            del self._clients[watch]

    def forget(self, client: Client) -> None:
        """Remove all watches of a client."""
        for watch in list(self._watches.get(client, ())):
            self.remove(client, watch)
        self._watches.pop(client, None)
        self._bytes.pop(client, None)

    def trigger(self, kind: int, path: str) -> set[Client]:
        """Return the clients to notify of an event, and remove their watches that fire only once."""
        notified = set()
        for watch in _triggered(kind, path):
            for client in list(self._clients.get(watch, ())):
                notified.add(client)
                if watch[0] in (Mode.CHILDREN, Mode.DATA):
                    self.remove(client, watch)
        return notified


def _triggered(kind: int, path: str) -> Iterator[Watch]:
    yield Mode.PERSISTENT, path
    if kind in (CHILD, DELETED):
        yield Mode.CHILDREN, path
    if kind != CHILD:
        yield Mode.DATA, path
        yield Mode.RECURSIVE, path
        while path != "/":
            path = split(path)[0]
            yield Mode.RECURSIVE, path
