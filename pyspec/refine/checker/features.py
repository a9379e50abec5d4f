"""Coverage features: a protocol-independent classification of steps. Campaigns prefer features seldom seen."""

from dataclasses import fields, is_dataclass
from functools import cache
from typing import Any, cast

from pyspec.refine.mapping import Step


def coverage_feature(step: Step) -> tuple[Any, ...]:
    """The event type, how its numbers compare with state fields of the same name, changed fields, effect types."""
    came = getattr(step.event, "message", step.event)
    before = vars(step.before or step.after)
    kind = cast(Any, type(came))
    state = cast(Any, type(step.after))
    numbers = [(getattr(came, name), before[name]) for name in _shared(kind, state)]
    order = tuple([(theirs > ours) - (theirs < ours) for theirs, ours in numbers if _ordered(theirs, ours)])
    after = vars(step.after)
    changed = tuple([name for name in _compared(state) if after[name] is not before[name]])
    return kind, order, changed, frozenset([type(getattr(one, "message", one)) for one in step.effects])


def _ordered(one: Any, other: Any) -> bool:
    """Whether both values are integers, or comparable tuples such as ballots and timestamps."""
    if type(one) is type(other) is tuple:
        return bool(one and other) and all(type(a) is type(b) in (int, str) for a, b in zip(one, other, strict=False))
    return type(one) is type(other) is int


@cache
def _compared(kind: Any) -> tuple[str, ...]:
    return tuple([one.name for one in fields(kind) if one.compare]) if is_dataclass(kind) else ()


@cache
def _shared(message: Any, state: Any) -> tuple[str, ...]:
    return tuple([name for name in _compared(message) if name in _compared(state)])
