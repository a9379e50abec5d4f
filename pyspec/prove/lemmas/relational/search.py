"""The search for lemmas about a relational specification.

It takes a counterexample to induction from a small instance, finds the shortest cubes that hold there and in no known
state, and adds their negations as lemmas. If there is no such cube, the state counts as reachable, and the lemmas that
it or its successors violate are dropped. When the instance has no counterexample left, the prover tries any size, and
if it fails, a larger instance is added.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from pyspec.lang import core
from pyspec.lang.queries.unparse import expr_text
from pyspec.model.instances.walk import expressions, sorts_in
from pyspec.prove.conditions import free
from pyspec.prove.conditions.limits import cpu_time
from pyspec.prove.counterexamples.sizes import Sizes, starting
from pyspec.prove.lemmas.relational.checks import Checks, Failure
from pyspec.prove.lemmas.relational.circuit import GaveUp
from pyspec.prove.lemmas.relational.cubes import Cube, Sample, generalized
from pyspec.prove.lemmas.relational.predicates import EARLY, LATE, Predicate, vocabulary
from pyspec.prove.lemmas.relational.separation import Renamed, Separation
from pyspec.prove.lemmas.relational.system import System
from pyspec.prove.lemmas.relational.walks import States, Walker
from pyspec.prove.lemmas.samples import with_defaults

#: The kinds of cubes in the order in which they are tried: the number of literals, and their highest tier.
LEVELS = ((1, EARLY), (2, EARLY), (3, EARLY), (2, LATE), (4, EARLY), (3, LATE), (5, EARLY), (4, LATE), (6, EARLY))
#: How many levels are tried in each stage, before a state that is not known to be bad counts as reachable.
STAGES = (4, 6, 9)
#: For one counterexample: how many cubes are collected, how many of those are generalized, and how many become lemmas.
COLLECTED, GENERALIZED, ADDED = 12, 3, 2
#: A sample: the number of walks, of snapshots of each, of gates to evaluate, and the least and most sweeps.
WALKS, SNAPSHOTS, WORK, SWEEPS = 1024, 12, 3_000_000, (100, 400)
#: The rounds in which the two smallest instances are sampled again.
RESAMPLING = (30, 50, 80, 120, 180, 270)
#: The walks from a state that counts as reachable: their number, sweeps and snapshots.
ONWARD = (64, 40, 3)
#: The sizes of plain sorts and of those with structure in successive instances. Ordered sorts get one element more.
SIZES = ((2, 2), (2, 3), (3, 3), (3, 4), (4, 4), (4, 5))
#: The maximum number of instances that are sampled before the search starts.
SAMPLED = 3
#: An instance with FEW_CELLS is checked before the prover is tried; one with more than MOST_CELLS is not added.
FEW_CELLS, MOST_CELLS = 150, 2_000
#: Proves the specification with some lemmas for any size; with True, it may take its full time.
Prove = Callable[[Sequence[core.Property], bool], bool]


class _Instance:
    """A system with its solver and its known states."""

    def __init__(self, checks: Checks) -> None:
        self.checks, self.system, self.walker = checks, checks.system, Walker(checks.system)
        self._outputs = tuple(self.system.atoms.values())
        self.reachable = self.known = self.walked()
        self.renamed: list[Renamed] = []

    def walked(self) -> Sample:
        sweeps = min(max(WORK // self.walker.gates, SWEEPS[0]), SWEEPS[1])
        start = self.walker.initial(self.checks.solver, self.checks.start, WALKS)
        return self.sample(self.walker.walk(start, sweeps, SNAPSHOTS))

    def sample(self, states: States) -> Sample:
        columns = dict(zip(self.system.atoms, self.walker.evaluate(self._outputs, states), strict=True))
        return Sample(self.system.count, states.width, columns)


class Search:
    """The state of one search. `lemmas` has the candidates that no known state violates."""

    def __init__(self, spec: core.Spec, until: float, report: Callable[[str], None], prove: Prove) -> None:
        self.spec, self.until, self.report, self.prove = spec, until, report, prove
        self.predicates: list[Predicate] = []
        self.instances: list[_Instance] = []
        self.checked = 1  # how many of them are searched for counterexamples
        self.lemmas: dict[Cube, core.Property] = {}
        self.banned: set[Cube] = set()
        self.stages, self.rounds = list(STAGES), 0
        taken = {prop.name for prop in spec.properties}
        self._names = (name for at in itertools.count(1) if (name := f"lemma_{at}") not in taken)

    def run(self) -> list[core.Property]:
        """Lemmas with which the prover succeeded. Raises GaveUp."""
        larger = self._instances()
        for made in larger:  # lemmas that only hold for two elements must not be found in the first place
            self.instances.append(made)
            least = min(made.system.count[name] for name in self.spec.sorts)
            if len(self.instances) == SAMPLED or (least > 2 and len(made.system.cells) > FEW_CELLS / 2):
                break
        if not self.instances:
            raise GaveUp("the specification has no instance to sample states from")
        while True:
            self._converge()
            waiting = self.instances[self.checked :]
            if not waiting or (len(waiting) == 1 and len(waiting[0].system.cells) > FEW_CELLS):
                fewest = [self.lemmas[cube] for cube in self._fewest()]
                self.report(f"no counterexample is left; {len(fewest)} lemmas go to the prover")
                if self.prove(fewest, False):
                    return fewest
            if not waiting:
                if (added := next(larger, None)) is None:
                    break
                self.instances.append(added)
                self._drop(added.reachable)
            self.checked += 1
        if not self.prove(fewest, True):
            raise GaveUp("small instances have no counterexample, but the proof for any size fails")
        return fewest

    def _converge(self) -> None:
        """Excludes counterexamples, from the smallest instance that has one, until none is left."""
        while cpu_time() < self.until:
            self.rounds += 1
            if self.rounds in RESAMPLING:
                self._sample_again()
            lemmas = self._ranked()
            for instance in self.instances[: self.checked]:
                if (failure := instance.checks.failure(lemmas)) is not None:
                    self._exclude(instance, failure)
                    break
            else:
                return
        raise GaveUp("time ran out")

    def used(self) -> list[core.Property]:
        """The lemmas that the proof has used so far, those nearest to the invariants first."""
        goals = (goal for one in self.instances[: self.checked] for goal in one.checks.goals(self._ranked()))
        return [self.lemmas[goal] for goal in dict.fromkeys(goals) if goal is not None]

    def _ranked(self) -> list[Cube]:
        return sorted(self.lemmas, key=lambda cube: cube.cost(self.predicates))

    def _fewest(self) -> list[Cube]:
        """Drops lemmas one at a time, the costliest first, while the rest stays inductive in the instances."""
        used = self.used()
        kept = [cube for cube in self._ranked() if self.lemmas[cube] in used]
        for cube in kept[::-1]:
            fewer = [other for other in kept if other != cube]
            if not any(one.checks.failure(fewer, minimal=False) for one in self.instances[: self.checked]):
                kept = fewer
        return kept

    # -------------------------------------------------------------------------------------------- instances

    def _instances(self) -> Iterator[_Instance]:
        """Growing instances. A sort keeps its size if the assumptions forbid a larger one."""
        sizes, seen = starting(with_defaults(self.spec), (), 1), set[Sizes]()
        made: _Instance | None = None
        if sizes is None:
            return
        sizes = replace(sizes, free=bool(free.names(self.spec)))
        for wanted in self._sizes():
            whole = replace(sizes, values=tuple((name, wanted.get(name, old)) for name, old in sizes.values))
            if self._exists(whole):
                sizes = whole
            for name, value in wanted.items() if sizes != whole else ():
                sizes = sizes.but(name, value) if self._exists(sizes.but(name, value)) else sizes
            if sizes not in seen and self._exists(sizes):
                self.predicates = self.predicates or vocabulary(self.spec, System(self.spec, (), sizes).idle())
                system = System(self.spec, self.predicates, sizes)
                if seen and len(system.cells) > MOST_CELLS:
                    return
                seen.add(sizes)
                made = _Instance(Checks(system, self.until, made.checks if made else None))
                self.report(f"{made.known.width} states and {len(system.atoms)} atoms sampled at {sizes.text()}")
                yield made

    def _sizes(self) -> Iterator[dict[str, int]]:
        """Growing sizes. Sorts with some structure, such as an order or quorums, grow before the others."""
        ordered = {name for name in self.spec.sorts if getattr(self.spec.types[name], "ordered", False)}
        assumed = (one for prop in self.spec.properties if prop.kind == "assume" for one in expressions(prop.body))
        structured = ordered.union(
            *(sorts_in(one.type) for one in assumed), (d.quorum_of or "" for d in self.spec.consts)
        )
        for plain, other in SIZES:
            yield {name: (other if name in structured else plain) + (name in ordered) for name in self.spec.sorts}

    def _exists(self, sizes: Sizes) -> bool:
        try:
            checks = Checks(System(self.spec, (), sizes), self.until)
        except GaveUp:
            return False
        return checks.solver.solve([checks.start])

    # ----------------------------------------------------------------------------------------------- rounds

    def _exclude(self, instance: _Instance, failure: Failure) -> None:
        """Adds lemmas that exclude a counterexample, or drops the lemma that it violates."""
        walker, levels = instance.walker, self.stages[0]
        if not failure.initial and self._separate(instance, failure, LEVELS[:levels]):
            return
        onward = walker.walk(walker.repeated([failure.state], ONWARD[0]), *ONWARD[1:])
        if failure.initial:
            learned = instance.sample(onward)
            instance.reachable += learned
        elif failure.goal is None or any(walker.evaluate((instance.system.safe ^ 1,), onward)):
            if not self._separate(instance, failure, LEVELS[levels:]):
                self._next_stage()
            return
        else:
            learned = instance.sample(onward)
        instance.known += learned
        self._drop(learned)
        if failure.goal in self.lemmas:
            self.report(f"dropped {self.lemmas.pop(failure.goal).name}: nothing excludes its counterexample")
            self.banned.add(failure.goal)

    def _sample_again(self) -> None:
        """Adds reachable states. In a long search, most lemmas are true only because a rare state was not sampled."""
        for instance in self.instances[:2]:
            more = instance.walked()
            instance.reachable, instance.known = instance.reachable + more, instance.known + more
            self._drop(more)

    def _next_stage(self) -> None:
        """Forgets the states that only counted as reachable, and allows longer lemmas."""
        self.stages.pop(0)
        if not self.stages:
            raise GaveUp("no predicate separates them")
        self.report("nothing excludes a counterexample; trying longer lemmas")
        self.banned.clear()
        for instance in self.instances:
            instance.known, instance.renamed = instance.reachable, []

    def _drop(self, sample: Sample) -> None:
        for cube in [cube for cube in self.lemmas if sample.match(cube)]:
            self.report(f"dropped {self.lemmas.pop(cube).name}: a known state violates it")

    def _is_absent(self, cube: Cube) -> bool:
        return not any(instance.known.match(cube) for instance in self.instances)

    def _separate(self, instance: _Instance, failure: Failure, levels: Sequence[tuple[int, int]]) -> bool:
        """Adds the best lemmas of the first level that has any. Returns whether there were any."""
        state = list(instance.sample(instance.walker.repeated([failure.state])).columns.values())
        samples = [one.known for one in self.instances]
        searches: dict[int, Separation] = {}
        for literals, tier in levels:
            if cpu_time() > self.until:
                raise GaveUp("time ran out")
            if tier not in searches:
                searches[tier] = Separation(instance.system, state, tier, instance.known, samples, instance.renamed)
            found = self._cheapest(list(itertools.islice(searches[tier].cubes(literals), COLLECTED)))
            general = (generalized(cube, self._is_absent) for cube in found)
            new = (cube for cube in general if cube not in self.banned)
            if best := self._cheapest(list(itertools.islice(new, GENERALIZED)))[:ADDED]:
                for cube in best:
                    prop = core.Property("lemma", next(self._names), cube.lemma(self.spec, self.predicates))
                    self.lemmas[cube] = prop
                    self.report(f"{prop.name}: {expr_text(prop.body)}")
                return True
        return False

    def _cheapest(self, cubes: list[Cube]) -> list[Cube]:
        return sorted(dict.fromkeys(cubes), key=lambda cube: cube.cost(self.predicates))
