"""The map in Python holds what a dict holds, and iterates in the order of `immutables`."""

import os
import pickle
import random
import subprocess
import sys

import pytest

from pyspec.base.hash_trie import Map

KEYS = {
    "few": list(range(-3, 9)),
    "numbers": list(range(-500, 3000)),
    "wide": [number * 0x9E3779B97F4A7C15 for number in range(-200, 200)] + [2**32 - 1, 2**32 - 2],
    "same low bits": [number << 20 for number in range(400)],
    "same hash": [number * sys.hash_info.modulus for number in range(200)],
    "mixed": [key for number in range(150) for key in (f"n{number}", b"k%d" % number, (number, None))],
}


def grow_and_shrink(start, keys):
    """Yields versions of a map under random changes, each with a dict that had the same changes."""
    chance = random.Random(0)
    current = start
    expected = {}
    for share_of_writes in (0.9, 0.1, 0.6, 0.0):
        for step, key in enumerate(chance.sample(keys, len(keys))):
            if chance.random() < share_of_writes:
                expected[key] = chance.randrange(3)
                current = current.set(key, expected[key])
            elif key in expected:
                del expected[key]
                current = current.delete(key)
            if step % (1 + len(keys) // 12) == 0:
                yield current, dict(expected)
        yield current, dict(expected)


@pytest.mark.parametrize("kind", KEYS)
def test_every_version_keeps_its_entries(kind):
    keys = KEYS[kind]
    for version, expected in list(grow_and_shrink(Map(), keys)):
        assert len(version) == len(list(version)) == len(expected)
        assert dict(version) == dict(version.items()) == dict(zip(version, version.values())) == expected
        assert [(key in version, version.get(key)) for key in keys] == [
            (key in expected, expected.get(key)) for key in keys
        ]
        assert len({version, Map(expected), Map().update(expected), pickle.loads(pickle.dumps(version))}) == 1
        assert version != version.set(keys[0], "other")


@pytest.mark.parametrize("kind", KEYS)
def test_the_order_is_that_of_immutables(kind):
    immutables = pytest.importorskip("immutables")
    ours = [list(version.items()) for version, _ in grow_and_shrink(Map(), KEYS[kind])]
    assert ours == [list(version.items()) for version, _ in grow_and_shrink(immutables.Map(), KEYS[kind])]


def test_a_mutation_leaves_its_map_alone():
    start = Map(a=1, b=2, c=3)
    with start.mutate() as changes:
        changes["d"] = changes.pop("a")
        changes.set("b", changes.get("z", 7))
        del changes["c"]
        assert changes.finish() == Map(b=7, d=1)
    assert dict(start) == {"a": 1, "b": 2, "c": 3}


def test_changes_that_change_nothing():
    start = Map(a=None)
    assert start.set("a", None) is start
    with pytest.raises(KeyError):
        start.delete("b")


@pytest.mark.processes
def test_a_pickled_map_opens_in_a_process_with_other_hashes():
    code = "import pickle, sys; found = pickle.load(sys.stdin.buffer); assert all(str(n) in found for n in range(200))"
    pickled = pickle.dumps(Map((str(number), number) for number in range(200)))
    subprocess.run([sys.executable, "-c", code], input=pickled, env={**os.environ, "PYTHONHASHSEED": "7"}, check=True)
