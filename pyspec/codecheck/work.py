"""Whether the program did any work. Assertions about a program that served no request hold trivially."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field


@dataclass
class WorkDone:
    """The requests and connections of one run, or the sum of several."""

    calls: int = 0  # of `client`
    served: int = 0  # those that ended without an error
    errors: Counter[str] = field(default_factory=Counter)  # the others that ended, by the class of the exception
    deliveries: int = 0  # steps that received something
    timers: int = 0  # steps that a timer began
    refused: set[str] = field(default_factory=set)  # addresses at which a connection or a datagram met no socket
    reached: set[str] = field(default_factory=set)
    # A client that loops for ever ends only through a fault, so only errors before the first one speak against it.
    has_unprovoked_error: bool = False

    def add(self, other: WorkDone) -> None:
        """Counts another run."""
        self.calls += other.calls
        self.served += other.served
        self.errors += other.errors
        self.deliveries += other.deliveries
        self.timers += other.timers
        self.refused |= other.refused
        self.reached |= other.reached
        self.has_unprovoked_error |= other.has_unprovoked_error

    def explain_idleness(self, has_changed: bool) -> str | None:
        """Returns why the runs count as idle, if they do. `has_changed` says whether any view changed."""
        deaf = sorted(self.refused - self.reached)
        is_still = not self.deliveries and not has_changed
        hangs = is_still and not self.timers
        if self.calls and not self.served and (self.has_unprovoked_error or hangs):
            reason = "no client call ended without an error"
            for name, times in self.errors.most_common(1):
                reason += f", and {times:,} raised {name}"
        elif deaf and is_still:
            reason = "no message ever arrived"
        else:
            return None
        if deaf:
            reason += f"; nothing ever listened at {', '.join(deaf[:3])}"
        return reason
