"""Says which verdicts rest on the rule that every message which a Byzantine node can forge counts as sent."""

from __future__ import annotations

from collections.abc import Iterable

from pyspec.lang import core as c


def forging_assumptions(properties: Iterable[c.Property]) -> list[str]:
    """A sentence for each message type whose forged messages may be what makes one of these properties true."""
    users: dict[str, dict[str, None]] = {}
    for prop in properties:
        for message in prop.counted_as_sent:
            users.setdefault(message, {})[prop.name] = None
    return [f"every forged {message} message counts as sent, in {', '.join(names)}" for message, names in users.items()]
