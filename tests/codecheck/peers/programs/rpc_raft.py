"""Raft in the style of the paper: each request is a call, whose reply means nothing without it."""

import asyncio
import itertools
import json
import random

import pyspec


class Server:
    """Subclasses bring `listen` and `exchange`."""

    def __init__(self, me):
        self.me = me
        self.term, self.voted_for, self.log, self.commit = 0, None, [], 0
        self.mode, self.heard, self.tasks = "follower", False, set()
        self.next, self.match = {}, {}

    def spawn(self, work):
        self.tasks.add(task := asyncio.ensure_future(work))
        task.add_done_callback(self.tasks.discard)

    def term_at(self, index):
        return self.log[index - 1][0] if index else 0

    def see(self, term):
        if term > self.term:
            self.term, self.voted_for, self.mode = term, None, "follower"

    async def call(self, peer, **request):
        try:
            return await asyncio.wait_for(self.exchange(peer, request | {"sender": self.me.name}), 2)
        except OSError, EOFError:
            return None

    async def run(self):
        while True:
            self.heard = False
            await asyncio.sleep(0.3 if self.mode == "leader" else random.uniform(0.6, 1.2))
            if self.mode == "leader":
                self.replicate()
            elif not self.heard:
                self.term, self.voted_for, self.mode = self.term + 1, self.me.name, "candidate"
                votes = {self.me.name}
                for peer in self.me.peers:
                    self.spawn(self.ask(peer, self.term, votes))

    async def ask(self, peer, term, votes):
        reply = await self.call(peer, kind="vote", term=term, last=len(self.log), last_term=self.term_at(len(self.log)))
        if reply and reply["ok"] and self.mode == "candidate" and self.is_current(term):
            votes.add(peer)
            if 2 * len(votes) > len(self.me.addresses):
                self.mode = "leader"
                self.next, self.match = dict.fromkeys(self.me.peers, len(self.log)), dict.fromkeys(self.me.peers, 0)
                self.replicate()

    def is_current(self, term):
        return term == self.term

    def replicate(self):
        for peer, prev in self.next.items():
            fields = {"prev": prev, "prev_term": self.term_at(prev), "entries": self.log[prev : prev + 2]}
            self.spawn(self.append_to(peer, {"term": self.term, "commit": self.commit, **fields}))

    async def append_to(self, peer, request):
        reply = await self.call(peer, kind="append", **request)
        if reply:
            self.see(reply["term"])
        if not reply or self.mode != "leader" or request["term"] != self.term:
            return
        if not reply["ok"]:
            self.next[peer] = max(self.match[peer], self.next[peer] - 1)
            return
        self.next[peer] = self.match[peer] = max(self.match[peer], self.count_stored(request))
        stored = sorted([len(self.log), *self.match.values()])[(len(self.me.addresses) - 1) // 2]
        if stored > self.commit and self.term_at(stored) == self.term:
            self.commit = stored

    def count_stored(self, request):
        return request["prev"] + len(request["entries"])

    def answer(self, request):
        self.see(request["term"])
        is_granted = request["term"] == self.term and getattr(self, request["kind"])(request)
        self.heard |= is_granted
        return {"answers": request["kind"], "term": self.term, "ok": is_granted}

    def vote(self, request):
        is_fresh = (request["last_term"], request["last"]) >= (self.term_at(len(self.log)), len(self.log))
        if is_fresh and self.voted_for is None:
            self.voted_for = request["sender"]
        return is_fresh and self.voted_for == request["sender"]

    def append(self, request):
        self.mode, prev, entries = "follower", request["prev"], request["entries"]
        if prev > len(self.log) or self.term_at(prev) != request["prev_term"]:
            return False
        if self.log[prev : prev + len(entries)] != entries:
            self.log[prev:] = entries
        self.commit = max(self.commit, min(request["commit"], prev + len(entries)))
        return True


def encode(message):
    return json.dumps(message).encode() + b"\n"


class OverConnections(Server):
    """Each call has a connection of its own."""

    async def listen(self):
        self.listener = await asyncio.start_server(self.serve, *self.me.addresses[self.me.name])

    async def serve(self, reader, writer):
        if line := await reader.readline():
            writer.write(encode(self.answer(json.loads(line))))
        writer.close()

    async def exchange(self, peer, request):
        reader, writer = await asyncio.open_connection(*self.me.addresses[peer])
        try:
            writer.write(encode(request))
            return json.loads(await reader.readuntil())
        finally:
            writer.close()


class Numbered(Server):
    """Calls have numbers, and share a transport."""

    def __init__(self, me):
        super().__init__(me)
        self.numbers, self.calls = itertools.count(), {}

    async def exchange(self, peer, request):
        number = next(self.numbers)
        self.calls[number] = asyncio.Future()
        await self.send(peer, request | {"id": number})
        return await self.calls[number]

    def receive(self, message, reply):
        if "kind" in message:
            reply(self.answer(message) | {"id": message["id"]})
        elif not self.calls[message["id"]].done():
            self.calls[message["id"]].set_result(message)


class OverOneConnection(Numbered):
    async def listen(self):
        host, port = self.me.addresses[self.me.name]
        self.writers, self.lock = {}, asyncio.Lock()
        self.listener = await asyncio.start_server(self.read, host, port + 1)

    async def read(self, reader, writer):
        while line := await reader.readline():
            self.receive(json.loads(line), lambda answer: writer.write(encode(answer)))
        writer.close()

    async def send(self, peer, message):
        async with self.lock:
            if peer not in self.writers or self.writers[peer].is_closing():
                host, port = self.me.addresses[peer]
                reader, self.writers[peer] = await asyncio.open_connection(host, port + 1)
                self.spawn(self.read(reader, self.writers[peer]))
        self.writers[peer].write(encode(message))


class OverDatagrams(Numbered, asyncio.DatagramProtocol):
    """Calls leave from another socket than the one that takes them."""

    async def listen(self):
        open_socket = asyncio.get_running_loop().create_datagram_endpoint
        self.server, _ = await open_socket(lambda: self, local_addr=self.me.addresses[self.me.name])
        self.caller, _ = await open_socket(lambda: self, local_addr=("0.0.0.0", 0))

    def datagram_received(self, data, address):
        self.receive(json.loads(data), lambda answer: self.server.sendto(encode(answer), address))

    async def send(self, peer, message):
        self.caller.sendto(encode(message), self.me.addresses[peer])


class OverOwnTransport(Numbered):
    async def listen(self):
        self.me.on_message = lambda peer, message: self.receive(message, lambda answer: self.me.send(peer, answer))

    async def send(self, peer, message):
        self.me.send(peer, message)


def make_adapter(program, read, write=encode):
    """Returns an adapter that reads the data of a message, and writes it, with two functions."""
    faults = {"crash": False, "unreliable_send": program is OverOwnTransport}
    options = {"PIECES": True, "BATCH": 2, "LATE_TERMS": True, "faults": faults, "timescale": 1}

    @pyspec.implements("raft", Value=["x", "y"], then=["advance_commit"], client_only=[], **options)
    class Adapter:
        async def start(self, me):
            server = program(me)
            await server.listen()
            server.spawn(server.run())
            return server

        def view(self, node):
            return {name: getattr(node, name) for name in ("term", "voted_for", "log", "mode", "commit")}

        def client(self, node, random):
            if node.mode == "leader":
                node.log.append([node.term, random.choice("xy")])

        def view_message(self, sender, receiver, data):
            message = read(data)
            if "kind" in message:
                fields = {name: message[name] for name in message.keys() - {"kind", "sender", "id"}}
                return {"_": "Append" if message["kind"] == "append" else "RequestVote", **fields}
            if not message["ok"]:
                return None
            is_vote = message["answers"] == "vote"
            return {
                "_": "Vote" if is_vote else "Reply",
                "term": message["term"],
                **({} if is_vote else {"success": True}),
            }

        def make_message(self, sender, receiver, message, request):
            kind = message.pop("_")
            if kind in ("Vote", "Reply"):
                asked = request if isinstance(request, dict) else json.loads(request)
                reply = {"answers": asked["kind"], "term": message["term"], "ok": message.get("success", True)}
                return write(reply | {"id": asked.get("id")})
            if kind == "Append":
                message["entries"] = [[entry["term"], entry["value"]] for entry in message["entries"]]
            return write({"kind": "append" if kind == "Append" else "vote", "sender": sender, "id": 0, **message})

    return Adapter


def read_line(data):
    return json.loads(data.readline())


class TestConnections(make_adapter(OverConnections, read_line)): ...


class TestOneConnection(make_adapter(OverOneConnection, read_line)): ...


class TestDatagrams(make_adapter(OverDatagrams, json.loads)): ...


class TestOwnTransport(make_adapter(OverOwnTransport, dict, dict)): ...
