"""What the validation of one trace checked and skipped.

A trace is one run, so it says nothing about the properties that its mapping does not ask for, or about the lines and
variables that the mapping does not read. The user chose those, and so they are listed without failing the trace.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from pyspec.base.scope import CheckedClaim, SkippedClaim, VerdictScope
from pyspec.base.words import plural
from pyspec.conform.log.lines import LineTally
from pyspec.conform.log.mapping import LogForm
from pyspec.conform.rules.typed import Condition, TypedMapping, TypedRule
from pyspec.conform.verdict.explain import Rejection
from pyspec.inference.checker import AT_VIEWS
from pyspec.lang import core
from pyspec.lang.core.walk import expressions, tabulate_reads, variables_read_by_table

MAX_NAMES = 6  # in one entry, so that a clean pass stays short
#: A rule that some line matched, and the slots that none of those lines had.
UsedRule = tuple[TypedRule, set[int]]
_OF_ONE_STATE = ("invariant", "lemma")


def of_rejection(rejection: Rejection, events: int) -> VerdictScope:
    """The lists of a trace with an event that is not explained."""
    place = f"{rejection.file}:{rejection.line}"
    if rejection.conclusive:
        return VerdictScope(
            (_explained(events + 1),), (), (SkippedClaim(f"the events after {place}", "it is rejected"),)
        )
    return VerdictScope((_explained(events),), (), (SkippedClaim(f"the events from {place}", "the search gave up"),))


def of_events(typed: TypedMapping, used: Sequence[UsedRule], events: int, tally: LineTally) -> VerdictScope:
    """The lists of an accepted trace whose mapping has rules for events. `events` includes the ignored ones."""
    spec = typed.known.spec
    made = [
        (rule, condition)
        for rule, absent in used
        for condition in _conditions(rule)
        if _is_made(condition, rule, absent)
    ]
    required = {name for rule, condition in made if _must_hold(condition, rule) for name in _conjuncts(condition)}
    at_end = {name for condition in typed.end for name in _conjuncts(condition)}
    only_before = _find_only_before(used)
    checked = [_explained(events - tally.ignored.total())]
    unfinished: list[SkippedClaim] = []
    unevaluated: dict[str, str] = {}
    for prop in spec.properties:
        if prop.kind in _OF_ONE_STATE and prop.name in required | at_end:
            where = (
                "at the events that the mapping names it for" if prop.name in required else "at the end of the trace"
            )
            if prop.name in only_before:
                where = where.replace("at the events", "before the events")
            if prop.name in only_before - at_end:
                claim = f"{_original(spec, prop.name)} in the last state"
                unfinished.append(SkippedClaim(claim, "it is required before events, and not in [end]", excused=True))
            if prop.name in required:
                unfinished += _list_unlogged_states(prop.name, typed, used)
            checked.append(CheckedClaim(_original(spec, prop.name), "sampled", where))
        elif prop.kind in _OF_ONE_STATE:
            unevaluated[prop.name] = "an invariant is evaluated only if the mapping requires it, as in [after]"
    functions = tabulate_reads(spec.functions)
    conditions = [*(condition for _, condition in made), *typed.end]
    compared = {
        name for condition in conditions for name in variables_read_by_table(condition.function.body, functions)
    }
    skipped = [
        *_list_properties(spec, unevaluated, {claim.claim for claim in checked}),
        *unfinished,
        *_list_variables(
            spec, [var.name for var in spec.vars if var.kind in ("var", "field") and not var.ghost], compared
        ),
        *_list_unmade(typed, used, {condition.text for _, condition in made}),
        *_list_idle_rules(used),
        *_list_assignments(used),
        *_list_lines(tally, typed.text.log),
    ]
    return VerdictScope(tuple(checked), (), tuple(skipped))


def of_states(
    spec: core.Spec,
    evaluated: Mapping[str, str],
    unevaluated: Mapping[str, str],
    hidden: Sequence[str],
    events: int,
    tally: LineTally,
    form: LogForm,
) -> VerdictScope:
    """The lists of an accepted log of states. No line shows the `hidden` variables."""
    names = {_original(spec, name): where for name, where in evaluated.items()}
    checked = [_explained(events), *(CheckedClaim(name, "sampled", where) for name, where in names.items())]
    at_views = _shorten(name for name, where in names.items() if where == AT_VIEWS)
    between = SkippedClaim(f"{at_views} before and between the logged states", "those states are inferred", True)
    skipped = [
        *_list_properties(spec, unevaluated, set(names)),
        *([between] if at_views else []),
        *_list_variables(spec, hidden, set()),
        *_list_lines(tally, form),
    ]
    return VerdictScope(tuple(checked), (), tuple(skipped))


def extend(scope: VerdictScope, assumptions: VerdictScope, partly_made: set[str]) -> VerdictScope:
    """Adds the assumptions to the lists of an accepted trace, and the comparisons that only some lines allow."""
    skipped = [*scope.skipped, *assumptions.skipped]
    if partly_made:
        claim = f"{_shorten(f'`{text}`' for text in sorted(partly_made))} on some lines"
        skipped.append(SkippedClaim(claim, "they lack the field to compare", excused=True))
    return VerdictScope((*scope.checked, *assumptions.checked), scope.assumed, tuple(skipped))


def find_partly_made(used: Sequence[UsedRule], lacking: Mapping[int, set[int]]) -> set[str]:
    """The comparisons whose fields some lines had and others lacked. `lacking` has those slots for each rule."""
    conditions = [(condition, rule, absent) for rule, absent in used for condition in _conditions(rule)]
    made = {item.text for item, rule, absent in conditions if _is_made(item, rule, absent)}
    return made & {item.text for item, rule, _ in conditions if not _is_made(item, rule, lacking[rule.rule.number])}


def is_trivial(condition: Condition) -> bool:
    """Whether a condition depends on neither the state nor a parameter."""
    nodes = expressions(condition.function.body)
    return not any(isinstance(node, core.StateVar | core.Call) for node in nodes) and not condition.locals


def _find_only_before(used: Sequence[UsedRule]) -> set[str]:
    """The names that some rule requires before its steps, and not after them."""
    names: set[str] = set()
    for rule, absent in used:
        for way in rule.ways:
            before, after = (_find_required(side, rule, absent) for side in (way.before, way.after))
            names |= before - after
    return names


def _list_unlogged_states(name: str, typed: TypedMapping, used: Sequence[UsedRule]) -> Iterator[SkippedClaim]:
    """The states of the run that no event shows, for an invariant that is required at events."""
    ways = [(way, rule, absent) for rule, absent in used for way in rule.ways]
    places = []
    if typed.silent or not all(name in _find_required(way.before, rule, absent) for way, rule, absent in ways):
        places.append("in the initial state")
    if typed.silent:
        places.append("after silent steps")
    if any(sum(step.most for step in way.steps) > 1 for way, _, _ in ways):
        places.append("between `steps`")
    if places:
        claim = f"{_original(typed.known.spec, name)} {' and '.join(places)}"
        yield SkippedClaim(claim, "it is evaluated only at events", excused=True)
    unnamed = [
        rule.rule.names[0]
        for way, rule, absent in ways
        if way.steps and name not in _find_required((*way.before, *way.after), rule, absent)
    ]
    if unnamed:
        claim = f"{_original(typed.known.spec, name)} after {_shorten(unnamed)}"
        yield SkippedClaim(claim, "the mapping does not require it there", excused=True)


def _find_required(conditions: Iterable[Condition], rule: TypedRule, absent: set[int]) -> set[str]:
    required = (item for item in conditions if _is_made(item, rule, absent) and _must_hold(item, rule))
    return {name for condition in required for name in _conjuncts(condition)}


def _explained(events: int) -> CheckedClaim:
    return CheckedClaim("the trace is a behaviour", "sampled", plural(events, "event"))


def _original(spec: core.Spec, name: str) -> str:
    return name if spec.origin is None else spec.origin.name(name)


def _shorten(names: Iterable[str]) -> str:
    distinct = list(dict.fromkeys(names))
    return ", ".join(distinct[:MAX_NAMES]) + (f" and {len(distinct) - MAX_NAMES} more" if distinct[MAX_NAMES:] else "")


def _conditions(rule: TypedRule) -> Iterator[Condition]:
    for way in rule.ways:
        yield from (*way.before, *way.after)


def _is_made(condition: Condition, rule: TypedRule, absent: set[int]) -> bool:
    """Whether some line had the fields that a comparison needs."""
    return absent.isdisjoint([condition.slot, *(rule.names.get(name) for name in condition.locals)])


def _must_hold(condition: Condition, rule: TypedRule) -> bool:
    return condition.slot is None or rule.slots[condition.slot].path is True


def _conjuncts(condition: Condition) -> list[str]:
    """The names in a condition of the form `a and b`. In any other condition, an invariant may be false."""
    names = [part.strip("() \n") for part in condition.text.split(" and ")]
    return names if all(name.replace(".", "_").isidentifier() for name in names) else []


def _list_properties(spec: core.Spec, reasons: Mapping[str, str], checked: set[str]) -> list[SkippedClaim]:
    """The properties that were not evaluated. A TLA+ property is among them if one of its parts is."""
    skipped: dict[str, SkippedClaim] = {}
    for prop in (prop for prop in spec.properties if prop.kind != "assume"):
        name = _original(spec, prop.name)
        is_partly_checked = name in checked and prop.kind in core.LIVENESS
        if prop.kind not in ("hint", "terminal") and (prop.name in reasons or name not in checked or is_partly_checked):
            reason = reasons.get(prop.name) if prop.kind not in (*core.LIVENESS, "refines") else None
            skipped.setdefault(name, SkippedClaim(name, reason or "left to `pyspec check`", excused=True))
    return list(skipped.values())


def _list_variables(spec: core.Spec, names: Iterable[str], compared: set[str]) -> Iterator[SkippedClaim]:
    for name in names:
        if name not in compared:
            yield SkippedClaim(f"variable {_original(spec, name)}", "never compared with the log", excused=True)


def _list_unmade(typed: TypedMapping, used: Sequence[UsedRule], made: set[str]) -> Iterator[SkippedClaim]:
    """The comparisons whose fields no line had. One of [before] or [after] counts if any event made it."""
    common = {text for text, _ in (*typed.text.before, *typed.text.after)} & made
    for rule, absent in used:
        unmade = [
            item.text for item in _conditions(rule) if not _is_made(item, rule, absent) and item.text not in common
        ]
        if unmade:
            claim = f"{_shorten(f'`{text}`' for text in unmade)} at {rule.rule.names[0]}"
            yield SkippedClaim(claim, "no line has the field to compare", excused=True)


def _list_idle_rules(used: Sequence[UsedRule]) -> Iterator[SkippedClaim]:
    for rule, _ in used:
        if not any(way.steps or way.before or way.after or way.puts or way.posts for way in rule.ways):
            yield SkippedClaim(
                f"event {_shorten(rule.rule.names)}", "its rule has no step and no comparison", excused=True
            )


def _list_assignments(used: Sequence[UsedRule]) -> Iterator[SkippedClaim]:
    ways = [way for rule, _ in used for way in rule.ways]
    places = [*(put.var for way in ways for put in way.puts), *(post.pool for way in ways for post in way.posts)]
    if places:
        reason = "`put`, `set` and `send` are no steps of the specification"
        yield SkippedClaim(f"the mapping's changes to {_shorten(places)}", reason, excused=True)


def _list_lines(tally: LineTally, form: LogForm) -> Iterator[SkippedClaim]:
    if tally.ignored:
        yield SkippedClaim(
            f"{plural(tally.ignored.total(), 'line')} of {_shorten(tally.ignored)}", "[log] ignore", True
        )
    yield from _of_files(tally.unselected, "[log] only", excused=True)
    yield from _of_files(tally.blank, "they have no field of [state]", excused=True)
    # A pattern may well match no line of a quiet node. A file without any JSON or key=value line was not understood.
    unread = Counter({file: lines for file, lines in tally.unmatched.items() if file not in tally.understood})
    if form.format == "text":
        unread.clear()
    yield from _of_files(tally.unmatched - unread, "not in the format of the log", excused=True)
    yield from _of_files(unread, "no line of the file is in the format of the log", excused=False)


def _of_files(lines: Counter[str], reason: str, *, excused: bool) -> Iterator[SkippedClaim]:
    if lines:
        yield SkippedClaim(f"{plural(lines.total(), 'line')} of {_shorten(lines)}", reason, excused)
