"""The generalized Büchi automaton of a formula, built on demand by the tableau rules of `until` and `release`.

A state is the set of subformulas that the rest of a run must satisfy. A letter gives the values of the largest plain
subformulas on one step. Both are bit masks. A run is accepted if each `until` is absent from infinitely many of its
states: without a next-time operator, an `until` is in a successor only because it was postponed.
"""

from __future__ import annotations

from collections.abc import Iterable

from pyspec.check.ltl_formulas import FALSE, TRUE, Formula, TooLarge, is_plain, joined

MOST_SUCCESSORS = 1024  # of one state on one letter: runtime/common/product.c
START = 1  # the state that holds only the whole formula


class Tableau:
    """`plain` lists the formulas that a letter has bits for, and `untils` has the bits of the `until` subformulas."""

    def __init__(self, formula: Formula) -> None:
        self.plain: list[Formula] = []
        self.owed: list[Formula] = [formula]
        self._compile(formula)
        self.untils = sum(1 << bit for bit, f in enumerate(self.owed) if f.op == "until")
        self._known: dict[tuple[int, int], tuple[list[int], bool]] = {}

    def _compile(self, f: Formula) -> None:
        if is_plain(f):
            self.plain += [f] * (f not in (TRUE, FALSE, *self.plain))
            return
        self.owed += [f] * (f.op in ("until", "release") and f not in self.owed)
        for part in _parts(f):
            self._compile(part)

    def step(self, state: int, letter: int) -> tuple[list[int], bool]:
        """The successors of a state, and whether it accepts this letter repeated forever. Raises TooLarge."""
        if (state, letter) not in self._known:
            values = {TRUE: True, FALSE: False} | {f: bool(letter >> bit & 1) for bit, f in enumerate(self.plain)}
            owed = [f for bit, f in enumerate(self.owed) if state >> bit & 1]
            following = _both(self._expand(f, values) for f in owed)
            self._known[state, letter] = following, all(_forever(f, values) for f in owed)
        return self._known[state, letter]

    def _expand(self, f: Formula, values: dict[Formula, bool]) -> list[int]:
        """The sets of subformulas of which one must hold after this step for the formula to hold before it."""
        if f in values:
            return [0] * values[f]
        parts = [self._expand(part, values) for part in _parts(f)]
        if f.op in ("and", "or"):
            return _both(parts) if f.op == "and" else _minimal(one for part in parts for one in part)
        left, right, later = *parts, [1 << self.owed.index(f)]
        if f.op == "until":
            return _minimal([*right, *_both((left, later))])
        return _both((right, [*left, *later]))


def _parts(f: Formula) -> tuple[Formula, ...]:
    """The operands of a formula; the plain ones of a connective count as one."""
    if f.op not in ("and", "or"):
        return f.args
    return joined(f.op, filter(is_plain, f.args)), *(part for part in f.args if not is_plain(part))


def _forever(f: Formula, values: dict[Formula, bool]) -> bool:
    """A formula on a word that repeats one letter."""
    if f in values:
        return values[f]
    if f.op in ("and", "or"):
        return (all if f.op == "and" else any)(_forever(part, values) for part in _parts(f))
    return _forever(f.args[1], values)


def _both(choices: Iterable[list[int]]) -> list[int]:
    """The unions of one set from each choice."""
    found = [0]
    for choice in choices:
        found = _minimal(a | b for a in found for b in choice)
    return found


def _minimal(sets: Iterable[int]) -> list[int]:
    """The sets that contain no other. A state with more obligations accepts no further run."""
    found: list[int] = []
    for one in sorted(set(sets)):
        if all(other & ~one for other in found):
            found.append(one)
        if len(found) > MOST_SUCCESSORS:
            raise TooLarge(f"a state of its automaton has more than {MOST_SUCCESSORS:,} successors")
    return found
