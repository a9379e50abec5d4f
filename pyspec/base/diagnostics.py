"""Diagnostics about a specification, and the exception that carries them."""

from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from pyspec.base.source import NOWHERE, Span

Severity = Literal["error", "warning"]
Cause = Literal["false assumption"]


class Overflow(NamedTuple):
    """A collection that outgrew its capacity (E0608), or a number that left its range (E0601)."""

    place: str  # as the message names it: a variable, "field f", "an element of v", "a set", or nothing
    needed: int  # the number of elements, or the number itself
    allowed: int  # the capacity, or the end of the range that was passed
    is_range: bool = False
    setting: str = ""  # the NAME of the `capacity NAME = ...` that makes room

    @property
    def is_at_lower_end(self) -> bool:
        """Whether a number fell below its range."""
        return self.needed < self.allowed


@dataclass(frozen=True, slots=True)
class Diagnostic:
    """An error or warning: a stable code (a key of `pyspec.base.codes.codes()`), a message, a span and an optional
    hint.
    """

    code: str
    message: str
    span: Span = NOWHERE
    hint: str | None = None
    severity: Severity = "error"
    notes: tuple[tuple[str, Span], ...] = field(default=())
    overflow: Overflow | None = field(default=None, compare=False, repr=False, kw_only=True)
    #: The property whose verdict a warning qualifies. If that verdict is taken back, so is the warning.
    claim: str | None = field(default=None, compare=False, repr=False, kw_only=True)
    #: Tells apart the errors that share a released code.
    cause: Cause | None = field(default=None, compare=False, repr=False, kw_only=True)


class SpecError(Exception):
    """An invalid specification, or an invalid request about one. Carries every diagnostic found in one run."""

    def __init__(self, diagnostics: "list[Diagnostic] | tuple[Diagnostic, ...]") -> None:
        self.diagnostics = tuple(diagnostics)
        super().__init__("; ".join(map(_in_words, self.diagnostics)))

    def __reduce__(self) -> "tuple[type[SpecError], tuple[tuple[Diagnostic, ...]]]":
        return SpecError, (self.diagnostics,)


def _in_words(found: Diagnostic) -> str:
    place = "" if found.span == NOWHERE else f"{found.span}: "
    return f"{place}{found.code} {found.message}" + (f" ({found.hint})" if found.hint else "")


def error(code: str, message: str, span: Span = NOWHERE, hint: str | None = None) -> SpecError:
    """A SpecError with a single diagnostic."""
    return SpecError([Diagnostic(code, message, span, hint)])
