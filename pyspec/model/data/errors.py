"""Run-time errors of a specification. Like a violated property, they end a search with a trace."""

from dataclasses import dataclass
from typing import Any, NamedTuple

from pyspec.base.diagnostics import Overflow
from pyspec.base.source import NOWHERE, Span

#: kind -> (code, what it means). Native code numbers the kinds in this order.
EVALUATION_ERRORS: dict[str, tuple[str, str]] = {
    "range": ("E0601", "a stored value is out of range"),
    "overflow": ("E0602", "integer arithmetic overflowed 64 bits"),
    "division": ("E0603", "division by zero"),
    "index": ("E0604", "an index is outside the sequence, enum or sort"),
    "key": ("E0605", "a map key is outside the key type, missing or repeated"),
    "none": ("E0606", "`!` was applied to none"),
    "empty": ("E0607", "min, max, first, last, only or choose found no (or no single) element"),
    "capacity": ("E0608", "a sequence, set, bag or network grew past its capacity"),
    "case": ("E0609", "a field of a union case was read from a value of another case"),
    "order": ("E0610", "the last element has no successor, the first no predecessor"),
    "assertion": ("E0611", "an assert statement does not hold"),
    "recursion": ("E0612", "a recursion is deeper than its bound"),
    "choice": ("E0613", "the value of `choose any` depends on the element chosen"),
}


class ErrorSite(NamedTuple):
    """A test in generated C that an evaluation error fails. Its span need not be the one that the interpreter gives."""

    kind: str  # a key of EVALUATION_ERRORS
    span: Span
    is_lower_end: bool = False  # of a range, whose two ends are two sites


@dataclass
class EvaluationError(Exception):
    """Raised by the interpreter. `knob` names the model setting to change for a capacity or a range, where there is
    one. `hint` is other advice."""

    kind: str
    message: str
    span: Span = NOWHERE
    knob: str | None = None
    hint: str | None = None
    trace: Any = None  # the run to the state in which it happened, if the traversal adds it
    overflow: Overflow | None = None

    def __str__(self) -> str:
        return f"{EVALUATION_ERRORS[self.kind][0]} {self.message}"


class TooManySubsets(EvaluationError):
    """A set is too large for its subsets to be listed."""
