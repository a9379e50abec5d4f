"""Runs of a correct Raft, written by a model from the paper. It shares no code with the specification or the checker.

It has what real implementations add: pre-votes, batches, pipelining, back-off, and several messages in one step.
"""

from pathlib import Path
from random import Random

from pyspec.base.library import find
from pyspec.inference import Checker, Observation
from tests.library import library_spec

OPTIONS = {"BATCH": 1000} | dict.fromkeys(["PIECES", "CHECK_QUORUM", "LATE_TERMS", "STORED_COMMIT"], True)


def make_checker(nodes=3, values="x"):
    return Checker(
        library_spec(Path(find("raft"))),
        {"Server": [f"n{n}" for n in range(nodes)]},
        {"Value": list(values), **OPTIONS},
    )


class Server:
    def __init__(self, name, peers, batch):
        self.name, self.peers, self.batch = name, peers, batch
        self.term, self.vote, self.log, self.commit = 0, None, [], 0
        self.outbox = []
        self.follow()

    def follow(self):
        self.mode, self.votes, self.willing = "follower", set(), set()

    def view(self):
        return {"term": self.term, "voted_for": self.vote, "mode": self.mode, "commit": self.commit, "log": self.log}

    def last(self):
        return self.log[-1][0] if self.log else 0, len(self.log)

    def is_majority(self, names):
        return 2 * len(names) > len(self.peers) + 1

    def time_out(self):
        self.follow()
        self.willing = {self.name}
        self.outbox += [(peer, "poll", self.term, self.last()) for peer in self.peers]

    def replicate(self, peer):
        prev = self.next[peer]
        entries = self.log[prev : prev + self.batch]
        self.next[peer] += len(entries)
        self.outbox.append(
            (peer, "append", self.term, prev, self.log[prev - 1][0] if prev else 0, entries, self.commit)
        )

    def receive(self, peer, kind, term, *rest):
        if term > self.term and kind != "poll":
            self.term, self.vote = term, None
            self.follow()
        if term >= self.term:
            getattr(self, f"on_{kind}")(peer, term, *rest)

    def on_poll(self, peer, term, last):
        if last >= self.last():
            self.outbox.append((peer, "willing", self.term))

    def on_willing(self, peer, term):
        if self.willing and self.is_majority(self.willing | {peer}):
            self.follow()
            self.term, self.vote, self.mode, self.votes = self.term + 1, self.name, "candidate", {self.name}
            self.outbox += [(other, "ask", self.term, self.last()) for other in self.peers]
        elif self.willing:
            self.willing.add(peer)

    def on_ask(self, peer, term, last):
        if self.vote in (None, peer) and last >= self.last():
            self.vote = peer
            self.outbox.append((peer, "vote", term))

    def on_vote(self, peer, term):
        self.votes.add(peer)
        if self.mode == "candidate" and self.is_majority(self.votes):
            self.mode = "leader"
            self.next, self.match = dict.fromkeys(self.peers, len(self.log)), dict.fromkeys(self.peers, 0)
            self.log = [*self.log, (term, "x")]

    def on_append(self, peer, term, prev, prev_term, entries, commit):
        self.follow()
        if prev > len(self.log) or (prev and self.log[prev - 1][0] != prev_term):
            self.outbox.append((peer, "refused", term, max(0, min(prev - self.batch, len(self.log)))))
            return
        if self.log[prev : prev + len(entries)] != entries:
            self.log = self.log[:prev] + entries
        self.commit = max(self.commit, min(commit, prev + len(entries)))
        self.outbox.append((peer, "stored", term, prev + len(entries)))

    def on_refused(self, peer, term, hint):
        if self.mode == "leader":
            self.next[peer] = max(self.match[peer], min(self.next[peer], hint))
            self.replicate(peer)

    def on_stored(self, peer, term, length):
        if self.mode == "leader":
            self.match[peer] = max(self.match[peer], length)
            stored = sorted(self.match.values())[len(self.peers) // 2]
            if stored > self.commit and self.log[stored - 1][0] == term:
                self.commit = stored


def observe(checker, seed, length, nodes=3, values="x", causal=True):
    """Return the observations of a random run."""
    dice = Random(seed)
    names = [f"n{n}" for n in range(nodes)]
    batch, burst = dice.choice([1, 3, 3, 8, 100]), dice.choice([1, 1, 3])
    servers = {name: Server(name, [peer for peer in names if peer != name], batch) for name in names}
    none = () if causal else None
    run = [Observation(name, checker.snapshot(name, servers[name].view()), "start", none) for name in names]
    flying, cut = [], None
    while len(run) < length:
        server, roll, causes, kind = servers[dice.choice(names)], dice.random(), [], "step"
        mine = [item for item in flying if item[2] == server.name]
        leaders = [one for one in servers.values() if one.mode == "leader" and one.name != cut]
        if roll < 0.015:
            cut = dice.choice([None, *(one.name for one in leaders)])
            continue
        if roll < 0.018:
            run.append(Observation(server.name, None, "crash", none))
            server.follow()
            server.commit, kind = dice.choice([0, dice.randint(0, server.commit)]), "start"
        elif roll < (0.022 if leaders else 0.08):
            server.time_out()
        elif server.mode == "leader" and roll < 0.25:
            server.log = server.log + [(server.term, dice.choice(values)) for _ in range(dice.randint(1, burst))]
        elif server.mode == "leader" and roll < 0.45:
            for peer in server.peers:
                server.replicate(peer)
        elif mine:
            for item in dice.sample(mine, 1) if dice.random() < 0.2 else mine[: dice.randint(1, burst)]:
                flying.remove(item)
                causes.append(item[0])
                server.receive(item[1], *item[3:])
        else:
            continue
        sent, server.outbox = server.outbox, []
        flying += [(len(run), server.name, *m) for m in sent if cut not in (server.name, m[0]) and dice.random() > 0.1]
        view = checker.snapshot(server.name, server.view())
        run.append(Observation(server.name, view, kind, tuple(causes) if causal else None, causal and bool(sent)))
    return run


def observe_repair(checker, seed, values="x", causal=True):
    """Return a run in which a new leader overwrites the end of the old leader's log, a few entries at a time."""
    dice = Random(seed)
    names = ["n0", "n1", "n2"]
    servers = [Server(name, [peer for peer in names if peer != name], 100) for name in names]
    old, new, third = servers
    run, flying = [], []

    def record(server, causes=()):
        sent, server.outbox = server.outbox, []
        flying.extend((len(run), server.name, *message) for message in sent)
        view = checker.snapshot(server.name, server.view())
        run.append(Observation(server.name, view, "step", causes if causal else None, causal and bool(sent)))

    def deliver(*reachable, most=1):
        while flying:
            batch = [item for item in flying if item[2] == flying[0][2]][:most]
            flying[:] = [item for item in flying if item not in batch]
            for server in [one for one in reachable if one.name == batch[0][2]]:
                for item in batch:
                    server.receive(item[1], *item[3:])
                record(server, tuple(item[0] for item in batch))

    def append(leader, most, *reachable):
        for _ in range(dice.randint(1, most)):
            leader.log = [*leader.log, (leader.term, dice.choice(values))]
            record(leader)
        for server in reachable:
            leader.replicate(server.name)
        record(leader)
        deliver(leader, *reachable)

    def elect(leader, voter):
        leader.time_out()
        record(leader)
        deliver(leader, voter)

    for server in servers:
        record(server)
    elect(old, new)
    append(old, 8, new, third)
    append(old, 12)
    elect(new, third)
    append(new, 8, third)
    append(new, 12)
    if dice.random() < 0.5:
        elect(new, third)
    new.batch = dice.randint(1, 6)
    for _ in range(8):
        for _ in range(most := dice.randint(1, 3)):
            new.replicate(old.name)
        record(new)
        deliver(new, old, most=most)
    return run
