"""The traversal of the core, and what it says about reads, writes and calls."""

from pyspec.lang import core, load_text
from pyspec.lang.core import walk

TEXT = """protocol p
var a: 0..3 = 0
var b: 0..3 = 0
var c: 0..3 = 0
var cells: map[bool, 0..3] = {k: 0 for k in bool}
def forth(n: int) -> int: b if n <= 0 else back(n - 1)
def back(n: int) -> int: c if n <= 0 else forth(n - 1)
def unused() -> int: a
action go:
    if a == 0:
        cells[true] = forth(2)
"""


def load() -> tuple[core.Action, dict[str, core.Function]]:
    spec = load_text(TEXT)
    return spec.actions[0], {function.name: function for function in spec.functions}


def test_reads_follow_recursive_calls_and_names_do_not() -> None:
    action, functions = load()
    assert walk.variables_named(action) == {"a"}
    assert walk.variables_read(action, functions) == {"a", "b", "c"}
    assert walk.functions_called(action, functions) == {"forth", "back"}


def test_the_table_gives_the_same_reads() -> None:
    action, functions = load()
    table = walk.tabulate_reads(functions.values())
    assert table == {"forth": {"b", "c"}, "back": {"b", "c"}, "unused": {"a"}}
    assert walk.variables_read_by_table(action, table) == {"a", "b", "c"}


def test_writes_are_found_in_nested_blocks() -> None:
    action, _ = load()
    assert walk.variables_written(action.body) == {"cells"}


def test_tuples_of_nodes_and_none_are_roots_too() -> None:
    action, functions = load()
    assert walk.variables_named((None, (functions["forth"], action.body))) == {"a", "b"}
    assert walk.children(None) == []
