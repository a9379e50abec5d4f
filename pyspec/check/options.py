"""How to search and when to stop: one record, which commands, `StateModel.check` and both engines share."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

#: Called now and then with the numbers of distinct states, generated states, the depth, and the states left to expand.
Progress = Callable[[int, int, int, int], object]


class Ranks(Protocol):
    """The processes that share a search, as a communicator of mpi4py has them."""

    rank: int
    size: int

    def allgather(self, value: Any, /) -> list[Any]:
        """What each of them gives."""

    def alltoall(self, values: list[Any], /) -> list[Any]:
        """A value for each; what each has for this one."""


@dataclass(frozen=True, kw_only=True)
class SearchOptions:
    """What a search may be asked for. The Python search has one thread, sees every state and saves nothing."""

    symmetry: bool = True  # reduce by permutations of sorts
    only: tuple[str, ...] | None = None  # the properties to check; the search ends where they are decided
    whole: bool = False  # see every state all the same
    keep_going: bool = False  # go on after a violation
    max_states: int | None = None
    max_seconds: float | None = None
    threads: int | None = None  # None: one for each processor
    memory: int | None = None  # bytes, for the whole process
    checkpoint: str | None = None  # the folder to save the search in
    resume: bool | str | None = None  # go on with what is saved there, or in this folder
    checkpoint_seconds: float = 60.0
    draft: bool | None = None  # compile without optimizing; None: as long as the search is short
    partial_order: bool = False  # leave out interleavings that no property can tell apart
    bitstate: bool = False  # three bits a state: some may be missed
    ranks: Ranks | None = field(default=None, compare=False)  # who shares the search
    progress: Progress | None = field(default=None, compare=False)


USUAL = SearchOptions()
