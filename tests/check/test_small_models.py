"""The interpreter takes small models, and soon gives up each kind of large one."""

import pytest

from pyspec import run
from pyspec.check.options import USUAL, SearchOptions
from pyspec.check.small_models import check_if_small
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.search import build

COUNTER = "protocol p\nvar n: 0..9 = 0\naction count: n = (n + 1) % 10\n"
LARGE = {
    "states": "var m: int = 0\naction grow: m += 1",
    "initial states": "var a, b, c, d: 0..999 in 0..999",
    "ranges": "invariant i: all a in 0..9999, b in 0..9999, c in 0..9999: a + b + c + n >= 0",
    "sorts": "ordered sort S\ninvariant i: all a, b, c, d, e, f in S: n >= 0\nmodel ci: S = 60",
    "recursion": "def f(k: int) -> int: 0 if k <= 0 else f(k - 1) + f(k - 1)\ninvariant i: f(n + 60) == 0",
    "permutations": "sort S\nvar s: set[S] = {}\naction add(x: S): s |= {x}\nmodel ci: S = 7",
    "too deep for Python": f"action deep({', '.join(f'p{i} in 0..0' for i in range(25))}): n = 0",
    "a costly goal of liveness": "liveness l: eventually all p, q in 0..200: p + q + n >= 0",
    "many cases of liveness": "liveness l(p: 0..99, q: 0..99): eventually p + q + n >= 0",
    "view": "model ci: view n % 5",
}


def test_a_small_model_is_decided():
    result = check_if_small(instantiate(load_text(f"{COUNTER}invariant low: n < 7")), USUAL)
    assert (result.engine, result.verdict, result.distinct, len(result.properties[0].trace)) == (
        "python",
        "violated",
        8,
        7,
    )


def test_liveness_is_listed_after_safety_as_by_the_native_engine():
    text = f"{COUNTER}liveness starts: eventually n == 0\ninvariant low: n < 10"
    assert [prop.name for prop in check_if_small(instantiate(load_text(text)), USUAL).properties] == ["low", "starts"]


@pytest.mark.parametrize("kind", LARGE)
def test_other_models_are_left_to_the_native_engine(kind):
    assert check_if_small(instantiate(load_text(COUNTER + LARGE[kind])), USUAL) is None


@pytest.mark.parametrize(
    "option", ["recheck", "bitstate", "partial_order", "guided", "threads", "memory", "max_states"]
)
def test_so_are_its_options(option):
    assert check_if_small(instantiate(load_text(COUNTER)), SearchOptions(**{option: 2})) is None


@pytest.mark.parametrize("options", [{"with_flaws": True}, {"threads": 2}], ids=str)
def test_a_small_model_does_not_miss_the_compiler(options, tmp_path, monkeypatch):
    """The warning would be cached, and fail a later plain run under `--strict`."""
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path))
    monkeypatch.setattr(build, "compilers", lambda: iter(()))
    assert run.check("two_phase_commit", model="ci", strict=True, **options).ok
    assert run.check("two_phase_commit", model="ci", strict=True).ok
