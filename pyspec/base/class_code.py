"""Keeps the methods that `dataclasses` generates, as Python keeps the byte code of modules.

`dataclasses` writes each method as text and runs it with `exec`. Compiling those texts is a third of the time that
importing pyspec takes. Only the command line uses this, since it changes a module that a host program shares.
"""

import dataclasses
import marshal
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from pyspec.base.start_cache import load_record, store_record

#: Several times as many as pyspec has. The programs that it checks add their own.
MOST_METHODS = 10_000


@contextmanager
def keeping_class_code() -> Iterator[None]:
    """In the block, `dataclasses` compiles only the texts that no earlier run has compiled."""
    compiled = load_record("classes")
    known = len(compiled)

    def run_cached(text: str, *namespaces: Any, **options: Any) -> None:
        if text not in compiled:
            compiled[text] = marshal.dumps(compile(text, "<string>", "exec", dont_inherit=True))
        exec(marshal.loads(compiled[text]), *namespaces, **options)

    vars(dataclasses)["exec"] = run_cached  # hides the builtin, in that module only
    try:
        yield
    finally:
        del vars(dataclasses)["exec"]
        if len(compiled) > known:
            store_record("classes", compiled if len(compiled) <= MOST_METHODS else {})
