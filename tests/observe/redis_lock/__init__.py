"""Tests of `pyspec observe redis-lock`."""
