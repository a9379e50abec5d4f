"""The persistent map: that of `immutables` where it is installed, else a slower one in Python.

`immutables` has no wheels after Python 3.13, so pyspec does not require it. Because it is always preferred, a
user's core that imports it holds the same class as the runtime.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pyspec.base.hash_trie import Map
else:
    try:
        from immutables import Map
    except ImportError:
        from pyspec.base.hash_trie import Map

__all__ = ["Map"]
