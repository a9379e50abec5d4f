"""Each everyday spelling of a limit or a quorum is proved for any size, and its twin that is off by one is not."""

import pytest

from pyspec import run
from pyspec.check.search import check
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.prove.engine import Options, prove
from tests.prove.spellings import SPELLINGS, spell

pytestmark = pytest.mark.solver


def mark_slow_but(*quick):
    return [name if name in quick else pytest.param(name, marks=pytest.mark.slow) for name in SPELLINGS]


@pytest.mark.parametrize("name", mark_slow_but(*SPELLINGS.keys() - {"peers_and_self"}))
def test_it_is_proved(name):
    assert prove(load_text(spell(SPELLINGS[name])), (), Options(threads=1, max_seconds=30)).verdict == "proved"


@pytest.mark.parametrize("name", mark_slow_but("seats", "window_of_numbers"))
def test_its_twin_is_false_and_has_a_counterexample(name):
    spec = load_text(spell(SPELLINGS[name], wrong=True))
    assert not check(instantiate(spec)).ok
    assert prove(spec, (), Options(threads=1, max_seconds=30, first_only=True)).verdict == "refuted"


@pytest.mark.parametrize("name", mark_slow_but("batch"))
def test_cvc5_confirms_the_proof(tmp_path, name):
    pytest.importorskip("cvc5")
    (tmp_path / "p.pspec").write_text(spell(SPELLINGS[name]))
    result = run.prove(tmp_path / "p.pspec", search=False, threads=1, max_seconds=40, recheck=True)
    assert result.exit_code == 0, result.text
