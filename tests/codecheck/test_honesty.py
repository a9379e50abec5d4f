"""A search that saw no messages, or no work, says so; and a report points at the user's code."""

import asyncio
import contextlib
import socket
import threading
import time

import pygments.lexers
import pytest

from tests.codecheck.conftest import checked, line_of, plain
from tests.codecheck.orders import orders


def test_a_property_of_inferred_messages_is_skipped_and_excused():
    result = checked(orders(), 2)
    assert result.verdict == "passed"
    assert {claim.claim for claim in result.scope.checked} == {"refinement", "exceptions", "only_forward"}
    (skipped,) = result.scope.skipped
    assert (skipped.claim, "Receipt" in skipped.reason) == ("serials_differ", True)
    assert result.not_evaluated == ("serials_differ",)


async def serve(self, me):
    def greet(reader, writer):
        writer.write(b"hello")
        writer.close()

    return await asyncio.start_server(greet, me.name, 70)


async def fetch(port):
    reader, writer = await asyncio.open_connection("n1", port)
    await reader.read()
    writer.close()


async def fetch_quietly(port):
    with contextlib.suppress(OSError):
        await fetch(port)


async def fetch_for_ever(port):
    while True:
        await fetch(port)
        await asyncio.sleep(5)


def fetch_blocking(port):
    with socket.socket() as link:
        link.connect(("n1", port))
        link.recv(5)


@pytest.mark.parametrize("call", [fetch, fetch_quietly, fetch_for_ever, fetch_blocking])
@pytest.mark.parametrize("port", [70, 71])
def test_requests_must_arrive(call, port):
    members = {"start": serve, "client": lambda self, node, random: call(port)}
    result = checked(plain(members, nodes=2, faults=None, steps=100))
    assert result.verdict == ("passed" if port == 70 else "unknown")
    assert all("nothing ever listened at n1:71" in claim.reason for claim in result.scope.unexcused)


@pytest.mark.parametrize(("share", "verdict"), [(1, "unknown"), (0.5, "passed")])
def test_some_request_must_be_served(share, verdict):
    def client(self, node, random):
        if random.random() < share:
            raise PermissionError

    result = checked(plain({"client": client}))
    assert result.verdict == verdict
    assert all("PermissionError" in claim.reason for claim in result.scope.unexcused)


def test_some_request_must_get_anywhere():
    async def client(self, node, random):
        await asyncio.Event().wait()

    assert checked(plain({"client": client})).verdict == "unknown"


@pytest.mark.parametrize(
    ("method", "ignore", "warns"), [("start", [], True), ("start", [OSError], False), ("client", [], False)]
)
def test_the_end_of_a_lasting_thread_gives_a_warning(method, ignore, warns):
    def poll():
        time.sleep(1)
        raise TimeoutError

    def begin(self, *arguments):
        threading.Thread(target=poll).start()
        return self

    result = checked(plain({method: begin}, ignore=ignore), 2)
    assert result.verdict == "passed"
    assert [line_of(warning) for warning in result.warnings] == ["raise TimeoutError"] * warns


def test_the_lines_of_a_library_do_not_push_out_the_users():
    lexer = pygments.lexers.JsonLexer()

    def client(self, node, random):
        culprit = 1
        list(lexer.get_tokens('[1.5, null, {"a": "b"}]'))
        assert not culprit

    code = checked(plain({"client": client})).counterexample.code
    assert code[0].text.strip() == "culprit = 1"
    assert {line.file for line in code} == {__file__}


def fetch_in_thread(port):
    threading.Thread(target=fetch_blocking, args=[port]).start()


async def serve_and_beat(self, me):
    me.on_message = lambda sender, message: None
    me.every(1, lambda: me.send(me.peers[0], "beat"))
    return me.name, await serve(self, me)


@pytest.mark.parametrize("call", [fetch, fetch_quietly, fetch_in_thread])
@pytest.mark.parametrize("port", [70, 71])
def test_heartbeats_and_empty_calls_are_no_served_requests(call, port):
    members = {"start": serve_and_beat, "client": lambda self, node, random: node[0] == "n2" and call(port)}
    assert checked(plain(members, nodes=2), 2).verdict == ("passed" if port == 70 else "unknown")


def test_empty_calls_do_not_make_up_for_denied_requests():
    async def client(self, node, random):
        if node[0] == "n2":
            await fetch(70)
            raise PermissionError

    assert checked(plain({"start": serve_and_beat, "client": client}, nodes=2), 2).verdict == "unknown"


def test_a_deaf_address_beside_served_requests_is_named_and_excused():
    async def client(self, node, random):
        await fetch_quietly(71)
        await fetch(70)

    result = checked(plain({"start": serve, "client": client}, nodes=2), 2)
    assert (result.verdict, [claim.claim for claim in result.scope.skipped]) == ("passed", ["what is sent to n1:71"])


def test_a_property_of_a_variable_that_no_view_shows_is_skipped():
    result = checked(orders({"view": lambda self, node: {"serial": node.serial} if node.me.role == "Shop" else {}}), 2)
    assert result.verdict == "passed" and "only_forward" in result.not_evaluated
