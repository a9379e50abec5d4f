"""Chooses the message types that are forged by steps: all for which counting them as sent could hide a failure.

With every forged message counted as sent, a search sees the runs in which the Byzantine nodes send everything first.
If actions only wait for messages, those runs reach every state of the other variables. They are the worst runs for a
claim about one state that messages can only make false. Any other claim needs the runs with fewer messages too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from pyspec.base.diagnostics import error
from pyspec.lang import core as c
from pyspec.lang.core.polarity import NONE, Polarity, Signs
from pyspec.lang.core.substitute import expand_statements
from pyspec.lang.core.temporal import is_temporal
from pyspec.lang.core.walk import descendants, variables_read
from pyspec.lang.desugar.clocks import URGENT
from pyspec.lang.desugar.enabled import PREFIX, is_taken, of_steps
from pyspec.lang.desugar.fairness import Fairness
from pyspec.lang.desugar.forged_reads import ForgedReads
from pyspec.lang.desugar.forging import PROGRESS, forgeable
from pyspec.lang.desugar.hidden_errors import PARTIAL, TOTAL, HiddenErrors
from pyspec.lang.desugar.invariance import conjuncts, is_invariance
from pyspec.lang.desugar.lower import Lowered
from pyspec.lang.typing.names import Message

#: Kinds of properties that claim something of every state or step.
SAFETY = ("invariant", "lemma", "step")


def choose_forged_by_steps(
    out: Lowered, fairness: Iterable[Fairness], observers: Iterable[c.Expr] = ()
) -> list[Message]:
    """The message types for which it matters which forged messages have been sent so far.

    `observers` are the limits, views and refinement mappings. Notes in the other types what rests on their reading.
    """
    messages = forgeable(out)
    choice = _Choice(out, ForgedReads(out, messages))
    errors = HiddenErrors(out, messages)
    # The order in a queue matters, so there is no one state in which all messages have been sent.
    chosen = {name for name, message in messages.items() if message.network == "fifo"}
    distracting = _find_distracting(out, fairness)
    chosen |= {name for name, sent in messages.items() if sent.network == "bag" and sent.record.name in distracting}
    for action in out.actions:
        # A step that a message can disable or change would be lost if the message were there from the start.
        chosen |= _select_names(choice.polarity.of_action(action), False) | choice.find_asserted(action)
        errors.add_action(action)
    for observer in (*observers, *out.init_where):
        # These choose or identify states, and neither truth value is the worst.
        chosen |= _select_names(choice.reads.signs(observer))
    claims = _list_claims(out.properties)
    _refuse_reading_ages(out, (*claims, *observers))
    for prop in claims:
        chosen |= choice.find_needed(prop)
        for formula in filter(None, (prop.body, prop.second)):
            # `silence.py` takes forged messages out of these, which skips what is evaluated only after one.
            withheld = messages if prop.kind in PROGRESS else choice.polarity.through(formula, PREFIX)
            errors.add_formula(formula, withheld)
    chosen |= _find_held_in_flight(out, choice.reads)
    # The steps of a proof are added only after this: what they may hide is listed as assumed, and costs no states.
    chosen |= {name for name, risk in errors.risks.items() if risk == PARTIAL}
    for prop in out.properties:
        if prop.kind in SAFETY and prop not in claims:
            errors.add_formula(prop.body)
    awaited = _select_names(NONE.union(*map(choice.polarity.of_action, out.actions)))
    for name, message in messages.items():
        message.awaited = name not in chosen and name in awaited
        message.assumed_in_bounds = name not in chosen and errors.risks.get(name, TOTAL) != TOTAL
    return [message for name, message in messages.items() if name in chosen]


def _refuse_reading_ages(out: Lowered, claims: tuple[c.Property | c.Expr, ...]) -> None:
    """Raise SpecError if a claim or an action reads the ages of a type that can be forged.

    The ages would show how many copies were forged at once, and `forge_M` leaves out all but one or two.
    """
    forged = {message.var for message in forgeable(out).values()}
    ages = {delay.ages.name for delay in out.delays if delay.held.name in forged}
    if not ages:
        return

    def drop_update(stmt: c.Stmt) -> Iterator[c.Stmt]:
        if not (isinstance(stmt, c.Assign) and stmt.var in ages):
            yield stmt

    # What desugaring has added only keeps the ages, and asks whether there is an overdue copy at all.
    steps = [replace(a, body=expand_statements(a.body, drop_update)) for a in out.actions if a.timing != "tick"]
    functions = {function.name: function for function in out.functions if function.name != URGENT}
    for reader in (*claims, *steps):
        if read := ages & variables_read(reader, functions):
            why = f"a Byzantine node can send any number of copies at any time, so only a lemma may read `{min(read)}`"
            raise error("E0427", why, reader.span)


def _find_held_in_flight(out: Lowered, reads: ForgedReads) -> set[str]:
    """The placeholders of the types whose forged messages must really be in flight: to be lost, or to grow old.

    A message that only counts as sent is never overdue. That is the same as forging it just before its receipt, unless
    something else has seen it earlier.
    """
    functions = {function.name: function for function in out.functions}
    seen = _select_names(NONE.union(*map(reads.signs, out.scenario_conditions)))
    for action in out.actions:
        domains = tuple(param.domain for param in action.params if action.kind != "handler")
        seen |= variables_read((action.body, domains), functions)
    bounded = {delay.held.name for delay in out.delays}
    held = set()
    for name, message in forgeable(out).items():
        faults = {f"{fault}_{message.record.name}" for fault in ("forge", "lose", "duplicate")}
        if faults & out.scenario_steps or (message.var in bounded and name in seen):
            held.add(name)
    return held


def _find_distracting(out: Lowered, fairness: Iterable[Fairness]) -> set[str | None]:
    """The message types whose receipt can satisfy a fairness condition in place of a step that a claim needs.

    Taking a forged message from a bag is a step even if the handler changes nothing, and can be repeated for ever.
    For a message that only counts as sent it would be stuttering, which satisfies no fairness.
    """
    claims = [prop for prop in out.properties if prop.kind in c.LIVENESS]
    if not claims:
        return set()
    # A `fair` handler has no text: it is fair to each message, so one receipt stands in for no other.
    sharing = {member.action for condition in fairness if condition.text for member in condition.members}
    premises = tuple(prop.second for prop in claims if prop.kind == "temporal" and prop.second)
    sharing |= {
        out.names.functions[node.op].name.removeprefix(PREFIX) for node in descendants(premises) if is_taken(node)
    }
    return {action.message for action in out.actions if action.kind == "handler" and action.name in sharing}


def _list_claims(properties: list[c.Property]) -> list[c.Property]:
    """The properties other than the steps of a proof, which may count forged messages as sent and then say so."""
    cited = {name for prop in properties if prop.kind in SAFETY for name in prop.premises}
    proof_steps = {prop.name for prop in properties if prop.kind in SAFETY and prop.name in cited}
    return [prop for prop in properties if prop.kind not in ("lemma", "hint") and prop.name not in proof_steps]


def _select_names(signs: Signs, grows: bool | None = None) -> set[str]:
    """The placeholders that have this sign, or any."""
    return {name for name, sign in signs if grows in (None, sign)}


class _Choice:
    """Says which placeholders each kind of claim needs to be forged by steps."""

    def __init__(self, out: Lowered, reads: ForgedReads) -> None:
        self.out = out
        self.reads = reads
        self.polarity = Polarity(out.functions, forgeable(out))

    def find_asserted(self, action: c.Action) -> set[str]:
        """The messages that can make an assertion true. It fails in the runs that a guard of its negation allows."""
        return _select_names(self.polarity.of_action(replace(action, body=_negate_assertions(action.body))), False)

    def find_needed(self, prop: c.Property) -> set[str]:
        if prop.kind in PROGRESS:
            return self._find_for_progress(prop)
        # A goal that messages only make true is reached with all of them if it is reached with some.
        if prop.kind == "reachable":
            return _select_names(self.reads.signs(prop.body), False)
        return self._find_for_safety(prop.body, about_one_state=prop.kind == "invariant")

    def _find_for_safety(self, formula: c.Expr, about_one_state: bool) -> set[str]:
        # No order of forging is the worst for a claim about a step, and nothing is forged in an initial state.
        needed = _select_names(self.reads.signs(formula), True if about_one_state else None)
        if about_one_state:  # `silence.py` evaluates these without forged messages
            needed -= self.polarity.through(formula, PREFIX) - _select_names(self.polarity.of(formula), False)
        return needed | self._find_for_taken(formula)

    def _find_for_taken(self, formula: c.Expr) -> set[str]:
        """The messages that the actions in `taken(...)` read, where being taken can make a formula true."""
        taken = {node.op for node in descendants(formula) if is_taken(node)}
        helping = _select_names(Polarity(self.out.functions, taken).of(formula), True) if taken else set()
        names = {self.out.names.functions[name].name for name in helping}
        return _select_names(NONE.union(*(self.polarity.of_action(a) for a in self.out.actions if a.name in names)))

    def _find_for_progress(self, prop: c.Property) -> set[str]:
        """A claim of progress is evaluated without forged messages, which needs that they can only make it true.

        Counting them as sent instead would not do: fairness would ignore messages that the claim sees.
        """
        claimed = [prop.body]
        assumed = []
        invariances = []
        if prop.kind == "leads_to" and prop.second is not None:
            claimed = [prop.second]
            assumed = [prop.body]
        elif prop.kind == "temporal":
            invariances = [part for part in conjuncts(prop.body) if is_invariance(part, self.polarity)]
            claimed = [part for part in conjuncts(prop.body) if part not in invariances]
            assumed = [prop.second] if prop.second else []
        signs = NONE.union(*map(self.polarity.of, claimed))
        premises = frozenset((name, not grows) for part in assumed for name, grows in self.polarity.of(part))
        # All parts of a claim must see the same messages, so here the reads with a correct sender count too.
        needed = _select_names(signs | premises, True) & _select_names(signs | premises, False)
        needed |= _select_names(premises, True) & _select_names(NONE.union(*map(self.polarity.of, invariances)))
        needed |= _select_names(NONE.union(*map(self.reads.signs, claimed)), False)
        needed |= _select_names(NONE.union(*map(self.reads.signs, assumed)), True)
        for part in invariances:
            needed |= self._find_for_safety(part, about_one_state=_is_of_every_state(part))
        return needed


def _is_of_every_state(invariance: c.Expr) -> bool:
    """Whether a formula that `is_invariance` claims nothing of a step, nor only of the initial state."""
    return is_temporal(invariance) and not of_steps(invariance)


def _negate_assertions(block: c.Block) -> c.Block:
    """The statements, with a guard that it is false in place of each assertion."""

    def rewrite(stmt: c.Stmt) -> c.Stmt:
        if isinstance(stmt, c.Assert):
            return c.When(c.Op(stmt.cond.type, "not", (stmt.cond,)))
        if isinstance(stmt, c.If):
            return replace(stmt, then=_negate_assertions(stmt.then), other=_negate_assertions(stmt.other))
        if isinstance(stmt, c.Either):
            return replace(stmt, branches=tuple(map(_negate_assertions, stmt.branches)))
        return replace(stmt, body=_negate_assertions(stmt.body)) if isinstance(stmt, c.For) else stmt

    return tuple(map(rewrite, block))
