"""In the evaluator, a name that a binder gives ends with that binder, as it does in generated code."""

import pytest

from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.model.instances.evaluate import Scope, evaluate

INT = ty.Int()
X = core.Local(INT, "x")
TRUE = core.Lit(ty.Bool(), True)
SOME = core.Lit(ty.Set(INT), frozenset({1, 2}))


@pytest.mark.parametrize(
    "binder",
    [
        core.LetExpr(INT, "x", core.Lit(INT, 1), X),
        core.Quant(ty.Bool(), "all", "x", SOME, TRUE),
        core.SetComp(ty.Set(INT), (core.Gen("x", SOME),), None, X),
        core.SeqComp(ty.Seq(INT), core.Gen("x", core.Lit(ty.Seq(INT), (1, 2))), None, X),
        core.MapComp(ty.Map(ty.Range(1, 2), INT), "x", X),
        core.Choose(INT, "x", SOME, TRUE),
        core.Fold(INT, "total", core.Lit(INT, 0), "x", SOME, X),
        core.Fold(INT, "x", core.Lit(INT, 0), "item", SOME, X),
    ],
    ids=lambda binder: type(binder).__name__,
)
def test_a_name_has_its_outer_value_again_after_a_binder(binder: core.Expr) -> None:
    pair = core.TupleExpr(ty.Tuple((binder.type, INT)), (binder, X))
    assert evaluate(core.Proj(INT, pair, 1), Scope(locals={"x": 7})) == 7


def test_the_set_of_a_generator_does_not_see_its_own_variable() -> None:
    following = core.SetLit(ty.Set(INT), (core.Op(INT, "add", (X, core.Lit(INT, 1))),))
    comprehension = core.SetComp(ty.Set(INT), (core.Gen("round", SOME), core.Gen("x", following)), None, X)
    assert evaluate(comprehension, Scope(locals={"x": 7})) == {8}
