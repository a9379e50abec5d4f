"""A Boolean constant with edits means the same as the conditionals that one would write by hand."""

from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.base.source import Source
from pyspec.lang import load_spec, load_text
from pyspec.lang.queries.unedited import omit_edits
from pyspec.lang.text.format import format_text
from pyspec.model.instances.instance import instantiate

PLAIN = """protocol p
var n: 0..9 = 0
action up:
    when n < 4
    n += 1
action reset: n = 0
invariant small: n <= 4
flaw greedy violates small
    in up: 4 becomes 5
"""
VARIANT = """const FAST: bool = false
    "Takes two steps at once."
    in up: 1 becomes 2
    declare after up:
        action down:
            when n > 0 and n < 9
            n -= 1
"""
BY_HAND = PLAIN.replace("n += 1", "n += 2 if FAST else 1\naction down:\n    when FAST and n > 0 and n < 9\n    n -= 1")
BY_HAND += 'const FAST: bool = false "Takes two steps at once."\n'


def test_a_variant_is_its_conditionals():
    edited, by_hand = load_text(PLAIN + VARIANT), load_text(BY_HAND)
    assert (edited.actions, edited.consts) == (by_hand.actions, by_hand.consts)
    assert omit_edits(edited).actions == omit_edits(by_hand).actions
    assert format_text(Source("p.pspec", PLAIN + VARIANT)) == PLAIN + VARIANT


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("1 becomes", "7 becomes", "`up` does not contain this"),
        ("after up", "after upward", "there is no `upward` to follow"),
        ("becomes 2", "becomes missing", "missing"),
        ("bool = false", "int = 0", "only a constant of type `bool`"),
        ("in up: 1 becomes 2", "volatile n", "only a flaw"),
    ],
)
def test_an_edit_that_does_not_fit_is_an_error_also_for_importers(tmp_path: Path, old, new, message):
    (tmp_path / "p.pspec").write_text(PLAIN + VARIANT.replace(old, new))
    (tmp_path / "q.pspec").write_text("protocol q\nimport p\n")
    for file in ("p.pspec", "q.pspec"):
        with pytest.raises(SpecError) as raised:
            load_spec(tmp_path / file)
        assert message in raised.value.diagnostics[0].message


def test_a_variant_of_a_module_has_its_alias(tmp_path: Path):
    (tmp_path / "q.pspec").write_text("protocol q\nimport p as inner\n")
    specs = []
    for text in (PLAIN + VARIANT, BY_HAND):
        (tmp_path / "p.pspec").write_text(text.replace("protocol", "module"))
        specs.append(load_spec(tmp_path / "q.pspec"))
    assert specs[0].actions == specs[1].actions


@pytest.mark.parametrize("value", ["1\n    in S", "all x\n    in S: x > 0", "\n    volatile", "not\n    declare"])
def test_a_default_may_still_continue_on_the_next_line(value):
    head = "const S: set[int] = {1}\nconst volatile: bool = true\nconst declare: bool = true\nconst B: bool = "
    assert load_text(f"{PLAIN}{head}{value}\n").consts == load_text(f"{PLAIN}{head}{' '.join(value.split())}\n").consts


@pytest.mark.parametrize(
    ("first", "second", "clash"),
    [
        ("1 becomes 2", "1 becomes 0", True),
        ("1 becomes 2", "drop n += 1", True),
        ("drop when n < 4", "4 becomes 3", True),
        ("1 becomes 2", "4 becomes 3", False),
        ("drop n += 1", "after n += 1 add n = 0", False),
        ("n < 4 becomes n < 4 and n != 1", "n < 4 becomes n < 4 and n != 2", False),
    ],
)
def test_variants_that_replace_the_same_text_exclude_each_other(first, second, clash):
    variants = f"const A: bool = true\n    in up: {first}\nconst B: bool = false\n    in up: {second}\n"
    spec = load_text(f"{PLAIN}{variants}model one\nmodel both: B = true\n")
    assert instantiate(spec, "one").constants["A"]
    if clash:
        with pytest.raises(SpecError) as raised:
            instantiate(spec, "both")
        assert "`A` and `B` change the same text" in raised.value.diagnostics[0].hint
    else:
        assert instantiate(spec, "both").constants["B"]
