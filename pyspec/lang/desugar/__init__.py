"""Rewrites linked declarations into the core, which has only variables, guarded actions and properties.

Each construct is typed and replaced in one step. The fields of a role become maps, a network becomes variables, and
handlers, faults and time become actions. `enabled`, `taken` and `refines` become predicates, which are derived from the
finished actions. All passes add to one `Lowered`, which also collects their errors.

The invariant: a construct means what it is rewritten to here. All engines, the prover and the export read this result,
so comparing them cannot find a fault in this folder. `tests/random_specs/semantics.py` can.

Read in this order:

1. `elaborate.py`, `lower.py`: the order of the passes; actions, handlers and properties.
2. `initial.py`, `faults.py`, `settings.py`: initial values, networks and faults, models.
3. `completes.py`, `enabled.py`, `taken.py`, `fairness.py`, `temporal.py`: statements about actions and runs.
4. `timers.py`, `clocks.py`, `delays.py`: time.
5. `forging.py`, `forging_choice.py`, `silence.py`: Byzantine nodes.
6. `refine.py`, `abstract_steps.py`, `obligations.py`: refinement.
7. `scenarios.py`, `scenario_steps.py`: scenarios. `machines.py`: the machines of diagrams.
8. `spelling.py`: the final names of binders.
"""
