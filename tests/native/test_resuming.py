"""A search that was saved with no state left to expand still finishes its last level when it is resumed."""

import pytest

from pyspec.check import search
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import engine
from tests.native.summaries import summary

pytestmark = pytest.mark.compiler


@pytest.mark.parametrize("claim", ["", "invariant low: x < 3\n"])
def test_the_last_level_is_counted_as_in_one_search(claim, tmp_path):
    instance = instantiate(load_text(f"protocol p\nvar x: 0..3 in 0..3\naction turn: x = 3 - x\n{claim}"))
    options = {"threads": 1, "draft": True, "checkpoint": str(tmp_path)}
    engine.check(instance, max_states=1, **options)
    resumed = engine.check(instance, resume=True, **options)
    assert summary(resumed) == summary(search.check(instance))
