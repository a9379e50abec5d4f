"""In a proof for one model, a choice among more values than can be listed takes the element that the search takes."""

import pytest

from pyspec import run

pytestmark = pytest.mark.solver


@pytest.mark.parametrize(
    ("of", "first", "second"),
    [
        ("(int, int)", "(1, 9)", "(2, 0)"),
        ("(int, int)", "(1, -3)", "(1, 2)"),
        ("(bool, int)", "(false, 9)", "(true, 0)"),
        ("(bool, int)", "(true, 0)", "(true, 1)"),
        ("(0..99, 0..99)", "(3, 50)", "(4, 0)"),
        ("Entry", "Entry(write, 9)", "Entry(read, 0)"),
        ("(Entry, int)", "(Entry(read, 0), 9)", "(Entry(read, 1), 0)"),
        ("Entry?", "none", "Entry(write, -1)"),
        ("(int?, int)", "(none, 1)", "(none, 2)"),
        ("(Node, int)", "(choose n in Node, 9)", "(choose n in Node where n != (choose m in Node), 0)"),
    ],
)
@pytest.mark.usefixtures("toy_claims")
def test_the_first_in_canonical_order_is_chosen(tmp_path, of, first, second):
    path = tmp_path / "p.pspec"
    for expected, exit_code in ((first, 0), (second, 1)):
        path.write_text(f"""protocol p
sort Node
enum Kind: write, read
record Entry(kind: Kind, number: int)
var pool: set[{of}] = {{{second}, {first}}}
var taken, expected: {of} = {expected}
action take: taken = choose x in pool
invariant as_expected: taken == expected and expected == {expected} and pool == {{{first}, {second}}}
model ci: Node = 2
""")
        assert run.check(path, engine="python").exit_code == exit_code
        assert run.prove(path, model="ci", search=False, threads=1).exit_code == exit_code
