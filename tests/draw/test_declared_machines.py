"""Machines whose states are conditions: their arrows, their labels, and what the command writes."""

import itertools
from functools import partial
from random import Random

import pytest

from pyspec import draw
from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate
from pyspec.run.verbs import diagrams
from tests.draw.projections import list_drawn_steps, list_real_steps


@pytest.fixture(params=[pytest.param(1, id="native", marks=pytest.mark.compiler), pytest.param(10**6, id="python")])
def engine(request, monkeypatch):
    monkeypatch.setattr("pyspec.draw.analysis.explored.SMALL", request.param)


def list_labels(text, **given):
    graph = draw.state_machines(instantiate(load_text(text), None, given))[0].content
    return {f"{edge.source} {'!' if edge.ink == 'bad' else '-'}> {edge.target}": edge.label for edge in graph.edges}


def name_pairs(conditions, values):
    """The state of each pair of nodes, by Python's reading of the conditions."""
    x = values["x"]
    scopes = ({"x": x, "a": a, "b": b} for a, b in itertools.permutations(x, 2))
    return [next(f"s{n}" for n, cond in enumerate([*conditions, "True"]) if eval(cond, scope)) for scope in scopes]


@pytest.mark.parametrize("seed", range(6))
def test_symmetry_neither_invents_nor_loses_an_arrow(seed, engine):
    random = Random(seed)

    def compare():
        return f"x[a] {random.choice(['<', '==', '>=', '!='])} {random.choice(['x[b]', 'x[b] + 1', '1', '3'])}"

    text = "protocol p\nsort Node\nvar x: map[Node, 0..4] = {n: 0 for n in Node}\nmodel ci: Node = 3\n"
    text += "action start(a: Node):\n    when x[a] < 2\n    x[a] += 1\n"
    for number in range(3):
        text += f"action go{number}(a, b: Node):\n    when {compare()}\n"
        text += f"    if {compare()}: x[a] = (x[b] + {random.randrange(3)}) % 5\n    else: x[b] = x[a]\n"
    conditions = [f"x[a] == {seed % 3}", compare(), compare()]
    text += "machine pair(a, b: Node where a != b):\n"
    text += "".join(f"    s{number}: {cond}\n" for number, cond in enumerate([*conditions, "true"]))
    instance = instantiate(load_text(text))
    assert instance.symmetric
    assert list_drawn_steps(instance, "pair") == list_real_steps(instance, partial(name_pairs, conditions)) != set()


def test_a_line_that_tells_nodes_apart_gets_no_symmetry(engine):
    text = """protocol p
sort Node
var done: set[Node] = {}
action finish(n: Node): done += {n}
model ci: Node = 3
machine group:
    nobody: done == {}
    chosen: (choose n in Node) in done
    others: true
"""
    assert list_labels(text).keys() == {"nobody -> chosen", "nobody -> others", "others -> chosen"}


ELECTION = """protocol election
enum Mode: follower, candidate, leader
network set
message Ask(term: 0..2) from Node
message Vote(term: 0..2) from Node to Node
message Beat(term: 0..2) from Node
role Node:
    stable term: 0..2 = 0
    mode: Mode = follower
    votes: set[Node] = {}
    procedure follow(t: 0..2):
        term = t
        mode = follower
    action stand:
        when mode == follower and term < 2
        term += 1
        mode = candidate
        votes = {self}
        send Ask(term)
    on Ask(t) from asker:
        if t > term:
            follow(t)
            reply Vote(t)
    on Beat(t):
        if t > term: follow(t)
    on Vote(t) from voter:
        when mode == candidate and t == term
        votes += {voter}
        if majority(votes):
            mode = leader
            send Beat(term)
model ci: Node = 3 limit len(network.Ask) <= 2
"""
WORDS = """machine Node.mode with crashes <= 1:
    leader: "sends heartbeats"
    candidate -> leader: "wins"
    _ -> follower by on_Beat: "hears of a leader"
"""
TERMS = "machine term(t: 1..2):\n    led: exists m in network.Beat: m.term == t\n    open: true\n"


def test_a_label_has_the_trigger_the_deciding_condition_and_what_is_sent(engine):
    labels = list_labels(ELECTION)
    assert labels["candidate -> leader"] == ("Vote [majority(votes)] / Beat",)
    assert labels["follower -> candidate"] == ("stand [term < 2] / Ask",)
    assert labels["leader -> follower"] == ("Ask, Beat [t > term]",)


def test_a_label_leaves_out_a_declared_bound():
    text = ELECTION.replace("term < 2", "term < TERMS") + "bound TERMS: int = 2\n"
    assert list_labels(text)["follower -> candidate"] == ("stand / Ask",)


@pytest.mark.parametrize(
    ("handler", "label"),
    [
        ("(ok):\n    if ok: stage = done", "Answer [ok]"),
        ("(true): stage = done", "Answer [ok == true]"),
        ("(ok): stage = waiting if ok else done", "Answer [not ok]"),
        ("(ok):\n    stage = done\n    when ok", "Answer [ok]"),
        (":\n    match n:\n        case 1: stage = done\n        case _: pass", "Answer [n == 1]"),
    ],
)
def test_each_form_of_a_fork_gives_its_condition(handler, label):
    text = "protocol p\nenum Stage: waiting, done\nvar stage: Stage = waiting\nvar n: 0..1 in {0, 1}\n"
    text += f"message Answer(ok: bool)\naction answer(ok: bool): send Answer(ok)\non Answer{handler}\n"
    assert list_labels(text)["waiting -> done"] == (label,)


def test_naming_its_own_model_keeps_the_settings_of_a_machine(run):
    text = ELECTION + WORDS + "model other from ci\n"
    assert "crash" in run(text, machine=True, model="ci").printed
    assert "without its `with`" in run(text, machine=True, model="other").notes[0]


def test_a_label_has_each_branch_that_is_taken_and_no_other(engine):
    text = """protocol p
enum Light: dark, lit
var light: Light = dark
var x: 0..9 in {1, 2, 5}
var held: set[0..1] = {0}
flaw always_lit violates fine
invariant fine: true
action press:
    when light == dark
    if x == 1 or always_lit: light = lit
    elif x == 3: light = lit
    elif x < 4: pass
    else: light = lit
action release:
    when light == lit
    if held <= {1}: pass
    else: light = dark
"""
    labels = list_labels(text)
    assert labels == {
        "dark -> lit": ("press [x == 1]", "press [x >= 4]"),
        "lit -> dark": ("release [not held <= {1}]",),
    }


def test_the_authors_words_replace_only_the_labels_that_they_name():
    labels = list_labels(ELECTION + WORDS)
    assert labels["candidate -> leader"] == ("wins",)
    assert labels["leader -> follower"] == ("hears of a leader", "Ask [t > term] / Vote")
    assert labels["leader !> follower"] == ("crash",)
    assert "leader !> follower" not in list_labels(ELECTION + WORDS, crashes="0")


COUNTER = "protocol p\nvar x: 0..9 = 0\naction go:\n    when x < 9\n    x += 1\n"
LEVELS = "machine level:\n    low: x < 2\n    high: x > 7\n    middle: true\n"


@pytest.mark.parametrize(
    ("lines", "says"),
    [("low: x < 3", "no line of machine m is true after go, go, go"), ("odd: 6 // (3 - x) > 0", "line of a machine")],
)
def test_a_state_that_fits_no_line_is_an_error(lines, says, engine):
    with pytest.raises(SpecError, match=says):
        list_labels(f"{COUNTER}machine m:\n    {lines}\n")


@pytest.fixture
def run(tmp_path):
    def draw_text(text, **options):
        (tmp_path / "p.pspec").write_text(text)
        return diagrams.draw(diagrams.Wanted(str(tmp_path / "p.pspec"), output="-", forms=("dot",), **options))

    return draw_text


@pytest.mark.parametrize("by_error", [False, True])
def test_a_search_that_ends_early_gives_the_arrows_that_it_saw(by_error, run, engine):
    failing = "action fail:\n    assert x < 4\n" if by_error else ""
    drawn = run(COUNTER + failing + LEVELS, machine=True, max_states=None if by_error else 4)
    assert drawn.exit_code == 3
    assert "Incomplete" in drawn.notes[0]
    assert "Incomplete" in drawn.printed
    assert '"low" -> "middle"' in drawn.printed and '-> "high"' not in drawn.printed


def test_a_collection_gets_the_room_that_it_needs(engine):
    text = "protocol p\nvar q: seq[bool] = []\naction go:\n    when len(q) < 12\n    q += [true]\n"
    assert list_labels(text + "machine m:\n    full: len(q) == 12\n    room: true\n").keys() == {"room -> full"}


def test_declaring_a_machine_does_not_change_what_goes_to_one_file(run):
    assert run(ELECTION + TERMS, machine=True).printed == run(ELECTION, machine=True).printed
    assert run(COUNTER + LEVELS).printed == run(COUNTER).printed
    assert '"open" -> "led"' in run(ELECTION + TERMS, machine=True, fields="term").printed


def test_words_draw_no_arrow(run):
    drawn = run(COUNTER + LEVELS + '    low -> high: "jumps"\n', machine=True)
    assert "jumps" not in drawn.printed and drawn.notes[0].endswith(":10:5: no arrow fits this line")
