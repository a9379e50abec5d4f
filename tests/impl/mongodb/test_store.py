"""Every member gets the same outcome of a write, whatever its release or its stack, and at a bounded cost."""

import pickle
import subprocess
import sys
from pathlib import Path
from typing import Any

import bson
import pytest
from bson import Decimal128

from impl.replica_set.documents import checks, queries, store
from impl.replica_set.documents.queries import Problem
from impl.replica_set.documents.store import CHANGE, CHANGE_2, DOCUMENTS, Store
from tests import sweeps
from tests.impl.mongodb import fuzz
from tests.stored.releases import SECOND, checkout


def run(held: Store, kind: bytes = CHANGE_2, /, **command: Any) -> tuple[Store, dict[str, Any]]:
    held, (answer,) = store.execute(held, ((kind, bson.encode(command | {"$db": "test"})),), 0, None)
    with store.deep_stack():
        return held, store.decode(answer)


def dumped(held: Store) -> bytes:
    return b"".join(store.dump(held, True))


def test_the_outcome_of_a_logged_write_does_not_depend_on_the_free_stack() -> None:
    """Releases without a depth limit logged such writes."""

    def replay(frames: int) -> tuple[list[float], bytes]:
        if frames:
            return replay(frames - 1)
        held, outcomes = Store(), []
        for depth in (100, 500, 970, 980, 5000):
            statement = {"q": {"_id": depth}, "u": {"$set": {".".join("a" * depth): 1}}, "upsert": True}
            held, answer = run(held, CHANGE, update="c", updates=[statement])
            outcomes.append(answer["ok"])
        assert len(run(store.load(dumped(held)), store.FIND, find="c", sort={"a": 1})[1]["found"]) == 3
        return outcomes, dumped(held)

    limit = sys.getrecursionlimit()
    assert replay(0) == replay(limit - 150) and replay(0)[0] == [1, 1, 1, 0, 0]
    assert sys.getrecursionlimit() == limit


def is_valid_write(command: dict[str, Any]) -> bool:
    name = next(iter(command))
    try:
        checks.check_command(command)
    except Problem:
        return False
    return name in store.WRITES and not (name in checks.STATEMENTS and checks.sift(command)[1])


@sweeps.run_each("mongodb_versions")
def test_a_write_is_logged_as_version_1_only_if_that_has_the_same_effect(seed: int) -> None:
    held = Store()
    for command in filter(is_valid_write, fuzz.commands(seed, 80)):
        asked = (CHANGE_2, bson.encode(command))
        as_logged = store.execute(held, (store.for_oplog(held, asked),), 0, None)
        held, answers = store.execute(held, (asked,), 0, None)
        assert (dumped(as_logged[0]), as_logged[1]) == (dumped(held), answers), command


def test_only_what_needs_it_has_version_2() -> None:
    def version(held: Store, **command: Any) -> int:
        return DOCUMENTS.command_version(store.for_oplog(held, (CHANGE_2, bson.encode(command | {"$db": "test"}))))

    price = {"insert": "c", "documents": [{"price": Decimal128("1.5")}]}
    update = {"update": "c", "updates": [{"q": {"price": 1.5}, "u": {"$inc": {"n": 1}}, "upsert": True}]}
    priced = run(Store(), **price)[0]
    assert [version(Store(), **price), version(Store(), **update), version(priced, **update)] == [1, 1, 2]
    keyed = run(priced, insert="c", documents=[{"_id": Decimal128("1.5")}])[0]
    assert [DOCUMENTS.value_version(priced), DOCUMENTS.value_version(keyed)] == [1, 2]


REPLAY = """
import pickle, sys
from impl.runtime.services.documents import store
outcomes = []
for log in pickle.load(sys.stdin.buffer):
    held, answers = store.execute(store.Store(), log, 0, None)
    outcomes.append((answers, b"".join(store.dump(held, True))))
pickle.dump(outcomes, sys.stdout.buffer)
"""


@pytest.mark.slow
def test_writes_of_version_1_have_the_outcome_that_they_had_in_f3dd30c(tmp_path: Path) -> None:
    """That release logged writes without checking them."""
    checkout(SECOND, tmp_path)
    scripts = [[one for one in fuzz.commands(seed, 120) if next(iter(one)) in store.WRITES] for seed in range(150)]
    scripts = [[one for one in script if queries.survey(one)[0] < 100] for script in scripts]
    logs = [tuple([(CHANGE, bson.encode(command)) for command in script]) for script in scripts]
    old = subprocess.run([sys.executable, "-c", REPLAY], cwd=tmp_path, input=pickle.dumps(logs), capture_output=True)
    assert not old.returncode, old.stderr.decode()
    for script, log, (answers, data) in zip(scripts, logs, pickle.loads(old.stdout), strict=True):
        held, ours = store.execute(Store(), log, 0, None)
        for command, mine, theirs in zip(script, ours, answers, strict=True):
            assert mine == theirs, command
        assert dumped(held) == data == dumped(store.load(data))


@pytest.mark.parametrize("kind", [CHANGE, CHANGE_2])
@pytest.mark.parametrize(
    "query", [{"_id": 250}, {"_id": {"$in": [250, 251]}}, {"group": 0, "user": 250}, {"tags": -250}, {}, {"group": 0}]
)
def test_an_update_decodes_few_documents(kind: bytes, query: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    documents = [{"_id": number, "group": 0, "user": number, "tags": ["a", -number]} for number in range(300)]
    held, _ = run(Store(), insert="c", documents=documents)
    indexes = [{"key": {"group": 1, "user": 1}, "name": "user", "unique": True}, {"key": {"tags": 1}, "name": "tags"}]
    held, _ = run(held, createIndexes="c", indexes=indexes)
    decoded, decode = [], store.decode
    monkeypatch.setattr(store, "decode", lambda data: decoded.append(data) or decode(data))
    assert run(held, kind, update="c", updates=[{"q": query, "u": {"$inc": {"n": 1}}}])[1]["nModified"] == 1
    assert len(decoded) < 10
