"""The result of comparing the data of real servers directly: what was checked, what was left out, what was found."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from pyspec.observe.sources import Observation

Verdict = Literal["accepted", "unknown", "harmful", "rejected"]
#: From the best verdict to the worst.
VERDICTS: tuple[Verdict, ...] = ("accepted", "unknown", "harmful", "rejected")


@dataclass(frozen=True)
class Finding:
    """A loss or divergence, or with the verdict "unknown" a difference that may have an innocent explanation.

    It is "rejected" if the protocol forbids it, and "harmful" if the settings allow it but a guarantee is broken.
    """

    verdict: Literal["unknown", "harmful", "rejected"]
    kind: str  #: a stable name for programs, such as "lost", "diverged" or "errant"
    summary: str  #: what happened, where and when, in one sentence in the system's own terms
    details: Sequence[str] = ()  #: lines with the evidence: keys, positions, files, other explanations
    suspects: Sequence[str] = ()  #: only the servers against which there is evidence
    flaws: Sequence[str] = ()  #: declared flaws of the specification that have this effect
    facts: Mapping[str, Any] = field(default_factory=dict)  #: JSON values, such as the lost positions


@dataclass(frozen=True)
class Omission:
    """Data that was not checked. If two servers have it, or might, it is `shared`, and the verdict is not a pass."""

    count: int | None  #: in the comparison's unit; None if the files do not tell
    reason: str  #: completes "not checked: 12 entries ...", or stands alone if there is no count
    shared: bool = False


@dataclass(frozen=True, kw_only=True)
class Comparison:
    """The comparison of one cluster, or of one independent object such as a lock.

    `window` returns the events around the first finding, or the last events if there is none. They are validated
    against the specification to explain a finding and to draw a chart. That never changes the verdict.
    """

    unit: str  #: what is counted, in the plural: "committed entries"
    checked: int
    total: int
    servers: Sequence[str]
    name: str = ""
    omitted: Sequence[Omission] = ()
    findings: Sequence[Finding] = ()
    notes: Sequence[str] = ()
    window: Callable[[], Observation | None] | None = None

    @property
    def verdict(self) -> Verdict:
        """The verdict of the worst finding. It is "unknown" at best if nothing, or not all shared data, was checked."""
        is_complete = self.checked > 0 and not any(part.shared for part in self.omitted)
        return worst(["accepted" if is_complete else "unknown", *(finding.verdict for finding in self.findings)])

    @property
    def suspects(self) -> list[str]:
        """The servers that a loss or divergence names."""
        return sorted({name for one in self.findings if one.verdict != "unknown" for name in one.suspects})


def worst(verdicts: Iterable[Verdict]) -> Verdict:
    """Returns the worst of the verdicts."""
    return max(verdicts, key=VERDICTS.index)
