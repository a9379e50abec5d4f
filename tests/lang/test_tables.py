"""The fast parsing loop builds the same trees as lark's, with the same positions."""

from dataclasses import astuple
from pathlib import Path

import pytest

from pyspec.base.source import Source, Span
from pyspec.lang import syntax
from pyspec.lang.text import lalr, tables
from pyspec.lang.text.build import RULES
from pyspec.lang.text.lexer import lex
from pyspec.lang.text.tables import load_tables

SPECS = Path(__file__).parents[2] / "specs"


def build_from_lark(tree, file):
    place = tree if isinstance(tree, str) else tree.meta
    span = Span(file, place.line, place.column, place.end_line, place.end_column)
    if isinstance(tree, str):
        return syntax.Name(str(tree), span=span)
    return RULES[tree.data](span, [child and build_from_lark(child, file) for child in tree.children])


@pytest.mark.parametrize("path", sorted(SPECS.rglob("*.pspec")), ids=lambda path: path.stem)
@pytest.mark.sampled(5)
def test_both_loops_agree(path):
    for chunk in lalr.chunks(lex(Source(path.name, path.read_text())).lines):
        tokens = lalr._stream(chunk)
        quick = load_tables().parse(tokens, "decl")
        slow = build_from_lark(lalr._parse_with_lark(tokens, "decl", path.name), path.name)
        assert quick == slow and astuple(quick) == astuple(slow)
        assert load_tables().parse([*tokens, tokens[0]], "decl") is None


@pytest.mark.parametrize("text", ["a ) b", "a, b", "a + b : c", "a +", "(a", "a b"])
def test_trailing_tokens_after_an_expression_are_rejected(text):
    tokens = [token for token in lalr._stream(lex(Source("text", text)).lines) if token.kind != "_NL"]
    assert load_tables().parse(tokens, "expr") is None
    assert load_tables().parse(tokens[text[0] == "(" :][:1], "expr") is not None


def test_the_tables_of_another_grammar_are_not_used(monkeypatch):
    monkeypatch.setattr(tables, "load_record", lambda name: {"sources": [b"", b""], "tables": None})
    assert load_tables.__wrapped__().parse(lex(Source("text", "a")).lines[0].tokens, "expr") == syntax.Name("a")
