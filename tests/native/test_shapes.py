"""Each form that a type has in C gives the interpreter's values, steps and orbits."""

import pytest

from pyspec.check import search
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.codegen import orbits, symmetry
from pyspec.native.search import engine
from tests import sweeps
from tests.native.random_shapes import RandomShapes
from tests.native.summaries import summary

pytestmark = pytest.mark.compiler


@sweeps.run_each("shapes")
def test_operators_on_values_of_a_random_type(seed, monkeypatch):
    shapes = RandomShapes(seed)
    print(text := shapes.write())
    if shapes.dice.random() < 0.5:  # as for five nodes or more, whose orbits the interpreter is slow to list
        monkeypatch.setattr(symmetry, "MOST_PERMS", 1)
        monkeypatch.setattr(orbits, "MOST_PERMS", 1)
    instance = instantiate(load_text(text))
    expected = search.check(instance, keep_going=True)
    assert expected.error is None and (expected.symmetry or not shapes.has_nodes)
    result = engine.check(instance, keep_going=True, fallback=False, draft=True, threads=1, recheck=True)
    assert summary(result) == summary(expected)
    assert result.rechecked == result.distinct
