"""A program of one latch, and its adapter."""

from types import SimpleNamespace

import pyspec
from tests.codecheck.conftest import LATCH


class Latch:
    def start(self, me):
        return SimpleNamespace(done=False, lamp=False, me=me)

    def view(self, node):
        return {"done": node.done, "lamp": node.lamp}

    def client(self, node, random):
        node.done = True


def adapter(spec=LATCH, members=None, **options):
    options.setdefault("faults", [])
    return pyspec.implements(spec, **options)(type("Adapter", (Latch,), members or {}))
