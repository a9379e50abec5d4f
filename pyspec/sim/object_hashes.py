"""Hashes the objects and functions of a node's own libraries by their age, so that their sets have one order.

A method `__hash__` would change what `dataclass` generates, and hide that of a later base class. So only the class's
slot in C is replaced. Python computes that slot anew for each subclass, and whenever `__hash__` is assigned.
"""

from __future__ import annotations

import atexit
import builtins
import ctypes
import weakref
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from functools import cache, partial
from itertools import count
from types import FunctionType, ModuleType
from typing import Any
from zlib import crc32

from pyspec.sim.patching import read_words
from pyspec.sim.process import outside

_TP_HASH = 59  #: Py_tp_hash, of the stable ABI
_real_build_class = builtins.__build_class__


class _AgeTable:
    """Numbers objects when they are first hashed. An attribute would show in `vars`, and go with each copy."""

    def __init__(self) -> None:
        self._ages: dict[int, tuple[int, object]] = {}
        self._counters: weakref.WeakKeyDictionary[type, Iterator[int]] = weakref.WeakKeyDictionary()

    def hash_object(self, subject: object) -> int:
        kind = type(subject)
        if kind not in self._counters:
            self._counters[kind] = count(crc32(kind.__qualname__.encode()))
        return self._find_age(subject, self._counters[kind])

    def hash_function(self, function: FunctionType) -> int:
        """All functions have one class, so this serves those of Python too."""
        counter = function.__globals__.get("__function_ages__")
        return object.__hash__(function) if counter is None else self._find_age(function, counter)

    def _find_age(self, subject: object, counter: Iterator[int]) -> int:
        key = id(subject)
        if key not in self._ages:
            self._ages[key] = next(counter), weakref.ref(subject, partial(self._ages.pop, key))
        return self._ages[key][0]


_AGES = _AgeTable()


@cache
def _make_slot_function(method: Callable[[Any], int]) -> int:
    function = ctypes.PYFUNCTYPE(ctypes.c_ssize_t, ctypes.py_object)(method)
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(function))  # classes point to it until Python has ended
    return ctypes.cast(function, ctypes.c_void_p).value or 0


@cache
def _find_hash_slot() -> int:
    read_slot = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_int)(("PyType_GetSlot", ctypes.pythonapi))
    return list(read_words(tuple)).index(read_slot(tuple, _TP_HASH))


def _build_class(packages: Collection[str], body: Any, /, *args: Any, **kwargs: Any) -> object:
    built = _real_build_class(body, *args, **kwargs)
    is_own = str(body.__globals__.get("__name__")).partition(".")[0] in packages
    # The instances of a metaclass are classes, which Python's shared caches hash at other times in each run.
    if is_own and issubclass(type(built), type) and built.__weakrefoffset__ and not issubclass(built, type):
        slot = _find_hash_slot()
        if read_words(built)[slot] == read_words(object)[slot]:
            read_words(built)[slot] = _make_slot_function(_AGES.hash_object)
    return built


@contextmanager
def hashing_by_age(packages: Collection[str]) -> Iterator[None]:
    """Let the classes that these packages define in a block hash by age, if they would hash by address."""
    outer = builtins.__build_class__
    builtins.__build_class__ = partial(_build_class, packages)
    try:
        yield
    finally:
        builtins.__build_class__ = outer


def hash_functions_by_age(module: ModuleType) -> None:
    """Let the functions of a module hash by age. Call it before the module is executed."""
    vars(module).setdefault("__function_ages__", count(crc32(module.__name__.encode())))
    _replace_hash_of_functions()


@cache
def _replace_hash_of_functions() -> None:
    words = read_words(FunctionType)
    slot = _find_hash_slot()
    with outside():
        atexit.register(words.__setitem__, slot, words[slot])  # late in its exit, Python can call no code of ours
    words[slot] = _make_slot_function(_AGES.hash_function)
