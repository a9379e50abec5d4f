"""The key of a model: a hash of its generated C, which a checkpoint stores to identify the model.

The generated C determines the state encoding and the successor relation. It contains no docstring, position or name
from the specification, so the key survives edits of those.
"""

from __future__ import annotations

import hashlib


def key_of(text: str) -> int:
    """Returns the key of generated C."""
    return int.from_bytes(hashlib.blake2b(text.encode(), digest_size=8).digest(), "big")
