"""Patched states, edits in place and selections give the interpreter's steps and errors."""

import pytest

from pyspec.check import search
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.native.codegen.incremental import IncrementalModel
from pyspec.native.search import engine
from tests.native.summaries import summary

pytestmark = pytest.mark.compiler


def compare(text: str, *shortcuts: str):
    """Searches with both engines. `shortcuts` must occur in the C, or the comparison would say nothing of them."""
    instance = instantiate(load_text(f"protocol p\n{text}"))
    source = IncrementalModel(instance, False).write().source
    assert [shortcut for shortcut in shortcuts if shortcut not in source] == []
    result = engine.check(instance, fallback=False, draft=True, symmetry=False, recheck=True)
    expected = search.check(instance, symmetry=False)
    assert summary(result) == summary(expected)
    if expected.error:
        assert (result.error.code, result.error.span) == (expected.error.code, expected.error.span)
    return result


@pytest.mark.parametrize(
    ("kind", "empty", "one", "shorter", "shortcut"),
    [
        ("seq[0..99, 3]", "[]", "[x]", "box[k][1:]", "patch"),
        ("seq[0..10_000_000_000, 3]", "[]", "[x]", "box[k][1:]", "copy_bits"),
        ("bag[0..10_000_000, 3]", "{}", "bag(x)", "box[k] - bag(x)", "copy_bits"),
        ("set[0..10_000_000, 3]", "{}", "{x}", "box[k] - {x}", "copy_bits"),
        ("set[0..99, 9]", "{}", "{x}", "box[k] - {x}", "wide_remove"),
    ],
)
def test_collections_are_edited_and_restored_across_choices(kind, empty, one, shorter, shortcut):
    text = f"""
var box: map[1..3, {kind}] = {{k: {empty} for k in 1..3}}
var turns: 0..2 = 0
action move(k: 1..3, x in {{0, 99}}):
    when turns < 2
    turns += 1
    box[k] += {one}
    either:
        any other in 1..3 where other != k
        box[other] += {one}
        when other > 1
    or: box[k] = {shorter}
    or: box = {{j: box[4 - j] for j in 1..3}}
action drop(k: 1..3, x in {{0, 99}}): box[k] = {shorter}
"""
    assert compare(text, shortcut).distinct > 30


@pytest.mark.parametrize(
    ("kind", "empty", "one"), [("seq", "[]", "[x]"), ("bag", "{}", "bag(x)"), ("set", "{}", "{x}")]
)
def test_an_edit_reports_a_full_collection(kind, empty, one):
    text = f"var box: {kind}[0..99, 8] = {empty}\nvar x: 0..99 = 0\naction add:\n    box += {one}\n    x += 1\n"
    assert compare(text).error.code == "E0608"


def test_the_cells_of_an_entry_may_lie_in_several_words():
    text = """
var grid: map[0..2, map[0..2, 0..999]] = {a: {b: 0 for b in 0..2} for a in 0..2}
action flip(a, b: 0..2): grid[a][b] = 999 - grid[a][b]
"""
    assert compare(text, "patch").distinct == 2**9


@pytest.mark.parametrize("highest", [3, 9])  # a mask of one word, and of two
def test_each_comparison_selects_the_right_records(highest):
    operators = ("==", "!=", "<", "<=", ">", ">=")
    conditions = [f"m.term {op} x" for op in operators] + [f"x {op} m.size" for op in operators]
    conditions += ["m.ok in {x > 1}", "m.ok in flags and m.term > x", "m.term == m.size and m.size < x"]
    text = f"""
record Note(term: 1..{highest}, ok: bool, size: -1..2)
var pool: set[Note] = {{Note(1, true, -1), Note(2, false, 2), Note(2, true, 0), Note({highest}, true, 2)}}
var x: -2..4 in -2..4
var flags: set[bool] = {{true}}
"""
    for number, condition in enumerate(conditions):
        text += f"action take_{number}(m in pool):\n    when {condition}\n    pool -= {{m}}\n"
        text += f"action keep_{number}: pool = {{m in pool where {condition}}}\n"
        text += f"action test_{number}: when all m in pool: {condition} implies m.ok\n"
    assert compare(text, " & K").error is None


@pytest.mark.parametrize(
    ("condition", "fails"),
    [
        ("table[m.term] and m.term == x", True),
        ("m.term == x and table[m.term]", False),
        ("m.term == x and m.ok == table[x + 2]", False),
    ],
)
def test_a_selection_neither_hides_nor_adds_an_error(condition, fails):
    text = f"""
record Note(term: 0..3, ok: bool)
var pool: set[Note] = {{Note(3, true)}}
var table: map[0..1, bool] = {{0: true, 1: true}}
var x: 0..1 = 0
action take(m in pool): when {condition}
"""
    assert (compare(text).error is not None) == fails


def test_nodes_are_selected_by_their_place():
    text = """
role Node:
    place: -1..254 = -1
    action enter:
        when place == -1 and count(n in Node where n.place == -1) > 7
        place = 0
    action go_on:
        when place == 0
        place = 127
    action leave:
        when place == 127
        place = 254
model ci: Node = 9
"""
    assert compare(text, "positions_of").distinct == 1 + 9 * 3 + 36 * 9


@pytest.mark.parametrize(("item", "fails"), [("x + 1", False), ("1 // x", True)])
def test_the_length_of_a_mapped_sequence_keeps_its_errors(item, fails):
    text = f"var queue: seq[0..1, 2] = [1, 0]\ninvariant both: len([{item} for x in queue]) == 2\n"
    assert (compare(text).error is not None) == fails


@pytest.mark.parametrize(("highest", "capacity"), [(1, 2), (1, 9), (10**9, 3)])  # the last lies in the bit stream
def test_only_filled_queues_are_received_from_and_emptied(highest, capacity):
    text = f"""
network fifo
message Ask(n: 0..{highest}) from Client to Server
message Answer from Server to Client
var turns: 0..2 = 0
role Client:
    action ask(s: Server, n in {{0, {highest}}}):
        when turns < 2
        turns += 1
        send Ask(n) to Server
        either: disconnect s
        or: when n > 0
    on Answer: when true
role Server:
    on Ask(n):
        if n > 0: reply Answer
model ci: Client = 3, Server = 2, crashes <= 1, capacity network = {capacity}
"""
    assert compare(text, "c->filled_v1 >>", "c->filled_v1 |").distinct > 500


@pytest.mark.parametrize(
    ("body", "fails"),
    [
        ("box = {k: [] if 1 // k[0] == 1 else box[k] for k in Pair}", True),
        ("box = {k: [] if len(box[1, 0]) > 0 else box[k] for k in Pair}", False),
        ("any b in bool where len(links[b, x]) > 0", True),
    ],
)
def test_empty_queues_are_not_skipped_where_that_would_show(body, fails):
    text = f"""
type Pair = (0..1, 0..1)
type Link = (bool, 0..1)
var box: map[Pair, seq[bool, 2]] = {{k: [true] if k[0] == 1 else [] for k in Pair}}
var links: map[Link, seq[bool, 2]] = {{k: [] for k in Link}}
action go(x: 0..2): {body}
invariant alike: box[1, 0] == box[1, 1]
"""
    assert (compare(text).error is not None) == fails


@pytest.mark.parametrize(
    ("item", "first", "second", "padding"),
    [
        ("bool", "false", "true", "0..2"),  # the record is a mixed-radix number
        ("Small?", "none", "-1", "0..2"),  # bit fields
        ("Small", "1", "-1", f"0..{2**56 - 1}"),  # a whole word
        ("seq[bool, 2]", "[true]", "[false, true]", "0..2"),
        ("Small", "1", "-1", f"0..{2**62}"),  # a struct
    ],
)
def test_parts_of_a_record_are_read_and_replaced(item, first, second, padding):
    text = f"""
type Small = -1..1
record Row(nothing: 0..0, level: Small, cells: map[1..3, {item}], padding: {padding})
var row: Row = Row(0, 1, {{k: {first} for k in 1..3}}, 2)
var marked: set[1..3] = {{}}
action put: row.cells[1] = {second}
action copy(k: 1..2): row.cells[k] = row.cells[k + 1]
action move(n: Small): row = row.with(level = n, padding = n + 1, nothing = 0)
action spread: row.cells[row.level + 2] = row.cells[1]
action mark: marked = {{k in 1..3 where row.cells[k] == {second}}}
invariant in_step: row.padding == row.level + 1
"""
    assert compare(text, "|= (U)!!").distinct > 100


@pytest.mark.parametrize("body", ["when row.cells[k]", "row.level = k", "marked = {j in 0..k where row.cells[j]}"])
def test_parts_of_a_record_keep_their_errors(body):
    text = f"""
record Row(level: 0..1, cells: map[0..1, bool])
var row: Row = Row(0, {{0: true, 1: false}})
var marked: set[0..2] = {{}}
action go(k: 0..2): {body}
"""
    assert compare(text).error is not None


@pytest.mark.parametrize("symmetry", [False, True])
def test_filled_queues_with_symmetry_limits_and_liveness(symmetry):
    text = """protocol p
sort Node
type Link = (Node, Node)
var box: map[Link, seq[Node, 9]] = {k: [] for k in Link}
var turns: 0..3 = 0
action post(a, b: Node):
    when turns < 3
    turns += 1
    box[a, b] += [a]
    assert exists c in Node: len(box[c, b]) > 0
    either: box = {k: [] if k[1] == a else box[k] for k in Link}
    or: when a != b
fair action take(b, a: Node):
    when len(box[a, b]) > 0
    box[a, b] = box[a, b][1:]
invariant ready: (enabled(take)) == (exists k in Link: box[k] != [])
step posted: all b in Node: (exists a in Node: len(box[a, b]) > 0)' implies turns' > 0
liveness drained: eventually always all k in Link: box[k] == []
model ci:
    Node = 3
    limit all k in Link: len(box[k]) < 3
"""
    instance = instantiate(load_text(text))
    assert "c->filled_v0 >>" in IncrementalModel(instance, symmetry).write().source
    result = engine.check(instance, fallback=False, draft=True, symmetry=symmetry, recheck=True)
    assert summary(result) == summary(search.check(instance, symmetry=symmetry))
    assert result.depth > 2 and result.error is None
