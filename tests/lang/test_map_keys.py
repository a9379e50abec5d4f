"""A map has each key of its type once. Anything else is an error, the same in every engine and in the prover."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.prove.engine import Options, prove
from tests.native.meanings import judged

pytestmark = [pytest.mark.compiler, pytest.mark.solver]

COLORS = "protocol p\nenum Color: red, green, blue\n"


def proves(text: str) -> bool:
    return prove(load_text(text), options=Options(threads=1, use_cache=False, cti_seconds=0.0)).verdict == "proved"


@pytest.mark.parametrize(
    ("declaration", "message"),
    [
        ("var m: map[Color, bool] = {red: true, blue: true}", "no value for `green`"),
        ("var m: map[Color, bool] = {red: true, green: true, red: false}", "`red` is given twice"),
        ("var m: map[Color, bool?] = {red: true, red: none}", "`red` is given twice"),
        ("var m: map[-1..1, bool] = {-1: true, 1: true}", "no value for `0`"),
        ("var m: map[0..1, bool] = {0: true, 2: true}", "`2` is not a key"),
        ("var m: map[(bool, bool), bool] = {(true, true): true}", "no value for `(false, false)`"),
        ("var m: map[bool?, bool] = {true: true, false: true}", "no value for `none`"),
        ("const M: map[bool, Color] = {true: red}", "no value for `false`"),
        ("def f(c: Color): {red: 1, green: 2}[c]", "no value for `blue`"),
        ("def f(a, b: Color): {a: 1, b: 2}", "only 2 of the 3 keys"),
        ("def f(a: bool): {a: 1, a: 2}", "this key is given twice"),
        ("var m: map[0..2, bool] = {k: true for k in 0..1}", "other keys"),
        ("sort N\nconst M: map[N, bool]\nmodel ci: N = {a, b}, M = {a: true, a: false}", "`a` is given twice"),
    ],
)
def test_keys_that_are_known_are_checked_with_the_types(declaration: str, message: str) -> None:
    with pytest.raises(SpecError) as raised:
        load_text(f"{COLORS}{declaration}\n")
    assert raised.value.diagnostics[0].code == "E0314" and message in raised.value.diagnostics[0].message


def test_a_model_must_give_every_key() -> None:
    spec = load_text("protocol p\nsort N\nconst M: map[N, bool]\nmodel ci: N = {a, b}, M = {a: true}\n")
    with pytest.raises(SpecError, match="no value for b"):
        instantiate(spec)


@pytest.mark.parametrize("value", ["{false: 1}", "{false: 1, false: 2}", "{false: 1, true: 1, true: 2}"])
def test_the_command_line_must_give_every_key_once(value: str) -> None:
    with pytest.raises(SpecError, match="not a value of"):
        instantiate(load_text("protocol p\nconst M: map[bool, 0..2]\n"), overrides={"M": value})


def test_a_literal_that_is_compared_with_a_map_to_an_option_may_leave_out_keys() -> None:
    assert judged(COLORS + "var m: map[Color, bool?] = {red: true}\ninvariant same: {red: true} == m\n").ok


COMPUTED = """protocol p
var m: map[0..1, {value}] = {{k: 0 for k in 0..1}}
action put(a, b: 0..2):
    when {guard}
    m = {{a: 1, b: 2}}
    assert m[a] == 1 and m[b] == 2
invariant filled: m[0] == m[0]
"""


@pytest.mark.parametrize("value", ["0..2", "(0..2)?"])
@pytest.mark.parametrize(("guard", "fails"), [("a + b == 1", False), ("a + b <= 1", True), ("a < b", True)])
def test_computed_keys_are_checked_in_evaluation(value: str, guard: str, fails: bool) -> None:
    text = COMPUTED.format(value=value, guard=guard)
    error = judged(text).error
    assert (error and error.code) == ("E0605" if fails else None)
    assert proves(text) != fails


PAIR = """protocol p
sort Node
var rank: map[Node, {value}] = {{n: 0 for n in Node}}
action swap(a, b: Node):
    when a != b
    rank = {{a: 1, b: 2}}
    assert all n in Node - {{a, b}}: {{rank[n]}} - {{rank[a], rank[b]}} != {{}}
invariant ranked: all n in Node: rank[n] != 3
model ci: Node = 2
model three: Node = 3
"""


def test_a_key_may_be_missing_only_at_some_sizes() -> None:
    text = PAIR.format(value="0..3")
    error = judged(text, "three").error
    assert judged(text).ok and error is not None and error.code == "E0605"
    assert not proves(text)


def test_a_map_to_an_option_has_none_for_the_other_keys() -> None:
    text = PAIR.format(value="(0..3)?")
    assert judged(text, "three").ok and proves(text)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "use", ["row = {k: true for k in 0..N}", "rows += {other}", "when row != other", "when other in rows | {row}"]
)
def test_a_map_over_another_range_must_have_the_same_keys(use: str) -> None:
    text = f"""protocol p
const N: int
var row: map[0..1, bool] = {{k: false for k in 0..1}}
var other: map[0..N, bool] = {{k: true for k in 0..N}}
var rows: set[map[0..1, bool]] = {{}}
action go: {use}
invariant fine: row[0] == row[1]
model fewer: N = 0
model same: N = 1
model more: N = 2
"""
    errors = [judged(text, model).error for model in ("fewer", "same", "more")]
    assert [error and error.code for error in errors] == ["E0605", None, "E0605"]
    assert not proves(text)
