"""The data inside records does not change without a new data version. See docs/dev/formats.md for what to do."""

import json
import lzma
from dataclasses import replace
from typing import Any

import pytest

from impl.shared import keyspace
from pyspec.runtime.core import protocol
from pyspec.runtime.core.packing import unpack
from pyspec.runtime.core.versions import FIRST
from tests.stored import corpus, files

RECORDED = unpack(lzma.decompress((files.V2 / "corpus.xz").read_bytes()))
"""For each kind of data: commands of version 1, and what f3dd30c stored for them."""


def recorded(name: str) -> tuple[tuple[Any, ...], dict[str, Any]]:
    """Return the commands and the description of their outcome."""
    commands, description = RECORDED[name]
    return commands, json.loads(description)


def unversioned_changes(name: str) -> list[str]:
    """Return how a state machine differs from the release without saying so in a version."""
    machine, (commands, old) = corpus.MACHINES[name], recorded(name)
    new = corpus.describe(name, commands)
    found = []
    for command, before, now in zip(commands, old["hashes"], new["hashes"], strict=True):
        if before != now:
            found.append(f"the snapshot after {command} has other bytes: a new effect needs a new command")
            break
    if machine.version == FIRST:
        found += [f"{field} has changed: raise `version`" for field in sorted({*old["fields"]} ^ {*new["fields"]})]
    for word in sorted({*new["commands"]} - {*old["commands"]}) if name == "keys" else ():
        if not FIRST < machine.command_version((word.encode(), b"key", b"1", b"1")) <= machine.version:
            found.append(f"{word} is new: raise `version`, and return it from `command_version`")
    return found


@pytest.mark.parametrize("name", corpus.MACHINES)
def test_a_state_machine_changes_only_with_its_version(name: str) -> None:
    assert unversioned_changes(name) == []


@pytest.mark.parametrize("name", corpus.MACHINES)
def test_every_value_comes_back_from_its_snapshot(name: str) -> None:
    machine = corpus.MACHINES[name]
    for value, _ in corpus.values(name, recorded(name)[0]):
        assert machine.load(b"".join(machine.dump(value, False))) == value


@pytest.mark.parametrize("name", corpus.CRDTS)
def test_a_crdt_writes_other_bytes_only_with_a_later_version(name: str) -> None:
    codec, (commands, old) = protocol.find(name).codec, recorded(name)
    for command, written, before in zip(commands, corpus.records(name, commands), old["hashes"], strict=True):
        if codec.data.needed(written) > FIRST:
            assert codec.data.needed(written) <= codec.data.latest
        else:
            assert corpus.digest(codec.encode(written)) == before, f"{command}: return 2 from `data_version`"


def test_a_field_that_is_stored_only_when_it_is_used_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    commands, old = recorded("keys")
    old["fields"].remove("Keyspace.offset")  # as in the first release
    monkeypatch.setitem(RECORDED, "keys", (commands, json.dumps(old)))
    monkeypatch.setitem(corpus.MACHINES, "keys", replace(corpus.KEYS, version=FIRST))
    assert "Keyspace.offset has changed: raise `version`" in unversioned_changes("keys")


def test_other_bytes_and_new_commands_are_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    head = keyspace.Keyspace.head
    monkeypatch.setattr(keyspace.Keyspace, "head", lambda keys: (*head(keys), 0))
    monkeypatch.setitem(corpus.MACHINES, "keys", replace(corpus.KEYS, writes=corpus.KEYS.writes | {b"NOVEL"}))
    other_bytes, new_command = unversioned_changes("keys")
    assert "has other bytes" in other_bytes
    assert new_command.startswith("NOVEL is new")
