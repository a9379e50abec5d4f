"""Runs with one real node, in which the specification plays the others.

`stage.py` has the steps of the specification. `world.py` takes them for the played nodes, as `director.py` chooses, and
`lies.py` makes up what Byzantine ones send. `wire.py` carries messages to and from the program, and `alone.py` judges
it. `cast.py` joins these to a run.
"""
