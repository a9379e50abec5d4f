"""The table of probes, and what they share."""

import errno
import select
import socket
from collections.abc import Callable
from contextlib import contextmanager
from functools import partial
from typing import Any, NamedTuple

from tests.sim.helpers import together

HOST = "127.0.0.1"


class Probe(NamedTuple):
    program: Callable[[], Any]
    refusal: str | None  # the words with which the simulator refuses it


PROBES: dict[str, Probe] = {}


def probe(program, refusal=None, name=None):
    name = name or program.__name__
    assert name not in PROBES
    PROBES[name] = Probe(program, refusal)


def refused(words):
    return partial(probe, refusal=words)


def cross(subjects, calls, refusals=()):
    """Add a probe for each call. It makes the call on a new subject of each kind, which a context manager gives."""

    def program(call):
        results = {}
        for make in subjects:
            with make() as subject:
                results[make.__name__] = attempt(call, subject)
        return results

    for name, call in calls.items():
        probe(partial(program, call), name if name in refusals else None, f"{subjects[0].__name__}: {name}")


def attempt(function, *args, **kwargs):
    """Return the result of a call, or the class and the error number of its exception."""
    try:
        return function(*args, **kwargs)
    except Exception as problem:  # noqa: BLE001 - it is the result
        return type(problem).__name__, errno.errorcode.get(getattr(problem, "errno", None))


def in_thread(function, *args):
    return together(partial(attempt, function, *args))[0]


def await_input(link):
    select.select([link], [], [])


@contextmanager
def connection():
    with (
        socket.create_server((HOST, 0)) as listener,
        socket.socket() as near,
    ):
        near.connect(listener.getsockname())
        with listener.accept()[0] as far:
            yield near, far
