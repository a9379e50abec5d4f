"""Counterexamples explain a property in the words of the specification."""

import re

import pytest

from pyspec.check.statemodel import StateModel
from pyspec.lang import load_text
from pyspec.lang.queries import written
from pyspec.lang.typing.infer import RULES, Start
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.explain import explain
from pyspec.model.traces.printing import with_values

PRELUDE = """protocol example

const N: int = 3
sort Client
ordered sort Epoch
enum Color: red, yellow, green
type Term = 0..N
record Entry(term: Term, value: Color)
union Shape: Dot | Circle(radius: 0..N) | Box(width: 0..N, height: 0..N)

var number: int = 0
var color: Color = red
var client: Client? = none
var epoch: Epoch in Epoch
var entry: Entry = Entry(term = 0, value = red)
var shape: Shape = Dot
var pair: (Term, bool) = (0, true)
var clients: set[Client] = {}
var waiting: bag[Client] = {}
var queue: seq[Client] = []
var scores: map[Client, 0..N] = {c: 0 for c in Client}
var grid: map[(Client, Color), bool] = {(c, k): false for c in Client, k in Color}
var leases: map[Client, Term?] = {}
var entries: set[Entry] = {}

def double(x: int) -> int: x + x

role Server as self:
    stable term: Term = 0
    stable log: seq[Entry] = []
    votes: set[Server] = {}
"""
#: Every form of expression, with the names of `PRELUDE`.
EXAMPLES = [
    "number + 2 * number - 7 // 2 % 3",
    "-number < 4",
    "0 <= number < N",
    "number in 1..N",
    "(number > 1) == (color == red)",
    "number == 0 or number == 1 and color == red implies color != green",
    "number + 1 if color == red else number - 1",
    "(entry.term, color) > (1, red) and entry <= Entry(N, green)",
    "max(entries, key = term).value",
    "min([3, number], key = double)",
    "max(Server, key = term).log",
    "Epoch[number % len(Epoch)] == epoch",
    "clients | {c for c in Client if scores[c] > 1}",
    "Client - clients",
    "{c in Client where scores[c] == 0}",
    "{scores[c] for c in clients}",
    "{(a, b) for a in Client, b in clients if a != b}",
    "clients <= Client and clients < Client | clients",
    "{} == clients",
    "waiting + bag(queue[0]) - bag(queue[1])",
    "queue + [choose c in Client]",
    "[scores[c] + 1 for c in queue if c in clients]",
    "[i * i for i in 1..3]",
    "queue[0] == queue[-1] and len(queue[1:]) == len(queue[:-1])",
    "pair[0] + 1",
    "grid[queue[0], red]",
    "{c: N - scores[c] for c in Client}",
    "{red: 1, yellow: 2, green: 3}[color]",
    "update(scores, queue[0], 2)",
    "entry.with(term = 2, value = green).term",
    "shape is Box and shape.width == 1 or shape is not Box",
    "client != none and scores[client] > 0",
    "default(client, queue[0]) in clients",
    "all a, b in Client: a != b implies scores[a] != scores[b]",
    "exists a in clients, k in Color where a in queue: grid[a, k]",
    "not exists c in Client: scores[c] > N",
    "all (c, k) in {(c, k) for c in Client, k in Color}: not grid[c, k]",
    "choose c in Client where scores[c] == max(scores[d] for d in Client)",
    "choose any e in entries where e.term == max(f.term for f in entries): e.value",
    "fold total = 0, c in queue: total + scores[c]",
    "let top = max(values(scores)): {c in Client where scores[c] == top}",
    "majority({s in Server where s.term == N})",
    "count(c in Client where scores[c] > 1) + count(waiting, queue[0])",
    "sum(scores[c] for c in Client) + sum(1..3)",
    "{s in subsets(Client) where len(s) == 2}",
    "flatten({a, b} for a, b in clients)",
    "next(red) == yellow and index(green) == 2 and prev(epoch) < epoch",
    "append(queue, first(queue)) == [last(queue)] + tail(queue)",
]


def bodies(texts):
    spec = load_text(PRELUDE + "".join(f"\ndef probe{i}(): {text}\n" for i, text in enumerate(texts)))
    found = {f.name: f.body for f in spec.functions}
    return [found[f"probe{i}"] for i in range(len(texts))]


def test_every_form_of_expression_is_printed_in_its_own_words():
    printed = [with_values(body, {}) for body in bodies(EXAMPLES)]
    for text, again in zip(EXAMPLES, printed, strict=True):
        assert set(re.findall(r"\w+", again)) <= {*re.findall(r"\w+", text), "where", "if"}
    assert [with_values(body, {}) for body in bodies(printed)] == printed


@pytest.mark.parametrize(
    "text",
    [
        "number - (1 - number) * -(number + 1)",
        "(clients | clients) & clients",
        "(number > 1 implies number > 2) implies number > 3",
        "(1 if number > 1 else 2) + 1",
        "(number == 1 or number == 2) and not (number == 3 and number == 4)",
        "(number > 1) == (number in 1..N - 1)",
    ],
)
def test_parentheses_stay_where_they_matter(text):
    assert with_values(bodies([text])[0], {}) == text


SPEC = """protocol p
union Op: Put(start: 0..3, done: bool) | Get(start: 0..3, done: bool)
const N: int = 2
var op: Op = Put(2, false)
var last: (0..3)? = 1
var pairs: set[(0..3, 0..3)] = {(1, 2)}
role Node as self:
    term: 0..3 = 1
    def ahead(): term > N
model ci: Node = 1
invariant wrong: """


@pytest.mark.parametrize(
    ("claim", "lines"),
    [
        ("op.start < N", ["op.start < 2 is false", "op.start = 2"]),
        ("op.done", ["op.done is false", "op = Put(start=2, done=false)"]),
        ("last > 2", ["last > 2 is false", "last = 1"]),
        ("pairs < pairs", ["pairs < pairs is false", "pairs = {(1, 2)}"]),
        ("all (a, b) in pairs: a > b", ["with (a, b) = (1, 2):", "1 > 2 is false"]),
        ("exists (a, _) in pairs: a > 1", ["no (a, _) in pairs = {(1, 2)} has a > 1", "pairs = {(1, 2)}"]),
        (
            "sum(n.term for n in Node) == 0",
            ["sum(n.term for n in Node) == 0 is false", "sum(n.term for n in Node) = 1"],
        ),
        (
            "all n in Node: n.ahead()",
            [
                "with n = Node1:",
                "Node1.ahead() is false, with self = Node1:",
                "Node1.term > 2 is false",
                "Node1.term = 1",
            ],
        ),
    ],
)
def test_no_desugared_form_is_shown(claim, lines):
    instance = instantiate(load_text(SPEC + claim))
    (prop,) = instance.spec.properties
    assert [line.strip() for line in explain(prop, StateModel(instance).initial(), instance)] == lines


def test_every_kind_of_expression_has_a_notation():
    assert {kind.__name__ for kind in written.FORMS} == {kind.__name__ for kind in RULES if kind is not Start}


CONSTANTS = """protocol p
sort Node
quorum Quorum of Node
const GROUPS: set[set[0..3]] = {{1}, {2, 3}}
const ORDER: seq[bool] = [true, false]
const PAIRS: set[(0..3, bool)] = {(1, true)}
var x: 0..3 = 0
model ci: Node = {a, b}
invariant wrong: """


@pytest.mark.parametrize(
    ("claim", "line"),
    [
        ("exists q in Quorum: len(q) == x", "no q in Quorum = {{a, b}} has len(q) == x"),
        ("exists g in GROUPS: x in g", "no g in GROUPS = {{1}, {2, 3}} has x in g"),
        ("exists (n, _) in PAIRS: n == x", "no (n, _) in PAIRS = {(1, true)} has n == x"),
        ("ORDER[x + 1]", "ORDER[x + 1] is false"),
    ],
)
def test_a_constant_collection_is_shown_by_name(claim, line):
    instance = instantiate(load_text(CONSTANTS + claim))
    (prop,) = instance.spec.properties
    assert explain(prop, StateModel(instance).initial(), instance)[0] == line


def test_a_value_without_a_name_is_shown_as_the_language_writes_it():
    constants = instantiate(load_text(CONSTANTS + "true")).spec.consts
    texts = {decl.name: with_values(decl.default, {}) for decl in constants}
    assert texts == {"Quorum": "{{a, b}}", "GROUPS": "{{1}, {2, 3}}", "ORDER": "[true, false]", "PAIRS": "{(1, true)}"}


def test_the_size_of_a_computed_set_comes_with_its_elements():
    text = """protocol scores
var best: 0..3 = 2
def winners() -> set[0..3]: {n for n in 0..3 if n >= best}
invariant one_winner: len(winners()) <= 1
"""
    instance = instantiate(load_text(text))
    lines = explain(instance.spec.properties[0], Machine(instance).initial(), instance)
    assert lines[1:] == ["    len(winners()) = 2", "    winners() = {2, 3}"]
