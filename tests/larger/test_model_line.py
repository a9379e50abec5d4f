"""The printed model has the settings of the one in which a violation was found."""

from unittest import mock

import pytest

from pyspec.base.source import Source
from pyspec.check.larger.ladder import plan_ladder
from pyspec.check.larger.lowering import LargerFinding
from pyspec.check.larger.model_line import write_model_line
from pyspec.check.larger.starts import list_starts
from pyspec.lang import load
from pyspec.model.instances.instance import instantiate

TEXT = """protocol p
sort Node
enum Mode: fast, slow
record Pair(x: int, y: Node?)
bound N: int = 1
const K: {}
var log: seq[int] = []
invariant short: len(log) <= N and K == K
model ci:
    Node = {{a, b}}, int in -1..9, capacity log = 3
    K = {}
"""


@pytest.mark.parametrize(
    ("of", "value"),
    [
        ("set[set[Node]]", "{Q for Q in subsets(Node) if len(Q) == 2}"),
        ("set[set[Node]]", "{Q in subsets(Node) where a in Q} | {{b}, {}}"),
        ("map[0..1, Node]", "{0: a,\n        1: b}"),
        ("map[Node, int]", "{n: 1 if n == a else -1 for n in Node}"),
        ("Pair", "Pair(1, a)"),
        ("Pair?", "none"),
        ("Mode?", "slow"),
        ("seq[int]", "[1, 2] + [N]"),
        ("bag[int]", "bag(1, 1)"),
        ("(int, bool)", "(len(Node) // 2 + 1, true)"),
        ("int", "count(n in Node where n != a)"),
        ("bool", "all n in Node: n == a"),
    ],
)
def test_a_constant_keeps_its_value(of, value):
    text = TEXT.format(of, value)
    model = list(plan_ladder(list_starts(load(Source("p.pspec", text)), None, {})))[-1]
    instance = model.instantiate(["short"])
    line = write_model_line(LargerFinding(model, instance, mock.Mock(properties=())))
    again = instantiate(load(Source("p.pspec", f"{text}{line}\n")), "found")
    assert (again.constants, again.spec.vars) == (instance.constants, instance.spec.vars)
