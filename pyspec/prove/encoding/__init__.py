"""Encodes types, expressions and actions as z3 terms.

The rule that makes a proof sound: every real state, at every size, gives the symbols an interpretation in which the
axioms and side facts are true and each defined expression has its real value. The encoding may admit other
interpretations too. That can lose a proof, but cannot make a false one. So leaving a fact out is always safe, and
adding one needs an argument.

The encoder is `e` and its universe `u` throughout. Start with values.py, then universe.py and encode.py.
"""
