"""Says what to write when a Byzantine node has too many signed messages to try every certificate of them."""

from __future__ import annotations

from pyspec.base.source import Span
from pyspec.lang import core
from pyspec.lang.core import types as ty
from pyspec.lang.core.type_walk import messages_in
from pyspec.lang.core.walk import descendants
from pyspec.lang.desugar.certificates import find_subsets
from pyspec.lang.queries.forging_notes import explain_unfiltered
from pyspec.model.data.operators import MAX_SUBSETS_OF


def advise_on_certificate(spec: core.Spec, span: Span) -> str | None:
    """The hint for too many subsets at a place; None unless they are the values of a field of a forged message."""
    for certificate in spec.unfiltered:
        if certificate.read == span and certificate.reason != "unguarded":
            return "; ".join(explain_unfiltered(spec, certificate))
    for owner in (*spec.actions, *spec.functions, *spec.properties):
        for node in descendants(owner):
            if isinstance(node, core.SetComp) and node.span == span and node.is_forged:
                is_fault = isinstance(owner, core.Action) and owner.kind == "fault"
                if hint := _advise(node, is_fault):
                    return hint
    return None


def _advise(forged: core.SetComp, is_fault: bool) -> str | None:
    if not isinstance(forged.body, core.RecordExpr) or not isinstance(message := forged.body.type, ty.Record):
        return None
    domains = {gen.var: gen.domain for gen in forged.gens}
    paths = []
    votes = []
    for path, local in _list_fields(forged.body, ""):
        for node in descendants(domains.get(local, ())):
            if isinstance(node, core.Op) and node.op == "set.subsets" and messages_in(node.type):
                votes.append(messages_in(node.type)[0])
                if find_subsets(domains[local]) is node and not is_fault:
                    paths.append(path)
    if not votes:
        return None
    problem = f"a Byzantine node can put any set of the {votes[0]} messages that it has into a {message.name}. "
    signers = (
        f"only the set of their senders, and let the reader test "
        f"`all n in signers: {votes[0]}(..., from = n) in network`"
    )
    if not paths:
        return f"{problem}Send {signers}"
    guards = " and ".join(f"`when all m in {path}: CONDITION`" for path in paths)
    return (
        f"{problem}Begin its handler with {guards}, where at most {MAX_SUBSETS_OF} pass the condition, "
        f"such as those for one value and round. Or send {signers}"
    )


def _list_fields(record: core.RecordExpr, prefix: str) -> list[tuple[str, str]]:
    """The path of each field that a generator chooses, and the name of that generator."""
    assert isinstance(record.type, ty.Record)
    fields = []
    for (name, _), value in zip(record.type.fields, record.fields, strict=True):
        if isinstance(value, core.Local):
            fields.append((prefix + name, value.name))
        elif isinstance(value, core.RecordExpr):
            fields += _list_fields(value, f"{prefix}{name}.")
    return fields
