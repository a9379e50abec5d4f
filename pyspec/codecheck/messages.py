"""Hands what the nodes send to the adapter's `view_message`, and collects the messages of the specification."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from pyspec.base.diagnostics import SpecError, error
from pyspec.codecheck.adapter import Adapter
from pyspec.codecheck.transcript import Transcript
from pyspec.inference.views import WireMessage
from pyspec.sim.records import Transmission

METHOD = "view_message"


class _Incomplete(BaseException):
    """The rest of a message has not been written yet. It must pass the adapter's `except Exception`."""


class WrittenStream:
    """What a node has written to one connection, as a binary file. A read that would have to wait ends the call."""

    def __init__(self) -> None:
        self.unread = bytearray()
        self.offset = 0
        self.is_ended = False

    def read(self, size: int = -1) -> bytes:
        """Returns exactly so many bytes; without a size, all up to the end of the stream."""
        if size < 0 and self.is_ended:
            size = len(self.unread) - self.offset
        if not 0 <= size <= len(self.unread) - self.offset:
            raise _Incomplete
        self.offset += size
        return bytes(self.unread[self.offset - size : self.offset])

    def readline(self, size: int = -1) -> bytes:
        """Returns a line with its end, or at most so many bytes of it."""
        length = self.unread.find(b"\n", self.offset) + 1 - self.offset
        if length <= 0:
            rest = len(self.unread) - self.offset
            if not rest:
                raise _Incomplete
            return self.read(size if size <= rest else -1)
        return self.read(length if size < 0 else min(size, length))


class MessageReader:
    """Reads the messages of one run."""

    def __init__(self, adapter: Adapter, method: Callable[[str, str, Any], object], transcript: Transcript) -> None:
        assert adapter.checker is not None
        self._adapter = adapter
        self._checker = adapter.checker
        self._method = method
        self._transcript = transcript
        self._streams: dict[object, WrittenStream] = {}

    def read(self, sender: str, transmissions: Sequence[Transmission]) -> tuple[WireMessage, ...]:
        """Returns the messages that one step has completed. Raises SpecError."""
        messages = []
        for transmission in transmissions:
            try:
                results = list(self._call(sender, transmission))
            except Exception as problem:  # noqa: BLE001 - the user's code
                raise self._adapter.raised(METHOD, problem) from None
            for result in results:
                for shown in result if isinstance(result, list) else [result]:
                    if shown is not None and (message := self._convert(sender, transmission.receiver, shown)):
                        messages.append(message)
        return tuple(messages)

    def _convert(self, sender: str, receiver: str, shown: object) -> WireMessage | None:
        try:
            return self._checker.read_message(sender, receiver, shown)
        except SpecError as wrong:
            first = wrong.diagnostics[0]
            raise error(first.code, first.message, self._adapter.place_of(METHOD), first.hint) from None

    def _call(self, sender: str, transmission: Transmission) -> Iterator[object]:
        data: Any = transmission.data
        if transmission.stream is not None:
            yield from self._read_stream(sender, transmission)
            return
        if callable(data):
            data = data()
        if sender in self._transcript.languages:
            if not isinstance(data, str | dict):  # a client's request or reply, which the simulator passes on
                return
            if isinstance(data, str):
                data = json.loads(data)
        yield self._method(sender, transmission.receiver, data)

    def _read_stream(self, sender: str, transmission: Transmission) -> Iterator[object]:
        stream = self._streams.setdefault(transmission.stream, WrittenStream())
        if isinstance(transmission.data, bytes):
            stream.unread += transmission.data
        else:
            stream.is_ended = True
        while stream.unread:
            stream.offset = 0
            try:
                result = self._method(sender, transmission.receiver, stream)
            except _Incomplete:
                return
            # A call that reads nothing has no use for these bytes.
            del stream.unread[: stream.offset or len(stream.unread)]
            yield result
