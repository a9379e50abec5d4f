"""Random specifications: the native search and the Python search agree in counts, verdicts and lengths of shortest
traces, with and without symmetry, with several threads and with next to no memory.

"""

import pytest

from pyspec.check import search
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import engine
from tests import sweeps
from tests.native.random_specs import make
from tests.native.summaries import summary

pytestmark = pytest.mark.compiler

MOST = 3000  # states; larger ones are not compared


def compare(seed: int, symmetry: bool) -> bool:
    """Whether the specification was small enough to compare; fails where the engines differ."""
    instance = instantiate(make(seed), "random")
    keep_going = seed % 4 != 0  # or else an early violation ends most searches
    expected = search.check(instance, symmetry=symmetry, max_states=MOST, keep_going=keep_going)
    if expected.stopped_by:
        return False
    threads, memory = (1, 2, 3)[seed % 3], (None, 1)[seed // 3 % 2]
    draft = seed % 5 != 0  # most are compiled faster than they are optimized
    result = engine.check(
        instance,
        threads=threads,
        memory=memory,
        symmetry=symmetry,
        draft=draft,
        keep_going=keep_going,
        recheck=seed % 4 == 1,
    )
    assert result.engine == "native"
    assert result.symmetry == expected.symmetry
    assert summary(result) == summary(expected), f"seed {seed}, symmetry {symmetry}"
    return True


@sweeps.run_in_batches("native", 4)
def test_native_and_python_agree(seeds: range) -> None:
    too_large = [seed for seed in seeds if not compare(seed, seed % 2 == 0)]
    sweeps.require_variety(len(too_large) <= 1, too_large)
