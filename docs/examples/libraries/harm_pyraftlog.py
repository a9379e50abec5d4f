"""pyraftlog 3.0.0 cannot start again from its own SQLite database."""

import tempfile

import pyraftlog

with tempfile.TemporaryDirectory() as folder:
    file = f"{folder}/state.sqlite"
    first = pyraftlog.Node(pyraftlog.NODE_MODE_ACTIVE, "a", ["a", "b", "c"], pyraftlog.SQLiteStorage(file))
    first.storage.persist(first.state)
    del first
    try:
        pyraftlog.Node(pyraftlog.NODE_MODE_ACTIVE, "a", ["a", "b", "c"], pyraftlog.SQLiteStorage(file))
    except TypeError as problem:
        print("the second start fails:", problem)
