"""What makes the search of a specification with Byzantine nodes larger than it could be."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from pyspec.base.source import Span

StepsReason = Literal[
    "queue", "absence", "truth", "falsity", "enabled", "history", "failure", "fairness", "delay", "named"
]
UnfilteredReason = Literal["failure", "late", "dependent", "unguarded"]


@dataclass(frozen=True)
class ForgingCause:
    """An expression because of which a message type is forged by steps.

    Only a search of the `claim`, or with the `setting`, needs that. Without either, every search does.
    """

    message: str
    reason: StepsReason
    span: Span
    place: str  # the declaration that has or calls the expression, in words
    claim: str | None = None
    setting: Span | None = None


@dataclass(frozen=True)
class UnfilteredCertificate:
    """A `read` of a forged message that tries sets of votes which its guards reject, and what is in the way."""

    message: str
    reason: UnfilteredReason
    span: Span
    read: Span
