"""Infer the steps of a specification from the states that a program shows, and check that such steps exist.

verdict.py decides a run with the searches of greedy.py and exhaustive.py. Both get their steps from stepper.py and
their goals from targets.py. properties.py then evaluates the properties on the run that was found.
"""

from pyspec.inference.checker import Checker
from pyspec.inference.observations import Observation
from pyspec.inference.outcome import Outcome
from pyspec.inference.views import View

__all__ = ["Checker", "Observation", "Outcome", "View"]
