"""The static analysis for partial-order reduction: which steps commute. runtime/stubborn.h uses the result.

Every approximation here goes one way. What is not known counts as a larger place or a stronger mode, so more
transitions depend on each other, and the search takes more of them. Errors count as effects: a step must not be put off
or moved if that could hide its failure.
"""
