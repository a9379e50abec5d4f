"""Reduces a liveness property with a rank to invariants and step properties.

`clauses` types the rank, `orders` compares its values, `givens` reads the fairness and the temporal assumptions,
`helpful` says when fairness forces a step, `finiteness` names what must be finite,
`additions` tells an imported protocol from its proof file, and `rule` states the obligations.
"""
