"""The functions of `pyspec.run` that check programs, and what the pytest plugin needs for them."""
