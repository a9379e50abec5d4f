"""The commands that check a protocol core through its mapping: all of `pyspec refine` but `test` and `maelstrom`."""

from pyspec.base.system import require_posix

require_posix("testing a protocol core")
