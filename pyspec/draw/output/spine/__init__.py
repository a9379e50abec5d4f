"""The layout of state machines, which needs no Graphviz.

The states stand in one line, the *spine*, each in its own *row*. An arrow between neighbours is straight. Any other
leaves the spine on a *stub*, follows a *trunk* parallel to the spine, and returns on another stub. Arrows into one
state can share a trunk. A *side state* stands beside a row, and its trunks end in it.

`plan` says what is next to what, `text` wraps the words, `geometry` turns both into coordinates, `search` compares
the results, and `drawing` paints the best.
"""
