"""Predicates about the `receive` of a process, and about the messages that it might pass over.

A `receive` that runs infinitely often, with or without effect, does not *starve* a message: infinitely often it takes
that message, or runs while the message does not match, or the message is not there.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from pyspec.lang import core as c
from pyspec.lang.core import types as t
from pyspec.lang.core.binders import spell_binders
from pyspec.lang.core.temporal import CHANGING
from pyspec.lang.core.typeops import value_type
from pyspec.lang.core.walk import descendants, rewritten, variables_read, variables_written
from pyspec.lang.desugar.processes.step_tests import (
    ChosenSteps,
    StepTests,
    connect,
    list_arguments,
    may_idle,
    recurs,
)


class OfferedMessage(NamedTuple):
    """A message that a `receive` can take in some state of an instance: the name and the arguments of that step."""

    action: str
    arguments: tuple[c.Value, ...]


def list_node(action: c.Action) -> tuple[c.Expr, ...]:
    """The term for the node that takes a step; () outside a role."""
    return list_arguments(action)[:1] if action.role else ()


class ReceiptTests:
    """Builds the predicates for one specification or instance. A test of an action reads its parameters."""

    def __init__(self, spec: c.Spec, tests: StepTests) -> None:
        self._spec = spec
        self._tests = tests
        self._actions = {action.name: action for action in spec.actions}

    def may_receive_idly(self, action: c.Action) -> bool:
        """Whether it is a `receive` that may change nothing. From a bag or a queue, it would have to send as well."""
        if action.message is None or not may_idle(action):
            return False
        info = next(info for info in self._spec.messages if info.type.name == action.message)
        writes = sum(isinstance(node, c.Assign) and node.var == info.var for node in descendants(action.body))
        return info.network == "set" or writes != 1

    def is_pressing(self, action: c.Action) -> c.Expr:
        """Whether the message can be received now, and only with an effect."""
        return connect("and", self._is_owed(action), connect("not", self._tests.can_stay(action)))

    def is_harmless_turn(self, action: c.Action, known: Collection[OfferedMessage] = ()) -> c.Expr:
        """Whether the step can idle, while no message but those `known` is pressing for its node."""
        tests = self._tests
        if not self.may_receive_idly(action):
            return tests.can_stay(action)
        own = (self._choose_message(offer) for offer in known if offer.action == action.name)
        others = [connect("not", self._has_values(message)) for message in own]
        node = list_node(action)
        is_pressed = tests.exists(
            ChosenSteps(action, node, node), lambda _: connect("and", *others, self.is_pressing(action))
        )
        return connect("and", tests.can_stay(action), connect("not", is_pressed))

    def changes_inputs(self) -> c.Expr:
        """Whether a step changes a variable that decides which messages can be received with no effect."""
        actions = tuple(filter(self.may_receive_idly, self._spec.actions))
        names = {*variables_read(actions, {function.name: function for function in self._tests.functions})}
        names.update(*(variables_written(action.body) for action in actions))
        return connect("not", self._tests.is_unchanged(names))

    # ------------------------------------------------------------------------------------------------ one message

    def is_receiver(self, action: c.Action, offers: Collection[OfferedMessage]) -> c.Expr:
        """Whether the step is one of a `receive`, at a node, to which one of these messages is offered."""
        own = (self._choose_receiver(offer) for offer in offers if offer.action == action.name)
        return connect("or", *map(self._has_values, own))

    def list_node_values(self, offer: OfferedMessage) -> Sequence[c.Expr]:
        """A constant expression for the node to which a message is offered; none outside a role."""
        return self._choose_receiver(offer).values

    def is_served(self, offer: OfferedMessage) -> c.Expr:
        """What is true infinitely often unless the message is starved. A run can take each idle step unseen."""
        tests = self._tests
        this, receiver = self._choose_message(offer), self._choose_receiver(offer)
        runs = connect(CHANGING, tests.exists(receiver, tests.is_taken))
        taken = connect(CHANGING, tests.exists(this, tests.is_taken))
        if self.may_receive_idly(this.action):
            runs = connect("or", runs, tests.exists(receiver, tests.can_stay))
            taken = connect("or", taken, tests.exists(this, tests.can_stay))
        does_not_match = connect("and", runs, connect("not", tests.exists(this, self._is_owed)))
        return connect("or", taken, does_not_match, connect("not", tests.exists(this, self._is_available)))

    def require_receipt(self, offer: OfferedMessage) -> c.Expr:
        """The message is not starved, if infinitely many steps can only be those of its `receive`."""
        tests = self._tests
        receiver = self._choose_receiver(offer)
        is_ambiguous = connect("or", *self._list_rival_steps(receiver))
        runs = connect("and", tests.exists(receiver, tests.is_taken), connect("not", is_ambiguous))
        return spell_binders(connect("implies", recurs(connect(CHANGING, runs)), recurs(self.is_served(offer))))

    def _list_rival_steps(self, receiver: ChosenSteps) -> Iterator[c.Expr]:
        """Yields the other ways to make a step of this `receive`. A run that always takes those never receives.

        In `select: receive Job(n)` with `or: await timed_out`, to ignore a job looks like the timeout.
        """
        tests = self._tests
        action = receiver.action
        assert action.step is not None
        process = action.step.process
        written = variables_written(action.body) - {process.var}
        for other in self._spec.actions:
            is_branch = (
                other.step is not None
                and other.step.process.var == process.var
                and other.step.place.name == action.step.place.name
            )
            # Nothing else moves the process, except a crash, which also spends a budget.
            moves_no_process = may_idle(action) and (other.step is None or may_idle(other))
            is_alike = moves_no_process and not written.isdisjoint(variables_written(other.body))
            if other.name != action.name and (is_branch or is_alike):
                yield tests.exists(ChosenSteps(other), tests.is_taken)
            elif is_alike and action.role:
                yield tests.exists(ChosenSteps(action), partial(self._is_taken_elsewhere, receiver))

    def _is_taken_elsewhere(self, receiver: ChosenSteps, action: c.Action) -> c.Expr:
        return connect("and", connect("not", self._has_values(receiver)), self._tests.is_taken(action))

    def _choose_message(self, offer: OfferedMessage) -> ChosenSteps:
        action = self._actions[offer.action]
        params = [c.Local(param.type, param.name) for param in action.params]
        pairs = zip(action.params, offer.arguments, strict=True)
        return ChosenSteps(action, params, [c.Lit(value_type(param.type), value) for param, value in pairs])

    def _choose_receiver(self, offer: OfferedMessage) -> ChosenSteps:
        this = self._choose_message(offer)
        known = dict(zip(this.terms, this.values, strict=True))
        node = list_node(this.action)
        return ChosenSteps(this.action, node, [rewritten(term, known.get) for term in node])

    def _has_values(self, chosen: ChosenSteps) -> c.Expr:
        return connect("and", *(connect("eq", *pair) for pair in zip(chosen.terms, chosen.values, strict=True)))

    def _is_available(self, action: c.Action) -> c.Expr:
        """Whether a queue has such a message at its head. That of a set or a bag is in the domain of the parameter."""
        guards = [part for part in action.body if isinstance(part, c.When) and part.purpose == "queued"]
        start = action.body[: action.body.index(guards[-1]) + 1] if guards else ()
        return self._tests.can_run(
            replace(action, body=tuple(part for part in start if isinstance(part, c.Let) or part in guards))
        )

    def _is_owed(self, action: c.Action) -> c.Expr:
        """Whether the message can be received now. A Byzantine node may withhold its own."""
        forged = connect("or", *self._list_tests_of_sender(action))
        return connect("and", connect("not", forged), self._tests.can_run(action))

    def _list_tests_of_sender(self, action: c.Action) -> Iterator[c.Expr]:
        sender = list_arguments(action)[-1]
        if isinstance(sender.type, t.Record):
            fields = dict(sender.type.fields)
            if "from" not in fields:
                return
            sender = c.Field(fields["from"], sender, "from")
        for var in self._spec.vars:
            if var.kind == "byzantine" and isinstance(var.type, t.Set) and var.type.item == sender.type:
                yield connect("set.in", sender, self._tests.variables[var.name])
