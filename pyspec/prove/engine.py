"""Runs a proof, from a specification to verdicts.

The obligations of each action are first tried together. A conjunct that stays open may still follow from the
others. For the remaining ones, small instances are searched for counterexamples, and only obligations without a
counterexample get the full time limit.

Only "unsat" closes an obligation. The order of the phases, their time limits and the search for counterexamples decide
only whether and how soon that happens. What can make a proof wrong is a cycle: a proof may assume any conjunct in the
state before a step, but what it assumes about the same state or step must not rest on its goal. `_following`,
`_failing` and `_reopen_cycles` keep to that, and tests/prove/test_cycles.py tests it.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Container, Iterator
from dataclasses import dataclass, replace
from functools import partial

from pyspec.base.deadline import OutOfTime
from pyspec.base.scope import SkippedClaim
from pyspec.lang import core
from pyspec.lang.queries.unedited import settle_edits
from pyspec.model.instances.concrete import Concretizer
from pyspec.model.instances.given import Given
from pyspec.model.instances.hypotheses import holds_in_model
from pyspec.model.instances.instance import Instance, InstanceRecipe, choose_model, describe_constants
from pyspec.prove import consistency
from pyspec.prove.conditions import store
from pyspec.prove.conditions.canonical import in_canonical_order
from pyspec.prove.conditions.coverage import assumed, not_covered, skipped
from pyspec.prove.conditions.faults import excluded_faults, without_crashes
from pyspec.prove.conditions.limits import cpu_time
from pyspec.prove.conditions.locals import with_facts_of_locals
from pyspec.prove.conditions.obligations import INDUCTIVE, STEPS, Obligation, Obligations, Part
from pyspec.prove.conditions.options import Options
from pyspec.prove.conditions.parts import EVALUATION, keep_claims
from pyspec.prove.conditions.slices import list_actions_without_slices, without_clamping
from pyspec.prove.conditions.smtlib import Writer
from pyspec.prove.conditions.solve import (
    BRIEF,
    DERIVING,
    GUIDED,
    LIKELY,
    PATIENT,
    QUICK,
    SELECTIVE,
    WRITTEN_OUT,
    WRITTEN_OUT_LONG,
    Attempt,
    Outcome,
    Task,
    configured,
    solve_all,
    solver_version,
)
from pyspec.prove.conditions.together import solve_together
from pyspec.prove.counterexamples.finder import FLAWED as FLAWED
from pyspec.prove.counterexamples.finder import Finder
from pyspec.prove.counterexamples.induction import Cti, Target
from pyspec.prove.departures import RefinementProver, is_provable
from pyspec.prove.dependencies import CYCLE, circular, derived_from, in_one_state, resting, used_properties
from pyspec.prove.models import discharge_ranges
from pyspec.prove.quorums import discharge_quorums
from pyspec.prove.result import ObligationResult, ProofResult, PropertyProof, result_of
from pyspec.prove.unfinished import ProofWatcher, keep_further
from pyspec.prove.verdicts import of_proof, of_properties

#: Seconds to search for counterexamples before the longer proof attempts.
GLANCE = 2.0
FEW_INVARIANTS = 3
#: Seconds for the other properties, once a proof for any size has a counterexample and has made its short attempts.
AFTER_A_COUNTEREXAMPLE = 3.0
UNBUILT = SkippedClaim("further obligations", "there was no time to build them; raise --max-seconds")
Progress = Callable[[int, int, str], None]


def prove(
    spec: core.Spec,
    flaws: tuple[str, ...] = (),
    options: Options | None = None,
    progress: Progress | None = None,
    watcher: ProofWatcher | None = None,
) -> ProofResult:
    """Proves the invariants, lemmas and step properties of a specification for any size."""
    options = options or Options()
    spec = settle_edits(spec, flaws)
    prover = RefinementProver(
        prove_as_is=lambda variant, limits: _prove_any_size(variant, flaws, limits, progress, watcher),
        prove_again=lambda variant, limits: prove(variant, flaws, limits, progress),
        holds=partial(is_provable, flaws, options),
        options=options,
        is_any_size=True,
        recipe=InstanceRecipe(spec, choose_model(spec, None), {}, flaws),
    )
    return prover.prove(spec)


def _prove_any_size(
    spec: core.Spec, flaws: tuple[str, ...], options: Options, progress: Progress | None, watcher: ProofWatcher | None
) -> ProofResult:
    started = cpu_time()
    until = started + options.max_seconds
    written = without_crashes(spec)
    strict = without_clamping(written)
    proof, result = _run_until_closed(strict, flaws, options, None, progress, watcher)
    if strict != written and not proof.holds_with_clamping(result):
        rest = replace(options, max_seconds=until - cpu_time())
        _, repeated = _run_until_closed(written, flaws, rest, None, progress, watcher)
        result = replace(keep_further(result, repeated, ("evaluation",)), seconds=cpu_time() - started)
    if not options.trust_quorums:
        result = discharge_ranges(spec, discharge_quorums(spec, result, options, until))
    return replace(result, axioms=(*excluded_faults(spec), *result.axioms))


def prove_instance(
    instance: Instance,
    options: Options | None = None,
    progress: Progress | None = None,
    watcher: ProofWatcher | None = None,
) -> ProofResult:
    """Proves that the invariants and lemmas of an instance are inductive at its sizes."""
    options = options or Options()
    recipe = instance.recipe
    if recipe is None or not instance.departures:
        result = _run_until_closed(instance.spec, instance.flaws, options, instance, progress, watcher)[1]
        unmapped = (departure.other for departure in instance.departures if departure.apart or departure.problem)
        skipped = (SkippedClaim(f"the claims of {other}", "not proved with these values") for other in unmapped)
        return replace(result, skipped=(*result.skipped, *skipped))

    def prove_variant(watcher: ProofWatcher | None, variant: core.Spec, limits: Options) -> ProofResult:
        is_abstract = variant.vars != recipe.spec.vars
        remade = recipe.for_abstract(variant) if is_abstract else replace(recipe, spec=variant)
        return prove_instance(remade.make(), limits, progress, watcher)

    values = Concretizer(recipe.spec, Given(recipe.spec, recipe.model, recipe.overrides, recipe.capped), recipe.flaws)
    prover = RefinementProver(
        prove_as_is=partial(prove_variant, watcher),
        prove_again=partial(prove_variant, None),
        holds=partial(holds_in_model, values),
        options=options,
        is_any_size=False,
        recipe=recipe,
    )
    return prover.prove(recipe.spec)


def _run_until_closed(
    spec: core.Spec,
    flaws: tuple[str, ...],
    options: Options,
    instance: Instance | None,
    progress: Progress | None,
    watcher: ProofWatcher | None,
) -> tuple[_Proof, ProofResult]:
    """Runs a proof. It may assume the properties outside `options.only`, so it is repeated with those that it used."""
    started = cpu_time()
    until = started + options.max_seconds
    earlier: ProofResult | None = None
    added: tuple[str, ...] = ()
    spec = with_facts_of_locals(spec, finite=instance is not None)
    if instance is not None and spec is not instance.spec:
        instance = replace(instance, spec=spec)
    if options.only:
        options = replace(options, only=options.only | {prop.name for prop in spec.properties if prop.is_implicit})
    while True:
        proof = _Proof(spec, flaws, options, instance, progress, watcher)
        result = proof.run()
        if earlier is not None:
            result = keep_further(earlier, result, added)
        labels = {label for item in proof.items for label in item.result.rests_on}
        used = {part.prop.name for part in (*proof.problem.parts, *proof.problem.step_parts) if part.label in labels}
        if not options.only or used <= options.only:
            return proof, replace(result, seconds=cpu_time() - started)
        earlier = result
        added = tuple(sorted(used - options.only))
        options = replace(options, only=options.only | used, max_seconds=until - cpu_time())


def untried(
    spec: core.Spec, setting: str, flaws: tuple[str, ...], cti: Cti | None = None, seconds: float = 0.0
) -> ProofResult:
    """The result of a proof that was not attempted, because a property is known to be false or not inductive."""

    def of(prop: core.Property) -> PropertyProof:
        if cti is not None and cti.target.prop == prop.name:
            return PropertyProof(prop.name, prop.kind, "refuted", cti=cti, span=prop.span)
        return PropertyProof(prop.name, prop.kind, "untried", span=prop.span)

    written = (prop for prop in spec.properties if not prop.is_implicit)
    properties = tuple(of(prop) for prop in written if prop.kind in (*INDUCTIVE, *STEPS, "initially", "law"))
    return ProofResult(spec.name, setting, "refuted", properties, (), solver_version(), seconds, 0.0, flaws=flaws)


@dataclass
class _Item:
    """An obligation and its current result."""

    obligation: Obligation
    result: ObligationResult
    witnessed: list[Obligation] | None = None

    @property
    def open(self) -> bool:
        return self.result.status != "proved"


def _of_a_conjunct(one: Obligation) -> bool:
    """Whether an obligation states that a conjunct of an invariant or lemma is defined."""
    return one.kind == "defined" and one.part is not None and one.action is None


def _name_lemmas(spec: core.Spec) -> list[str]:
    return [prop.name for prop in spec.properties if prop.kind == "lemma" and not prop.is_implicit]


class _Proof:
    """The state of one proof."""

    def __init__(
        self,
        spec: core.Spec,
        flaws: tuple[str, ...],
        options: Options,
        instance: Instance | None,
        progress: Progress | None,
        watcher: ProofWatcher | None = None,
    ) -> None:
        self.watcher = watcher
        self.spec, self.flaws, self.options, self.instance, self.progress = spec, flaws, options, instance, progress
        self.problem = Obligations(in_canonical_order(spec), finite=instance is not None, flaws=flaws)
        self.goals = keep_claims(spec, options.only)
        self.written = {prop.name: at for at, prop in enumerate(spec.properties)}
        self.writer = Writer(self.problem.encoder.u)
        self.items: list[_Item] = []
        self.ctis: dict[str, Cti] = {}
        self.latest = cpu_time() + self.options.max_seconds
        self.until = self.latest
        self.complete = True  # whether all obligations were generated
        self.quick: tuple[Attempt, ...] = QUICK if instance is None else WRITTEN_OUT
        if self.problem.encoder.u.configurations:
            self.quick = configured(len(self.problem.parts))
        if instance is None and any(prop.premises for prop in spec.properties):
            self.quick = (*GUIDED, *self.quick)
        self.attempts: tuple[Attempt, ...] = (*self.quick, *LIKELY) if instance is None else WRITTEN_OUT
        self.lacks_lemmas = instance is None and not _name_lemmas(spec)
        # Among many invariants, some usually serve as lemmas.
        invariants = {part.prop.name for part in self.problem.parts if not part.prop.is_implicit}
        self.is_first_try = self.lacks_lemmas and len(invariants) <= FEW_INVARIANTS
        self.finder = Finder(spec, flaws, instance, options.cti_seconds)

    def run(self) -> ProofResult:
        """Runs all phases of the proof."""
        started = cpu_time()
        try:
            return self._run(started)
        except OutOfTime:  # the encoder stopped in the middle of a formula, and cannot be used again
            self.complete = False
            return self._result("", cpu_time() - started, cpu_time() - started)

    def _check_time(self, reserve: float = 0.0) -> None:
        if cpu_time() > self.until - reserve:
            raise OutOfTime

    def _run(self, started: float) -> ProofResult:
        self.problem.encoder.u.now_and_then = self._check_time
        self.problem.leave_out_unsupported()
        satisfiable = consistency.check(self.spec, self.flaws, self.instance, self.problem.about_states)
        parts = filter(self._is_goal, (*self.problem.parts, *self.problem.step_parts))
        if self.flaws and (found := self.finder.first(parts, self.until)) is not None:
            return untried(self.goals, self.setting, self.flaws, found, cpu_time() - started)
        tasks, can_encode = self._build_tasks()
        built = cpu_time() - started
        self.problem.encoder.u.now_and_then = None
        if self.watcher is not None:
            unsolved = [result_of(obligation, Outcome("unknown", 0.0)) for obligation, _ in tasks]
            claims = of_properties(self.goals, unsolved, {}, self.problem.unsupported, complete=False)
            opening = self._result(satisfiable, built, built)
            self.watcher.on_start(replace(opening, verdict="undecided", properties=tuple(claims), unused=()))
        if not can_encode:  # the tasks are text, so they can still be solved
            self.items = self._solve_easy(tasks)
            return self._result(satisfiable, cpu_time() - started, built)
        if self.instance is None:
            self.items = self._solve_easy(tasks)
            self._try_quickly()
            self._in_turns()
        else:
            self.items = self._solved([(one, task) for one, task in tasks if _of_a_conjunct(one)])
            following = self._following(self.quick, self._unknown(tasks))
            follow = {item.result.part for item in following}
            left = [(one, task) for one, task in tasks if not _of_a_conjunct(one) and not self._follows(one, follow)]
            self.items = [*following, *self._solved(left), *self.items]
            self._refine((*QUICK, *LIKELY, *SELECTIVE))
        if not self._enough():
            self._decide()
            self._avoid_cycles()
            self._by_induction_after_all(tasks)
        self._reopen_cycles()
        return self._result(satisfiable, cpu_time() - started, built)

    def holds_with_clamping(self, result: ProofResult) -> bool:
        """Whether the result for strict slices stands: no slice fails, or it only has other counterexamples."""
        if not any(prop.fate == "proved" for prop in result.properties):
            found = [prop.cti.target for prop in result.properties if prop.cti is not None]
            if found and all(target.kind != "defined" for target in found):
                return True
        results = [item.result for item in self.items]
        inductive = resting(results)
        # An action without a slice is the same in both forms, and so are its errors.
        unsliced = list_actions_without_slices(self.spec)
        affected = (i for i in self.items if i.result.part or Target.of(i.obligation).action not in unsliced)
        defined = (item.result for item in affected if item.result.kind == "defined")
        safe = all(one.status == "proved" and one.rests_on <= inductive for one in defined)
        return safe and bool(results) and self.complete and not self.problem.unsupported

    def _try_quickly(self) -> None:
        """Makes the short attempts. Only a conjunct with an open obligation is derived from the others."""
        self._again(self.quick, _of_a_conjunct)  # what these proofs use decides what may be derived
        is_guided = self.quick[0] in GUIDED
        self._refine(QUICK[:1])
        if any(prop.serves for prop in self.spec.properties):  # what a rank needs nearly always follows in one state
            self._follow_after_all(self.quick[: len(GUIDED)], from_premises=True)
        if not self.lacks_lemmas:
            self._follow_after_all(BRIEF)
        self._again(BRIEF)
        if self.is_first_try:
            self._follow_after_all((self.quick[0], LIKELY[0]))
            self._again(self.quick[:1])
            self._glance(2 * GLANCE)
        if not self._enough():
            first = self.quick[:6] if is_guided else (self.quick[0], LIKELY[0], *self.quick[1:4])
            self._follow_after_all((*first, *DERIVING))
            self._again(self.quick)
            self._refine((*QUICK[1:], *LIKELY, *SELECTIVE))

    def _glance(self, seconds: float) -> None:
        """What is not proved at once is often not inductive, and a small instance shows that sooner."""
        unproved = [item.obligation for item in self._as_written() if item.open]
        if not self.ctis and (cti := self.finder.glance(unproved, seconds, self.until)):
            self.ctis[cti.target.prop] = cti

    def _in_turns(self) -> None:
        """Alternates proof attempts and counterexample searches, with increasing limits."""
        if any(item.result.status == "refuted" for item in self.items):
            self._refute(quick=True, seconds=GLANCE)
        elif not self.is_first_try:
            self._glance(GLANCE / 2)
        for attempts, seconds in ((LIKELY[:5], GLANCE), (LIKELY[5:], math.inf)):
            if self.ctis:  # the lemmas must change, so the other verdicts are not worth a long wait
                self.until = min(self.until, cpu_time() + AFTER_A_COUNTEREXAMPLE)
            if not self._enough():
                self._follow_after_all(attempts[:1])
                self._again(attempts)
                self._follow_after_all(attempts[1:])
                self._refute(quick=True, seconds=seconds)

    def _decide(self) -> None:
        """Runs the long attempts on the open obligations that have no quick counterexample."""
        self._retry_without_errors()
        if self.instance is not None:
            self._look_nearby()
        self._again(SELECTIVE if self.instance is None else WRITTEN_OUT_LONG)
        self._derive()
        self._refute()
        self._look_nearby()
        if self.instance is not None or not self.ctis:  # otherwise the lemmas must change first
            self._again(PATIENT)
            self._derive()

    def _enough(self) -> bool:
        if self.options.first_only or not self.ctis:
            return bool(self.ctis)
        # Whether evaluation succeeds is not worth a long wait before the first lemma is written.
        unsettled = (item.result for item in self.items if item.open or item.result.kind == "follows")
        left = (result for result in unsettled if result.prop not in self.ctis)
        return self.lacks_lemmas and all((one.prop, one.status) == (EVALUATION, "unknown") for one in left)

    @property
    def setting(self) -> str:
        """What the proof is for: any size, or the sizes of an instance."""
        return "any size" if self.instance is None else describe_constants(self.instance) or "the model's values"

    def _as_written(self) -> list[_Item]:
        """The obligations in the order of the text: by action, then by property."""
        actions = {action.name: at for at, action in enumerate(self.spec.actions)}

        def place(item: _Item) -> tuple[int, int]:
            first = len(actions) if _of_a_conjunct(item.obligation) else -1
            return actions.get(Target.of(item.obligation).action or "", first), self.written.get(item.result.prop, -1)

        return sorted(self.items, key=place)

    def _result(self, satisfiable: str, seconds: float, built: float) -> ProofResult:
        results = [item.result for item in self._as_written()]
        properties = of_properties(self.goals, results, self.ctis, self.problem.unsupported, self.complete)
        used = used_properties(properties) | self.options.only
        lemmas = _name_lemmas(self.goals)
        verdict = of_proof(properties, any_size=self.instance is None, satisfiable=bool(satisfiable))
        complete = verdict in ("proved", "inductive")  # otherwise the missing proofs might use any lemma
        omissions = skipped(self.spec, finite=self.instance is not None)
        if not self.complete:
            omissions = (*omissions, UNBUILT)
        return ProofResult(
            self.spec.name,
            self.setting,
            verdict,
            tuple(properties),
            assumed(self.spec, self.problem.encoder.u, {label for result in results for label in result.core}),
            solver_version(),
            seconds,
            built,
            tuple(name for name in lemmas if name not in used) if complete else (),
            tuple(name for name in lemmas if name in used),
            self.flaws,
            not_covered(self.spec),
            cpu_time() > self.latest or not self.complete,
            satisfiable,
            omissions,
        )

    # ------------------------------------------------------------------------------------------------ solving

    def _build_tasks(self) -> tuple[list[tuple[Obligation, Task]], bool]:
        """The tasks that there was time for, and whether the encoder can still be used."""
        # `_tasks` stops only between obligations. One huge formula must leave time to solve those before it.
        self.problem.encoder.u.now_and_then = partial(self._check_time, reserve=self._left() / 4)
        tasks = []
        try:
            for task in self._tasks():
                tasks.append(task)
        except OutOfTime:
            self.complete = False
            return tasks, False
        return tasks, True

    def _tasks(self) -> Iterator[tuple[Obligation, Task]]:
        """Generates the obligations, stopping early once that has taken half of the remaining time."""
        latest = cpu_time() + self._left() / 2
        for one in self.problem.all():
            if cpu_time() > latest:
                self.complete = False
                return
            if self._is_goal(one.part):
                yield one, self._task(one, self.quick)

    def _is_goal(self, part: Part | None) -> bool:
        return part is None or not self.options.only or part.prop.name in self.options.only

    def _unknown(self, tasks: list[tuple[Obligation, Task]]) -> set[str]:
        """The conjuncts without a cached proof of induction. Only these are worth deriving from others."""
        proved = {task.name for _, task in tasks if (known := self._known(task)) and known.status == "proved"}
        return {one.part.label for one, task in tasks if one.part is not None and task.name not in proved}

    def _known(self, task: Task) -> Outcome | None:
        return store.load(task) if self.options.use_cache else None

    def _left(self) -> float:
        return max(0.0, self.until - cpu_time())

    def _task(self, one: Obligation, attempts: tuple[Attempt, ...], until: float = math.inf) -> Task:
        text, labels = self.writer.text(one)
        latest = min(until, self.until)
        near, digests = self.problem.near(one), self.writer.digests(one)
        return Task(one.name, text, labels, self.options.seconds, attempts, near, latest, digests, one.claimed)

    def _solve_easy(self, tasks: list[tuple[Obligation, Task]]) -> list[_Item]:
        """Tries the obligations of each action together, unless their outcomes are cached."""
        items = []
        for _, group in itertools.groupby(tasks, lambda pair: (pair[0].action, pair[0].kind == "initial")):
            rows = [(obligation, task, self._known(task)) for obligation, task in group]
            fresh = iter(solve_together([task for _, task, known in rows if known is None]))
            for obligation, task, known in rows:
                outcome = known or next(fresh)
                store.store(task, outcome)
                items.append(self._item(obligation, outcome))
                self._announce(obligation, outcome)
                if self.progress is not None:
                    self.progress(len(items), len(tasks), task.name)
        return items

    def _solved(self, tasks: list[tuple[Obligation, Task]]) -> list[_Item]:
        """Solves obligations, using cached outcomes where possible."""
        known = [self._known(task) for _, task in tasks]
        todo = [task for (_, task), old in zip(tasks, known, strict=True) if old is None]
        done = len(tasks) - len(todo)
        if self.options.resumes:
            todo = [store.drop_failed_attempts(task) for task in todo]
        waiting = (obligation for (obligation, _), old in zip(tasks, known, strict=True) if old is None)
        for (obligation, _), old in zip(tasks, known, strict=True):
            if old is not None:
                self._announce(obligation, old)

        def record(task: Task, outcome: Outcome) -> None:
            nonlocal done
            done += 1
            store.store(task, outcome)
            if self.options.resumes:
                store.store_failed_attempts(task, outcome)
            self._announce(next(waiting), outcome)
            if self.progress is not None:
                self.progress(done, len(tasks), task.name)

        fresh = iter(solve_all(todo, self.options.processes, record))
        outcomes = [old if old is not None else next(fresh) for old in known]
        return [self._item(one, outcome) for (one, _), outcome in zip(tasks, outcomes, strict=True)]

    def _announce(self, obligation: Obligation, outcome: Outcome) -> None:
        if self.watcher is not None:
            self.watcher.on_answer(result_of(obligation, outcome))

    def _item(self, one: Obligation, outcome: Outcome) -> _Item:
        used = outcome.core if outcome.status == "proved" else None
        return _Item(one, result_of(one, outcome, self.writer.script(one, used) if self.options.scripts else ""))

    def _derive(self) -> None:
        """Tries to derive each conjunct that is not preserved directly from the others, in the pre- or post-state.

        Only conjuncts that were proved directly or derived earlier are used, so no derivation is circular.
        """
        self._retry_without_errors()
        parts = {part.label: part for part in (*self.problem.parts, *self.problem.step_parts)}
        for part in self.problem.parts:
            failing = self._failing()  # recomputed, since each derived conjunct can help with the next
            if any(map(self._derivable, self._of(part.label))):
                self._implied(part, failing)
        failing = self._failing()
        relative = list(filter(self._derivable, self.items))
        found = [(item, one) for item in relative for one in self._relative(item, parts, failing)]
        for (item, _), solved in zip(
            found, self._solved([(o, self._task(o, self.quick)) for _, o in found]), strict=True
        ):
            if not solved.open:
                self._settle([item], solved)

    def _derivable(self, item: _Item, kinds: Container[str] = ("step",)) -> bool:
        """Whether an obligation is worth deriving. One whose property has a counterexample is not."""
        late = cpu_time() > self.until
        return item.open and item.result.kind in kinds and item.result.prop not in self.ctis and not late

    def _retry_without_errors(self) -> None:
        """Retries refuted obligations without the steps that end in an evaluation error, which may be the cause."""
        parts = {part.label: part for part in (*self.problem.parts, *self.problem.step_parts)}
        several = [
            i for i in self.items if i.result.status == "refuted" and self._derivable(i) and i.result.part in parts
        ]
        found = [(item, self._evaluated(item, parts[item.result.part])) for item in several]
        tasks = [(one, self._task(one, self.quick)) for _, one in found]
        for (item, _), solved in zip(found, self._solved(tasks), strict=True):
            if not solved.open:
                self._settle([item], solved)

    def _evaluated(self, item: _Item, part: Part) -> Obligation:
        several = self.problem.evaluated(self._action_of(item), part)
        return next(one for one in several if one.name == item.result.name)

    def _refine(self, attempts: tuple[Attempt, ...]) -> None:
        """Retries the open refinement obligations with witnesses."""
        if cpu_time() > self.latest:  # building the witnesses takes long
            return
        parts = {part.label: part for part in self.problem.step_parts if part.prop.kind == "refines"}
        left = [item for item in self.items if item.open and item.result.kind == "step" and item.result.part in parts]
        found = [(item, self._witnessed(item, parts[item.result.part])) for item in left]
        tasks = [(one, self._task(one, attempts)) for _, several in found for one in several]
        solved = iter(self._solved(tasks))
        for item, several in found:
            for _ in several:
                by = next(solved)
                if not by.open:
                    item.result = replace(by.result, by="witnesses")

    def _witnessed(self, item: _Item, part: Part) -> list[Obligation]:
        if item.witnessed is None:
            of_action = self.problem.witnessed(self._action_of(item), part)
            item.witnessed = [obligation for obligation in of_action if obligation.name == item.result.name]
        return item.witnessed

    def _action_of(self, item: _Item) -> core.Action:
        return next(a for a in self.spec.actions if a.name == Target.of(item.obligation).action)

    def _implied(self, part: Part, failing: frozenset[str]) -> None:
        for item in self._solved(
            [(one, self._task(one, self.attempts)) for one in self.problem.implied(part, failing)]
        ):
            if not item.open:
                self._settle([i for i in self._of(part.label) if i.open and i.result.kind == "step"], item)

    def _relative(self, item: _Item, parts: dict[str, Part], failing: frozenset[str]) -> list[Obligation]:
        several = self.problem.relative(self._action_of(item), parts[item.result.part], failing)
        return [one for one in several if one.name == item.result.name]

    def _settle(self, items: list[_Item], by: _Item) -> None:
        for item in items:
            item.result = replace(
                by.result, name=item.result.name, kind=item.result.kind, action=item.result.action, by="the others"
            )

    def _failing(self) -> frozenset[str]:
        """The unproved conjuncts, and those that depend on one in the same state or step. Nothing is derived from
        these, which prevents circular proofs. Dependencies on the pre-state are ordinary induction."""
        failing = {item.result.part for item in self.items if item.open and item.result.part}
        steps = {part.label for part in self.problem.step_parts}
        rests = [(item.result.part, self._beside(item.result, steps)) for item in self.items if item.result.part]
        while more := {part for part, beside in rests if part not in failing and failing & beside}:
            failing |= more
        return frozenset(failing)

    def _beside(self, result: ObligationResult, steps: set[str]) -> set[str]:
        """The hypotheses of a proof that are about the same state or step as its goal."""
        used = set(result.core)
        return used if in_one_state(result) or result.by == "the others" else used & steps

    def _of(self, label: str) -> list[_Item]:
        return [item for item in self.items if item.result.part == label]

    def _again(self, attempts: tuple[Attempt, ...], is_wanted: Callable[[Obligation], bool] = bool) -> None:
        """Retries, with other attempts, the unknown obligations whose property has no counterexample."""
        left = [item for item in self.items if item.open and item.result.prop not in self.ctis]
        unknown = [item for item in left if item.result.status == "unknown" and is_wanted(item.obligation)]
        solved = self._solved([(item.obligation, self._task(item.obligation, attempts)) for item in unknown])
        for item, again in zip(unknown, solved, strict=True):
            item.result = again.result

    def _following(
        self, attempts: tuple[Attempt, ...], only: Container[str], from_premises: bool = False
    ) -> list[_Item]:
        """Finds the conjuncts of invariants that follow from the others, without a cycle. Uses half of the
        remaining time, since they can still be proved by induction.
        With `from_premises`, the named premises are first tried alone."""
        until = cpu_time() + self._left() / 2
        # A conjunct that a lemma needs in order to be defined must not be derived from that lemma.
        known = [item.result for item in self.items if item.result.kind == "follows" or _of_a_conjunct(item.obligation)]
        labels = frozenset(part.label for part in self.problem.parts)
        left = {label: frozenset[str]() for label in labels if label in only}  # with the hypotheses to avoid
        for part in self.problem.parts if from_premises else ():
            if part.label in left and (named := part.prop.premises):
                left[part.label] = frozenset(
                    other.label for other in self.problem.parts if other.prop.name not in named
                )
        found = []
        while left:
            derived = derived_from(known)
            without = {label: unused | derived.get(label, frozenset()) for label, unused in left.items()}
            several = self.problem.following(without)
            solved = self._solved([(one, self._task(one, attempts, until)) for one in several])
            # Where the rest of a core did not suffice, all that closes no cycle may.
            proved = {item.result.part for item in solved if not item.open}
            left = {label: frozenset() for label, unused in left.items() if unused and label not in proved}
            # Of two that follow from each other, the one that needs more help is the stronger, and harder by induction.
            for item in sorted((item for item in solved if not item.open), key=lambda item: -len(item.result.core)):
                if derived_from(known).get(item.result.part, frozenset()).isdisjoint(item.result.core):
                    known.append(item.result)
                    found.append(item)
                else:  # it closes a cycle, but cores are not minimal: the rest of this one may suffice
                    left[item.result.part] = labels.difference(item.result.core)
        return found

    def _follow_after_all(self, attempts: tuple[Attempt, ...], from_premises: bool = False) -> None:
        """Tries again, with other attempts, to derive from the lemmas what induction left open."""
        left = {item.result.part for item in self.items if self._derivable(item, ("step", "initial"))}
        if left:
            found = self._following(attempts, left, from_premises)
            follow = {item.result.part for item in found}
            self.items = [*found, *(item for item in self.items if not self._follows(item.obligation, follow))]

    def _avoid_cycles(self) -> None:
        """Proves again that conjuncts are defined, where those proofs use each other. Unsatisfiable cores are not
        minimal, so a cycle is often an accident."""
        progress = True
        while progress and (unfounded := circular(item.result for item in self.items)):
            left = [i for i in self.items if _of_a_conjunct(i.obligation) and unfounded & {*i.result.core}]
            fewer = [item.obligation.without(unfounded) for item in left]
            solved, progress = self._solved([(one, self._task(one, self.attempts)) for one in fewer]), False
            for item, again in zip(left, solved, strict=True):
                if not again.open:
                    item.result, progress = again.result, True

    def _reopen_cycles(self) -> None:
        """Reports as open each proof that a conjunct is defined which still depends on that conjunct."""
        derived = derived_from(item.result for item in self.items if in_one_state(item.result))
        for item in self.items:
            cycle = derived.get(item.result.part, frozenset()) & {*item.result.core}
            if cycle and _of_a_conjunct(item.obligation):
                name = f"{item.result.name} without assuming {', '.join(sorted(cycle))}"
                reopened = self._item(item.obligation.without(cycle), Outcome("unknown", 0.0, CYCLE))
                item.result = replace(reopened.result, name=name)

    def _by_induction_after_all(self, tasks: list[tuple[Obligation, Task]]) -> None:
        """Tries induction for the conjuncts that were derived from an invariant which turned out to be unproved."""
        steps = {part.label for part in self.problem.step_parts}
        if any(item.result.part in steps and item.result.by == "the others" for item in self.items):
            return  # that step property may rest on such a conjunct after the step, and the induction may assume it
        sound = resting(item.result for item in self.items)
        weak = {part.label for part in self.problem.parts if part.prop.kind != "lemma"} - sound
        derived = {i.result.part for i in self.items if i.result.kind == "follows" and weak & {*i.result.core}}
        own = self._solved([(one, task) for one, task in tasks if self._follows(one, derived)])
        if derived := derived - {item.result.part for item in own if item.result.status == "unknown"}:
            self.items = [item for item in self.items if not self._follows(item.obligation, derived)]
            self.items += [item for item in own if item.result.part in derived]
            self._retry_without_errors()
            self._refute(quick=True, only=derived)

    def _follows(self, one: Obligation, follow: set[str]) -> bool:
        return one.part is not None and one.kind != "defined" and one.part.label in follow

    # ----------------------------------------------------------------------------------------- counterexamples

    def _refute(self, quick: bool = False, seconds: float = math.inf, only: Container[str] | None = None) -> None:
        """Searches for a counterexample to induction for each property with open obligations. With `quick`, only the
        first few instances are tried, which is quick. `only` restricts the search to these conjuncts."""
        until = min(cpu_time() + seconds, self.until)
        left = [item for item in self._as_written() if item.open and (only is None or item.result.part in only)]
        for name in dict.fromkeys(item.result.prop for item in left):
            if self._enough():
                return
            own = (item for item in left if item.result.prop == name)
            failed = [item.obligation for item in sorted(own, key=lambda item: item.result.status != "refuted")]
            if name not in self.ctis and (found := self.finder.among(failed, quick, until)) is not None:
                self.ctis[name] = found

    def _look_nearby(self) -> None:
        """Searches for counterexamples by mutating reachable states of an instance."""
        left = [item.result for item in self.items if item.open and item.result.prop not in self.ctis]
        names = {one.prop for one in left if one.kind == "step"}
        if self.instance is not None:  # for any size, an overflow of the instance's integer range is no error
            names |= {one.prop for one in left if not one.prop}
        self.ctis |= self.finder.nearby(names, self.until)


__all__ = ["Options", "Progress", "prove", "prove_instance", "untried"]
