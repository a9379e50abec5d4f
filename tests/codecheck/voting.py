"""A program for programs/votes.pspec with a ballot box for each key, its adapters, and a way to run given calls."""

from collections import defaultdict
from pathlib import Path

import pyspec
from pyspec.codecheck import campaign
from pyspec.codecheck.schedule import Event, Schedule
from pyspec.codecheck.searching.search import prepared

VOTES = Path(__file__).parent / "programs" / "votes.pspec"


def make_box():
    return {"asked": set(), "vote": None, "learned": None}


class Voter:
    def __init__(self, me):
        self.me, self.boxes, self.votes = me, defaultdict(make_box), defaultdict(list)
        me.on_message = lambda sender, message: getattr(self, f"on_{message[0].lower()}")(sender, *message[1:])

    def broadcast(self, *message):
        for name in self.me.addresses:
            self.me.send(name, message)

    def ask(self, key, value):
        self.boxes[key]["asked"].add(value)
        self.broadcast("Ask", key, value)

    def on_ask(self, sender, key, value):
        if self.boxes[key]["vote"] is None:
            self.boxes[key]["vote"] = value
            self.broadcast("Vote", key, value)

    def on_vote(self, sender, key, value):
        self.votes[key, value].append(sender)
        if self.has_majority(self.votes[key, value]):
            self.boxes[key]["learned"] = value

    def has_majority(self, voters):
        return 2 * len(set(voters)) > len(self.me.addresses)


class OneBox:
    program = Voter

    def start(self, me):
        return self.program(me)

    def view(self, node):
        return node.boxes[0]

    def view_message(self, sender, receiver, message):
        return {"_": message[0], "value": message[2]} if message[0] in ("Ask", "Vote") else None

    def client(self, node, random):
        node.ask(0, random.choice("xy"))


class ManyBoxes(OneBox):
    keys = 4

    def view_by_key(self, node):
        return node.boxes

    def view_message(self, sender, receiver, message):
        shown = super().view_message(sender, receiver, message)
        return shown and {"_key": message[1], **shown}

    def client(self, node, random):
        node.ask(random.randrange(self.keys), random.choice("xy"))


def adapt(base, members=(), **options):
    """Returns an adapter with other methods or options."""
    faults = {"crash": False, "unreliable_send": False}
    options = {"Value": ["x", "y"], "timescale": 1, "faults": faults, "steps": 150, **options}
    return pyspec.implements(VOTES, **options)(type("Voting", (base,), dict(members)))


def make_schedule(*callers, events=()):
    """Returns a schedule with a call at each of some nodes, one a second. A call's seed is its number."""
    calls = [Event(1.0 + number, "client", (node, number)) for number, node in enumerate(callers)]
    return Schedule(0, 1.0, len(callers) + 4.0, tuple(sorted([*calls, *events])))


def replay(cls, *callers, events=()):
    """Returns the findings of that schedule."""
    return campaign.replay(prepared(cls), make_schedule(*callers, events=events))


def read_reason(findings):
    assert findings.verdict == "failed"
    return "\n".join(findings.counterexample.reason)
