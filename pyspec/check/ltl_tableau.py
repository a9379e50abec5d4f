"""The generalized Büchi automaton of a formula, built on demand by the tableau rules of `until` and `release`.

A state is the set of subformulas that the rest of a run must satisfy. A letter gives the values of the largest plain
subformulas on one step. Both are bit masks. A run is accepted if each `until` is absent from infinitely many of its
states: without a next-time operator, an `until` is in a successor only because it was postponed.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import reduce
from operator import or_

from pyspec.check.ltl_formulas import FALSE, TRUE, Formula, TooLarge, is_plain, joined

MOST_SUCCESSORS = 1024  # of one state on one letter: runtime/common/product.c
START = 1  # the state that holds only the whole formula


@dataclass(eq=False)
class _Node:
    """A subformula. `reads` has the bits of the letter that it depends on, and `bit` is its own in a state."""

    op: str
    parts: tuple[_Node, ...] = ()
    reads: int = 0
    bit: int = 0
    known: dict[int, tuple[list[int], bool]] = field(default_factory=dict)

    def step(self, letter: int) -> tuple[list[int], bool]:
        """The sets of subformulas of which one must hold after a letter for this formula to hold before it, and whether
        it holds if the letter repeats forever."""
        letter &= self.reads
        if letter not in self.known:
            self.known[letter] = self._step(letter)
        return self.known[letter]

    def _step(self, letter: int) -> tuple[list[int], bool]:
        if self.op == "plain":
            return ([0], True) if letter else ([], False)
        steps = [part.step(letter) for part in self.parts]
        choices = [choice for choice, _ in steps]
        forever = [holds for _, holds in steps]
        if self.op == "and":
            return _both(choices), all(forever)
        if self.op == "or":
            return _minimal(one for choice in choices for one in choice), any(forever)
        left, right = choices
        if self.op == "until":
            return _minimal([*right, *(one | self.bit for one in left)]), forever[1]
        return _both((right, [*left, self.bit])), forever[1]


class Tableau:
    """`plain` lists the formulas that a letter has bits for, and `owed` the subformulas that a state has bits for.

    `untils` has the bits of the `until` subformulas.
    """

    def __init__(self, formula: Formula) -> None:
        self.plain: list[Formula] = []
        self.owed = [_Node("and")]  # the first is the whole formula, which is compiled last
        self._nodes = {TRUE: _Node("and"), FALSE: _Node("or")}
        self.owed[0] = self._compile(formula)
        self.untils = sum({node.bit for node in self.owed if node.op == "until"})

    def _compile(self, f: Formula) -> _Node:
        if f in self._nodes:
            return self._nodes[f]
        if is_plain(f):
            node = _Node("plain", reads=1 << len(self.plain))
            self.plain.append(f)
        else:
            parts = tuple(map(self._compile, _parts(f)))
            node = _Node(f.op, parts, reduce(or_, (part.reads for part in parts)))
        if node.op in ("until", "release"):
            node.bit = 1 << len(self.owed)
            self.owed.append(node)
        self._nodes[f] = node
        return node

    def step(self, state: int, letter: int) -> tuple[list[int], bool]:
        """The successors of a state, and whether it accepts this letter repeated forever. Raises TooLarge."""
        steps = [node.step(letter) for bit, node in enumerate(self.owed) if state >> bit & 1]
        return _both(choice for choice, _ in steps), all(holds for _, holds in steps)


def _parts(f: Formula) -> tuple[Formula, ...]:
    """The operands of a formula; the plain ones of a connective count as one."""
    if f.op not in ("and", "or"):
        return f.args
    return joined(f.op, filter(is_plain, f.args)), *(part for part in f.args if not is_plain(part))


def _both(choices: Iterable[list[int]]) -> list[int]:
    """The unions of one set from each choice."""
    found = [0]
    for choice in choices:
        found = [a | b for a in found for b in choice]
        found = _minimal(found) if len(found) > 1 else found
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
