"""The mappings with which `pyspec.refine` checks each protocol of `impl` against its specification."""

import pyspec  # noqa: F401  # makes the old names of moved modules importable
