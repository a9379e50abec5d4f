"""A resumed search has the counts and the warnings of a search that was never stopped."""

import pytest

from pyspec.check import search
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import engine
from tests.native.summaries import summary
from tests.native.warned import WARNED, WARNED_OF_LIVENESS

pytestmark = pytest.mark.compiler


@pytest.mark.parametrize("claim", ["", "invariant low: x < 3\n"])
def test_the_last_level_is_counted_as_in_one_search(claim, tmp_path):
    instance = instantiate(load_text(f"protocol p\nvar x: 0..3 in 0..3\naction turn: x = 3 - x\n{claim}"))
    options = {"threads": 1, "draft": True, "checkpoint": str(tmp_path)}
    engine.check(instance, max_states=1, **options)
    resumed = engine.check(instance, resume=True, **options)
    assert summary(resumed) == summary(search.check(instance))


@pytest.mark.parametrize("case", WARNED | WARNED_OF_LIVENESS)
def test_the_warnings_are_those_of_one_search(case, tmp_path):
    text, codes = (WARNED | WARNED_OF_LIVENESS)[case]
    instance = instantiate(load_text(text))
    options = {"threads": 1, "draft": True, "checkpoint": str(tmp_path)}
    assert engine.check(instance, max_states=10, **options).verdict == "incomplete"
    assert engine.check(instance, max_states=20, resume=True, **options).verdict == "incomplete"
    resumed = engine.check(instance, resume=True, **options)
    assert (resumed.verdict, [warning.code for warning in resumed.warnings]) == ("holds", codes)
    assert resumed.warnings == search.check(instance).warnings
