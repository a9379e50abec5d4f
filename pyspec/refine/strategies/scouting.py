"""Which simulated runs are worth judging step by step.

A run without the judge costs a tenth. Its end shows much already: a core that stops, clients that are not served, a
history that cannot be. Of several such runs the one is judged that has most of what the judge has seldom seen.
"""

from collections import Counter
from collections.abc import Iterable

from pyspec.refine.checker.scenario import Outcome, Scenario, run
from pyspec.refine.checker.situations import situation
from pyspec.refine.mapping import ProtocolMapping

Trial = tuple[ProtocolMapping, Scenario]


class Scouts:
    """How many of the runs that were judged had each situation."""

    def __init__(self) -> None:
        self.judged: Counter[object] = Counter()

    def choose(self, trials: Iterable[Trial], least: float = 0.0) -> Trial | None:
        """The first that ends badly; else the one with the rarest situations, if these weigh so much."""
        best: tuple[float, Trial | None, set[object]] = (least, None, set())
        for trial in trials:
            outcome = run(*trial, judged=False)
            if outcome.rejection is not None:
                return trial
            met = _situations(trial[0], outcome)
            if (weight := sum([(1 + self.judged[one]) ** -2 for one in met])) >= best[0]:
                best = weight, trial, met
        self.judged.update(best[2])
        return best[1]


def _situations(mapping: ProtocolMapping, outcome: Outcome) -> set[object]:
    """As far as the specification's sizes reach."""
    met: set[object] = set()
    for _, step in outcome.steps:
        if step.node not in mapping.faulty:
            if mapping.beyond(step.after):
                break
            met.add(situation(step))
    return met
