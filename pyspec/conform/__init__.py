"""Trace validation: checks that a program's log is a behaviour of a specification.

`pyspec.conform.verdict.session` has the entry points and an example.
"""

from pyspec.conform.following.moments import Limits
from pyspec.conform.verdict.diagnosis import Diagnosis, Suspect, diagnose, first_break
from pyspec.conform.verdict.explain import Rejection
from pyspec.conform.verdict.session import Session, TraceMapping, TraceResult, load_mapping, make_mapping

__all__ = [
    "Diagnosis",
    "Limits",
    "Rejection",
    "Session",
    "Suspect",
    "TraceMapping",
    "TraceResult",
    "diagnose",
    "first_break",
    "load_mapping",
    "make_mapping",
]
