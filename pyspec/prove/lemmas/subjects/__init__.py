"""Proposes the simplest conjectures that exclude a counterexample to induction.

A conjecture's variables are *subjects*: a node, a sent message, a stored record, a position in a log. So "no grant is
on its way to a client that has acknowledged" has two variables and one literal, however many fields the messages have.
`terms` lists what can be said about subjects, and `atoms` relates those terms, also by the file's own `predicates`.
`clauses` and `majorities` combine atoms, and `knowledge` tries their combinations in the order of their cost.
"""
