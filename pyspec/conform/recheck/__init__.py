"""Rechecks an accepted log of events. `proposals` asks the search for its steps; `events` and `order` judge them.

The last two import nothing of the search, its order of lines, or its stepper.
"""
