"""With a Python that hides SQLite's C functions, a program that needs their simulation does not pass."""

import _sqlite3
import ctypes
import sqlite3
import sys
from contextlib import closing
from functools import cache

import pytest

from pyspec.sim.storage import sqlite, sqlite_api
from tests.codecheck.conftest import checked, plain


@pytest.fixture(autouse=True)
def _hide_the_functions(monkeypatch):
    sqlite.route_next_connection(None)  # an earlier test may have left the simulated VFS as the default
    monkeypatch.setattr(_sqlite3, "__file__", ctypes.__file__, raising=False)
    assert sqlite_api.load_library() is None
    monkeypatch.setattr(sqlite, "_make_shim", cache(sqlite._make_shim.__wrapped__))


@pytest.mark.parametrize("faults", [None, []])
@pytest.mark.parametrize("path", ["{own}/db", "file:{own}/db?mode=rwc", "{shared}/db", ":memory:"])
def test_the_verdict_is_unknown_and_names_this_python(path, faults, tmp_path):
    """Even a database in memory has the real clock, so a lease in it would never expire."""

    def client(self, me, random):
        with closing(sqlite3.connect(path.format(own=me.folder, shared=tmp_path), uri=True)) as database:
            database.execute("create table if not exists entries (n, made default current_timestamp)")

    findings = checked(plain({"client": client}, faults=faults))
    assert findings.verdict == "unknown"
    (omission,) = findings.scope.unexcused
    assert sys.base_prefix in omission.reason and "Debian" in omission.reason
    assert not [warning for warning in findings.warnings if "another process" in warning.message]


def test_a_database_that_a_loaded_module_opens(tmp_path, monkeypatch):
    (tmp_path / "opens_database.py").write_text("import sqlite3\nsqlite3.connect(':memory:').execute('select time()')")
    monkeypatch.syspath_prepend(tmp_path)

    def client(self, me, random):
        me.load("opens_database")

    assert checked(plain({"client": client})).verdict == "unknown"


def test_a_program_without_a_database_passes():
    assert checked(plain({"client": lambda self, me, random: None})).verdict == "passed"


@pytest.mark.parametrize(
    ("path", "faults", "verdict"),
    [
        (":memory:", None, "passed"),
        ("{own}/db", {"crash": False}, "passed"),
        ("{own}/db", None, "unknown"),
        ("file:{own}/db?mode=rwc", None, "unknown"),
        ("{shared}/db", [], "unknown"),
        ("file:{shared}/db", [], "unknown"),
    ],
)
def test_a_database_without_clock_disk_faults_and_rivals_needs_no_simulation(path, faults, verdict, tmp_path):
    def client(self, me, random):
        with closing(sqlite3.connect(path.format(own=me.folder, shared=tmp_path), uri=True)) as database:
            database.execute("create table if not exists entries (n)")

    assert checked(plain({"client": client}, faults=faults)).verdict == verdict
