"""MongoDB's wire format: decode OP_MSG and OP_QUERY requests, and encode their replies."""

import struct

import bson
import google_crc32c
from bson.errors import BSONError

from impl.replica_set.documents import checks, store
from impl.replica_set.documents.queries import Document, Problem, not_offered

OP_REPLY, OP_QUERY, OP_MSG = 1, 2004, 2013
CHECKSUM, MORE_TO_COME, EXHAUST_ALLOWED = 1, 2, 1 << 16
HEADER = struct.Struct("<iiiiI")
"""Message length, request id, the id being answered, opcode and flags."""


def request(message: bytes) -> Document:
    """Decode a message's command. OP_MSG document sequences become fields of it. Raises Problem."""
    _, _, _, kind, flags = HEADER.unpack_from(message)
    if kind == OP_QUERY:
        namespace, _, rest = message[HEADER.size :].partition(b"\0")
        database, _, collection = namespace.decode(errors="replace").partition(".")
        if collection != "$cmd":
            raise not_offered("OP_QUERY of a collection")
        command = _document(_sized(rest, 8))
        sequences: Document = {} if "$db" in command else {"$db": database}
    else:
        command, sequences = _sections(_payload(message, flags))
    checks.require(command, "the message has no command", 9)
    checks.require(command.keys().isdisjoint(sequences), "a field is both in the command and a sequence", 9)
    return command | sequences


def _payload(message: bytes, flags: int) -> bytes:
    if flags & 0xFFFF & ~(CHECKSUM | MORE_TO_COME):  # the upper bits are optional
        raise not_offered("a flag of the message")
    if not flags & CHECKSUM:
        return message[HEADER.size :]
    checks.require(google_crc32c.value(message[:-4]).to_bytes(4, "little") == message[-4:], "wrong checksum", 9)
    return message[HEADER.size : -4]


def _sections(data: bytes) -> tuple[Document, Document]:
    body, sequences, place = None, Document(), 0
    while place < len(data):
        kind, section = data[place], _sized(data, place + 1)
        place += 1 + len(section)
        name, _, documents = section[4:].partition(b"\0")
        if kind == 0 and body is None:
            body = _document(section)
        elif kind == 1 and name.decode(errors="replace") not in sequences:
            sequences[name.decode(errors="replace")] = _sequence(documents)
        else:
            raise Problem("the message has an unknown or a repeated section", 9)
    return body or {}, sequences


def _sequence(data: bytes) -> list[Document]:
    found, place = list[Document](), 0
    while place < len(data):
        checks.require(len(found) < checks.MOST_STATEMENTS, f"a batch may have {checks.MOST_STATEMENTS} statements", 16)
        raw = _sized(data, place)
        found.append(_document(raw))
        place += len(raw)
    return found


def _sized(data: bytes, start: int) -> bytes:
    """Return the part that begins with its own length."""
    size = int.from_bytes(data[start : start + 4], "little")
    checks.require(5 <= size <= len(data) - start, "a length in the message is invalid", 22)
    return data[start : start + size]


def _document(raw: bytes) -> Document:
    """Decode a document that can be stored without change."""
    try:
        with store.deep_stack():
            document = store.decode(raw)
            checks.check_depth(document, checks.DEEPEST_COMMAND)
            # As a field, because `encode` moves the `_id` of the outermost document to the front.
            again = bson.encode({"": document})[6:-1]
    except BSONError, ValueError, OverflowError:
        raise Problem(f"invalid BSON, or nested deeper than {checks.DEEPEST_COMMAND} levels", 22) from None
    if again != raw:
        raise not_offered("BSON with a repeated field name, a deprecated type or an unusual encoding")
    return document


def reply(kind: int, number: int, document: Document, more: bool = False) -> bytes:
    """Encode the reply to request `number`, whose opcode is `kind`. With `more`, another reply follows unasked."""
    with store.deep_stack():
        data = bson.encode(document)
    if kind == OP_QUERY:
        body = struct.pack("<qii", 0, 0, 1) + data
        return HEADER.pack(HEADER.size + len(body), 0, number, OP_REPLY, 0) + body
    return HEADER.pack(HEADER.size + 1 + len(data), 0, number, OP_MSG, MORE_TO_COME if more else 0) + b"\0" + data
