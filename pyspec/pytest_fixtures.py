"""Says what the fixtures of a `pyspec.implements` class cannot do, since its search runs in a new process."""

from __future__ import annotations

import sys
from collections.abc import Generator, Iterator
from types import ModuleType
from typing import Any

import pytest

from pyspec.base.user_modules import is_user_module

_REACH = "only changes of the environment and of files reach the search's process"


def is_search(item: pytest.Item) -> bool:
    """Returns whether a test is the search of an adapter."""
    is_adapter = hasattr(getattr(item, "cls", None), "__pyspec_implements__")
    return is_adapter and item.name.partition("[")[0] == "test_implements"


class FixtureWatch:
    """A plugin that refuses a fixture which is seen to assign a variable of the test, and warns of the others."""

    def __init__(self, searches: list[Any]) -> None:
        self._holders = {item: set(_list_holders(item)) for item in searches}
        self._names = {name for item in searches for name in item.fixturenames}
        self._assigned: dict[str, list[tuple[Any, str]]] = {}  # by each of the user's fixtures, when it last ran

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any, request: pytest.FixtureRequest) -> Generator[None, object, object]:
        """Compares the variables before and after a fixture."""
        is_for_search = fixturedef.scope != "function" or request.node in self._holders
        is_users = fixturedef.baseid or is_user_module(sys.modules.get(fixturedef.func.__module__))
        if not (is_for_search and is_users and fixturedef.argname in self._names):
            return (yield)
        before = {holder: dict(vars(holder)) for holder in set().union(*self._holders.values())}
        result = yield
        self._assigned[fixturedef.argname] = [
            (holder, name)
            for holder, earlier in before.items()
            for name, value in vars(holder).items()
            if value is not earlier.get(name) and type(value) is not ModuleType and not name.startswith("__")
        ]
        return result

    def pytest_runtest_call(self, item: Any) -> None:
        """Refuses or warns before a search begins."""
        if item not in self._holders:
            return
        asked = {name for mark in item.iter_markers("usefixtures") for name in mark.args}
        for fixture in sorted(asked | self._assigned.keys() & item.fixturenames):
            for holder, name in self._assigned.get(fixture, ()):
                if holder in self._holders[item]:
                    pytest.fail(f"the fixture {fixture} changed {holder.__name__}.{name}, but {_REACH}", pytrace=False)
            item.warn(UserWarning(f"of the fixture {fixture}, {_REACH}"))


def _list_holders(item: Any) -> Iterator[object]:
    """Yields the classes of a test, its module, and the user's modules that it imports."""
    yield from item.cls.__mro__
    yield item.module
    yield from filter(is_user_module, vars(item.module).values())
