"""Encodes a position in the explorer as text for a link: the instance, and the path as a list of step numbers."""

from __future__ import annotations

import zlib
from dataclasses import dataclass
from itertools import chain, combinations, islice
from urllib.parse import parse_qsl, urlencode

from pyspec.check.earlier_runs import convert_run, make_earlier_instance
from pyspec.check.walker import Walk, WalkError
from pyspec.explorer.choice import Choice
from pyspec.explorer.searching import Searcher
from pyspec.model.data.state import State

#: The format version (docs/formats.md). Only a position on finer ticks needs it; a link without `v=` has version 1.
FORM = 2
#: How many sets of variables `find_gained` tries. Each has a chance of 1 in 2**32 to match by accident.
MAX_GUESSES = 20_000


@dataclass(frozen=True)
class Place:
    """A position in a specification. `numbers` come from `Walk.numbers`. `check` is a fingerprint of the state, to
    detect a changed specification."""

    choice: Choice
    numbers: tuple[int, ...] = (0,)
    check: str = ""
    ticks_per_unit: int = 1

    def text(self) -> str:
        """The position as a URL query string."""
        chosen = self.choice
        pairs = [("m", chosen.model), ("s", chosen.shows), ("n", chosen.scenario)]
        pairs += [("c", f"{name}={value}") for name, value in chosen.consts] + [("f", flaw) for flaw in chosen.flaws]
        pairs += [("p", ".".join(map(str, self.numbers))), ("k", self.check)]
        if self.ticks_per_unit > 1:
            pairs += [("v", str(FORM)), ("u", str(self.ticks_per_unit))]
        return urlencode([(key, value) for key, value in pairs if value])


def place_of(text: str) -> Place:
    """Parses a position. Raises WalkError if the text is not valid."""
    pairs = parse_qsl(text.strip().lstrip("#?"))
    one = dict(pairs)
    if one.get("v", "1") not in ("1", str(FORM)):
        raise WalkError("this link is from a later version of pyspec")
    path = one.get("p", "0").split(".")
    ticks = one.get("u", "1")
    consts = [value.partition("=") for key, value in pairs if key == "c"]
    if not all(part.isdecimal() and len(part) < 10 for part in (*path, ticks)) or not all(
        name for name, _, _ in consts
    ):
        raise WalkError("this link has no valid position")
    given = tuple((name, value) for name, _, value in consts)
    flaws = tuple(value for key, value in pairs if key == "f")
    choice = Choice(one.get("m"), given, flaws, one.get("s"), one.get("n"))
    return Place(choice, tuple(map(int, path)), one.get("k", ""), int(ticks))


def follow_earlier_place(path: Walk, wanted: Place) -> bool:
    """Moves a path to a position whose numbers count the steps that 0.5.0 gave to processes, if it is such a one."""
    instance = make_earlier_instance(path.written)
    if instance is None:
        return False
    earlier = Walk(instance, Searcher())
    earlier.use_ticks(wanted.ticks_per_unit)
    try:
        earlier.along(list(wanted.numbers))
    except WalkError:
        return False
    # A link does not name its release. Only the fingerprint shows that its numbers were meant in this way.
    if wanted.check != fingerprint(earlier.state):
        return False
    run = convert_run(earlier.trace(), path.instance)
    if run is not None:
        path.follow(run)
        path.go_to(len(run))
    return run is not None


def fingerprint(state: object) -> str:
    """A short checksum of a state that is the same in every process."""
    return f"{zlib.crc32(str(state).encode(errors='replace')):08x}"


def find_gained(state: State, check: str) -> tuple[str, ...] | None:
    """The fewest variables without which a state has this fingerprint; None if no such variables are found.

    A link does not list its variables, and the specification may have gained some since it was made.
    """
    rows = {name: f"{name} = {value}" for name, value in state.rows()}
    guesses = chain.from_iterable(combinations(rows, count) for count in range(1, len(rows)))
    for gained in islice(guesses, MAX_GUESSES):
        if fingerprint("\n".join(row for name, row in rows.items() if name not in gained)) == check:
            return gained
    return None
