"""The validator rejects broken cores, and binders keep their identity until they are spelled."""

from dataclasses import fields, is_dataclass, replace

import pytest

from pyspec.lang import core as c
from pyspec.lang import load_spec, load_text
from pyspec.lang.core import types as t
from pyspec.lang.core.binders import renew_binders, spell_binders
from pyspec.lang.core.typeops import BOOL, INT
from pyspec.lang.desugar import faults
from tests.core_validator import InvalidCore, validate

TEXT = "protocol p\nvar n: 0..3 = 0\ndef odd(k: int): k % 2 == 1\nrole Host:\n    busy: bool = false\n"
TRUE = c.Lit(BOOL, True)
ONE = c.Lit(INT, 1)
BOTH = c.Domain(t.Set(BOOL), BOOL)
X = c.Local(BOOL, "x")


def for_all(name, body):
    return c.Quant(BOOL, "all", name, BOTH, body)


@pytest.mark.parametrize(
    ("body", "complaint"),
    [
        ((c.When(X),), "not in scope"),
        ((c.If(TRUE, (c.Let("x", TRUE),), ()), c.When(X)), "not in scope"),
        ((c.For("x", BOTH, ()), c.When(X)), "not in scope"),
        ((c.Any("x", c.SetLit(BOTH.type, (X,)), None),), "not in scope"),
        ((c.Let("x", TRUE), c.When(for_all("x", X))), "bound again"),
        ((c.When(c.Fold(BOOL, "x", TRUE, "x", BOTH, X)),), "bound again"),
        ((c.Let(c.Binder("x"), TRUE),), "no final name"),
        ((c.Let("x", ONE), c.When(X)), "expected the type int"),
        ((c.When(ONE),), "expected the type bool"),
        ((c.Assign("n", (), TRUE),), "expected the type 0..3"),
        ((c.Assign("Host.busy", (c.IndexStep(ONE),), TRUE),), "expected the type Host"),
        ((c.Assign("m", (), ONE),), "unknown variable"),
        ((c.When(c.Op(BOOL, "eq", (ONE, TRUE))),), "do not fit the operator"),
        ((c.When(c.Call(BOOL, "odd", ())),), "wrong number"),
        ((c.When(c.Call(BOOL, "even", (ONE,))),), "unknown function"),
    ],
)
def test_a_broken_action_is_rejected(body, complaint):
    broken = replace(load_text(TEXT), actions=(c.Action("go", (), body),))
    with pytest.raises(InvalidCore, match=complaint):
        validate(broken)


def test_a_pass_that_refers_to_a_binder_by_its_spelling_is_named(monkeypatch):
    def reset_by_spelling(role, out):
        return [c.Assign("Host.busy", (c.IndexStep(c.Local(role.sort, "self")),), TRUE)]

    monkeypatch.setattr(faults, "reset_fields", reset_by_spelling)
    with pytest.raises(InvalidCore, match="after crashes: not in scope"):
        load_text(TEXT)


def test_a_use_keeps_its_binder_below_another_of_the_same_spelling():
    outer = c.Binder("x")
    inner = c.Binder("x")
    of_outer = for_all(outer, for_all(inner, c.Local(BOOL, outer)))
    of_inner = for_all(outer, for_all(inner, c.Local(BOOL, inner)))
    assert spell_binders(of_outer) == for_all("x", for_all("x_2", X))
    assert spell_binders(of_inner) == for_all("x", for_all("x_2", c.Local(BOOL, "x_2")))
    assert renew_binders(of_outer) in {of_outer}
    assert renew_binders(of_outer) != of_inner


def test_no_field_of_a_finished_specification_keeps_a_binder(root):
    folder = root / "tests/metamorphic/scoped"
    todo = [load_spec(path) for path in (folder / "rounds.pspec", folder / "certificates.pspec")]
    assert any(spec.clocks for spec in todo)
    while todo:
        part = todo.pop()
        assert not isinstance(part, c.Binder)
        if isinstance(part, tuple):
            todo += part
        elif is_dataclass(part):
            todo += [getattr(part, field.name) for field in fields(part) if field.name not in ("span", "written")]


def test_narrowing_recognizes_an_expression_that_binds_a_name():
    cell = "cells[choose k in 0..1 where k > 0]"
    text = f"protocol p\nvar cells: map[0..1, (0..3)?] = {{}}\ninvariant low: {cell} != none implies {cell} + 1 < 3\n"
    assert "unwrap" in repr(load_text(text).properties[0].body)
