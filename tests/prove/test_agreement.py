"""The symbolic encoding and the interpreter agree on properties in reachable states, successors, evaluation errors.

`PYSPEC_RANDOM_PROOFS` says how many random specifications (few by default, many more at night), `PYSPEC_RANDOM_FROM`
where to start. Every spec is a finite instance here; the any-size encoding is the same code over other sorts.
"""

from __future__ import annotations

import os
import random
from collections import Counter

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from tests.prove.pinned import PREDICATES, Pinned, walk
from tests.random_specs import random_spec

pytestmark = pytest.mark.solver

COUNT = int(os.environ.get("PYSPEC_RANDOM_PROOFS", "24"))
FIRST = int(os.environ.get("PYSPEC_RANDOM_FROM", "0"))
CHUNK = 6
chunks = pytest.mark.parametrize("first", range(FIRST, FIRST + COUNT, CHUNK))


@chunks
def test_the_encoding_and_the_interpreter_agree(first: int) -> None:
    seen: Counter[str] = Counter()
    for seed in range(first, min(first + CHUNK, FIRST + COUNT)):
        try:
            pinned = Pinned(instantiate(load_text(random_spec(seed), f"random_{seed}")))
        except SpecError:
            continue
        for state in walk(pinned.machine, random.Random(seed), 3):
            for prop in pinned.problem.spec.properties:
                if prop.kind in PREDICATES:
                    pinned.check_property(prop, state, f"seed {seed}: {prop.name} in {state!r}")
            for action in pinned.problem.spec.actions:
                pinned.check_action(action, state, f"seed {seed}: {action.name} in {state!r}")
        seen += pinned.seen
    assert seen["property"] + seen["step"] > seen["refused"]
