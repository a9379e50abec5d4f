"""The comparison of a model's `expect` line with a search. It is here so that a cached verdict loads no parser."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Expectation:
    """One `expect` line. `what` is "states", "symmetric states", "generated", "depth" or "violated NAME"."""

    what: str
    expected: int | str
    found: int | str
    met: bool
