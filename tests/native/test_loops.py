"""Random nested loops, parts of which can fail, take the interpreter's steps up to the same error.

The generator moves conditions, skips elements and avoids building sets. A search would end at the first error, so
each action is compared in each state by itself.
"""

from collections import defaultdict
from contextlib import suppress
from random import Random

import pytest

from pyspec.check.options import SearchOptions
from pyspec.lang import load_text
from pyspec.model.data.errors import EvaluationError
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from pyspec.native.codegen.layout import decode_state
from pyspec.native.search.compiled import c_options, compile_model
from pyspec.native.search.library import Search
from tests import sweeps

pytestmark = pytest.mark.compiler

VARIABLES = """protocol loops
record Note(term: 0..2, size: 0..2)
var i: 0..2 in 0..2
var few: set[0..2] in {{}, {1}, {0, 2}, {0, 1, 2}}
var row: seq[0..2, 2] in {[2], [0, 1]}
var pool: set[Note] in {{Note(2, 0)}, {Note(0, 1), Note(1, 1), Note(2, 2)}}
var n: 0..999 = 0
def is_low(v: 0..2) -> bool: exists w in few: w > v
def item(v: 0..2) -> 0..2: row[v]
"""
TESTS = ("A == B", "A < B", "A >= B", "A != B", "A in few", "is_low(A)", "A < len(row)", "row[A] > B", "item(A) != B")
ACTIONS = 40


class RandomLoops:
    def __init__(self, seed):
        self.dice = Random(seed)
        self.names = iter(f"x{number}" for number in range(10**6))

    def test(self, terms):
        first, second = self.dice.choice([*terms, *terms, "i"]), self.dice.choice([*terms, "i", "i", "1"])
        return self.dice.choice(TESTS).replace("A", first).replace("B", second)

    def condition(self, terms):
        form = self.dice.choice(("{}", "{} and {}", "{} and {} and {}", "{} or {}", "{} implies {}"))
        return "(" + form.format(*(self.test([self.dice.choice(terms)] * 3 + terms) for _ in range(3))) + ")"

    def numbers(self, terms, depth=1):
        way = self.dice.randrange(9 if depth else 4)
        if way < 4:
            return ("few", "(0..2)", "few", f"(0..{self.dice.choice([*terms, 'i', 'row[i]'])})")[way]
        if way == 4:
            return f"({self.numbers(terms)} {self.dice.choice('+-&')} {self.numbers(terms, 0)})"
        head, inner = self.bind(terms, 0)
        body = f"row[{inner[-1]}]" if way == 5 else inner[-1]
        return f"{{{body} for {head} if {self.condition(inner)}}}"

    def bind(self, terms, depth=1):
        """The head of a loop, and the numbers that are known inside it."""
        name = next(self.names)
        if self.dice.random() < 0.3:
            return f"{name} in pool", [*terms, f"{name}.size", f"{name}.term"]
        return f"{name} in {self.numbers(terms, depth)}", [*terms, name]

    def action(self):
        outer, first = self.bind([])
        inner, both = self.bind(first, self.dice.randrange(2))
        one, two = self.condition(self.dice.choice((first, both))), self.condition(both)
        kind, other = self.dice.choices(("all", "exists"), k=2)
        pair = f"1 + 3 * {first[-1]} + {both[-1]}"
        formulas = (
            f"{kind} {outer}, {inner} where {one}: {two}",
            f"{kind} {outer}, {inner}: {one} {self.dice.choice(('and', 'or', 'implies'))} {two}",
            f"{kind} {outer}: {other} {inner}: {two}",
            f"i in {self.numbers([])} or {self.numbers([])} == {{}}",
        )
        others = (
            f": n = sum({{{pair} for {outer}, {inner} if {one} and {two}}})",
            f"({outer}, {inner}):\n    when {one}\n    when {two}\n    n = {pair}",
            f":\n    any {outer}\n    any {inner} where {two}\n    when {one}\n    n = {pair}",
        )
        return self.dice.choice((*others, *(f": n = 1 if ({formula}) else 2" for formula in formulas)))


def interpret(machine, state):
    steps = defaultdict(set)
    for runner in machine.runners:
        with suppress(EvaluationError):
            for arguments in machine.each_arguments(runner, state):
                for after in machine.each_run(runner, state, arguments):
                    steps[runner.name].add(after.values()["n"])
    return steps


@sweeps.run_each("loops")
def test_each_action_has_the_same_steps_before_it_fails(seed, tmp_path):
    loops = RandomLoops(seed)
    print(text := VARIABLES + "".join(f"action go_{number}{loops.action()}\n" for number in range(ACTIONS)))
    instance = instantiate(load_text(text))
    machine = Machine(instance)
    compiled = compile_model(instance, symmetry=False, draft=True, is_tuned=True)
    made = compiled.made
    with Search(compiled.library.handle, made, c_options(SearchOptions(), made, str(tmp_path))) as search:
        starts = [list(start.words) for start in search.successors(None)]
        assert len(starts) == len(machine.initial())
        for words in starts:
            steps = defaultdict(set)
            for step in search.successors(words):
                steps[made.actions[step.action]].add(decode_state(made.em, made.layout, list(step.words))["n"])
            state = machine.state(decode_state(made.em, made.layout, words))
            assert steps == interpret(machine, state), state
