"""Partial-order reduction changes no verdict."""

import re
from pathlib import Path
from random import Random

import pytest

from pyspec.check import search
from pyspec.check.options import SearchOptions
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.native.codegen.layout import decode_state
from pyspec.native.reduction import transitions
from pyspec.native.reduction.accesses import Mode
from pyspec.native.reduction.visible import visible
from pyspec.native.search import engine
from pyspec.native.search.library import Search
from tests import sweeps
from tests.native import random_processes, random_specs

pytestmark = pytest.mark.compiler

RING = Path(__file__).with_name("ring.pspec")
REDUCED = SearchOptions(partial_order=True, draft=True, keep_going=True)


def made(folder, text):
    (folder / "made.pspec").write_text(text)
    return instantiate(load_spec(folder / "made.pspec"))


def verdicts(result):
    return "error" if result.error else {one.name: one.verdict for one in result.properties}


def kept(instance, options, folder):
    """What a reduction must keep: errors, or else the states without a successor, all that is seen, all that fires."""
    compiled = engine.compile_model(instance, False, True, options)
    code = compiled.made
    asked = engine.c_options(options, code, str(folder))
    with Search(compiled.library.handle, code, asked) as running:
        running.start()
        assert running.wait(60)
        if running.finding(len(code.properties) + 1):
            return "error"
        states = [list(words) for *_, words in running.log()]
        ends = {tuple(words) for words in states if not running.successors(words)}
        seen = {decode_state(code.em, code.layout, words)["seen"] for words in states}
        seen &= {0, 1, 2} if visible(instance)[0] else {2}
        return ends, seen, list(map(bool, running.counters()[0]))


@sweeps.run_each("partial_order")
def test_random_processes_end_in_the_same_states(seed, tmp_path):
    instance = made(tmp_path, random_processes.text(seed))
    assert kept(instance, REDUCED, tmp_path) == kept(instance, SearchOptions(), tmp_path)


@sweeps.run_each("partial_order")
def test_random_specifications_have_the_verdicts_of_the_interpreter(seed):
    instance = instantiate(random_specs.make(seed), "random")
    full = search.check(instance, keep_going=True, max_states=3000)
    assert full.stopped_by or verdicts(engine.check(instance, REDUCED, fallback=False)) == verdicts(full)


def fair(text, chance, random):
    return re.sub(r"(?m)^    (?=action |on )", lambda _: "    fair " if random.random() < chance else "    ", text)


@sweeps.run_each("partial_order")
def test_random_processes_have_the_same_liveness(seed, tmp_path):
    random = Random(seed)
    one, other = random.sample(["seen == 0", "seen != 0", "seen != 1", "seen != 2", "marks == {}", "cells[0] == 0"], 2)
    shape = random.choice(["eventually", "always eventually", "eventually always", f"{other} leads to"])
    text = fair(random_processes.text(seed), random.choice((0.7, 1)), random)
    instance = made(tmp_path, f"{text}liveness wanted: {shape} {one}\n")
    assert verdicts(engine.check(instance, REDUCED)) == verdicts(engine.check(instance, REDUCED, partial_order=False))


def test_that_the_ring_elects_somebody_is_decided_on_the_reduced_graph(tmp_path):
    text = fair(RING.read_text(), 1, Random(0)) + "liveness ends: eventually exists n in Seat: n.leads\n"
    result = engine.check(made(tmp_path, text), REDUCED)
    assert (result.verdict, result.distinct) == ("holds", 79)
    assert engine.check(made(tmp_path, text.replace("fair on Two", "on Two")), REDUCED).verdict == "violated"


def test_a_ring_of_seven_is_nearly_one_path_with_any_number_of_threads():
    instance = instantiate(load_spec(RING))
    for threads in (1, 3):
        result = engine.check(instance, REDUCED, threads=threads)
        assert result.verdict == "holds" and (result.distinct, result.generated) == (79, 85)
        assert "skipped steps" in result.notes[0]
    assert engine.check(instantiate(load_spec(RING), flaws=("hasty",)), REDUCED).verdict == "violated"


TWO = "protocol p\nvar x: 0..1 = 0\nvar y: 0..1 = 0\naction a:\n{}action b:\n    when y == 0\n    y = 1\n"
SPINS = "    x = 1 - x\n"
ONCE = "    when x == 0\n    x = 1\n"


@pytest.mark.parametrize(
    ("rest", "note"),
    [
        ("    x = 1 - x\ninvariant put_off_by_a_cycle: y == 0\n", "skipped steps"),
        (ONCE + "step nothing_after_b: y == 0\n", "a step property forbids"),
        (ONCE + "action c:\n    when 1 // (1 + x - y) > 0\n    when x > 5\n", "skipped steps"),
        (ONCE + "liveness unfair: eventually y == 1\n", "liveness"),
        (f"{SPINS}fair a, b\nliveness starved: eventually y == 1\n", "liveness"),
        (f"{SPINS}fair a\nliveness put_off: y == 1 leads to y == 0\n", "liveness"),
        (f"{ONCE}fair a\nfair b\nliveness missed: y == 1 leads to x == 0\n", "liveness"),
    ],
)
def test_what_a_careless_reduction_misses(rest, note, tmp_path):
    result = engine.check(made(tmp_path, TWO.format(rest)), REDUCED)
    assert result.verdict == "violated" and note in result.notes[0]


def test_what_something_leads_to_is_visible(tmp_path):
    text = TWO.format(ONCE).replace("when ", "when go and ").replace("action", "fair action")
    text += "var go: bool = false\nfair action start:\n    when not go\n    go = true\n"
    text += "liveness a_first: not go leads to x > y\n"
    assert engine.check(made(tmp_path, text), REDUCED).verdict == "violated"


def test_a_wrong_independence_shows(tmp_path, monkeypatch):
    text = (
        random_processes.SHARED
        + "    action push:\n        when x == 0\n        x = 1\n        queue += [index(self)]\n"
    )
    instance = made(tmp_path, text + "model ci: Seat = 2\n")
    assert len(kept(instance, REDUCED, tmp_path)[0]) == 2
    monkeypatch.setattr(transitions, "COMMUTING", {*transitions.COMMUTING, (Mode.APPEND, Mode.APPEND)})
    assert len(kept(instance, REDUCED, tmp_path)[0]) == 1


def test_a_sender_that_waits_for_room_commutes_with_the_receiver(tmp_path):
    text = """protocol p
var queue: seq[0..9, 4] = []
var sent: 0..9 = 0
action put:
    when sent < 9 and len(queue) < 4
    queue += [sent]
    sent += 1
action get:
    when queue != []
    queue = tail(queue)
"""
    assert engine.check(made(tmp_path, text), REDUCED).distinct == 2 * 9 + 1


def test_a_token_ring_is_one_path_though_handlers_wait_for_their_own_node():
    instance = instantiate(load_spec(RING.parents[1] / "bench/reduction/token_ring.pspec"))
    assert engine.check(instance, REDUCED).distinct < 100


def test_a_property_sees_only_the_values_that_it_compares_with(tmp_path):
    text = "protocol p\nvar pc: map[0..2, 0..9] = {p: 0 for p in 0..2}\n"
    text += "action go(p: 0..2):\n    when pc[p] < 9\n    pc[p] += 1\n"
    result = engine.check(made(tmp_path, text + "invariant apart: pc[0] != 3 or pc[2] not in {5}\n"), REDUCED)
    assert result.verdict == "violated" and result.distinct < 400


def test_a_false_guard_hides_no_error_before_it(tmp_path):
    third = "var z: 0..1 = 0\naction c:\n    when y == 1\n    when 1 // x > 0\n    when z == 1\n"
    assert engine.check(made(tmp_path, TWO.format(ONCE + third)), REDUCED).error
