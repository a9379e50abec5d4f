"""Trace validation: checks that a program's log is a behaviour of a specification.

To validate files, call `pyspec.run.validate`, or `load_mapping(SPEC, FILE).validate(FILES)`. A session validates events
as they happen. It cannot recheck its result, or test a guessed bound::

    from pyspec.conform import make_mapping

    rule = '[event.granted]\\naction = "acquire"\\nwith = { c = "client" }\\nafter = { token = "token" }'
    mapping = make_mapping("specs/fenced_lock.pspec", rule)
    session = mapping.session(sizes={"Client": ["ann", "bob"]})  # there is no log to take the sizes from
    assert session.feed({"event": "granted", "client": "ann", "token": 1}) is None
    rejection = session.feed({"event": "granted", "client": "bob", "token": 1})
    assert rejection is not None and rejection.cause == "value"
    assert not session.finish().accepted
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
