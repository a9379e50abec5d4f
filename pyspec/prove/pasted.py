"""Checks suggested lemmas in the form in which a user pastes them: as text at the end of the file."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from pyspec.base.diagnostics import SpecError
from pyspec.base.source import Source
from pyspec.lang import core, load
from pyspec.prove import engine
from pyspec.prove.capacities import discharge_capacities
from pyspec.prove.lemmas.spell import lemma_line
from pyspec.prove.realtime import confirm_proof
from pyspec.prove.suggest import Suggestions


def confirmed(source: Source, spec: core.Spec, found: Suggestions, options: engine.Options) -> Suggestions:
    """The suggestions whose text parses. They stay "inductive" only if the file with that text is proved."""
    lemmas = found.lemmas
    if (pasted := _load_with_lemmas(source, spec, lemmas)) is None:
        lemmas = tuple(one for one in lemmas if _load_with_lemmas(source, spec, [one]) is not None)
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


def _load_with_lemmas(source: Source, spec: core.Spec, lemmas: Iterable[core.Property]) -> core.Spec | None:
    """The specification with the text of these lemmas at its end; None if that has an error."""
    text = "\n".join((source.text, *(lemma_line(spec, one) for one in lemmas), ""))
    try:
        return load(Source(source.file, text))
    except SpecError:
        return None
