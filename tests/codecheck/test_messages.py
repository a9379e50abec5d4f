"""`view_message` and `timer_only=`: wrong steps are rejected when they happen, and correct programs pass."""

import asyncio
import json
import random
import socket
import threading
import time
from types import SimpleNamespace

import pytest

import pyspec
from pyspec.codecheck.recording.messages import WrittenStream
from pyspec.inference import Checker, Observation
from tests.codecheck.conftest import checked, error_of
from tests.codecheck.orders import SPEC, Orders, orders

DIRECT = {"view_message": lambda self, sender, receiver, data: data}


def listen_for_datagrams(self, node, handle):
    node.socket = socket.socket(type=socket.SOCK_DGRAM)
    node.socket.bind(node.me.addresses[node.me.name])
    asyncio.get_running_loop().add_reader(node.socket, lambda: handle(*json.loads(node.socket.recv(999))))


def send_datagram(self, node, to, message):
    node.socket.sendto(json.dumps([node.me.name, message]).encode(), node.me.addresses[to])


def listen_for_streams(self, node, handle):
    async def serve(reader, writer):
        while (line := await reader.readline()).endswith(b"\n"):
            if (pair := json.loads(line))[1]:
                handle(*pair)
        writer.close()

    node.server = asyncio.create_task(asyncio.start_server(serve, *node.me.addresses[node.me.name]))


async def write_in_pieces(node, to, message):
    """The first write holds a ping and half of the message."""
    data = b"".join(json.dumps([node.me.name, part]).encode() + b"\n" for part in (None, message, None))
    _, writer = await asyncio.open_connection(*node.me.addresses[to])
    writer.write(data[:30])
    await asyncio.sleep(0.05)
    writer.write(data[30:])
    writer.close()


TRANSPORTS = {
    "me.send": DIRECT,
    "datagrams": {
        "listen": listen_for_datagrams,
        "send": send_datagram,
        "view_message": lambda self, sender, receiver, data: json.loads(data)[1],
    },
    "streams": {
        "listen": listen_for_streams,
        "send": lambda self, *arguments: asyncio.create_task(write_in_pieces(*arguments)),
        "view_message": lambda self, sender, receiver, data: json.loads(data.readline())[1],
    },
}


def confirm_with_size(size):
    return {"confirm": lambda self, node, buyer, order: Orders.confirm(self, node, buyer, {"size": size(order)})}


@pytest.mark.parametrize("transport", TRANSPORTS)
def test_correct_messages_pass_under_all_faults(transport):
    result = checked(orders(TRANSPORTS[transport], faults={"unreliable_send": False}), 6)
    assert result.verdict == "passed", result.counterexample
    assert {"messages", "serials_differ"} <= {claim.claim for claim in result.scope.checked}


@pytest.mark.parametrize("transport", TRANSPORTS)
def test_a_wrong_field_that_no_view_shows_is_rejected(transport):
    found = checked(orders(TRANSPORTS[transport] | confirm_with_size(lambda order: 3 - order["size"]))).counterexample
    assert (found.kind, found.node) == ("rejected", "shop1")
    assert found.reason[2].startswith("the code sent            Receipt(serial=1, size=")
    assert found.reason[3].startswith("the specification allows Receipt(serial=1, size=")


@pytest.mark.parametrize("network", ["set", "bag", "fifo lossy", "read by a guard"])
@pytest.mark.parametrize("is_wrong", [False, True])
def test_each_kind_of_network(tmp_path, network, is_wrong):
    text = SPEC.read_text().replace("Order(size: 1..2) from Buyer", "Order(size: 1..2) from Buyer to Shop")
    text = text.replace("send Order(size)", "for shop in Shop: send Order(size) to shop")
    text = text.replace(
        "all a, b in network.Receipt: a.serial == b.serial implies a == b", "all s in Shop: s.serial >= 0"
    )
    if network == "read by a guard":
        text = text.replace(
            "when serial > latest", "when (exists r in network.Receipt: r.size == size) and serial > latest"
        )
    else:
        text = text.replace("network set", f"network {network}")
    (tmp_path / "orders.pspec").write_text(text)
    members = DIRECT | confirm_with_size(lambda order: 3 - order["size"] if is_wrong else order["size"])
    result = checked(orders(members, tmp_path / "orders.pspec", steps=40), 2)
    assert result.verdict == ("failed" if is_wrong else "passed"), result.counterexample


def test_a_message_to_the_wrong_node_is_rejected():
    def confirm(self, node, buyer, order):
        Orders.confirm(self, node, "buyer2" if buyer == "buyer1" else "buyer1", order)

    assert "a message of shop1" in checked(orders(DIRECT | {"confirm": confirm})).counterexample.reason[0]


def test_a_message_may_leave_late_twice_or_never():
    def send(self, node, to, message):
        for _ in range(random.randrange(3)):
            asyncio.get_running_loop().call_later(3 * random.random(), node.me.send, to, message)

    assert checked(orders(DIRECT | {"send": send})).verdict == "passed"


def test_what_is_left_out_is_inferred_and_not_claimed():
    def view_message(self, sender, receiver, data):
        return {"_": "Receipt", "serial": data["serial"]} if sender == "shop1" else None

    result = checked(orders({"view_message": view_message} | confirm_with_size(lambda order: 1)), 2)
    assert result.verdict == "passed"
    assert {claim.claim for claim in result.scope.skipped} == {"Order", "serials_differ"}


def test_a_method_that_gives_no_message_is_no_pass():
    result = checked(orders({"view_message": lambda self, sender, receiver, data: None}), 1)
    assert [claim.claim for claim in result.scope.unexcused] == ["messages"]


@pytest.mark.parametrize(
    ("show", "code", "text"),
    [
        (lambda data: 5, "E0837", "5 is no message"),
        (lambda data: {"_": ["Order"]}, "E0837", "is no message"),
        (lambda data: {"_": "Order", "sise": 1}, "E0837", "no field 'sise'"),
        (lambda data: {"_": "Order", "size": "big"}, "E0837", "not an integer"),
        (lambda data: data["missing"], "E0873", "`view_message` raised KeyError"),
    ],
)
def test_a_wrong_method_gets_a_diagnostic(show, code, text):
    found = error_of(orders({"view_message": lambda self, sender, receiver, data: show(data)}))
    assert (found.code, text in found.message, found.span.file) == (code, True, __file__)


def test_a_stream_is_read_like_a_file():
    stream = WrittenStream()
    stream.unread += b"one\ntwo\nrest"
    stream.is_ended = True
    parts = [stream.readline(), stream.readline(2), stream.read(2), stream.readline(99), stream.read()]
    assert parts == [b"one\n", b"tw", b"o\n", b"rest", b""]


def test_a_lost_message_does_not_hide_its_receiver(tmp_path):
    text = SPEC.read_text().replace("on Order(size) from buyer:", "action give(buyer: Buyer, size: 1..1):")
    (tmp_path / "orders.pspec").write_text(
        text.replace("serial, size)\n\nrole", "serial, size) to buyer\n\nrole").replace("reply", "send")
    )

    def listen(self, node, handle):
        if node.me.role == "Shop":
            node.me.every(0.25, lambda: handle(random.choice(node.me.peers), {"size": 1}))
        else:
            node.me.on_message = handle

    assert checked(orders({"listen": listen}, tmp_path / "orders.pspec", faults=["partition"]), 3).verdict == "passed"


ROOM = """
protocol room
const MOST: int = 2
role Room:
    taken: bool = false
    guests: 0..MOST = 0
    action enter:
        when not taken and guests < MOST
        taken = true
        guests += 1
    action lapse:
        when taken
        taken = false
model ci: Room = 1
"""


class Room:
    checks = True
    has_thread = False

    def start(self, me):
        room = SimpleNamespace(taken=False, guests=0)

        def sweep():
            while True:
                time.sleep(0.5)
                room.taken = False

        if self.has_thread:
            threading.Thread(target=sweep).start()
        else:
            me.every(0.5, lambda: setattr(room, "taken", False))
            me.every(0.01, int)
        return room

    def client(self, room, random):
        if not (self.checks and room.taken):
            vars(room).update(taken=True, guests=room.guests + 1)

    def view(self, room):
        return vars(room)


def room(folder, members, timer_only, **options):
    (folder / "room.pspec").write_text(ROOM)
    decorate = pyspec.implements(folder / "room.pspec", nodes=1, timescale=1, timer_only=timer_only, **options)
    return decorate(type("Adapter", (Room,), members))


@pytest.mark.parametrize("has_thread", [False, True])
def test_only_a_timer_takes_a_timer_action(tmp_path, has_thread):
    assert (
        checked(room(tmp_path, {"has_thread": has_thread}, ["lapse"], client_only=[]), 20 if has_thread else 3).verdict
        == "passed"
    )
    careless = {"has_thread": has_thread, "checks": False}
    assert checked(room(tmp_path, careless, [], then=["enter"], client_only=[]), 2).verdict == "passed"
    found = checked(room(tmp_path, careless, "lapse", then=["enter"])).counterexample
    assert found.kind == "rejected" and "only a timer takes lapse, and no timer began this step" in found.reason


@pytest.mark.parametrize("names", [["laps"], 3, [None]])
def test_a_timer_action_must_exist(tmp_path, names):
    assert error_of(room(tmp_path, {}, names)).code == "E0871"


def write_and_linger(seconds):
    async def write(node, to, message):
        _, writer = await asyncio.open_connection(*node.me.addresses[to])
        writer.write(json.dumps([node.me.name, message]).encode() + b"\n")
        await asyncio.sleep(seconds)
        writer.close()

    return {
        "listen": listen_for_streams,
        "send": lambda self, *arguments: asyncio.create_task(write(*arguments)),
        "view_message": lambda self, sender, receiver, data: json.loads(data.read())[1],
    }


@pytest.mark.parametrize("seconds", [0.3, 3])
def test_a_receiver_may_act_before_the_adapter_has_the_whole_message(seconds):
    result = checked(orders(write_and_linger(seconds), faults=None, steps=150), 4)
    # With long delays, the search may not find out whose unread order a receipt answers. But it accuses nobody.
    assert result.verdict in (["passed"] if seconds < 1 else ["passed", "unknown"]), result.counterexample
    assert checked(orders(write_and_linger(seconds) | confirm_with_size(lambda order: 1))).verdict == "failed"


def test_bytes_that_never_give_a_message_are_no_pass():
    def view_message(self, sender, receiver, data):
        return json.loads(data.read(4096) if sender == "shop1" else data.readline())[1]

    result = checked(orders(write_and_linger(0) | {"view_message": view_message}), 2)
    assert [claim.claim for claim in result.scope.unexcused] == ["messages from Shop to Buyer"]


SUMS = """
protocol sums
network set
message Sum(a: 0..20, b: 0..20, c: 0..20, total: 0..60) from Node to Node
role Node:
    turn: 0..9 = 0
    action advance:
        when turn < 9
        turn += 1
    action tell(peer in others, a: 0..20, b: 0..20, c: 0..20):
        when turn > 5 or a + b + c == 0
        send Sum(a, b, c, a + b + c) to peer
model ci: Node = 2
"""


@pytest.mark.parametrize(("total", "is_rejected"), [(6, False), (7, True)])
def test_a_wrong_message_is_rejected_without_listing_all_right_ones(tmp_path, total, is_rejected):
    (tmp_path / "sums.pspec").write_text(SUMS)
    checker = Checker(tmp_path / "sums.pspec", {"Node": ["n1", "n2"]})

    def observe(turn, *numbers):
        message = checker.read_message("n1", "n2", dict(zip(("_", "a", "b", "c", "total"), ("Sum", *numbers))))
        return Observation("n1", checker.snapshot("n1", {"turn": turn}), sent=True, messages=(message,))

    run = [observe(0, 0, 0, 0, 0), observe(9, 1, 2, 3, total)]
    assert checker.check(run, effort=5_000).verdict == ("rejected" if is_rejected else "accepted")
