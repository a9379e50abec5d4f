"""Keeps the methods that `dataclasses` generates, as Python keeps the byte code of modules.

`dataclasses` writes each method as text and runs it with `exec`. Compiling those texts is a third of the time that
importing pyspec takes. Only its own processes use this, since it changes a module that a host program shares.
"""

import dataclasses
import marshal
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any

from pyspec.base.cache import load_record, store_record

#: Several times as many as a package of pyspec has. Its earlier versions leave theirs.
MOST_METHODS = 3_000


@contextmanager
def keeping_class_code() -> Iterator[None]:
    """In the block, `dataclasses` compiles only the texts that no earlier run has compiled."""
    load_package = cache(lambda package: load_record(f"classes {package}"))  # a cached verdict needs few packages
    changed = set()

    def run_cached(text: str, *namespaces: Any, **options: Any) -> None:
        module = namespaces[0].get("__name__", "")
        if not module.startswith("pyspec."):  # each model would add its class of states
            return exec(text, *namespaces, **options)
        package = module.split(".")[1]
        compiled = load_package(package)
        if text not in compiled:
            compiled[text] = marshal.dumps(compile(text, "<string>", "exec", dont_inherit=True))
            changed.add(package)
        return exec(marshal.loads(compiled[text]), *namespaces, **options)

    vars(dataclasses)["exec"] = run_cached  # hides the builtin, in that module only
    try:
        yield
    finally:
        del vars(dataclasses)["exec"]
        for package in changed:
            compiled = load_package(package)
            store_record(f"classes {package}", compiled if len(compiled) <= MOST_METHODS else {})
