"""Layout evolution: stored data stays readable, and older peers get only messages that they understand."""

import sys
from collections.abc import Iterator
from dataclasses import dataclass, field, make_dataclass, replace
from pathlib import Path
from random import Random
from typing import Any

import pytest

from pyspec.runtime.core import layout, protocol
from pyspec.runtime.core.codec import HINT, Codec, CodecError, TooNew
from pyspec.runtime.processes import plan
from tests.impl import fuzz
from tests.stored import files


@dataclass(frozen=True)
class Lock:
    """As the first version has it."""

    owner: str
    until: int


FIRST = Codec((Lock,), ())


def changed(*fields: Any, name: str = "Lock", **space: Any) -> type:
    """A later form of a type."""
    return make_dataclass(name, fields, frozen=True, namespace=space)


def later(*classes: type) -> Codec:
    """The codec of the version after the first."""
    return Codec(classes, FIRST.layout)


WITH_FENCE = changed(("owner", str), ("until", int), ("fence", int, 0))


def test_what_an_earlier_version_wrote_is_read_with_the_defaults_of_new_fields() -> None:
    codec = later(WITH_FENCE)
    assert codec.version == 2
    assert codec.decode(FIRST.encode((Lock("a", 5),))) == (WITH_FENCE("a", 5, 0),)
    assert codec.decode(codec.encode(WITH_FENCE("a", 5, 7))) == WITH_FENCE("a", 5, 7)


def test_an_earlier_version_reads_all_that_does_not_use_what_is_new() -> None:
    codec = later(WITH_FENCE, changed(name="Ping"))
    assert FIRST.decode(codec.encode(WITH_FENCE("a", 5))) == Lock("a", 5)
    with pytest.raises(CodecError, match="written by a later version"):
        FIRST.decode(codec.encode(WITH_FENCE("a", 5, 7)))
    with pytest.raises(CodecError, match="the number 1, which this version does not know"):
        FIRST.decode(codec.encode(codec.classes[1]()))


def test_an_older_peer_is_sent_nothing_that_it_would_misread() -> None:
    ping = changed(name="Ping")
    codec = later(ping, WITH_FENCE)
    assert codec.encode(WITH_FENCE("a", 5), 1) == FIRST.encode(Lock("a", 5))
    for value in (WITH_FENCE("a", 5, 7), (WITH_FENCE("a", 5, 7),), ping()):
        with pytest.raises(TooNew):
            codec.encode(value, 1)
        assert codec.decode(codec.encode(value, 2)) == value


def test_a_hint_is_left_out_for_an_older_peer() -> None:
    hinted = changed(("owner", str), ("until", int), ("load", int, field(default=0, metadata=HINT)))
    assert FIRST.decode(later(hinted).encode(hinted("a", 5, 7), 1)) == Lock("a", 5)


def test_neither_the_order_of_types_nor_that_of_fields_counts() -> None:
    swapped = changed(("until", int, 0), ("owner", str, ""), ("fence", int, 3))
    codec = later(changed(name="Another"), swapped)
    assert codec.decode(FIRST.encode(Lock("a", 5))) == swapped(5, "a", 3)
    assert FIRST.decode(codec.encode(swapped(5, "a"))) == Lock("a", 5)


def test_what_would_make_stored_values_unreadable_is_refused() -> None:
    for fields, culprit in (
        ([("owner", str), ("until", int), ("fence", int)], "fence"),
        ([("owner", str), ("until", float)], "until: int"),
        ([("owner", str)], "until: int"),
    ):
        with pytest.raises(TypeError, match=f"{culprit}: a new field needs a default"):
            later(changed(*fields))
    with pytest.raises(TypeError, match="Lock: keep the type"):
        later(changed(name="Other"))
    another = changed(("owner", str), ("until", int), ("fence", int, 1))
    with pytest.raises(TypeError, match="fence: int = 0"):
        Codec((another,), later(WITH_FENCE).layout)


def test_a_migration_reads_and_writes_the_earlier_form() -> None:
    @classmethod  # type: ignore[misc]  # a method of the class that is made below
    def upgrade(cls: type, old: dict[str, Any]) -> dict[str, Any]:
        return {"owner": old["owner"], "seconds": old["until"] / 1000}

    def downgrade(self: Any) -> dict[str, Any]:
        return {"owner": self.owner, "until": int(self.seconds * 1000)}

    fields = (("owner", str), ("seconds", float))
    mute = changed(*fields, upgrade=upgrade)
    both = changed(*fields, upgrade=upgrade, downgrade=downgrade)
    assert later(mute).decode(FIRST.encode(Lock("a", 5000))) == mute("a", 5.0)
    assert later(both).encode(both("a", 5.0), 1) == FIRST.encode(Lock("a", 5000))
    with pytest.raises(TooNew):
        later(mute).encode(mute("a", 5.0), 1)
    assert layout.parse(layout.write(later(both).layout)) == later(both).layout


def codecs() -> Iterator[tuple[str, Codec]]:
    """Yield the name and codec of each bundled protocol."""
    for name in protocol.names():
        yield name, protocol.find(name).codec


def test_each_protocol_has_its_layout_recorded() -> None:
    """If this fails, a type has changed: `python -m pyspec.runtime.commands.record_layout` adds the lines to commit."""
    for name, codec in codecs():
        assert layout.file_of(codec.classes).read_text(encoding="utf-8") == layout.write(codec.layout), name


def test_the_first_version_of_each_layout_is_the_released_one() -> None:
    """Stored data depends on the released layouts of version 1, so they must never change."""
    for name in ("crdt_set", "raft", "redis_lock"):
        codec = protocol.find(name).codec
        released = (files.V1 / f"{name}.toml").read_text(encoding="utf-8")
        assert layout.parse(released)[0] == codec.layout[0], name


def test_random_values_of_every_type_round_trip() -> None:
    random = Random(1)
    for _, codec in codecs():
        for cls in codec.classes:
            for _ in range(20):
                value = fuzz.value(random, cls)
                assert codec.decode(codec.encode(value)) == value


def test_the_module_of_the_types_says_where_their_layout_is() -> None:
    assert layout.file_of((Lock,)) == Path(str(sys.modules[__name__].__file__)).with_name("layout.toml")
    assert layout.recorded((Lock,)) == ()
    classes = protocol.find("multi_paxos").codec.classes  # a protocol in one file
    assert layout.file_of(classes) == files.V1.parents[2] / "impl" / "multi_paxos.toml"


def test_a_plan_with_a_new_field_is_read_by_earlier_versions_until_it_is_used(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = plan.ClusterPlan("raft", ("n1",), {"n1": "h:1"}, {"n1": "h:2"})
    monkeypatch.setattr(plan, "FIRST", plan.FIRST - {"tick_ms", "faults"})  # as if these had come later
    plan.save(replace(made, tick_ms=20), tmp_path)
    text = (tmp_path / "cluster.json").read_text(encoding="utf-8")
    assert ("tick_ms" in text, "faults" in text) == (True, False)
    assert plan.load(tmp_path) == replace(made, tick_ms=20)
    (tmp_path / "cluster.json").write_text(text.replace("tick_ms", "tock_ms"), encoding="utf-8")
    with pytest.raises(plan.PlanError, match="of a later version: this one does not know tock_ms"):
        plan.load(tmp_path)
