"""Evaluates every fact about sizes and sums, as the solver gets it, on all small sets and maps."""

from itertools import product

import pytest
import z3

from pyspec.lang.core import types as ty
from pyspec.prove.encoding.size_facts import SetSizes, Sums
from pyspec.prove.encoding.symbols import name_of
from pyspec.prove.encoding.universe import Universe

pytestmark = pytest.mark.solver

NODE = ty.Sort("Node")
JOINS = {
    "and": " and ",
    "or": " or ",
    "=>": " <= ",
    "=": " == ",
    **{sign: sign for sign in ["+", "-", "*", "<", "<=", ">", ">="]},
}
#: The meaning of each symbol. A set or a map is a tuple with an entry for each node.
MEANINGS = {
    "size": "len(nodes)",
    "len": "sum({})",
    "sum": "sum({})",
    "in": "{}[{}]",
    "majority of Node": "sum({0}) > {0}.count(False)",
    "not": "not {}",
}


def to_python(term, depth=0):
    if z3.is_quantifier(term):
        domains = ["nodes" if name_of(term.var_sort(at).name()) == "Node" else "rows" for at in range(term.num_vars())]
        loops = " ".join(f"for x{at} in {domain}" for at, domain in enumerate(domains, depth))
        return f"{'all' if term.is_forall() else 'any'}({to_python(term.body(), depth + len(domains))} {loops})"
    if z3.is_var(term):
        return f"x{depth - 1 - z3.get_var_index(term)}"
    if z3.is_int_value(term):
        return str(term)
    name = name_of(term.decl().name()).partition(":")[0]
    operands = [to_python(operand, depth) for operand in term.children()]
    return f"({JOINS[name].join(operands) if name in JOINS else MEANINGS[name].format(*operands)})"


def list_false(universe, count, entries):
    scope = {"nodes": range(count), "rows": list(product(entries, repeat=count))}
    return [name for name, axiom in universe.axioms.items() if not eval(to_python(axiom.formula), scope)]


@pytest.mark.parametrize("count", [1, 2, 3, 4, 5])
def test_the_facts_about_sizes_are_true(count):
    universe = Universe(finite=False)
    universe.few[NODE] = {2, 3, 4, 5}
    sizes = SetSizes(universe, NODE)
    sizes.assume_overlaps()
    sizes.assume_steps()
    universe.axiom("planted", "", lambda: universe.quantify("all", ty.Set(NODE), lambda p: sizes.measure(p) > 0))
    assert list_false(universe, count, (False, True)) == ["planted"]


@pytest.mark.parametrize("count", [1, 2, 3])
def test_the_facts_about_sums_are_true(count):
    universe = Universe(finite=False)
    sums = Sums(universe, NODE)
    sums.assume_order()
    maps = ty.Map(NODE, ty.Int())
    universe.axiom("planted", "", lambda: universe.quantify("all", maps, lambda f: sums.add_up(f) >= 0))
    assert list_false(universe, count, (-1, 0, 1, 2)) == ["planted"]
