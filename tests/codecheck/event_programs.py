"""Everyday programs for the rule that one event is one step. Each has a bug if its attribute `faulty` is set."""

import asyncio
import json
import os
import queue
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

ROOMS = """
protocol rooms
enum Guest: ann, bob, eve
role Hotel:
    stable holder: Guest? = none
    action book(g: Guest):
        when holder == none
        holder = g
    action leave: holder = none
step never_taken_over: all h in Hotel: h.holder != none and h.holder' != none implies h.holder' == h.holder
model ci: Hotel = 1
"""
FEED = """
protocol feed
bound EVENTS: int = 2
message Event(n: 1..EVENTS) from Producer to Consumer
message Ack(n: 0..EVENTS) from Consumer to Producer
role Producer:
    stable made, acked: 0..EVENTS = 0
    action make:
        when made < EVENTS
        made += 1
    action relay(n in acked + 1..made): send Event(n) to Consumer
    on Ack(n): acked = max(acked, n)
role Consumer:
    stable applied: 0..EVENTS = 0
    on Event(n):
        if n == applied + 1: applied = n
        reply Ack(applied)
model ci: Producer = 1, Consumer = 1
"""
TALLY = """
protocol tally
bound MOST: int = 2
message Add(n: 1..3) from Producer to Consumer
role Producer:
    action add(n: 1..3): send Add(n) to Consumer
role Consumer:
    total: 0..MOST = 0
    on Add(n):
        when total + n <= MOST
        total += n
model ci: Producer = 1, Consumer = 1
"""
SEATS = """
protocol seats
role Office:
    stable taken: map[1..3, bool?] = {}
    action book(s: 1..3):
        when taken[s] == none
        taken[s] = true
model ci: Office = 1
"""
REGISTER = """
protocol register
bound MOST: int = 2
message Get from Producer to Consumer
message Got(v: 0..MOST) from Consumer to Producer
role Producer:
    action get: send Get to Consumer
role Consumer:
    version: 0..MOST = 0
    action write:
        when version < MOST
        version += 1
    on Get: reply Got(version)
model ci: Producer = 1, Consumer = 1
"""
LOCK = """
protocol lock
message Acquire from Producer to Consumer
message Release from Producer to Consumer
role Producer:
    action ask: send Acquire to Consumer
    action give: send Release to Consumer
role Consumer:
    holder: Producer? = none
    on Acquire from c:
        when holder == none
        holder = c
    on Release from c:
        when holder == c
        holder = none
    action expire: holder = none
model ci: Producer = 2, Consumer = 1
"""
HITS = """
protocol hits
bound MOST: int = 2
role Site:
    stable hits: 0..MOST = 0
    action hit:
        when hits < MOST
        hits += 1
model ci: Site = 1
"""
PAIR = {"Producer": 1, "Consumer": 1}


def load(me, default):
    with suppress(FileNotFoundError), open(f"{me.folder}/state") as file:
        return json.load(file)
    return default


def save(me):
    with open(f"{me.folder}/new", "w") as file:
        json.dump(me.state, file)
        file.flush()
        os.fsync(file.fileno())
    os.replace(f"{me.folder}/new", f"{me.folder}/state")
    folder = os.open(me.folder, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def spawn(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


class Rooms:
    spec, options = ROOMS, {"nodes": 1}

    def start(self, me):
        me.state = load(me, {"holder": None})
        me.lock = threading.Lock()
        self.open(me)
        return me

    def open(self, me):
        pass

    def serve(self, me, guest):
        with me.lock:
            if guest is None or me.state["holder"] is None or self.faulty:
                me.state["holder"] = guest
                save(me)

    def client(self, me, random):
        return self.request(me, random.choice(["ann", "bob", "eve", None, None]))

    request = serve

    def view(self, me):
        return me.state


class RoomsWithThreads(Rooms):
    def client(self, me, random):
        for _ in range(random.randint(1, 3)):
            spawn(self.serve, me, random.choice(["ann", "bob", None]))


class RoomsWithWorker(Rooms):
    def open(self, me):
        me.requests = queue.Queue()
        spawn(self.work, me)

    def work(self, me):
        while True:
            self.serve(me, me.requests.get())

    def request(self, me, guest):
        me.requests.put(guest)


class RoomsWithTasks(Rooms):
    def open(self, me):
        me.gate = asyncio.Event()
        me.every(0.3, lambda: (me.gate.set(), me.gate.clear()))

    async def request(self, me, guest):
        await me.gate.wait()
        self.serve(me, guest)


class RoomsOverTcp(Rooms):
    options = {"nodes": 2}

    def open(self, me):
        spawn(self.accept, me, socket.create_server(me.addresses[me.name]))

    def accept(self, me, listener):
        while True:
            spawn(self.talk, me, listener.accept()[0])

    def talk(self, me, connection):
        with suppress(OSError, ValueError), connection:
            for line in connection.makefile():
                self.serve(me, json.loads(line))

    def client(self, me, random):
        with socket.create_connection(me.addresses[me.peers[0]], 2) as connection:
            for _ in range(3):
                connection.sendall(json.dumps(random.choice(["ann", "bob", None])).encode() + b"\n")


class Seats:
    spec, options = SEATS, {"nodes": 1}

    def start(self, me):
        me.state = [] if self.faulty else load(me, [])
        return me

    def client(self, me, random):
        me.state.append(random.randint(1, 3))
        save(me)

    def view(self, me):
        return {"taken": dict.fromkeys(me.state, True)}


class Feed:
    spec, options = FEED, {"roles": PAIR, "faults": {"unreliable_send": True}}

    def start(self, me):
        me.early = set()
        if me.role == "Producer":
            me.state = load(me, {"made": 0, "acked": 0})
            me.every(1, lambda: self.relay(me))
            me.on_message = lambda _, n: self.change(me, acked=max(n, me.state["acked"]))
        else:
            me.state = load(me, {"applied": 0})
            me.on_message = lambda sender, n: (self.apply(me, n), me.send(sender, me.state["applied"]))
        return me

    def change(self, me, **values):
        me.state.update(values)
        save(me)

    def relay(self, me):
        for n in range(me.state["acked"], me.state["made"])[:4]:
            me.send("consumer1", n + 1)

    def apply(self, me, n):
        if n == me.state["applied"] + 1 or (self.faulty and n > me.state["applied"]):
            self.change(me, applied=n)

    def client(self, me, random):
        if me.role == "Producer":
            self.change(me, made=me.state["made"] + 1)

    def view(self, me):
        return me.state

    def view_message(self, sender, receiver, n):
        return {"_": "Event" if sender == "producer1" else "Ack", "n": n}


class FeedWithBuffer(Feed):
    def apply(self, me, n):
        me.early.add(n)
        applied = me.state["applied"]
        while applied + 1 in me.early or (self.faulty and applied + 2 in me.early):
            applied += 1
        self.change(me, applied=applied)


class FeedWithPartialView(Feed):
    def view(self, me):
        return {name: value for name, value in me.state.items() if name != "acked"}


class FeedWithoutMessages(Feed):
    view_message = None


class TallyOverTcp:
    """One write holds several messages. The bug adds each twice, which the network of the specification could do."""

    spec, options = TALLY, {"roles": PAIR}

    async def start(self, me):
        me.total = 0

        async def talk(reader, writer):
            while (line := await reader.readline()).endswith(b"\n"):
                me.total += int(line) * (2 if self.faulty else 1)

        me.server = await asyncio.start_server(talk, *me.addresses[me.name])
        return me

    async def client(self, me, random):
        if me.role == "Producer":
            _, writer = await asyncio.open_connection(*me.addresses["consumer1"])
            for _ in range(2):
                writer.write(b"%4d\n%4d\n" % (random.randint(1, 3), random.randint(1, 3)))
            writer.close()

    def view(self, me):
        return {"total": me.total} if me.role == "Consumer" else {}

    def view_message(self, sender, receiver, stream):
        return {"_": "Add", "n": int(stream.readline())}


class Upload(TallyOverTcp):
    """A header and a body, written apart. The bug counts an upload whose sender has given up."""

    async def start(self, me):
        me.total = 0

        async def talk(reader, writer):
            with suppress(OSError, EOFError):
                await self.receive(me, reader, (await reader.readexactly(1))[0])

        me.server = await asyncio.start_server(talk, *me.addresses[me.name])
        return me

    async def receive(self, me, reader, size):
        if len(await reader.read()) == size or self.faulty:
            me.total += size

    async def client(self, me, random):
        if me.role == "Producer":
            _, writer = await asyncio.open_connection(*me.addresses["consumer1"])
            writer.write(bytes([3]))
            await asyncio.sleep(0.1)
            writer.write(random.choice([b"abc", b"abc", b"a"]))
            writer.close()

    def view_message(self, sender, receiver, stream):
        return {"_": "Add", "n": len(stream.read(stream.read(1)[0]))}


class UploadCountedEarly(Upload):
    async def receive(self, me, reader, size):
        if not self.faulty:
            await reader.readexactly(size)
        me.total += size


class UploadWithoutMessages(Upload):
    view_message = None

    async def receive(self, me, reader, size):
        await reader.readexactly(size)
        me.total += size * (2 if self.faulty else 1)


class Cache:
    """The bug answers with the version of the first request."""

    spec, options = REGISTER, {"roles": PAIR, "faults": {"unreliable_send": False}}
    delay = 0

    def start(self, me):
        me.version, me.cached = 0, None
        if me.role == "Consumer":
            me.on_message = lambda sender, _: self.answer(me, sender)
        return me

    def answer(self, me, sender):
        if me.cached is None or not self.faulty:
            me.cached = me.version
        asyncio.get_running_loop().call_later(self.delay, me.send, sender, me.cached)

    def client(self, me, random):
        if me.role == "Producer":
            me.send("consumer1", "get")
        else:
            me.version += 1

    def view(self, me):
        return {"version": me.version} if me.role == "Consumer" else {}

    def view_message(self, sender, receiver, data):
        return {"_": "Get"} if data == "get" else {"_": "Got", "v": data}


class CacheWithSlowAnswers(Cache):
    delay = 0.3


class Lock:
    """The bug takes the lock from its holder, as if it had expired first."""

    spec, options = LOCK, {"roles": {"Producer": 2, "Consumer": 1}, "faults": {"unreliable_send": False}}

    def start(self, me):
        def acquire(sender, _):
            if me.holder is None or self.faulty:
                me.holder = sender

        me.holder, me.on_message = None, acquire
        me.every(3, lambda: setattr(me, "holder", None))
        return me

    def client(self, me, random):
        if me.role == "Producer":
            me.send("consumer1", "Acquire")

    def view(self, me):
        return {"holder": me.holder} if me.role == "Consumer" else {}

    def view_message(self, sender, receiver, data):
        return {"_": data}


class Hits:
    """The bug applies the last request again in a recovery."""

    spec, options = HITS, {"nodes": 1}

    def start(self, me):
        me.hits = me.state = load(me, 0)
        if self.faulty and me.hits:
            self.client(me, None)
        return me

    def client(self, me, random):
        me.hits = me.state = me.hits + 1
        save(me)

    def view(self, me):
        return {"hits": me.hits}


class HitsWrittenAhead(Hits):
    """A restart may show a request that was saved and not yet applied. It has no bug."""

    async def client(self, me, random):
        if me.state == me.hits:
            me.state += 1
            save(me)
            await asyncio.sleep(1)
            me.hits += 1


class HitsWithReset(Hits):
    """The bug rewrites its file in place. What a crash leaves of that looks like a reset."""

    spec = HITS.replace("    action hit", "    action reset: hits = 0\n    action hit")

    def start(self, me):
        me.hits = 0
        with suppress(ValueError):
            me.hits = load(me, 0)
        return me

    def client(self, me, random):
        me.hits = me.state = 0 if random.random() < 0.3 else me.hits + 1
        if self.faulty:
            open(f"{me.folder}/state", "w").close()
        save(me)


class HitsWithPool(Hits):
    options = {"nodes": 1, "faults": {"crash": False}}

    def start(self, me):
        me.hits, me.pool, me.lock = 0, ThreadPoolExecutor(2), threading.Lock()
        return me

    def count(self, me):
        with me.lock:
            me.hits += 2 if self.faulty else 1

    def client(self, me, random):
        me.pool.submit(self.count, me)


PROGRAMS = (
    *(Rooms, RoomsWithThreads, RoomsWithWorker, RoomsWithTasks, RoomsOverTcp, Seats),
    *(Feed, FeedWithBuffer, FeedWithPartialView, FeedWithoutMessages, TallyOverTcp),
    *(Upload, UploadCountedEarly, UploadWithoutMessages, Cache, CacheWithSlowAnswers, Hits, HitsWithPool),
    HitsWithReset,
)
