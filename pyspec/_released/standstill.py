"""What the generator of 0.5.0 needs to write the C text by which its saved searches are known."""

from __future__ import annotations

from pyspec.lang import core
from pyspec.lang.core.walk import variables_written


def list_repeatable(spec: core.Spec) -> set[str]:
    """The actions that only hide a deadlock where they change nothing: handlers, and those that send."""
    if not any(prop.kind == "deadlock_free" for prop in spec.properties):
        return set()
    networks = {message.var for message in spec.messages}
    return {
        action.name for action in spec.actions if action.kind == "handler" or variables_written(action.body) & networks
    }
