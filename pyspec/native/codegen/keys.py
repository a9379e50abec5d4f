"""The key of a model: a hash of its generated C, which a checkpoint stores to identify the model.

The generated C determines the state encoding and the successor relation. It contains no docstring, position or name
from the specification, so the key survives edits of those.

Release 0.2.0 also hashed comments with the names of functions, actions and properties. To recognize its checkpoints,
the generator marks the places of those comments (`Em.mark`), and a second key is computed with the names put back.
For a search that is saved, that key comes from a second generation without the later additions (`Em.tuned`), which
change the text but not the successors or their encoding.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Sequence
from typing import NamedTuple

_MARK = re.compile(r" /\*(\d+)\*/")


class Keys(NamedTuple):
    """The keys that this version and release 0.2.0 give to the same code."""

    current: int
    released: int


NO_KEYS = Keys(0, 0)


def unmarked(text: str) -> str:
    """Returns generated C without its marks."""
    return _MARK.sub("", text)


def keys_of(text: str, names: Sequence[str]) -> Keys:
    """Returns the keys of generated C whose marks are indices into `names`."""
    with_names = _MARK.sub(lambda mark: f" /* {names[int(mark[1])]} */", text)
    return Keys(_hash(unmarked(text)), _hash(with_names))


def _hash(text: str) -> int:
    return int.from_bytes(hashlib.blake2b(text.encode(), digest_size=8).digest(), "big")
