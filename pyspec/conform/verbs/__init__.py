"""The functions of `pyspec.run` that validate logs."""
