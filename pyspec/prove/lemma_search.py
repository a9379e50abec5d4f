"""One search for lemmas, from its samples to the proof for any size.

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
from contextlib import suppress
from dataclasses import dataclass, field, replace

from pyspec.base.deadline import OutOfTime
from pyspec.base.lazy import cached_property
from pyspec.lang import core
from pyspec.lang.queries.unparse import expr_text
from pyspec.model.instances.instance import Instance
from pyspec.model.traces.result import CheckResult
from pyspec.prove import engine
from pyspec.prove.conditions.limits import cpu_time
from pyspec.prove.counterexamples.induction import Cti
from pyspec.prove.counterexamples.sizes import (
    Sizes,
    flipped,
    instance,
    larger,
    roomy,
    singles,
    smaller,
    starting,
    varied,
)
from pyspec.prove.lemmas.candidates import Candidate, Knowledge, Table
from pyspec.prove.lemmas.derived.induction import LemmaPool
from pyspec.prove.lemmas.derived.rounds import Printable
from pyspec.prove.lemmas.induct import START, Induction, after, before, with_start
from pyspec.prove.lemmas.relational import search as relational
from pyspec.prove.lemmas.relational.circuit import GaveUp
from pyspec.prove.lemmas.subjects.knowledge import SubjectKnowledge
from pyspec.prove.lemmas.suggestions import (
    LAST_SECONDS,
    LAST_SHARE,
    Suggestions,
    SuggestionStatus,
)
from pyspec.prove.lemmas.vocabulary import Depth, has_hints
from pyspec.prove.result import ProofResult

#: Model checks an instance for at most the given number of seconds.
Explore = Callable[[Instance, float], CheckResult]
Told = Callable[[str], None]
Stage = tuple[int, Depth, int]

#: The maximum numbers of counterexamples and of new lemmas per round.
MOST_CTIS, MOST_CANDIDATES = 10, 12
#: Extra candidates to add for each counterexample. Unneeded ones are removed at the end.
MORE_CANDIDATES = 1
#: While larger instances remain to be searched: the fraction of its usual time that an obligation gets, and the
#: fraction of the budget that a whole proof gets at first, and its least seconds.
EASY, EASY_SHARE, EASY_SECONDS = 0.2, 0.03, 4.0
#: The maximum number of lemmas in the result of a failed search.
MOST_SHOWN = 8
#: The fraction of the budget for sampling one instance.
SAMPLE_SHARE = 0.03
#: After these seconds, further instances get only a small sample.
THOROUGH_SECONDS = 3.5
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


class LemmaSearch:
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
        return self.list_unproved(lemmas, 1.0, seconds)

    def run(self) -> Suggestions:
        """Runs rounds until the proof succeeds, the stages are exhausted, or time runs out."""
        first, sizes = starting(self.spec, (), 2), starting(self.spec, ())
        if first is None or sizes is None or not self._induce(first := varied(first, self.spec, 2)):
            return self._end("nothing", (), "the specification has no instance to sample states from")
        sizes = varied(sizes, self.spec)
        self.larger = [one for one in (sizes, *larger(sizes, self.spec, ())) if one != first]
        stages = self._prepare(first)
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

    def _prepare(self, first: Sizes) -> list[Stage]:
        """Samples states, starts the first stage, and returns the later ones."""
        sampled = self.larger[: 1 if len(self.spec.sorts) > 2 else 2]
        for some in dict.fromkeys((first, *singles(first, self.spec), *sampled)):
            self.knowledge.sample(some, SAMPLE_SHARE * self.options.seconds)
        stages = list(STAGES if has_hints(self.spec) else WITHOUT_HINTS)
        self._widen(*stages.pop(0))
        return stages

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
        return self.knowledge.holds(candidate)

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
            unproved = self.list_unproved(kept, share)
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
            if prop.name not in needed and cpu_time() < self.until and not self.list_unproved(fewer):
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

    def _allow_for_proof(self) -> float:
        """The seconds for one proof. They are few while a larger instance may have a counterexample."""
        return EASY_SHARE * len(self.inductions) ** 2 * self.options.seconds if self.larger else math.inf

    def list_unproved(self, given: Sequence[core.Property], share: float = 1.0, most: float = math.inf) -> list[str]:
        """The names of the properties, including the `given` ones, that are not proved for any size in the remaining
        time. Each obligation gets `share` of its usual time. Refinement and laws are skipped."""
        asked = [prop for prop in self.spec.properties if prop.kind not in ("refines", "law")]
        whole = replace(self.spec, properties=(*asked, *given))
        left, proof = min(most, max(0.0, self.until - cpu_time())), self.options.proof
        left = min(left, self._allow_for_proof())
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


class SubjectSearch(LemmaSearch):
    """The search with templates whose variables are subjects (`lemmas.subjects`)."""

    knowledge: SubjectKnowledge

    def _prepare(self, first: Sizes) -> list[Stage]:
        self.knowledge = SubjectKnowledge(self.spec, self.until, self.report, self.options.printable)
        self.larger = list(dict.fromkeys((*roomy(first, self.spec), *self.larger)))
        others = (*self.larger, *singles(first, self.spec), *smaller(first, self.spec), *flipped(first))
        soon = cpu_time() + THOROUGH_SECONDS
        for at, sizes in enumerate(dict.fromkeys((first, *others))):
            is_thorough = at < 2 or (sizes in self.larger and cpu_time() < soon)
            self.knowledge.sample(sizes, 1.0 if is_thorough else 0.1)
        return []

    def _round(self, found: Sequence[Cti]) -> list[Cti]:
        found = self._with_their_constants(found) if found[0].sizes.free else found
        added: list[Candidate] = []
        for cti in found:
            is_own = any(prop.name == cti.target.prop for prop in self.lemmas.values())
            is_given = any(prop.name == cti.target.prop for prop in self.spec.properties)
            if not (is_own or is_given) or any(self.knowledge.excludes(lemma, cti) for lemma in added):
                continue
            induction = next(induction for induction in self.inductions if induction.sizes == cti.sizes)
            offers = self.knowledge.exclude(cti, induction.find_essence(cti), self._is_new)
            if not offers and cpu_time() < self.until:
                if is_given:
                    return [cti]
                self._teach(cti)
            for candidate in offers:
                self._admit(candidate)
            added += offers
        return []

    def _prove(self) -> tuple[str, Sequence[Cti], str] | None:
        """Runs the prover. If it fails, brief checks choose among all lemmas, of which some may be false."""
        needed = self._needed()
        fewest = self._fewest([prop for prop in self.lemmas.values() if prop in needed])
        self.report(f"no counterexample is left; {len(fewest)} of {len(self.lemmas)} lemmas go to the prover")
        is_early = len(self.inductions) == 1 and bool(self.larger)  # then some lemma is probably still missing
        unproved = self.list_unproved(fewest)
        if not unproved:
            self._keep(fewest)
            return "inductive", (), ""
        if is_early and self._induce(self.larger.pop(0)):
            return None
        assert self.proof is not None
        suspects = {prop.name for prop in self.proof.properties if prop.fate not in ("proved", "depends")}
        chosen = None
        with suppress(OutOfTime):
            until = min(self.until, cpu_time() + EASY_SECONDS)
            chosen = LemmaPool(self.spec, list(self.lemmas.values()), until).find_needed()
        if chosen is not None and not self.list_unproved(chosen):
            self._keep(chosen)
            return "inductive", (), ""
        while self.larger and cpu_time() < self.until:
            if self._induce(self.larger.pop(0)):
                return None
        if not any(prop.name in suspects for prop in fewest):
            return "partial", (), f"the prover cannot decide {', '.join(unproved)} for any size"
        self._keep([prop for prop in self.lemmas.values() if prop.name not in suspects])
        return None

    def _allow_for_proof(self) -> float:
        """Lemmas that took long to find also take long to prove."""
        return max(EASY_SECONDS, 0.8 * (cpu_time() - self.began))

    def _teach(self, cti: Cti) -> None:
        self.lemmas = {candidate: prop for candidate, prop in self.lemmas.items() if prop.name != cti.target.prop}
        self.report(f"dropped {cti.target.prop}: nothing excludes its counterexample")
