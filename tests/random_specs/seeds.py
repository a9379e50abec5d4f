"""Which seeds the tests of the desugaring use: a few by default, `PYSPEC_RANDOM_SPECS` from `PYSPEC_RANDOM_FROM` on."""

import os


def seeds(usual: int, share: int = 1) -> range:
    """`usual` seeds by default; of a requested number, one in `share`."""
    first = int(os.environ.get("PYSPEC_RANDOM_FROM", "0"))
    return range(first, first + max(usual, int(os.environ.get("PYSPEC_RANDOM_SPECS", "0")) // share))
