"""Tests of `pyspec observe zookeeper`."""
