"""Decides whether some run fits the lines of a scenario.

The specification and the scenario are combined into another specification, with a goal for each line. So an ordinary
search decides the scenario, with either engine.

The invariant: every run that fits is a run of that product. A shortcut may find a run, but only a search of the whole
product shows that there is none.

Read in this order:

1. `lang/desugar/scenario_product.py`: the product.
2. `scenarios.py`: its searches, and the verdict.
3. `scenario_vacuity.py`, `scenario_reasons.py`: why no run fits.
"""
