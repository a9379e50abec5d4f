"""Tests of `pyspec observe mongodb`."""
