"""The fixture that runs a command in a folder of its own."""

from tests.cli.conftest import pyspec_command  # noqa: F401
