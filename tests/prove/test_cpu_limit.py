"""The prover's time limit interrupts anywhere but in the constructor of a z3 object."""

import signal

import pytest
import z3

from pyspec.base.deadline import OutOfTime
from pyspec.prove.conditions.limits import cpu_limit


def test_a_tick_inside_a_constructor_is_put_off() -> None:
    now = [0.0]
    built = []

    class Ticking(z3.BoolSortRef):
        def as_ast(self):
            if not built:  # z3's constructor calls this before it takes its reference
                now[0] = 2.0
                signal.raise_signal(signal.SIGVTALRM)
            return super().as_ast()

    sort = z3.BoolSort()
    with pytest.raises(OutOfTime), cpu_limit(1.0, lambda: now[0]):
        built.append(Ticking(sort.ast, sort.ctx))
        signal.raise_signal(signal.SIGVTALRM)
    assert built
