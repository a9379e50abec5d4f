"""Edits of a specification that may change its behaviour, or that change what it claims or assumes."""

from __future__ import annotations

import re
from dataclasses import replace
from random import Random

from tests.metamorphic.questions import NotCompared
from tests.metamorphic.subjects import ANCHOR, Claim, Subject

#: A pattern and its replacement. None of them changes a declaration of a variable.
_EDITS = (
    (r"(?m)^( +)(?:when|send|reply) .*[^:\n]$", r"\1pass"),
    (r"(?m)^( +)send .*$", r"\1pass"),
    (r"(?m)^( +[\w.\[\]]+ = )true$", r"\1false"),
    (r"(?m)^( +[\w.\[\]]+ = )1$", r"\g<1>2"),
    (r"(?m)^( +[\w.\[\]]+ = )2$", r"\g<1>1"),
    (r"\[k \|-> [12]\]", "[k |-> 3]"),
    (r"n < Top", "n < 1"),
    (r"(?m)^(CONSTANT Max = )\d", r"\g<1>1"),
)


def mutate_text(text: str, random: Random) -> str:
    """Changes one guard, assignment or `send`, if there is one."""
    places = [(place, new) for pattern, new in _EDITS for place in re.finditer(pattern, text)]
    if not places:
        return text
    place, new = random.choice(places)
    return text[: place.start()] + place.expand(new) + text[place.end() :]


def mutate_behaviour(subject: Subject, random: Random) -> Subject:
    """Changes one action. Whether its runs differ is for the caller to find out."""
    text = mutate_text("\n\0".join(subject.declarations), random)
    return replace(subject, declarations=tuple(text.split("\n\0")))


def weaken_claim(subject: Subject, random: Random) -> Subject:
    """Weakens a property, directly or through a function, or adds an assumption, or removes a fairness condition."""
    mutants = [replace(subject, declarations=(*subject.declarations, f"assume wish: eventually {subject.atoms[0]}"))]
    for position, text in enumerate(subject.declarations):
        if re.match(r"(strongly )?fair action", text):
            unfair = text[text.index("action") :]
            declarations = (*subject.declarations[:position], unfair, *subject.declarations[position + 1 :])
            mutants.append(replace(subject, declarations=declarations))
    for claim in subject.claims:
        if claim.text.startswith("invariant") and claim.name != ANCHOR:
            head, _, formula = claim.text.partition(": ")
            weaker = Claim(claim.name, f"{head}: ({formula}) or excuse()")
            claims = tuple(weaker if other is claim else other for other in subject.claims)
            excuse = f"def excuse(): {random.choice(subject.atoms)}"
            mutants.append(replace(subject, claims=claims, declarations=(*subject.declarations, excuse)))
    return random.choice(mutants)


def loosen_constants(subject: Subject) -> Subject:
    """Removes what the specification assumes about its constants."""
    loose = replace(subject, declarations=tuple(text for text in subject.declarations if not text.startswith("assume")))
    for pattern, text in subject.loosenings:
        loose = loose.substitute(pattern, text)
    if loose == subject:
        raise NotCompared("nothing is assumed")
    return loose
