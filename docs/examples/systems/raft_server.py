"""A small Raft over TCP with timeouts of 50 to 100 ms."""

import asyncio
import json
import os
import random
import struct

HEARTBEAT, BATCH = 0.02, 2


class Storage:
    """A journal of JSON lines. A torn last line is cut off."""

    def __init__(self, folder):
        self.term, self.voted_for, self.log = 0, None, []
        self.file = open(os.path.join(folder, "journal"), "ab+")  # noqa: SIM115
        self.file.seek(0)
        whole = 0
        for line in self.file.readlines():
            try:
                record = json.loads(line) if line.endswith(b"\n") else None
            except ValueError:
                record = None
            if record is None:
                break
            self.apply(record)
            whole += len(line)
        self.file.truncate(whole)
        os.fsync(self.file.fileno())
        directory = os.open(folder, os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)

    def apply(self, record):
        if "term" in record:
            self.term, self.voted_for = record["term"], record["vote"]
        else:
            self.log[record["at"] :] = map(tuple, record["entries"])

    def write(self, **record):
        self.file.write(json.dumps(record).encode() + b"\n")
        self.file.flush()
        os.fsync(self.file.fileno())  # of each record
        self.apply(record)

    def term_at(self, index):
        return self.log[index - 1][0] if index else 0


class Server:
    def __init__(self, name, addresses, folder):
        self.name, self.addresses, self.disk = name, addresses, Storage(folder)
        self.outbox = {peer: asyncio.Queue() for peer in addresses if peer != name}
        self.mode, self.commit, self.votes, self.next, self.match = "follower", 0, set(), {}, {}
        self.timer = None

    async def start(self):
        self.listener = await asyncio.start_server(self.serve, *self.addresses[self.name])
        self.tasks = [asyncio.create_task(self.deliver(peer)) for peer in self.outbox]
        self.wait_for_leader()

    async def deliver(self, peer):
        writer = None
        while True:
            data = json.dumps(await self.outbox[peer].get()).encode()
            try:
                if writer is None:
                    _, writer = await asyncio.wait_for(asyncio.open_connection(*self.addresses[peer]), 0.1)
                writer.write(struct.pack("!I", len(data)) + data)
                await writer.drain()
            except OSError:
                writer = None

    async def serve(self, reader, writer):
        while True:
            (size,) = struct.unpack("!I", await reader.readexactly(4))
            kind, peer, term, *fields = json.loads(await reader.readexactly(size))
            if term > self.disk.term:
                self.disk.write(term=term, vote=None)
                self.follow()
            getattr(self, kind)(peer, term, *fields)

    def send(self, peer, kind, *fields):
        if self.outbox[peer].qsize() < 8:
            self.outbox[peer].put_nowait([kind, self.name, self.disk.term, *fields])

    def set_timer(self, seconds, function):
        if self.timer:
            self.timer.cancel()
        self.timer = asyncio.get_running_loop().call_later(seconds, function)

    def wait_for_leader(self):
        self.set_timer(random.uniform(0.05, 0.1), self.campaign)

    def follow(self):
        self.mode, self.votes = "follower", set()
        self.wait_for_leader()

    def campaign(self):
        self.disk.write(term=self.disk.term + 1, vote=self.name)
        self.mode, self.votes = "candidate", {self.name}
        for peer in self.outbox:
            self.send(peer, "request", len(self.disk.log), self.disk.term_at(len(self.disk.log)))
        self.wait_for_leader()

    def request(self, peer, term, last, last_term):
        own = len(self.disk.log)
        granted = term == self.disk.term and self.disk.voted_for in (None, peer)
        granted = granted and (last_term, last) >= (self.disk.term_at(own), own)
        if granted:
            self.disk.write(term=term, vote=peer)
            self.wait_for_leader()
        self.send(peer, "vote", granted)

    def vote(self, peer, term, granted):
        if granted and self.mode == "candidate" and term == self.disk.term:
            self.votes.add(peer)
            if 2 * len(self.votes) > len(self.addresses):
                self.mode, self.votes = "leader", set()
                self.next = dict.fromkeys(self.outbox, len(self.disk.log))
                self.match = dict.fromkeys(self.outbox, 0)
                self.heartbeat()

    def heartbeat(self):
        for peer, previous in self.next.items():
            entries = self.disk.log[previous : previous + BATCH]
            self.send(peer, "append", previous, self.disk.term_at(previous), entries, self.commit)
        self.set_timer(HEARTBEAT, self.heartbeat)

    def propose(self, value):
        if self.mode == "leader":
            self.disk.write(at=len(self.disk.log), entries=[(self.disk.term, value)])
            self.heartbeat()

    def append(self, peer, term, previous, previous_term, entries, commit):
        log, entries = self.disk.log, [tuple(entry) for entry in entries]
        if term == self.disk.term:
            self.follow()
        if term < self.disk.term or previous > len(log) or self.disk.term_at(previous) != previous_term:
            self.send(peer, "appended", False, len(log))
            return
        end = previous + len(entries)
        if log[previous:end] != entries:
            self.disk.write(at=previous, entries=entries)
        self.commit = max(self.commit, min(commit, end))
        self.send(peer, "appended", True, end)

    def appended(self, peer, term, success, length):
        if self.mode != "leader" or term != self.disk.term:
            return
        if not success:
            self.next[peer] = max(self.match[peer], min(self.next[peer] - 1, length))
            return
        self.next[peer] = self.match[peer] = max(self.match[peer], length)
        stored = sorted([len(self.disk.log), *self.match.values()])[(len(self.addresses) - 1) // 2]
        if stored > self.commit and self.disk.term_at(stored) == self.disk.term:
            self.commit = stored
