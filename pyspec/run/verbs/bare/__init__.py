"""`new --bare`: reduces a specification to its protocol, its guarantees, its diagrams and a few models.

A person edits the result, so each step changes the text, and keeps the layout and the comments of what remains.

1. `stripping.py` chooses the declarations, `drawings.py` the diagrams, and `models.py` the models.
2. `folding.py` puts in the values of the switches that are gone, and simplifies the conditions on them.
3. `pruning.py` removes what nothing uses any more.
4. `proof.py` puts the lemmas into a second file. `progress.py` finds the file of liveness, which is stripped too.
5. `omissions.py` says what is gone.
"""
