"""What `read` returns. An assertion about a key that cannot exist would hold in every run, so such a key is refused."""

from __future__ import annotations

import re
from typing import Any, ClassVar


class ServiceContents(dict[str, Any]):
    """A copy of a service's data, whose keys may be any text."""

    pattern: ClassVar[str] = ""  #: matches the start of each possible key
    description: ClassVar[str] = "text"

    def get(self, key: str, default: Any = None, /) -> Any:
        self._check_key(key)
        return super().get(key, default)

    def __contains__(self, key: object) -> bool:
        self._check_key(key)
        return super().__contains__(key)

    def __missing__(self, key: str) -> Any:
        self._check_key(key)
        raise KeyError(f"{key!r} is absent; a service begins empty and may lose writes, so use .get")

    def _check_key(self, key: object) -> None:
        # None is what an earlier `get` returns, as in `data.get(data.get("owner"))`.
        if key is not None and not (isinstance(key, str) and re.match(self.pattern, key)):
            raise ValueError(f"read() never has {key!r}: its keys are {self.description}")


class ZooKeeperContents(ServiceContents):
    """The data of each znode."""

    pattern = "/"
    description = "paths such as '/leader'"


class MongoContents(ServiceContents):
    """The documents of each collection."""

    pattern = r"[^.]+\."
    description = "names such as 'database.collection'"
