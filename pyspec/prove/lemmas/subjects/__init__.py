"""The vocabulary of the search with templates for protocols with roles and messages.

A lemma's variables are *subjects*: a node, a sent message, a stored record, a position in a queue. So "no grant is on
its way to a client that has acknowledged" has two variables and one literal, however many fields the messages have.
`terms` lists what can be said about subjects, `atoms` relates those terms, also by the file's own `predicates`,
`evaluation` computes the atoms in states, and `knowledge` chooses the lemmas that exclude a counterexample.
"""
