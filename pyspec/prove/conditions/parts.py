"""Conjuncts of properties, obligations about them, and the labels of hypotheses."""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass

from pyspec.base.source import NOWHERE, Span
from pyspec.lang import core
from pyspec.prove.encoding.logic import Truth

#: Kinds of properties that induction proves, and that are assumed in the state before a step.
INDUCTIVE = ("invariant", "lemma")
#: The label of the hypothesis that an action takes a step.
STEP = "the step"
#: The label of the hypothesis that the step meets no evaluation error, as if it were one more conjunct.
EVALUATION = ""
#: The label of what is known of the things that a conjunct names.
NAMED = "what the conjunct names"
#: How the label of a hypothesis begins that the report lists as assumed; the rest of the label says what.
ASSUMED = "assumed that "
#: Hypotheses, each with its label.
Given = list[tuple[str, Truth]]
#: Kinds of properties about steps, proved from the inductive ones.
STEPS = ("step", "refines")


@dataclass(frozen=True)
class Part:
    """One conjunct of a property: proved on its own. `number` counts from 1, 0 if it is all of the property."""

    prop: core.Property
    number: int
    body: core.Expr

    @property
    def label(self) -> str:
        """`name`, or `name.2` for the second conjunct."""
        return f"{self.prop.name}.{self.number}" if self.number else self.prop.name

    @property
    def span(self) -> Span:
        """Where it stands."""
        return self.body.span if self.body.span != NOWHERE else self.prop.span


@dataclass(frozen=True)
class Obligation:
    """A goal that must follow from hypotheses (named), for every state, parameter and size.

    `kind`: "initial" (the initial states satisfy `part`), "step" (`action` keeps it), "implied" (it follows from the
    other conjuncts), "defined" (the action, the property or the `subject` evaluates without an error), "law".
    """

    kind: str
    action: str | None
    part: Part | None
    hypotheses: tuple[tuple[str, Truth], ...]
    goal: Truth
    span: Span = NOWHERE
    subject: str = ""

    @property
    def name(self) -> str:
        """Unique within a proof."""
        what = self.part.label if self.part else "evaluation"
        if self.kind == "defined":
            after = f" after {self.action}" if self.part and self.action else ""
            return f"{self.subject or (what if self.part else self.action)} is defined{after}"
        if self.kind in _WITHOUT_A_STEP:
            return f"{what} {_WITHOUT_A_STEP[self.kind]}"
        return f"{what} initially" if self.action is None else f"{what} after {self.action}"


#: How obligations that are about one state are called.
_WITHOUT_A_STEP = {"implied": "from the others", "follows": "from the lemmas", "law": "for all values"}


def conjuncts(expr: core.Expr) -> list[core.Expr]:
    """A condition as a conjunction, also of what stands below `all`, `implies` and `let`."""
    if isinstance(expr, core.Op) and expr.op == "and":
        return [one for part in expr.args for one in conjuncts(part)]
    if isinstance(expr, core.Quant) and expr.kind == "all":
        return [dataclasses.replace(expr, body=one) for one in conjuncts(expr.body)]
    if isinstance(expr, core.LetExpr):
        return [dataclasses.replace(expr, body=one) for one in conjuncts(expr.body)]
    if isinstance(expr, core.Op) and expr.op == "implies":
        return [dataclasses.replace(expr, args=(expr.args[0], one)) for one in conjuncts(expr.args[1])]
    return [expr]


def parts_of(prop: core.Property) -> list[Part]:
    """The conjuncts of a property."""
    bodies = conjuncts(prop.body)
    return [Part(prop, number if len(bodies) > 1 else 0, body) for number, body in enumerate(bodies, 1)]
