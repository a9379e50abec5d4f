"""Says which verdicts rest on the rule that every message which a Byzantine node can forge counts as sent."""

from __future__ import annotations

from collections.abc import Iterable

from pyspec.lang import core as c


def forging_assumptions(spec: c.Spec, properties: Iterable[c.Property]) -> list[str]:
    """A sentence for each message type that may make one of these properties true, and one for evaluation errors."""
    users: dict[str, dict[str, None]] = {}
    for prop in properties:
        for message in prop.counted_as_sent:
            users.setdefault(message, {})[prop.name] = None
    lines = [f"every forged {kind} message counts as sent, in {', '.join(names)}" for kind, names in users.items()]
    if skipping := [message.type.name for message in spec.messages if message.assumed_in_bounds]:
        lines.append(f"values stay within their types in conditions that a forged {' or '.join(skipping)} cuts short")
    return lines
