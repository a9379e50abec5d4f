"""In a proof for one model, a computed collection may have items that the types of its operands do not."""

import pytest

from pyspec import run

pytestmark = pytest.mark.solver


@pytest.mark.parametrize(
    "surprise",
    [
        "exists n in (few if never else set(row + [7])): n == 7",
        "row != [] and exists n in (few if never else set(update(row, 0, 7))): n == 7",
        "exists n in (few if never else set(row if never else [7])): n == 7",
        "exists t in ({table} if never else {update(table, 1, 7)}): t[1] == 7",
        "exists t in ({table} if never else {update(table, k, 7) for k in 1..2}): t[1] == 7",
        "exists some in subsets({update(table, 1, 7)}): some != {}",
        "{table[1], 8, 9} not in Pair",
    ],
)
def test_a_step_that_the_search_finds_is_not_proved_away(tmp_path, surprise):
    path = tmp_path / "p.pspec"
    path.write_text(f"""protocol p
type Pair = set[0..400, 2]
var row: seq[1..2, 3] = [1]
var few: set[1..2] = {{}}
var table: map[1..2, 1..2] = {{1: 1, 2: 2}}
var never, surprised: bool = false
action look: surprised = {surprise}
invariant calm: not surprised
model ci
""")
    assert run.check(path, engine="python").exit_code == 1
    assert run.prove(path, model="ci", search=False, threads=1).exit_code == 1
