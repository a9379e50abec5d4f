"""Infer the steps of a specification from the states that a program shows, and check that such steps exist."""

from pyspec.inference.checker import Checker
from pyspec.inference.observations import Observation
from pyspec.inference.outcome import Outcome
from pyspec.inference.views import View

__all__ = ["Checker", "Observation", "Outcome", "View"]
