"""The base mapping for protocols on `impl.shared.tentative`, whose clients can see uncommitted entries."""

from collections.abc import Iterator
from typing import Any

from impl.shared import sessions
from impl.shared.machine import StateMachine
from impl.shared.tentative import State
from pyspec.refine.mapping import Step
from pyspec.refine.specification.cursor import SpecCursor
from pyspec.runtime.core.effects import Command, Request
from refinement.shared import redis_model
from refinement.shared.gateway import replies
from refinement.shared.ordered import OrderedMapping


class TentativeMapping(OrderedMapping):
    """A subclass also defines what a read sees and when a write may be acknowledged."""

    machine: StateMachine
    symmetric = False

    def direct(self, event: Request) -> tuple[Command, ...]:
        """The commands of a request that the node executes locally."""
        return event.commands

    def visible(self, spec: SpecCursor, step: Step, event: Request) -> int:
        """How many entries a read sees."""
        raise NotImplementedError

    def acknowledged(self, spec: SpecCursor, step: Step, asked: Step) -> Iterator[str]:
        """Checks that the write logged in the step `asked` may be acknowledged in `step`."""
        raise NotImplementedError

    def expected(self, s: State, end: int, commands: tuple[Command, ...]) -> Any:
        """The reference model's answers after the first `end` entries of a node's log."""
        replica = s.copy.replica
        for place in range(s.executed + 1, end + 1):
            replica = sessions.apply(self.machine, replica, s.tail[place], s.options.most_sessions)[0]
        model = redis_model.model_of(self.keys(replica.value), replica.time)
        return tuple(redis_model.execute(model, command, replica.time) for command in commands)

    def restorable(self, step: Step) -> Iterator[str]:
        """Checks that a snapshot could restore each new value of the machine, without waiting for one to be taken."""
        for new, old in ((step.after.written, step.before.written), (step.after.replica, step.before.replica)):
            if new is None or new is old:
                continue
            if self.machine.load(b"".join(self.machine.dump(new.value, False))) != new.value:
                yield f"a snapshot of {step.node} after {new.applied} entries would not restore its state"

    def check_invariants(self, spec: SpecCursor, step: Step) -> Iterator[str]:
        """Checks rollbacks, and that answers match the node's log and are not sent too early."""
        yield from super().check_invariants(spec, step)
        s = step.after
        yield from self.restorable(step) if step.before else ()
        for kept in filter(None, (s.written, s.shown)) if step.before else ():
            was = step.before.tail.get(kept.applied)
            if was and kept.applied > s.executed and s.tail.get(kept.applied) != was:
                yield f"{step.node} has undone entry {kept.applied}, and keeps the machine that it has led to"
        if s.copy.log and s.executed - min(s.copy.log) >= len(s.copy.log):
            yield f"{step.node} has executed {s.executed} entries, and keeps {sorted(s.copy.log)} for others: a gap"
        for place in s.owed if step.before else ():
            if place > s.executed and place in step.before.tail and s.tail.get(place) != step.before.tail[place]:
                yield f"{step.node} has undone entry {place}, and its client still waits for the answer to it"
        if isinstance(step.event, Request):
            spec.facts = spec.facts.set(("asked", step.node, step.event.ticket), step)
        for reply in replies(step):
            asked = spec.facts["asked", step.node, reply.ticket]
            commands = self.direct(asked.event)
            logged = asked.after.end > asked.before.end
            if not commands:
                continue
            refused = redis_model.unserved(reply.results[0])
            if all(command[0] in self.machine.reads for command in commands) and (logged or refused):
                yield f"{step.node} does not answer {commands} from what it has"
            if not (refused or logged) and any(command[0] in self.machine.writes for command in commands):
                yield f"{step.node} answers {commands}, which it has not put into its log"
            if refused:
                if logged and not reply.results[0].text.startswith("UNKNOWN "):
                    yield f"{step.node} says {reply.results} to {commands}, which is in its log"
                continue
            end = asked.before.end if logged else self.visible(spec, step, asked.event)
            if not redis_model.fits(reply.results, wanted := self.expected(asked.before, end, commands)):
                yield f"{step.node} answers {reply.results} to {commands}, not {redis_model.shown(wanted)}"
            if logged:
                yield from self.acknowledged(spec, step, asked)
