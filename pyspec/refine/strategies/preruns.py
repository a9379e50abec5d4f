"""Unchecked pre-runs: selects the simulations that are worth checking step by step.

A run without step checks costs about a tenth, and still reveals crashes, unanswered calls and wrong histories. Of
several such runs, the one with the most new coverage is then checked in full.
"""

from collections import Counter
from collections.abc import Iterable

from pyspec.refine.checker.features import coverage_feature
from pyspec.refine.checker.refiner import check_cheaply
from pyspec.refine.checker.scenario import Outcome, Scenario, run
from pyspec.refine.mapping import ProtocolMapping

Trial = tuple[ProtocolMapping, Scenario]


class PreRuns:
    """Counts, for each coverage feature, the fully checked runs that had it."""

    def __init__(self) -> None:
        self.checked: Counter[object] = Counter()

    def choose(self, trials: Iterable[Trial], least: float = 0.0) -> Trial | None:
        """The first trial that fails; otherwise the one with the most new coverage, if its score reaches `least`."""
        best: tuple[float, Trial | None, set[object]] = (least, None, set())
        for trial in trials:
            outcome = run(*trial, checked=False)
            steps = (step for _, step in outcome.steps)
            if outcome.rejection or check_cheaply(trial[0].of(trial[1].nodes), steps):
                return trial
            met = _features(trial[0], outcome)
            if (weight := sum([(1 + self.checked[one]) ** -2 for one in met])) >= best[0]:
                best = weight, trial, met
        self.checked.update(best[2])
        return best[1]


def _features(mapping: ProtocolMapping, outcome: Outcome) -> set[object]:
    """The coverage features of a run, up to the point where it exceeds the specification's sizes."""
    met: set[object] = set()
    for _, step in outcome.steps:
        if step.node not in mapping.faulty:
            if mapping.out_of_bounds(step.after):
                break
            met.add(coverage_feature(step))
    return met
