"""Checks suggested lemmas in the form in which a user pastes them: as text at the end of the file."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from pyspec.base.deadline import OutOfTime
from pyspec.base.diagnostics import SpecError
from pyspec.base.source import Source
from pyspec.lang import core, load
from pyspec.model.instances.instance import instantiate
from pyspec.prove import engine
from pyspec.prove.capacities import discharge_capacities
from pyspec.prove.conditions.limits import cpu_limit, cpu_time
from pyspec.prove.lemmas.spell import lemma_line
from pyspec.prove.lemmas.suggestions import GRACE, Suggestions
from pyspec.prove.realtime import confirm_proof
from pyspec.prove.suggest import Explore


def confirmed(source: Source, spec: core.Spec, found: Suggestions, options: engine.Options) -> Suggestions:
    """The suggestions whose text parses. They stay "inductive" only if the file with that text is proved."""
    lemmas = found.lemmas
    if (pasted := _load_with_lemmas(source, spec, lemmas)) is None:
        lemmas = keep_printable(source, spec, lemmas)
        pasted = _load_with_lemmas(source, spec, lemmas)
    if found.status != "inductive" or pasted is None:
        return replace(found, lemmas=lemmas, status="partial" if lemmas else "nothing")
    asked = tuple(prop for prop in pasted.properties if prop.kind not in ("refines", "law"))
    pasted = replace(pasted, properties=asked)
    prove = partial(engine.prove, options=replace(options, cti_seconds=0.0))
    proof = confirm_proof(prove(pasted), pasted, None, prove)
    # A step property without an encoding is ignored here: no lemma can prove it.
    unproved_names = [
        p.name for p in proof.properties if p.fate != "proved" and (p.kind, p.fate) != ("step", "unsupported")
    ]
    if proof.satisfiable and not unproved_names:
        later = replace(options, max_seconds=options.max_seconds - proof.seconds)
        proof = discharge_capacities(pasted, None, proof, later)
        return replace(found, lemmas=lemmas, proof=proof)
    unproved = ", ".join(unproved_names) or "whether there is an initial state"
    reason = f"still unproved with the lemmas as printed: {unproved}"
    kept = tuple(one for one in lemmas if one.name not in unproved_names)
    return replace(found, status="partial" if kept else "nothing", lemmas=kept, proof=proof, reason=reason)


def drop_doubtful(source: Source, spec: core.Spec, found: Suggestions, explore: Explore, seconds: float) -> Suggestions:
    """Keeps those lemmas of a failed search that are proved for any size, or hold in all states of all models."""
    pasted = _load_with_lemmas(source, spec, found.lemmas)
    if found.status == "inductive" or not found.lemmas or pasted is None:
        return found
    until = cpu_time() + seconds
    names = {lemma.name for lemma in found.lemmas}
    claims = tuple(prop for prop in pasted.properties if prop.name in names or prop.kind == "assume")
    alone = replace(pasted, properties=claims, refines=())
    limits = engine.Options(seconds=1.0, cti_seconds=0.0, max_seconds=seconds / 3, threads=1)
    proofs = engine.prove(alone, (), limits).properties
    certain = {prop.name for prop in proofs if prop.fate == "proved"}
    with suppress(OutOfTime, SpecError), cpu_limit(until + GRACE):
        certain |= _check_in_models(alone, names - certain, explore, until)
    kept = tuple(lemma for lemma in found.lemmas if lemma.name in certain)
    return replace(found, lemmas=kept, status="partial" if kept else "nothing")


def _check_in_models(spec: core.Spec, names: set[str], explore: Explore, until: float) -> set[str]:
    """Those of the named properties that hold in a complete search of each model."""
    for model in spec.models or (None,):
        if names:
            result = explore(instantiate(spec, model), until - cpu_time())
            names = names & {prop.name for prop in result.properties if prop.verdict == "holds"}
    return names


def keep_printable(source: Source, spec: core.Spec, lemmas: Sequence[core.Property]) -> tuple[core.Property, ...]:
    """The lemmas whose text has no error at the end of the file."""
    if _load_with_lemmas(source, spec, lemmas) is not None:
        return tuple(lemmas)
    half = len(lemmas) // 2
    if half == 0:
        return ()
    return keep_printable(source, spec, lemmas[:half]) + keep_printable(source, spec, lemmas[half:])


def _load_with_lemmas(source: Source, spec: core.Spec, lemmas: Iterable[core.Property]) -> core.Spec | None:
    """The specification with the text of these lemmas at its end; None if that has an error."""
    text = "\n".join((source.text, *(lemma_line(spec, one) for one in lemmas), ""))
    try:
        return load(Source(source.file, text))
    except SpecError:
        return None
