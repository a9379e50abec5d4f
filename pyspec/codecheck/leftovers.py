"""Names the variables in which the user's modules carry something from one run to the next, such as a table of results.

Comparing the lines of two later runs does not find these: by then both meet the table filled.
"""

from __future__ import annotations

import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Mapping
from types import ModuleType

from pyspec.base.user_modules import is_user_code

_CONTAINERS = (dict, list, set, deque, defaultdict, OrderedDict, Counter)


def measure_variables() -> dict[str, int | None]:
    """Returns the size of each container that the user's modules and classes hold, and each None and flag."""
    sizes: dict[str, int | None] = {}
    for name, module in list(sys.modules.items()):
        file = vars(module).get("__file__") if type(module) is ModuleType else None
        if isinstance(file, str) and is_user_code(file):
            sizes |= _measure_members(name, module)
            for value in vars(module).values():
                if issubclass(type(value), type) and vars(value).get("__module__") == name:
                    sizes |= _measure_members(f"{name}.{value.__name__}", value)
    return sizes


def _measure_members(prefix: str, holder: object) -> dict[str, int | None]:
    return {
        f"{prefix}.{name}": len(value) if type(value) in _CONTAINERS else value
        for name, value in vars(holder).items()
        if (value is None or type(value) in (bool, *_CONTAINERS)) and not str(name).startswith("__")
    }


def find_changed_variables(earlier: Mapping[str, int | None]) -> list[str]:
    """Returns the variables that differ from an earlier measurement."""
    now = measure_variables()
    return [name for name, size in earlier.items() if name not in now or now[name] != size]
