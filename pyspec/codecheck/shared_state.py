"""Notices that several nodes change one variable of a module that the test file imports. Real processes could not."""

from __future__ import annotations

import sys
from collections import defaultdict, deque
from collections.abc import Iterator
from itertools import islice
from types import FunctionType, ModuleType
from typing import Any

from pyspec.base.user_modules import is_user_code
from pyspec.codecheck.adapter import METHODS
from pyspec.codecheck.tracing import read_attributes
from pyspec.codecheck.views import ATOMS

DEPTH = 3  # an object, its table, and a list in that
MOST_ITEMS = 20  # of a container, beyond which only its size is compared


class SharedVariables:
    """Compares the variables after each step. Those of the test's own files are left out: they record the run."""

    def __init__(self, cls: type) -> None:
        self._holders = dict(_list_holders(cls))
        self._values = self._summarize_all()
        self._writers: dict[str, set[str]] = defaultdict(set)

    @property
    def contested(self) -> set[str]:
        """The variables that more than one node has changed."""
        return {name for name, nodes in self._writers.items() if len(nodes) > 1}

    def note_step(self, node: str) -> None:
        """Attributes all changes since the last call to a node."""
        earlier, self._values = self._values, self._summarize_all()
        for name, value in self._values.items():
            if value != earlier.get(name):
                self._writers[name].add(node)

    def _summarize_all(self) -> dict[str, object]:
        return {
            f"{prefix}.{name}": _summarize(value, DEPTH)
            for prefix, holder in self._holders.items()
            for name, value in vars(holder).items()
            if type(value) is not FunctionType and not name.startswith("__")
        }


def _list_holders(cls: type) -> Iterator[tuple[str, object]]:
    """Yields the user's modules that the adapter's files import, directly or not, and their classes."""
    parts = (*cls.__mro__, *(getattr(cls, name, None) for name in METHODS))
    of_test = {module for module in map(_find_user_module, parts) if module is not None}
    seen = set(of_test)
    pending = list(of_test)
    while pending:
        module = pending.pop()
        for value in list(vars(module).values()):
            home = _find_user_module(value)
            if home is not None and home not in seen:
                seen.add(home)
                pending.append(home)
                yield home.__name__, home
            if home is module and module not in of_test and issubclass(type(value), type):
                yield f"{module.__name__}.{value.__name__}", value


def _find_user_module(value: Any) -> ModuleType | None:
    """Returns the module that is or defines a value, if it is the user's. Of a proxy, `isinstance` would run code."""
    module = value
    if type(value) is not ModuleType:
        definition = value if issubclass(type(value), type | FunctionType) else type(value)
        module = sys.modules.get(str(definition.__module__))
    file = vars(module).get("__file__") if type(module) is ModuleType else None
    return module if isinstance(file, str) and is_user_code(file) else None


def _summarize(value: Any, depth: int) -> object:
    kind = type(value)
    if kind in ATOMS:
        return (value,)  # in a tuple, NaN equals itself
    if depth and issubclass(kind, dict):
        return dict.__len__(value), [_summarize(item, depth - 1) for item in islice(dict.values(value), MOST_ITEMS)]
    if depth and kind in (list, set, deque):
        return len(value), [_summarize(item, depth - 1) for item in islice(value, MOST_ITEMS)]
    if depth and kind.__dictoffset__ and not issubclass(kind, type) and _find_user_module(kind) is not None:
        return _summarize(read_attributes(value), depth)
    return id(value)
