"""One module for each function of `pyspec.run`."""
