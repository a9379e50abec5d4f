"""Reads lemmas off the text of a protocol.

`events` runs each action symbolically, and notes what holds when it sends a message or sets a field. `guesses` claims
that each such fact holds for as long as the message or the value is there, and `owners` that what is handed over has
one owner. `sifting` drops the guesses that a sampled state violates, and the rest go to the pool.
So a guess may be wrong: the symbolic run ignores aliasing, for example.
`outlines` guesses what holds at each place of a process.
"""
