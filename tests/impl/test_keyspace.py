"""Redis commands checked against a simple model, and replicas that sweep expired keys at different times."""

from random import Random

import pytest

from impl.shared import keyspace
from impl.shared.commands import COMMANDS, execute, valid_command
from impl.shared.keyspace import Keyspace
from pyspec.runtime.core import effects
from pyspec.runtime.core.effects import Command, Failure
from pyspec.runtime.simulator import EPOCH
from refinement.shared import redis_model
from tests.impl.mutants.raft import MUTANTS

BY_NAME = {mutant.name: mutant for mutant in MUTANTS}


def batches(seed: int, count: int) -> list[tuple[int, tuple[Command, ...]]]:
    """Return random batches of commands, each with its time."""
    random, now, found = Random(seed), EPOCH, []
    for _ in range(count):
        now += random.choice((0, 1, 50, 700))
        found.append((now, tuple(redis_model.random_command(random) for _ in range(random.choice((1, 1, 3))))))
    return found


@pytest.mark.parametrize("seed", range(20))
def test_commands_do_what_the_model_says(seed: int) -> None:
    hold(seed)


@pytest.mark.parametrize("name", ["deadline_stays", "counting_lasts", "watches_writes_only"])
def test_a_planted_bug_in_a_command_is_caught(name: str) -> None:
    with BY_NAME[name].planted(), pytest.raises(AssertionError):
        for seed in range(20):
            hold(seed)


def test_a_deadline_that_outlives_its_value_is_seen_before_the_sweep() -> None:
    commands = ((b"SET", b"k0", b"1", b"PX", b"5000"), (b"PERSIST", b"k0"))
    model = redis_model.model_of(Keyspace(), EPOCH)
    for command in commands:
        redis_model.execute(model, command, EPOCH)
    with BY_NAME["deadline_stays"].planted():
        keys, _ = execute(Keyspace(), commands, EPOCH)
    assert "b'k0' will be swept at" in (redis_model.difference(model, keys, EPOCH) or "")


def hold(seed: int) -> None:
    """Run the commands and the model side by side, and compare them."""
    keys = Keyspace()
    for now, commands in batches(seed, 200):
        model = redis_model.model_of(keys, now)
        wanted = tuple(redis_model.execute(model, command, now) for command in commands)
        keys, results = execute(keys, commands, now)
        if model.sure:
            assert redis_model.fits(results, wanted), (commands, results, redis_model.shown(wanted))
        assert redis_model.difference(model, keys, now) is None, commands
        assert keyspace.load(keys.dump()) == keys


def test_every_command_is_among_the_random_ones() -> None:
    made = [command for _, commands in batches(0, 3000) for command in commands]
    assert all(map(valid_command, made))
    assert set(COMMANDS) - {command[0] for command in made} == {b"FLUSHALL", b"FLUSHDB", b"CLOCK", b"LOCKS"}
    assert set(COMMANDS) - {b"LOCKS"} == set(redis_model.COMMANDS)


def test_a_command_error_counts_as_a_served_request() -> None:
    _, (wrong,) = execute(Keyspace(), ((b"INCRBY", b"k", b"x"),), EPOCH)
    assert isinstance(wrong, Failure) and not redis_model.unserved(wrong)
    assert all(map(redis_model.unserved, (effects.BUSY, effects.UNKNOWN, effects.NO_LEADER)))


@pytest.mark.parametrize("seed", range(20))
def test_replicas_agree_whenever_they_sweep(seed: int) -> None:
    swept = lazy = Keyspace()
    random = Random(seed)
    for now, commands in batches(seed, 200):
        if random.random() < 0.3:
            swept = swept.at(now - random.randrange(600))
        swept, results = execute(swept, commands, now)
        lazy, same = execute(lazy, commands, now)
        assert results == same, commands
        assert (swept.version, redis_model.model_of(swept, now)) == (lazy.version, redis_model.model_of(lazy, now)), (
            commands
        )
