"""The mappings with which `pyspec.refine` checks each protocol of `impl` against its specification."""

import pyspec  # noqa: F401  # installs `base/moved.py`, which stored tests need
