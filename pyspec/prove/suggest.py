"""Searches for lemmas that strengthen a specification's invariants until they are inductive.

Lemmas are first read off the text (`lemmas.derived`). If those do not suffice, two searches start from them: the one
with circuits in `lemmas.relational`, and the one with templates in this module. They can run in two processes.

With templates, each round finds counterexamples to induction in a finite instance (`induct`). For each, it computes the
smallest sets of literals that the pre-state satisfies and no known state does (`candidates`). The sets that exclude the
most counterexamples become lemmas. A pre-state that nothing excludes cannot be distinguished from a reachable one in
this vocabulary, so its successor is treated as reachable too: its rows become known, and the lemmas that it violates
are dropped. The set of known rows only grows. When no counterexample is left, the lemmas in use go to the prover for
any size. If it fails, larger instances are searched for counterexamples as well.

The ideas are those of ICE learning (Garg, Loeding, Madhusudan and Neider, CAV 2014: implication counterexamples) over a
grammar of atoms, with minimal separators as in Schultz, Dardik and Tripakis, Plain and Simple Inductive Invariant
Inference for Distributed Protocols in TLA+, FMCAD 2022.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from pyspec.base.deadline import OutOfTime
from pyspec.base.lazy import cached_property
from pyspec.lang import core
from pyspec.lang.queries.unparse import expr_text
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult
from pyspec.prove import engine
from pyspec.prove.conditions.faults import without_crashes
from pyspec.prove.conditions.limits import cpu_limit, cpu_time
from pyspec.prove.counterexamples.induction import Cti
from pyspec.prove.counterexamples.sizes import Sizes, instance, larger, singles, starting, varied
from pyspec.prove.lemmas.candidates import Candidate, Knowledge, Table
from pyspec.prove.lemmas.derived.rounds import Lemmas, Printable, derive, drop_unneeded
from pyspec.prove.lemmas.induct import START, Induction, after, before, with_start
from pyspec.prove.lemmas.naming import name_lemmas
from pyspec.prove.lemmas.race import race
from pyspec.prove.lemmas.relational import search as relational
from pyspec.prove.lemmas.relational.circuit import GaveUp
from pyspec.prove.lemmas.relational.predicates import NUMBER, applies, list_sequences, stored_types
from pyspec.prove.lemmas.samples import has_many_starts
from pyspec.prove.lemmas.suggestions import (
    GRACE,
    LAST_SECONDS,
    LAST_SHARE,
    Suggestions,
    SuggestionStatus,
    add_counterexample,
)
from pyspec.prove.lemmas.vocabulary import Depth, has_hints
from pyspec.prove.result import ProofResult

#: Model checks an instance for at most the given number of seconds.
Explore = Callable[[Instance, float], CheckResult]
Told = Callable[[str], None]
#: One of the searches.
Way = Callable[["_Search"], "Suggestions"]

#: The maximum numbers of counterexamples and of new lemmas per round.
MOST_CTIS, MOST_CANDIDATES = 10, 12
#: Extra candidates to add for each counterexample. Unneeded ones are removed at the end.
MORE_CANDIDATES = 1
#: While larger instances remain to be searched: the fraction of its usual time that an obligation gets, and the
#: fraction of the budget that a whole proof gets at first.
EASY, EASY_SHARE = 0.2, 0.03
#: The maximum number of lemmas in the result of a failed search.
MOST_SHOWN = 8
#: The fraction of the budget and the maximum seconds for deriving lemmas, and again for removing unneeded ones.
DERIVE_SHARE, DERIVE_SECONDS = 0.5, 30.0
#: The fractions of the budget for sampling one instance, and for the first search from derived lemmas.
SAMPLE_SHARE, SEEDED_SHARE = 0.03, 0.2
#: The stages of the search: variables per template, which atoms, and literals per lemma. The next stage starts when a
#: counterexample has no separator. Long lemmas with few variables come late, because most hold only in small instances.
STAGES = ((3, Depth.HINTS, 5), (4, Depth.HINTS, 5), (4, Depth.SOME, 5), (3, Depth.ALL, 5), (4, Depth.ALL, 5))
WITHOUT_HINTS = (
    (3, Depth.ALL, 3), (4, Depth.ALL, 4), (3, Depth.JOINS, 5), (5, Depth.ALL, 5), (6, Depth.ALL, 5),
)  # fmt: skip


@dataclass(frozen=True)
class Options:
    """The CPU seconds of each process of a search, and the prover's options."""

    seconds: float = 120.0
    proof: engine.Options = field(default_factory=engine.Options)
    printable: Printable = tuple


def suggest(spec: core.Spec, explore: Explore, options: Options | None = None, told: Told | None = None) -> Suggestions:
    """Lemmas that make the invariants of a specification inductive, or as many as were found within the budget."""
    spec, options, report = without_crashes(spec), options or Options(), told or _silent
    began = cpu_time()
    derived: Lemmas = ()
    is_complete = False
    # The searches alone do well on plain relations, where further quantifiers would only slow the prover.
    if (spec.roles or spec.messages or list_sequences(spec)) and not has_many_starts(spec):
        until = began + min(DERIVE_SECONDS, DERIVE_SHARE * options.seconds)
        derived, is_complete = derive(spec, until, options.printable, report)
    if is_complete:
        trial = _Search(spec, explore, replace(options, seconds=options.seconds + began - cpu_time()), report)
        if not trial._unproved(lemmas := name_lemmas(spec, derived)):
            return Suggestions("inductive", lemmas, trial.proof, (), 1, cpu_time() - began)
    plan = _plan(spec)
    results: list[Suggestions] = []
    if derived:
        # Derived lemmas can also mislead. So the first search gets a short try with them, and then starts afresh.
        seeded = [partial(_start_from, derived, way) for way in plan]
        results.append(_in_turn(spec, explore, options, report, [(seeded[0], SEEDED_SHARE)]))
        plan[1:] = seeded[1:]
    if not results or results[0].status != "inductive":
        rest = replace(options, seconds=options.seconds + began - cpu_time())
        results.insert(0, _run_plan(spec, explore, rest, report, plan))
    found = _best(results)
    found = replace(found, lemmas=name_lemmas(spec, found.lemmas))
    return replace(add_counterexample(spec, found, options.seconds), seconds=cpu_time() - began)


def _start_from(derived: Lemmas, way: Way, plain: _Search) -> Suggestions:
    """Runs a search as if the derived lemmas were in the file."""
    spec = replace(plain.spec, properties=(*plain.spec.properties, *derived))
    found = way(_Search(spec, plain.explore, plain.options, plain.report))
    if found.status != "inductive":
        return replace(found, status="partial", lemmas=(*found.lemmas, *derived)[:MOST_SHOWN])
    until = min(plain.began + plain.options.seconds, cpu_time() + DERIVE_SECONDS)
    return replace(found, lemmas=tuple(drop_unneeded(plain.spec, found.lemmas, derived, plain.options.proof, until)))


def _run_plan(spec: core.Spec, explore: Explore, options: Options, report: Told, plan: Sequence[Way]) -> Suggestions:
    if len(plan) > 1 and options.proof.processes > 1:
        alone = replace(options, proof=replace(options.proof, threads=1))
        lanes = ((plan[0::2], report), (plan[1::2], _silent))
        searches = [partial(_in_process, spec, explore, alone, say, ways) for ways, say in lanes]
        return _best(race(searches, lambda one: one.status == "inductive"))
    shares = [0.5 if len(plan) > 1 else 1.0, 1.0, 1.0]
    return _in_turn(spec, explore, options, report, list(zip(plan, shares)))


def _silent(line: str) -> None:
    """Reports nothing."""


def _plan(spec: core.Spec) -> list[Way]:
    """The searches to try, the most promising first. Templates have more to offer with hints or numbers."""
    if not applies(spec):
        return [_Search.run]
    plan: list[Way] = [partial(_Search.with_circuits, seed=seed) for seed in range(2)]
    if list_sequences(spec):
        return [plan[0], _Search.run]  # if safety rests on what was dropped, the first random walks show that
    if not has_many_starts(spec):
        has_numbers = any(isinstance(of, NUMBER) for of in stored_types(spec))
        plan.insert(0 if has_hints(spec) else 1 if has_numbers else 2, _Search.run)
    return plan


def _in_turn(
    spec: core.Spec, explore: Explore, options: Options, report: Told, ways: Sequence[tuple[Way, float]]
) -> Suggestions:
    """Runs searches until one succeeds. Each gets its share of the time that is left."""
    until, results = cpu_time() + options.seconds, list[Suggestions]()
    for way, share in ways:
        left = until - cpu_time()
        if results and (results[-1].status == "inductive" or left < LAST_SHARE * options.seconds):
            break
        try:
            with cpu_limit(cpu_time() + share * left + GRACE):
                results.append(way(_Search(spec, explore, replace(options, seconds=share * left), report)))
        except OutOfTime:
            results.append(Suggestions("nothing", (), None, (), 0, 0.0, "time ran out while building terms"))
    return _best(results)


def _in_process(spec: core.Spec, explore: Explore, options: Options, report: Told, ways: Sequence[Way]) -> Suggestions:
    """Runs searches in turn, for another process: a counterexample cannot be sent there."""
    return replace(_in_turn(spec, explore, options, report, [(way, 1.0) for way in ways]), left=())


def _best(results: Sequence[Suggestions]) -> Suggestions:
    """The result that succeeded, or else the first one that has lemmas to show, or that got to a round."""
    lost = Suggestions("nothing", (), None, (), 0, 0.0, "the processes of the search were killed")
    return max(results, key=lambda one: (one.status == "inductive", bool(one.lemmas), one.rounds > 0), default=lost)


class _Search:
    """The state of one search."""

    def __init__(self, spec: core.Spec, explore: Explore, options: Options, report: Told) -> None:
        self.spec, self.explore, self.options, self.report = spec, explore, options, report
        self.began = cpu_time()
        self.until = self.began + options.seconds - min(LAST_SECONDS, LAST_SHARE * options.seconds)
        self.knowledge = Knowledge(spec, self.until, report)
        self.inductions: list[Induction] = []
        self.larger: list[Sizes] = []
        self.lemmas: dict[Candidate, core.Property] = {}
        self.steps: list[core.Property] = []
        self.met: set[object] = set()
        self.names = self.rounds = 0
        self.proof: ProofResult | None = None

    def with_circuits(self, seed: int) -> Suggestions:
        """The result of the search with circuits."""
        search = relational.Search(self.spec, self.until, self.report, self._not_proved, seed)
        try:
            found = search.run()
        except GaveUp as problem:
            self.rounds = search.rounds
            return self._failed(search.used() or list(search.lemmas.values()), (), str(problem))
        return Suggestions("inductive", tuple(found), self.proof, (), search.rounds, cpu_time() - self.began)

    def _not_proved(self, lemmas: Sequence[core.Property], seconds: float) -> list[str]:
        return self._unproved(lemmas, 1.0, seconds)

    def run(self) -> Suggestions:
        """Runs rounds until the proof succeeds, the stages are exhausted, or time runs out."""
        first, sizes = starting(self.spec, (), 2), starting(self.spec, ())
        if first is None or sizes is None or not self._induce(first := varied(first, self.spec, 2)):
            return self._end("nothing", (), "the specification has no instance to sample states from")
        sizes = varied(sizes, self.spec)
        self.larger = [one for one in (sizes, *larger(sizes, self.spec, ())) if one != first]
        sampled = self.larger[: 1 if len(self.spec.sorts) > 2 else 2]
        for some in dict.fromkeys((first, *singles(first, self.spec), *sampled)):
            self.knowledge.sample(some, SAMPLE_SHARE * self.options.seconds)
        stages = list(STAGES if has_hints(self.spec) else WITHOUT_HINTS)
        self._widen(*stages.pop(0))
        found: list[Cti] = []
        while cpu_time() < self.until:
            self.rounds += 1
            found = self._counterexamples()
            left: Sequence[Cti] = ()
            if found:
                left = self._round(found)
            elif cpu_time() < self.until and (end := self._prove()) is not None:
                return self._end(*end)
            if left and not stages:
                return self._end("partial", left, "no predicate separates them")
            if left:
                self.report(f"nothing excludes {before(left[0])!r}, from which {left[0].target.prop} is violated")
                self._widen(*stages.pop(0))
        return self._end("partial", found[:1], f"time ran out; {self._reached(found)}")

    def _reached(self, found: Sequence[Cti]) -> str:
        """Describes how far the search got."""
        if found:
            return f"there are counterexamples at {found[0].sizes.text()}"
        if self.proof is None or not self.inductions:
            return "the search for counterexamples did not finish"
        sizes = self.inductions[-1].sizes.text()
        open_ = [prop.name for prop in self.proof.properties if prop.fate != "proved"]
        return f"no counterexample is left at {sizes}; unproved for any size: {', '.join(open_)}"

    def _induce(self, sizes: Sizes) -> bool:
        """Adds the instance of these sizes to those searched for counterexamples. Returns whether it exists."""
        made = instance(with_start(self.spec) if sizes.free else self.spec, sizes, ())
        if made is not None:
            self.inductions.append(Induction(self.spec, made, sizes))
            for candidate, prop in self.lemmas.items():
                self.inductions[-1].add(self.knowledge.claim(candidate, prop.name))
        return made is not None

    def _widen(self, variables: int, depth: Depth, literals: int) -> None:
        self.knowledge.longest = literals
        self.knowledge.widen(variables, depth)
        self.met = {self.knowledge.same(candidate) for candidate in self.lemmas}

    def _end(self, status: str, left: Sequence[Cti], reason: str) -> Suggestions:
        if status == "inductive":
            found = (*self.steps, *self.lemmas.values())
            return Suggestions("inductive", found, self.proof, (), self.rounds, cpu_time() - self.began)
        used = self._needed() or list(self.lemmas.values())
        return self._failed(self._without_false(used[:MOST_SHOWN]), left, reason)

    def _failed(self, used: Sequence[core.Property], left: Sequence[Cti], reason: str) -> Suggestions:
        """The result of a failed search: the first few of the `used` lemmas, and a counterexample to one of them."""
        shown = tuple(used[:MOST_SHOWN])
        names = {prop.name for prop in (*self.spec.properties, *shown)}
        open_ = [cti for cti in left if cti.target.prop in names]
        status: SuggestionStatus = "partial" if shown else "nothing"
        seconds = cpu_time() - self.began
        return Suggestions(status, shown, self.proof, tuple(open_[:1]), self.rounds, seconds, reason)

    def _without_false(self, lemmas: list[core.Property]) -> list[core.Property]:
        """The lemmas that no reachable state of a small model violates."""
        claims = tuple(replace(prop, kind="invariant") for prop in lemmas)
        sizes = starting(self.spec, (), 2)
        made = None if sizes is None else instance(replace(self.spec, properties=claims, refines=()), sizes, ())
        left = (self.began + self.options.seconds - cpu_time()) / 2
        if made is None or not claims or left <= 0:
            return lemmas
        false = {result.name for result in self.explore(made, left).properties if result.verdict == "violated"}
        return [prop for prop in lemmas if prop.name not in false]

    # ----------------------------------------------------------------------------------------------- rounds

    def _counterexamples(self) -> list[Cti]:
        found: list[Cti] = []
        for induction in self.inductions:
            for cti in induction.counterexamples(tuple(self.lemmas.values()), self.until):
                found.append(cti)
                if len(found) >= MOST_CTIS:
                    break
            if found:
                break
        return found

    def _round(self, found: Sequence[Cti]) -> list[Cti]:
        """Adds lemmas that exclude the counterexamples, and learns from those that nothing excludes. Returns the
        counterexamples to the user's invariants that nothing excludes."""
        found = self._with_their_constants(found) if found[0].sizes.free else found
        tables = [self.knowledge.table(cti.sizes, before(cti)) for cti in found]
        offers = [self.knowledge.offers(cti.sizes, before(cti), self._is_new) for cti in found]
        stuck = [cti for cti, offer in zip(found, offers, strict=True) if not offer]
        mine = {prop.name for prop in self.lemmas.values()}
        left = [cti for cti in stuck if cti.target.prop not in mine]
        if not left:
            for cti in stuck:
                self._teach(cti)
            offers = [{c: cost for c, cost in offer.items() if self._holds(c)} for offer in offers]
            for candidate in self._choose(offers, tables):
                self._admit(candidate)
        return left

    def _with_their_constants(self, found: Sequence[Cti]) -> list[Cti]:
        """Drops the lemmas that are false with the counterexamples' constants. Returns the counterexamples
        that remain."""
        names = {prop.name for prop in self.lemmas.values()}
        for cti in found:
            self.knowledge.visit(cti.sizes, before(cti))
            if cti.target.action == START:
                self._teach(cti)
        self.lemmas = {candidate: prop for candidate, prop in self.lemmas.items() if self._holds(candidate)}
        dropped = names - {prop.name for prop in self.lemmas.values()}
        return [cti for cti in found if cti.target.prop not in dropped]

    def _is_new(self, candidate: Candidate) -> bool:
        return candidate not in self.lemmas and self.knowledge.same(candidate) not in self.met

    def _holds(self, candidate: Candidate) -> bool:
        return not self.knowledge.known[candidate.template].has(candidate.bits, candidate.values)

    def _teach(self, cti: Cti) -> None:
        state = after(cti)
        fresh = self.knowledge.teach(self.knowledge.table(cti.sizes, state)) if state is not None else []
        for candidate, prop in list(self.lemmas.items()):
            if prop.name == cti.target.prop or (fresh and candidate.excludes_any(fresh)):
                del self.lemmas[candidate]
                self.report(f"dropped {prop.name}: nothing excludes its counterexample")

    def _choose(self, offers: Sequence[dict[Candidate, int]], tables: Sequence[Table]) -> list[Candidate]:
        """Greedily chooses candidates that together exclude every counterexample."""
        costs = {candidate: cost for offer in offers for candidate, cost in offer.items()}
        kills = {c: {at for at, table in enumerate(tables) if c.excludes_any(table)} for c in costs}
        left = {at for at, offer in enumerate(offers) if offer}
        chosen: list[Candidate] = []
        while left and len(chosen) < MOST_CANDIDATES:
            best = min(kills, key=lambda c: (-len(kills[c] & left), costs[c], c.template, c.bits, c.values))
            left -= kills[best]
            chosen.append(best)
        for offer in offers:
            chosen += [candidate for candidate in offer if candidate not in chosen][:MORE_CANDIDATES]
        return chosen

    def _admit(self, candidate: Candidate) -> None:
        if self._is_new(candidate):
            self.met.add(self.knowledge.same(candidate))
            claim = self.knowledge.claim(candidate, self._name())
            prop = self.lemmas[candidate] = claim.prop
            self.report(f"{prop.name}: {expr_text(prop.body)}")
            for induction in self.inductions:
                induction.add(claim)

    def _name(self) -> str:
        taken = {prop.name for prop in self.spec.properties}
        self.names += 1
        while f"lemma_{self.names}" in taken:
            self.names += 1
        return f"lemma_{self.names}"

    # ------------------------------------------------------------------------------------------------ proof

    def _prove(self) -> tuple[str, Sequence[Cti], str] | None:
        """Runs the prover for any size. Returns the final status, or None to continue with a larger instance or fewer
        lemmas. The prover gets little time while there are larger instances that may have a counterexample."""
        needed = self._needed()
        fewest, unproved = self._fewest([prop for prop in self.lemmas.values() if prop in needed]), list[str]()
        everything = [*self.steady, *self.lemmas.values()]
        likely = has_hints(self.spec) and len(self.inductions) > 1
        easy = [(everything, 1.0)] if likely else [(fewest, EASY), (everything, EASY)]
        hard = [([*self.steady, *fewest], 1.0), (everything, 1.0)]
        self.report(f"no counterexample is left; {len(fewest)} lemmas go to the prover, then all {len(self.lemmas)}")
        for given, share in easy if self.larger else easy + [one for one in hard if one not in easy]:
            kept, unproved = self._provable(given, share)
            if not unproved:
                self._keep(self._without_unused(kept))
                return "inductive", (), ""
        self.report(f"not proved for any size: {', '.join(unproved)}")
        if cpu_time() >= self.until:
            return None
        while self.larger:
            if self._induce(self.larger.pop(0)):
                return None
        suspects = [candidate for candidate, prop in self.lemmas.items() if prop.name in unproved]
        for candidate in suspects:
            prop = self.lemmas.pop(candidate)
            self.report(f"dropped {prop.name}: the prover cannot decide it for any size")
        if suspects:
            return None
        return "partial", (), f"the prover cannot decide {', '.join(unproved)} for any size"

    @cached_property
    def steady(self) -> list[core.Property]:
        """Step properties that may help the prover."""
        found = self.knowledge.steady()
        for prop in found:
            self.report(f"{prop.name}: {expr_text(prop.body)}")
        return found

    def _keep(self, kept: Sequence[core.Property]) -> None:
        names = {prop.name for prop in kept}
        self.lemmas = {candidate: prop for candidate, prop in self.lemmas.items() if prop.name in names}
        self.steps = [prop for prop in kept if prop.kind == "step"]

    def _provable(self, given: Sequence[core.Property], share: float) -> tuple[list[core.Property], list[str]]:
        """Repeatedly drops the given lemmas and step properties that the prover cannot prove, while the invariants stay
        provable. Returns the properties kept and the names of those still unproved."""
        kept = list(given)
        while True:
            unproved = self._unproved(kept, share)
            left = [prop for prop in kept if prop.name not in unproved]
            fewer = [prop for prop in kept if prop.kind != "step" or prop in left]
            suffers = len(left) + len(unproved) != len(kept)
            if not unproved or cpu_time() > self.until or (suffers and len(fewer) == len(kept)):
                return kept, unproved
            kept = fewer if suffers else left

    def _without_unused(self, given: list[core.Property]) -> list[core.Property]:
        """Drops what the proof does not need, step properties and the costliest lemmas first, while time remains."""
        proof, by_name = self.proof, {prop.name: candidate for candidate, prop in self.lemmas.items()}
        needed = {prop.name for prop in given if prop.kind == "lemma" and self._is_needed(prop, given)}
        for prop in sorted(given, key=lambda prop: -self._price(prop, by_name)):
            fewer = [other for other in given if other is not prop]
            if prop.name not in needed and cpu_time() < self.until and not self._unproved(fewer):
                given, proof = fewer, self.proof
        self.proof = proof
        return given

    def _is_needed(self, prop: core.Property, given: Sequence[core.Property]) -> bool:
        """Whether the smallest instance has a counterexample without a lemma."""
        rest = [other for other in given if other.kind == "lemma" and other is not prop]
        return not self.inductions[0].inductive(rest, self.until)

    def _price(self, prop: core.Property, by_name: Mapping[str, Candidate]) -> float:
        return self.knowledge.cost(by_name[prop.name]) if prop.name in by_name else math.inf

    def _needed(self) -> list[core.Property]:
        """The lemmas that the induction uses in some instance, those nearest to the invariants first."""
        lemmas = list(self.lemmas.values())
        return list({prop.name: prop for one in self.inductions for prop in one.needed(lemmas)}.values())

    def _fewest(self, lemmas: list[core.Property]) -> list[core.Property]:
        """Drops lemmas one at a time, the costliest first, while the rest stays inductive in the finite instances."""
        by_name = {prop.name: candidate for candidate, prop in self.lemmas.items()}
        for prop in sorted(lemmas, key=lambda prop: -self.knowledge.cost(by_name[prop.name])):
            fewer = [other for other in lemmas if other is not prop]
            if all(one.inductive(fewer, self.until) for one in self.inductions):
                lemmas = fewer
        return lemmas

    def _unproved(self, given: Sequence[core.Property], share: float = 1.0, most: float = math.inf) -> list[str]:
        """The names of the properties, including the `given` ones, that are not proved for any size in the remaining
        time. Each obligation gets `share` of its usual time. Refinement and laws are skipped."""
        asked = [prop for prop in self.spec.properties if prop.kind not in ("refines", "law")]
        whole = replace(self.spec, properties=(*asked, *given))
        left, proof = min(most, max(0.0, self.until - cpu_time())), self.options.proof
        if self.larger:
            left = min(left, EASY_SHARE * len(self.inductions) ** 2 * self.options.seconds)
        limits = replace(
            proof,
            cti_seconds=0.0,
            seconds=share * proof.seconds,
            max_seconds=min(proof.max_seconds, left),
            trust_quorums=True,
        )
        self.proof = engine.prove(whole, (), limits)
        open_ = [prop for prop in self.proof.properties if prop.fate != "proved"]
        added = {prop.name for prop in given}
        return [prop.name for prop in open_ if prop.fate != "unsupported" or prop.name in added]


__all__ = ["Options", "SuggestionStatus", "Suggestions", "suggest"]
