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


@pytest.mark.parametrize(("choices", "nodes"), [("1..TOP", 2), ("{1, 3}", 17), ("{weight}", 2)])
def test_an_initial_value_of_a_field_outside_its_type_is_an_error(tmp_path, choices, nodes):
    path = tmp_path / "p.pspec"
    path.write_text(f"""protocol p
const TOP: int = 3
assume some: TOP >= 1
var weight: 1..3 in 1..3
role Scale:
    load: 1..1 in {choices}
invariant light: all s in Scale: s.load < 3
model ci: Scale = {nodes}
""")
    assert "E0601" in run.check(path, engine="python").text
    assert run.prove(path, search=False, threads=1, max_seconds=10).exit_code != 0


@pytest.mark.compiler
def test_a_store_that_exceeds_both_range_and_room_is_one_error(tmp_path):
    path = tmp_path / "p.pspec"
    path.write_text("""protocol p
var row: seq[1..1, 2] = [1]
var few: set[1..1] = {}
action collect: few = few if row == [] else set(row + [7])
""")
    assert "E0601" in run.check(path, engine="native").text
