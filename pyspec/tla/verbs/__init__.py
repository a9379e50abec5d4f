"""The functions of `pyspec.run` for TLA+, and what the other functions do with a TLA+ module."""
