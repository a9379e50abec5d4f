"""Probes of files and of SQLite."""

import dbm.dumb
import fcntl
import gzip
import mmap
import os
import shelve
import shutil
import sqlite3
import tempfile
import threading
import time
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path

from tests.sim.helpers import together
from tests.sim.probes.table import attempt, cross, probe


@contextmanager
def missing():
    with tempfile.TemporaryDirectory() as folder:
        yield Path(folder, "name")


@contextmanager
def file():
    with missing() as path:
        path.write_text("old")
        yield path


@contextmanager
def folder():
    with missing() as path:
        path.mkdir()
        yield path


def use(mode, path, **options):
    with open(path, mode, **options) as opened:
        data = b"new" if "b" in mode else "new"
        seen = [opened.mode, opened.name == str(path), opened.tell(), attempt(opened.write, data), opened.seek(1)]
        seen += [attempt(opened.read), attempt(opened.truncate, 2)]
    return seen, attempt(opened.write, data), path.read_bytes()


def use_descriptor(flags, path):
    fd = os.open(path, flags)
    seen = [attempt(os.write, fd, b"a"), attempt(os.pwrite, fd, b"b", 5), attempt(os.ftruncate, fd, 7), os.fsync(fd)]
    seen += [fcntl.fcntl(fd, fcntl.F_GETFL) & flags]
    os.close(fd)
    return seen, attempt(os.close, fd), attempt(path.read_bytes)


MODES = ("r", "w", "a", "x", "r+", "w+b", "a+b", "rw", "ww")
cross([file, missing, folder], {f"open {mode}": partial(use, mode) for mode in MODES})
CALLS = {
    "unbuffered": partial(use, "wb", buffering=0),
    "unbuffered text": partial(use, "w", buffering=0),
    "an unknown encoding": partial(use, "w", encoding="none"),
    "an opener": partial(use, "rb", buffering=0, opener=lambda path, flags: os.open(path, flags)),
    "O_RDONLY": partial(use_descriptor, os.O_RDONLY),
    "O_EXCL": partial(use_descriptor, os.O_RDWR | os.O_CREAT | os.O_EXCL),
    "O_APPEND and O_SYNC": partial(use_descriptor, os.O_WRONLY | os.O_APPEND | os.O_SYNC),
    "rename": lambda path: (path.rename(path.with_name("new")).name, os.listdir(path.parent)),
    "link": lambda path: (os.link(path, f"{path}2"), path.stat().st_nlink),
    "symlink": lambda path: (os.symlink(path, f"{path}2"), os.path.exists(f"{path}2")),
    "unlink": lambda path: path.unlink(),
    "mkdir": lambda path: (path / "a" / "b").mkdir(parents=True),
    "rmtree": lambda path: shutil.rmtree(path),
    "copy": lambda path: Path(shutil.copy2(path, f"{path}2")).read_text(),
    "Path.copy": lambda path: path.copy(path.with_name("new")).read_text(),
    "utime": lambda path: (os.utime(path, (5, 7)), path.stat().st_mtime, os.path.getmtime(path)),
    "touch": lambda path: (path.touch(), abs(path.stat().st_mtime - time.time()) < 1000),
    "chmod": lambda path: (path.chmod(0o700), path.stat().st_mode),
    "truncate": lambda path: (os.truncate(path, 5), path.read_bytes()),
}
cross([file, missing, folder], CALLS)


@probe
def buffers_and_removed_files():
    with missing() as path, open(path, "w+") as opened:
        seen = [opened.write("a"), path.read_text(), opened.flush(), path.read_text(), path.unlink()]
        return seen, opened.write("b"), opened.seek(0), os.fsync(opened), opened.read()


@probe
def formats_on_files():
    with file() as path:
        with gzip.open(f"{path}.gz", "wb") as packed, shelve.Shelf(dbm.dumb.open(path)) as shelf:
            shelf["size"] = packed.write(b"abc")
        with open(path, "r+b") as opened, mmap.mmap(opened.fileno(), 0) as memory:
            memory[0] = 65
        with gzip.open(f"{path}.gz") as packed, shelve.Shelf(dbm.dumb.open(path)) as shelf:
            return packed.read(), dict(shelf), path.read_text()


@probe
def a_thread_waits_for_the_lock_of_a_file():
    with file() as path, open(path) as first, open(path) as second:
        fcntl.flock(first, fcntl.LOCK_EX)
        busy = attempt(fcntl.flock, second, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return busy, together(lambda: fcntl.flock(second, fcntl.LOCK_EX), lambda: (time.sleep(0.01), first.close()))


@contextmanager
def journal(mode="delete"):
    with missing() as path:

        def connect(**options):
            return closing(sqlite3.connect(path, isolation_level=None, **options))

        with connect() as db:
            db.executescript(f"pragma journal_mode={mode}; create table t(x unique); insert into t values (0)")
        yield connect


def write_ahead_log():
    return journal("wal")


def isolate(connect):
    with connect() as first, connect(timeout=0.01) as second:
        first.executescript("begin; insert into t values (1)")
        seen = second.execute("select * from t").fetchall(), attempt(second.execute, "delete from t")
        return seen, attempt(first.execute, "insert into t values (1)"), first.rollback(), list(second.iterdump())


def take_turns(connect):
    def add():
        with connect(timeout=50) as db:
            db.execute("begin immediate")
            (count,) = db.execute("select count(*) from t").fetchone()
            time.sleep(0.002)
            db.execute("insert into t values (?)", [count])
            db.commit()
            return count

    return sorted(together(add, add, add))


def share(connect):
    lock = threading.Lock()
    with connect(check_same_thread=False) as db:

        def add():
            with lock:
                return db.execute("insert into t select max(x) + 1 from t").lastrowid

        return sorted(together(add, add))


def back_up(connect):
    with connect() as db, closing(sqlite3.connect(":memory:")) as copy:
        db.execute("vacuum")
        db.backup(copy)
        return copy.execute("select * from t").fetchall(), db.execute("pragma integrity_check").fetchall()


cross([journal, write_ahead_log], {call.__name__: call for call in (isolate, take_turns, share, back_up)})
