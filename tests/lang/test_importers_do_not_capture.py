"""What a module says about its own actions and functions does not change with its importer."""

import pytest

from pyspec import run

PUMP = """module pump(Site, WORKS: bool)
role Pump of Site:
    action spin: when WORKS
"""
FAN = "role Fan:\n    action spin: pass\n"


@pytest.mark.parametrize(
    ("claim", "importer"),
    [
        ("invariant runs: enabled(spin)", f"import pump(Fan, false)\n{FAN}"),
        ("invariant runs: all s in Site: enabled(s.spin)", f"import pump(Fan, false)\n{FAN}"),
        ("invariant runs: all s in Site: enabled(s.spin)", f"import pump(Fan, false) as p\n{FAN}"),
        (
            "invariant runs: all s in Site: enabled(s.spin)",
            "sort Fan\nimport pump(Fan, true) as good\nimport pump(Fan, false) as bad",
        ),
        (
            "invariant runs: enabled(spin)",
            "sort Fan\nimport pump(Fan, false)\nconst spin: int = 1\ndef enabled(n: int): true",
        ),
        (
            "    timer rest: 1\nclocks tick\ninvariant runs: enabled(tick)",
            "sort Fan\nimport pump(Fan, false)\naction tick: pass",
        ),
        (
            "fair spin",
            "import pump(Fan, false)\nrole Fan:\n    action spin: spun = true\nliveness turns: eventually spun",
        ),
    ],
)
def test_a_false_claim_stays_false(tmp_path, claim, importer):
    (tmp_path / "pump.pspec").write_text(f"{PUMP}{claim}\n")
    (tmp_path / "p.pspec").write_text(f"protocol p\nvar spun: bool = false\n{importer}\nmodel ci: Fan = 1\n")
    result = run.check(tmp_path / "p.pspec", engine="python")
    assert result.exit_code == 1, result.text


def test_a_key_is_not_a_field_of_the_importer(tmp_path):
    (tmp_path / "shop.pspec").write_text("""module shop(Item, PRICES: map[Item, int])
def cost(item: Item) -> int: PRICES[item]
law cheapest(item: Item): cost(min(Item, key = cost)) <= cost(item)
""")
    (tmp_path / "p.pspec").write_text("""protocol p
record Good(cost: 1..2)
var sold: bool = false
import shop(Good, {good: 9 - good.cost for good in Good})
""")
    assert run.check(tmp_path / "p.pspec", engine="python").exit_code == 0


def test_a_choice_in_an_earlier_branch_makes_a_name_ambiguous(tmp_path):
    (tmp_path / "p.pspec").write_text("""protocol p
var left, right: bool = false
action toss:
    if not left:
        any side in {true, false}
        left = side
    any side in {true, false}
    right = side
scenario split is impossible:
    toss(side = true)
    when left and not right
""")
    assert "more than once" in run.check(tmp_path / "p.pspec", engine="python").text
