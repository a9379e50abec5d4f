"""Tests of `pyspec observe etcd`."""
