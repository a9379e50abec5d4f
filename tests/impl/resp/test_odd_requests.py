"""No request of a Redis client stops a node or makes a key unreadable, and what is above a limit is refused."""

import binascii
import dataclasses
from itertools import pairwise
from random import Random

import pytest

from impl.shared import commands
from impl.shared.keyspace import Keyspace
from pyspec.runtime.core.packing import pack
from pyspec.runtime.fronts import resp, scripts
from pyspec.runtime.fronts.resp import Limits, Parser, ProtocolError, encode
from tests.impl.resp.session import Session

NAMES = [
    "raft",
    "multi_paxos",
    "zab",
    "replica_set",
    "galera",
    "redis_lock",
    "crdt_map",
    "crdt_set",
    "crdt_register",
    "crdt_counter",
    "crdt_op",
    "causal_crdt",
    "vector_clock",
    "xdcr",
]
NUMBERS = [0, 1, 2, -1, 2**53, 2**62 - 1, 2**62, 2**63 - 1, 2**63, -(2**63), 2**64]
WORDS = [b"k", b"k", b"k", b"f", b"", b"\xff\xfe", b"\r\n", b"*", b"[", b"9" * 5000, *(b"%d" % n for n in NUMBERS)]
WORDS += b"NX XX GET EX PX EXAT PXAT KEEPTTL MATCH COUNT TYPE LOAD EXISTS SETNAME INFO LIST ADD REMOVE".split()
DIGESTS = [*scripts.BY_DIGEST, *scripts.REDLOCK_BY_DIGEST]


def odd_command(random, names):
    name = random.choice(names)
    if name == b"EVALSHA":
        return [name, random.choice(DIGESTS), b"1", b"k", *random.choices([b"k", b"0", *WORDS], k=random.randint(1, 3))]
    return [name, *[b"k"] * (random.random() < 0.7), *random.choices(WORDS, k=random.choice([0, 1, 1, 2, 2, 3, 5]))]


@pytest.mark.parametrize("name", NAMES)
def test_odd_commands_are_answered_and_leave_every_key_readable(name):
    session, random = Session(name), Random(0)
    names = sorted(session.front.names - {b"QUIT", b"MEMBER", b"FLUSHDB", b"FLUSHALL"})
    for _ in range(500):
        assert session.ask(*odd_command(random, names))
    session.ask("RESET")
    read = next(word for word in (b"GET", b"HGETALL", b"SMEMBERS") if word in names)
    assert not any(session.ask(read, key).startswith(b"-") for key in WORDS)


@pytest.mark.parametrize("seed", range(3))
def test_damaged_bytes_parse_the_same_in_any_pieces(seed):
    def parsed(pieces):
        parser, found = Parser(Limits()), []
        try:
            for piece in pieces:
                parser.take(piece, found)
        except ProtocolError:
            found.append("error")
        return found

    random = Random(seed)
    for _ in range(150):
        data = bytearray(
            b"".join(encode([b"SET", *random.choices(WORDS[:9], k=2)]) for _ in range(random.choice([2, 9])))
        )
        for _ in range(random.randrange(3)):
            at = random.randrange(len(data))
            data[at : at + random.randrange(3)] = random.choice([b"", b"*", b"$", b"-", b"9", b"\r\n", b'"', b"\0"])
        cuts = [0, *sorted(random.sample(range(len(data)), 4)), len(data)]
        assert parsed([bytes(data)]) == parsed(bytes(data[a:b]) for a, b in pairwise(cuts))


def test_a_long_number_in_a_hash_is_text():
    session = Session("crdt_map")
    session.ask("HSET", "h", "pi", "31415" * 1000)
    assert session.ask("HGET", "h", "pi") == encode(b"31415" * 1000)
    assert session.ask("HINCRBY", "h", "pi", 1) == b"-ERR hash value is not an integer\r\n"


def test_a_forged_context_cannot_make_a_write_that_peers_reject():
    context = binascii.b2a_base64(pack((("n1.1", 2**62 - 1),)), newline=False)
    assert Session("vector_clock").ask("SET", "k", "v", context).startswith(b"-ERR")


def test_a_script_cannot_set_a_deadline_that_no_snapshot_holds():
    session = Session("raft")
    session.ask("SET", "k", "me", "PX", 2**62)
    assert b"invalid expire time" in session.ask("EVAL", scripts.EXTEND, 1, "k", "me", 2**63 - 1, 0)
    extend = (b"SCRIPTED", b"extend", b"k", b"me", b"%d" % (2**63 - 1), b"0")
    keys, _ = commands.execute(Keyspace(), [(b"SET", b"k", b"me", b"PX", b"9"), extend, extend, extend], 0)
    assert pack(keys.dump())


@pytest.mark.parametrize(
    "words", [("KEYS", "a" * 5000), ("SCAN", 0, "MATCH", "a" * 5000), ("CONFIG", "GET", "a" * 5000)]
)
@pytest.mark.parametrize("name", ["raft", "crdt_map"])
def test_a_long_pattern_is_refused(name, words):
    assert Session(name).ask(*words) == b"-ERR pattern longer than 4096 bytes\r\n"


def test_one_batch_reads_only_so_much(monkeypatch):
    monkeypatch.setattr(commands, "MOST_READ", 250)
    batch = [(b"SET", b"k", b"v" * 100), (b"MGET", b"k", b"k", b"k"), *[(b"SET", b"k", b"", b"NX", b"GET")] * 3]
    _, results = commands.execute(Keyspace(), batch, 0)
    assert [type(result).__name__ for result in results] == ["Status", "Failure", "bytes", "bytes", "Failure"]


def test_a_reply_above_the_limit_closes_the_connection(monkeypatch):
    monkeypatch.setattr(resp, "MOST_REPLY", 250)
    session = Session("crdt_map")
    session.ask("HSET", "h", "f", "v" * 100)
    reply = session.send(b"HMGET h f f f\r\nPING\r\n")
    assert reply.startswith(b"-UNKNOWN replies larger than") and b"PONG" not in reply and session.closed


def test_a_request_that_raises_in_the_core_changes_nothing():
    session = Session("crdt_counter")
    before = session.node.state
    session.connection.data_received(b"INCR k\r\n")
    broken = dataclasses.replace(session.requests.popleft(), commands=((b"INCR", b"k"), (b"UNKNOWN", b"k")))
    assert isinstance(session.node.receive(broken), KeyError) and session.node.state is before
