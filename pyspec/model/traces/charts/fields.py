"""Resolves the names that a user chose with `--fields`: variables, fields of roles, and fields of messages."""

from __future__ import annotations

import difflib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from pyspec.base.diagnostics import error
from pyspec.lang import core
from pyspec.model.data.values import Rec, show


@dataclass(frozen=True)
class Fields:
    """The variables to show (None: the usual ones), and the fields of each message type that was named."""

    variables: frozenset[str] | None = None
    messages: Mapping[str, frozenset[str]] = field(default_factory=dict)

    def shows(self, var: core.Var, usually: bool = True) -> bool:
        """Whether a variable is shown."""
        return usually if self.variables is None else var.name in self.variables

    def label(self, message: Rec | None, usual: str) -> str:
        """The text of a message, with its chosen fields."""
        if message is None or message._name not in self.messages:
            return usual
        chosen = (name for name in message._names if name in self.messages[message._name])
        inner = ", ".join(f"{name}={show(message[name])}" for name in chosen)
        return f"{message._name}({inner})" if inner else message._name


def fields_of(spec: core.Spec, names: str | Iterable[str] | None) -> Fields:
    """Resolves names, given as a list or separated by commas. Raises SpecError for an unknown one."""
    if names is None:
        return Fields()
    variables: dict[str, set[str]] = {}
    for var in spec.vars:
        if var.kind in ("var", "field"):
            for name in (var.name, var.name.rpartition(".")[2]):
                variables.setdefault(name, set()).add(var.name)
    payloads = {info.type.name: (info.type.name, "") for info in spec.messages}
    for info in spec.messages:
        own = (name for name, _ in info.type.fields if name not in ("from", "to"))
        payloads |= {f"{info.type.name}.{name}": (info.type.name, name) for name in own}
    shown: set[str] = set()
    messages: dict[str, frozenset[str]] = {}
    for name in filter(None, map(str.strip, names.split(",") if isinstance(names, str) else names)):
        if name in variables:
            shown |= variables[name]
        elif name in payloads:
            message, part = payloads[name]
            messages[message] = messages.get(message, frozenset()) | {part}
        else:
            close = difflib.get_close_matches(name, [*variables, *payloads], 1)
            known = ", ".join(one for one in variables if "." not in one) or "none"
            hint = f"did you mean {close[0]}?" if close else f"its variables: {known}"
            raise error("E0809", f"{spec.name} has no variable or message field {name}", hint=hint)
    return Fields(frozenset(shown), messages)
