"""Where a mapping was written: its specification may be beside it, and its core may be a user's."""

from __future__ import annotations

import sys
from pathlib import Path

from pyspec.base import implementations
from pyspec.refine.specification.abstract import SPECS


def declaring(cls: type, attribute: str) -> type:
    """The class that gave a mapping an attribute. The variants that campaigns derive from it do not count."""
    written = [one for one in cls.__mro__ if not one.__module__.startswith("pyspec.refine.")] or [cls]
    return next((one for one in written if attribute in vars(one)), written[0])


def is_bundled(cls: type) -> bool:
    """Whether the protocol of a mapping was chosen by one of the mappings that come with pyspec."""
    return implementations.is_bundled(sys.modules.get(declaring(cls, "protocol").__module__))


def spec_path(cls: type, spec: str) -> Path:
    """The file `spec` beside the module that names it; if there is none, the library's file of that name."""
    file = getattr(sys.modules.get(declaring(cls, "spec").__module__), "__file__", None)
    beside = Path(file).parent / spec if file else Path(spec)
    return SPECS / spec if not beside.exists() and (SPECS / spec).exists() else beside
