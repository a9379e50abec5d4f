"""Commands for which a specification has no step. A core is a function, so they are tried aside, after a client's."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from impl.runtime.core.effects import Command, Failure, Persist, Reply, Request
from impl.runtime.core.protocol import Protocol
from refinement.harness.mapping import Step

NO_AMOUNTS = (b"x", b"%d" % (1 << 63), b"%d" % -(1 << 64))
"""No counter takes these."""
HUGE = b"%d" % (3 << 60)
"""A counter takes this once."""


def tried(protocol: Protocol, step: Step, commands: Iterable[Command]) -> Iterator[tuple[Command, Step, Reply]]:
    """Each command with the step that it would be, and its answer."""
    if isinstance(step.event, Request):
        for command in commands:
            event = replace(step.event, commands=(command,), reads=command[0] in protocol.reads)
            made = Step(step.node, event, step.after, *protocol.step(step.after, event))
            yield command, made, next(effect for effect in made.effects if isinstance(effect, Reply))


def not_refused(protocol: Protocol, step: Step, commands: Iterable[Command]) -> Iterator[str]:
    """Those that do not get an error, or change something."""
    for command, made, reply in tried(protocol, step, commands):
        if not isinstance(reply.results[0], Failure) or any(isinstance(one, Persist) for one in made.effects):
            yield f"after this step {step.node} would carry out {command}, and answer {reply.results[0]}"
