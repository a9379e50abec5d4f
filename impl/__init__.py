"""The protocols that come with pyspec: pure cores that `pyspec.runtime` runs, and the services in `shared`."""

import pyspec  # noqa: F401  # makes the old names of moved modules importable
