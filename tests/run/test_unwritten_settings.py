"""Nothing that the user did not write narrows a pass in silence, and nothing that she wrote is dropped."""

import pytest

from pyspec import run


@pytest.fixture
def write(tmp_path):
    def save(text):
        (tmp_path / "p.pspec").write_text("protocol p\n" + text)
        return tmp_path / "p.pspec"

    return save


def check(path, **options):
    return run.check(path, engine="python", **options)


@pytest.mark.parametrize(
    ("test", "violations"),
    [
        ("keys in set[0..199]", 0),
        ("{keys} <= set[0..199]", 0),
        ("(keys, true) in Pair", 0),
        ("log in Log", 0),
        ("maybe in Log?", 0),
        ("keys in set[0..199, 16]", 1),
        ("keys in set[1..199]", 1),
    ],
)
def test_membership_in_a_type_ignores_default_capacities(write, test, violations):
    path = write(f"""type Pair = (set[0..199], bool)
type Log = seq[0..9]
var keys: set[0..199, 40] = 0..24
var log: seq[0..9, 10] = [1, 1, 1, 1, 1, 1, 1, 1, 1]
var maybe: seq[0..9, 10]? = [1, 1, 1, 1, 1, 1, 1, 1, 1]
invariant typed: {test}
""")
    assert check(path).reports[0]["told"] == ["typed"] * violations


@pytest.mark.parametrize(
    "declaration",
    [
        "action load(items: Batch): size = len(items)",
        "action load(n: 0..len(Batch) - 1): size = n",
        "action load: size = max(values({items: len(items) for items in Batch}))",
        "record Parcel(items: Batch)\naction load(parcel: Parcel): size = len(parcel.items)",
        "const SIZES: set[0..20] = {len(items) for items in Batch}\naction load(n in SIZES): size = n",
        "deadlock free\nterminal done: all items in Batch: len(items) < size + 9",
        "scenario long is impossible:\n    when exists items in Batch: len(items) == size + 9",
        "law short(items: Batch): len(items) < 9",
    ],
)
@pytest.mark.parametrize(
    ("batch", "model", "exit_code"),
    [("seq[0..0]", "", 3), ("seq[0..0, 8]", "", 0), ("seq[0..0]", "model ci: capacity seq = 8", 0)],
)
def test_values_that_were_tried_only_up_to_a_default_length_are_no_pass(write, declaration, batch, model, exit_code):
    result = check(write(f"type Batch = {batch}\nvar size: 0..20 = 0\n{declaration}\ninvariant low: size < 9\n{model}"))
    assert result.exit_code == exit_code
    assert ("more than 8" in result.text) == bool(exit_code)


@pytest.mark.solver
def test_a_proof_in_a_model_and_a_comparison_do_not_pass_on_a_default_length(write):
    path = write(
        "var size: 0..20 = 0\naction load(items: seq[0..0]): size = len(items)\ninvariant low: size < 9\nmodel ci"
    )
    other = path.with_name("other.pspec")
    other.write_text(path.read_text().replace("len(items)", "min(len(items), 8)"))
    assert run.prove(path, model="ci").exit_code == 3
    assert run.diff(path, other, engine="python").exit_code == 3


@pytest.mark.parametrize("engine", ["python", pytest.param("native", marks=pytest.mark.compiler)])
def test_a_constant_may_be_longer_than_the_default(write, engine):
    path = write("const NEXT: seq[0..9] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 0]\nvar n: 0..9 = 0\naction go: n = NEXT[n]")
    assert run.check(path, engine=engine).searches[0].distinct == 10


def test_the_ages_of_a_channel_have_its_capacity(write):
    path = write("""clocks tick
message Beat from Host to Host via fifo
delay of Beat <= 1
role Host:
    left: 0..2 = 2
    action beat:
        when left > 0
        left -= 1
        send Beat to self
invariant counted: all h in Host: h.left + len(network.Beat[h, h]) == 2
model ci: Host = 1, capacity seq = 1, capacity network = 2
""")
    assert check(path).ok


LAMP = "role Lamp:\n    lit: bool = false\n    action light: lit = true\n"


def test_a_budget_of_a_scenario_that_every_role_overrides_is_no_pass(write):
    scenario = "scenario flickers is impossible with crashes <= 2:\n    crash\n    crash\n"
    result = check(write(f"{LAMP}{scenario}model ci: Lamp = 1, Lamp.crashes <= 1\n"))
    assert result.exit_code == 3
    assert "smaller budget of its own" in result.text


def test_a_scenario_names_the_invariants_that_its_run_violates(write):
    claims = "invariant dim: len({a for a in Lamp if a.lit}) < 2\ninvariant few: len(Lamp) < 9\n"
    scenario = "scenario bright with Lamp = 2:\n    Lamp1.light\n    Lamp2.light\n"
    result = check(write(f"{LAMP}{claims}{scenario}model ci: Lamp = 1\n"))
    assert result.to_json()["properties"][-1]["evidence"] == "possible, in 2 steps, which violate dim"


@pytest.mark.solver
def test_a_proof_covers_the_crashes_of_a_scenario(write):
    claim = "step stays: all a in Lamp: a.lit implies a.lit'\n"
    path = write(f"{LAMP}{claim}scenario fails with crashes <= 1:\n    crash\nmodel ci: Lamp = 1\n")
    assert run.prove(path).exit_code == 1


@pytest.mark.solver
@pytest.mark.parametrize("role", ["Switch", "disconnector"])
def test_a_proof_covers_the_crashes_of_a_role_of_any_name(write, role):
    path = write(f"""network fifo
message Glow from Lamp to Lamp
{LAMP}role {role}:
    stable wanted: bool = false
    closed: bool = false
    action close:
        wanted = true
        closed = true
invariant follows: all s in {role}: s.wanted == s.closed
model ci: Lamp = 1, {role} = 1, disconnects <= 0
""")
    assert run.prove(path).exit_code == 1


@pytest.mark.solver
@pytest.mark.parametrize("argument", ["{b: 7 for b in bool}", "{false: 0, true: 7}"])
def test_a_proof_does_not_trust_the_range_of_a_map_that_was_never_stored(write, argument):
    path = write(f"""def tally(levels: map[bool, 0..2]) -> int: len({{levels[true]}})
var seen: 0..3 = 0
action look: seen = tally({argument})
invariant blind: seen == 0
model ci
""")
    assert check(path).exit_code == 1
    assert run.prove(path, model="ci", search=False).exit_code == 1


@pytest.mark.parametrize(
    ("budget", "exit_code"), [("", 3), (", byzantine = 0", 0), (", Lamp.byzantine = 0", 0), (", byzantine = 1", 0)]
)
def test_a_byzantine_role_without_a_budget_is_in_doubt(write, budget, exit_code):
    path = write(f"byzantine {LAMP}reachable shines: exists a in Lamp: a.lit\nmodel ci: Lamp = 2{budget}\n")
    result = check(path, strict=True)
    assert (result.exit_code, "U0710" in result.text) == (exit_code, bool(exit_code))


def test_a_flaw_that_is_searched_without_its_settings_gets_a_note(write):
    path = write("""const TOP: int = 2
flaw skips violates low with TOP = 5
var n: 0..9 = 0
action up:
    when n < TOP and (skips or n < 1)
    n += 1
invariant low: n < 4
model ci
""")
    assert check(path, flaws="skips").exit_code == 1
    assert "pyspec flaws" in "".join(check(path, flaws="skips", model="ci").to_json()["notes"])
