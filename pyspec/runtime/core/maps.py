"""The persistent map for the state of a core. Cores import only `pyspec.runtime`."""

from pyspec.base.maps import Map

__all__ = ["Map"]
