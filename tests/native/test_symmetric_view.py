"""A view with symmetry spreads its fingerprints over the table, and the searches of earlier releases resume."""

from dataclasses import replace

from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import compiled, engine

COUNTERS = """protocol counters
bound MOST: int = 99
ghost var mover: Node? = none
role Node:
    ticks: 0..MOST = 0
    action count:
        when ticks < MOST
        ticks += 1
        mover = self
model ci: Node = 3 view {n: n.ticks for n in Node} symmetry on
"""


def test_a_large_search_ends():
    assert engine.check(instantiate(load_text(COUNTERS)), draft=True).distinct == 171_700


def test_a_search_that_was_saved_with_unmixed_fingerprints_goes_on_with_them(tmp_path, monkeypatch):
    instance = instantiate(load_text(COUNTERS), overrides={"MOST": 19})
    generate = compiled.generate
    with monkeypatch.context() as earlier:
        earlier.setattr(compiled, "generate", lambda *given: replace(generate(*given), has_unmixed_view=True))
        assert engine.check(instance, draft=True, checkpoint=str(tmp_path), max_states=500).stopped_by
    resumed = engine.check(instance, draft=True, resume=str(tmp_path))
    assert (resumed.distinct, resumed.warnings) == (1540, ())
