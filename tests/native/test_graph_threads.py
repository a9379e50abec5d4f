"""The liveness graph is the same whether one thread builds it or several."""

import pytest

from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search.engine import check

pytestmark = pytest.mark.compiler

#: More states than one batch. Only the last few hundred lie on a cycle, and `spin` is first enabled there.
GRID = """protocol grid
var across, down: 0..160 = 0
var lit: bool = false
fair action east:
    when across < 160
    across += 1
fair action south:
    when down < 160
    down += 1
fair action spin:
    when across + down > 300
    lit = not lit
liveness arrives: eventually across + down == 320
liveness blinks: always eventually lit
liveness settles: eventually always not lit
liveness rests: eventually always across' == across
liveness toggles: always eventually lit' != lit
"""


@pytest.mark.parametrize("threads", [1, 2, 5])
def test_verdicts_do_not_depend_on_the_threads(threads):
    result = check(instantiate(load_text(GRID)), fallback=False, draft=True, threads=threads)
    assert {one.name: one.verdict for one in result.properties if one.verdict != "holds"} == {"settles": "violated"}
