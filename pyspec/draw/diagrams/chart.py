"""The message chart of a trace, with what only evaluating the specification again shows: the messages that guards read,
and the variables in which initial states differ."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise

from pyspec.draw.analysis.readings import reads_of
from pyspec.draw.analysis.witnesses import Read, Witnesses
from pyspec.draw.diagrams.captions import describe_model
from pyspec.lang import core
from pyspec.model.data.state import State
from pyspec.model.instances.instance import Instance
from pyspec.model.interpreter.machine import Machine
from pyspec.model.traces.charts.builder import ChartBuilder, byzantine_nodes
from pyspec.model.traces.charts.chart import Arrow, Chart, Lane, Row
from pyspec.model.traces.charts.fields import Fields
from pyspec.model.traces.charts.flights import Flights, Message, of_case, of_record
from pyspec.model.traces.trace import Step, Trace

__all__ = ["Arrow", "Chart", "Lane", "Row", "chart"]


def chart(trace: Trace, name: str, title: str, fields: Fields | None = None) -> Chart:
    """The chart of a trace, which must have an instance."""
    assert trace.instance is not None
    flights = _ReadingFlights(trace.instance.spec)
    if byzantine_nodes(trace.instance.spec, trace.steps[0].state):
        flights.prefer_needed(trace.steps)
    first = _list_telling_variables(trace, trace.instance)
    found = ChartBuilder(trace, fields or Fields(), flights).chart(name, title, first, trace.explanation())
    if trace.instance.overridden or any(f"flaw {flaw}" not in title for flaw in trace.instance.flaws):
        return replace(found, notes=(*found.notes, f"A run of {describe_model(trace.instance)}."))
    return found


def _list_telling_variables(trace: Trace, instance: Instance) -> list[str]:
    """Every variable if the first state is not initial or is the whole trace; else those in which initial states
    differ."""
    state = trace.steps[0].state
    if state is None:
        return []
    firsts = [one.values() for one in Machine(instance, only=()).initial()]
    values = state.values()
    alone = values not in firsts or len(trace.steps) == 1
    return [name for name in values if alone or any(one[name] != values[name] for one in firsts)]


class _ReadingFlights(Flights):
    """Also tracks the messages that a step reads without receiving them."""

    def __init__(self, spec: core.Spec) -> None:
        super().__init__(spec)
        self._spec = spec
        self._witnesses = Witnesses(spec)

    def prefer_needed(self, steps: Sequence[Step]) -> None:
        """Notes the forged messages that some step cannot do without. A step that accepts any of several then shows
        one of these, so that a Byzantine node sends no more than it must."""
        for last, step in pairwise(steps):
            action = next((one for one in self._spec.actions if one.name == step.action), None)
            if action is not None and action.kind != "fault" and last.state is not None:
                found = self._find(action, step, last.state)
                self._witnesses.preferred |= {read.message for read in found if read.forged and read.needed}

    def reads(self, action: core.Action, step: Step, before: State) -> list[Message]:
        found = self._find(action, step, before)
        self._witnesses.preferred |= {read.message for read in found if read.forged}
        return [of_case(r.var, r.ends, r.message) if r.ends else of_record(r.var, r.message) for r in found]

    def _find(self, action: core.Action, step: Step, before: State) -> tuple[Read, ...]:
        if step.state is None:
            return ()
        return reads_of(self._spec, self._witnesses, action, dict(step.args), before.values(), step.state.values())
