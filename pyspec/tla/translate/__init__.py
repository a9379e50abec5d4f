"""Translates TLA+ modules and a TLC configuration to the text of a specification, which the usual engines check.

TLA+ has no types, so the translator infers which kinds of values flow into each place, and chooses a type of our
language that holds them all. It reads an action from left to right, as TLC does. Ranges and capacities are filled in
last, so that `tla/loading.py` can widen them without translating again.

The invariant: within its bounds the translation has TLC's states and steps, and exceeding a bound is an error, never a
lost step. What it cannot express is refused, or listed as an omission. A place where only TLC may stop with an error
is listed as a doubt.

Read in this order:

1. `translator.py`, `result.py`: the steps, and what they return.
2. `scopes.py`, `terms.py`, `resolve.py`: from names to terms.
3. `behaviour.py`, `initial.py`, `steps.py`: initial states, actions and properties.
4. `shapes.py`, `infer.py`, `reps.py`, `represent.py`: types and their representations.
5. `writer.py`, the `*_rules.py`, `statements.py`, `specification.py`, `document.py`: the text.
6. `laziness.py`, `doubts.py`, `dropped.py`, `comparisons.py`, `arithmetic.py`: where TLC evaluates differently.
7. `parameters.py`, `refined.py`: translations for proofs.
"""
