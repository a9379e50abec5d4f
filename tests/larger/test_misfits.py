"""A hunt that takes a value out of its range or capacity: a violation, a warning, or a run that it leaves out."""

import pytest

from pyspec import run

pytestmark = pytest.mark.compiler

SHOP = """protocol shop
const STOCK: int = 2
{declared}
role Buyer:
    process buy:
        {body}
invariant two: len(Buyer) > 0
model ci: Buyer = 2
"""
SOLD = "var sold: 0..STOCK = 0"
TALLY = "var tally: 0..2 = 0"


def shop(declared, *body):
    return SHOP.format(declared=declared, body="\n        ".join(body))


def list_rules(result):
    return [failure["rule"] for failure in result.to_json()["failures"]]


BUGS = {
    "below a constant range": shop("var left: 0..STOCK = STOCK", "if left > 0: left -= 1"),
    "below, with no test": shop("var left: 0..STOCK = STOCK", "left -= 1"),
    "below a number": shop("var left: 0..2 = 2", "if left > 0: left -= 1"),
    "above a constant": shop(SOLD, "if sold < STOCK: sold += 1"),
    "above a number": shop(TALLY, "if tally >= 2: return", "tally += 1"),
    "tested on a copy": shop(SOLD, "let seen = sold", "if seen < STOCK: sold += 1"),
    "tested in a function": shop(f"{TALLY}\ndef has_room() -> bool: tally < 2", "if has_room(): tally += 1"),
    "in a map": shop("var sold: map[bool, 0..STOCK] = {b: 0 for b in bool}", "if sold[true] < STOCK: sold[true] += 1"),
    "in a record": shop("record Box(n: 0..STOCK)\nvar box: Box = Box(0)", "if box.n < STOCK: box = Box(box.n + 1)"),
    "tested one below the end": shop(TALLY, "if tally <= 1: tally += 1"),
    "tested by a constant of the same value": shop(TALLY, "if STOCK - tally > 0: tally += 1"),
    "tested with an amount": shop(TALLY, "any k in 1..1", "if tally + k <= STOCK: tally += k"),
    "tested one too far": shop(TALLY, "if tally <= STOCK: tally += 1"),
    "tested in a parameter": shop(f"{TALLY}\ndef fits(n: int) -> bool: n < 2", "if fits(tally): tally += 1"),
    "tested on a kept copy": shop(
        TALLY, "let seen = tally", "await len(Buyer) > 0 and tally >= 0", "if seen < 2: tally += 1"
    ),
    "below a negative end": shop("var debt: -2..0 = 0", "if debt >= -1: debt -= 1"),
    "claimed under a premise": shop(f"{TALLY}\ninvariant few: tally > 0 implies tally < 3", "tally += 1"),
    "the capacity of a set": shop(
        "var seated: set[Buyer, STOCK] = {}", "let n = len(seated)", "if n < 2: seated += {self}"
    ),
    "claimed": shop(f"{TALLY}\ninvariant few: tally <= 2", "tally += 1"),
    "a capacity": shop("var line: seq[bool, STOCK] = []", "if len(line) < STOCK: line += [true]"),
    "after another range was too small": shop(f"{TALLY}\n{SOLD}", "either: tally += 1", "or:").replace(
        "or:\n", "or:\n            if sold < STOCK: sold += 1\n"
    ),
    "at the other end of a range that was too small": shop(
        "var level: 0..3 = 1\nvar seen: int = 0",
        "atomic:",
        "    any d in {1, -2 if seen == 2 and level == 1 else 0}",
        "    level += d",
        "    seen += 1",
    ),
    "beside a limit on something else": shop("var left: 0..STOCK = STOCK", "if left > 0: left -= 1")
    + "    \nvar ticks: 0..9 = 0\naction count: ticks = min(ticks + 1, 9)\nmodel small: Buyer = 2 limit ticks < 2\n",
}


@pytest.mark.parametrize("kind", BUGS)
def test_a_value_that_the_protocol_should_keep_inside_is_a_violation(check, kind):
    text = BUGS[kind].replace("model ci: Buyer = 2\n", "") if "model small" in BUGS[kind] else BUGS[kind]
    assert check(text, larger=False, engine="python").exit_code == 0
    result = check(text)
    assert result.exit_code == 1, result.text
    found = result.to_json()["larger"]["found"]
    assert found["needs"] == {"Buyer": "Buyer = 3"}
    again = check(f"{text}{found['line']}\n", model=found["name"], larger=False, engine="python")
    assert again.to_json()["errors"][0]["code"] == found["error"]["code"]


@pytest.mark.parametrize(
    "text",
    [
        shop(
            f"bound MOST: int = 2\n{TALLY}\nvar n: 0..MOST = 0",
            "atomic:",
            "    if n < MOST:",
            "        n += 1",
            "        tally += 1",
        ),
        shop("var tally: int = 0", "tally += 1").replace("Buyer = 2", "Buyer = 2, int in 0..2"),
        shop("var line: seq[bool, 2] = []", "line += [true]"),
        shop(f"{SOLD}\naction more: sold += 1", "pass").replace("Buyer = 2", "Buyer = 2 limit sold < STOCK"),
    ],
    ids=["a number that fits a bound", "the model's integers", "a capacity", "a limit"],
)
def test_room_for_the_small_model_is_listed_as_skipped(check, text):
    result = check(text)
    assert result.exit_code == 0, result.text
    assert "runs past spec.pspec" in result.text


@pytest.mark.parametrize(
    "text",
    [
        shop(SOLD, "sold += 1"),
        shop("var pending: 0..2 = 2", "pending -= 1"),
        shop(f"{TALLY}\nvar full: bool = false", "atomic:", "    tally += 1", "    full = tally == 2"),
        shop("var twice: 0..1 = 0\nvar n: int = 0", "atomic:", "    n += 1", "    twice = n // 2").replace(
            "Buyer = 2", "Buyer = 3"
        ),
        shop(TALLY, "tally += 1"),
        shop(f"{TALLY}\ninvariant some: 2 * tally > len(Buyer) + 1 implies tally > 0", "tally += 1"),
    ],
    ids=["a constant", "a countdown", "compared afterwards", "no room for each node", "a number", "a majority"],
)
def test_a_range_that_may_be_a_claim_is_a_doubt(check, text):
    result = check(text)
    assert result.exit_code == 3, result.text
    assert list_rules(result) == ["U0806"]


def test_keeping_the_sizes_settles_that_doubt(check):
    text = shop(SOLD, "sold += 1")
    assert check(text.replace("Buyer = 2", "Buyer = 2, keep Buyer")).exit_code == 0


def test_the_doubt_has_a_model_that_shows_the_run(check):
    text = shop(SOLD, "sold += 1")
    (warning,) = check(text).to_json()["larger"]["warnings"]
    line = warning["hint"].partition("`")[2].partition("`")[0]
    assert "3 is outside 0..2" in check(f"{text}{line}\n", model="found", larger=False, engine="python").text


def test_an_excused_run_hides_no_failed_assertion_in_the_same_state(check):
    text = shop(TALLY, "tally += 1") + "action audit: assert tally < 2 or all b in Buyer: b at done\n"
    assert check(text).to_json()["larger"]["found"]["error"]["code"] == "E0611"


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_sampled_run_to_an_error_names_the_node_that_fails(tmp_path, engine):
    path = tmp_path / "shop.pspec"
    path.write_text(shop(SOLD, "sold += 1"))
    result = run.simulate(path, consts={"Buyer": 3}, engine=engine)
    assert result.exit_code == 1
    assert "3 is outside 0..2" in result.text
