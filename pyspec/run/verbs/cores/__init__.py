"""The commands that check a protocol core through its mapping: all of `pyspec refine` but `test` and `maelstrom`."""
