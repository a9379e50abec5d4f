"""`bound` marks a constant: it changes no model, and takes no name."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.base.source import Source
from pyspec.lang import load_text
from pyspec.lang.text.format import format_text
from pyspec.lang.text.lexer import lex

TEXT = """protocol p
bound MAX: int = 2 "the most"
var bound: 0..MAX = 0
action rise:
    when bound < MAX
    bound += 1
invariant low:
    bound - 1 < MAX
"""


def test_the_mark_is_no_part_of_a_digest():
    marked, plain = load_text(TEXT), load_text(TEXT.replace("bound MAX", "const MAX"))
    assert marked.consts[0].is_bound and not plain.consts[0].is_bound
    assert marked == plain and repr(marked) == repr(plain)


@pytest.mark.parametrize("text", ["bound", "bound - 1", "bound(x)", "bound if a else b", "bound not in s"])
def test_an_expression_may_begin_with_the_word(text):
    assert lex(Source("p", text)).lines[0].tokens[0].kind == "name"


def test_the_formatter_keeps_it():
    formatted = format_text(Source("p", TEXT.replace("bound MAX: int = 2", "bound MAX:int=2")))
    assert "\nbound MAX: int = 2" in formatted


@pytest.mark.parametrize("declaration", ["bound B: bool = true", "bound B: 0..3 = 1"])
def test_it_is_an_int(declaration):
    with pytest.raises(SpecError, match="must have the type int"):
        load_text(f"{TEXT}{declaration}\n")
