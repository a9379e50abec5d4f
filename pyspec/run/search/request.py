"""The description of one search."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from pyspec.check.options import SearchOptions

if TYPE_CHECKING:
    from pyspec.lang import core
    from pyspec.model.instances.instance import Instance


@dataclass(frozen=True)
class Request(SearchOptions):
    """One search: a specification, which instance of it, and how to search."""

    path: str
    model: str | None = None
    consts: tuple[tuple[str, str], ...] = ()
    flaws: tuple[str, ...] = ()
    engine: str = "auto"
    without: tuple[str, ...] = ()  # properties left out
    use_cache: bool = True
    bounds_of: str | None = None  # use the overrides of this flaw, without switching it on
    unpinned: bool = False  # no comparison with what the model expects
    soon: bool = False  # interactive: try the Python engine first
    named_only: bool = False  # the search without a flaw checks only the properties that flaws name

    def decides(self) -> dict[str, object]:
        """The options on which the answer depends; with the text of the specification they make the cache key."""
        engine = self.engine if self.engine != "auto" else None
        return {
            "model": self.model,
            "consts": sorted(dict(self.consts).items()),
            "flaws": sorted(self.flaws),
            "symmetry": self.symmetry,
            "engine": engine,
            "only": self.only,
            "without": self.without,
            "bounds_of": self.bounds_of,
            "unpinned": self.unpinned,
            "keep_going": self.keep_going,
            **{kind: True for kind in ("partial_order", "bitstate", "named_only") if getattr(self, kind)},
        }


#: The instance, the request for its first search, and its `expect` lines.
Prepared = tuple["Instance", Request, "tuple[core.Expect, ...]"]
