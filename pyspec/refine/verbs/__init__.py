"""The functions of `pyspec.run` that check a protocol core through its mapping."""
