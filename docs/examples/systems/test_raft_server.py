"""Tests raft_server.py against the specification of Raft. To test your own server, adapt these methods.

`view` shows:

- `term`, which is 0 at first.
- `voted_for`. Leave it out if the program votes only when its term rises, or overwrites its vote with the leader.
- `log`, a list of `(term, value)`. Show a compacted log whole, with `...` for each discarded entry. Leave a dummy first
  entry out of the log and of all indexes. If a new leader appends an entry of its own, add that value to `Value`.
- `mode`, which is "follower", "candidate" or "leader". A server is a candidate from the moment that it raises its term.
  If the program sets its mode earlier, show "follower" until then.
- `commit`, a count of entries. It must not fall while the server is up. If yours may, show its highest value so far.
- `votes`, which has a candidate and its voters, and is empty otherwise. Leave it out if the program only counts them.

`view_message` is optional. It returns `RequestVote(term, last, last_term)`, `Vote(term)`,
`Append(term, prev, prev_term, entries, commit)` or `Reply(term, success, match)`, and None for a refusal. Leave out a
field that the program does not send, such as `match`.

With the library's own file, the default is `then=["advance_commit", "client_request"]`, and the constants PIECES and
LATE_TERMS together imply LIBERTIES. A server may then wait for more votes, drop a message after taking its term, keep
its vote of an earlier term, store only the first entry of a batch, or commit late. That freedom is model checked, but
not proved.
"""

import json

from raft_server import BATCH, Server

import pyspec


# The term and the vote are two writes here. After a crash between them, only LATE_TERMS explains the state.
@pyspec.implements("raft", Value=["x", "y"], PIECES=True, BATCH=BATCH, LATE_TERMS=True, then=["advance_commit"])
class TestRaft:
    async def start(self, me):
        server = Server(me.name, me.addresses, me.folder)
        await server.start()
        return server

    def view(self, node):
        return {
            "term": node.disk.term,
            "voted_for": node.disk.voted_for,
            "log": node.disk.log,
            "mode": node.mode,
            "votes": node.votes,
            "commit": node.commit,
            "match_index": {name: node.match.get(name, ...) if node.mode == "leader" else 0 for name in node.addresses},
        }

    def client(self, node, random):
        node.propose(random.choice("xy"))

    def view_message(self, sender, receiver, data):
        kind, _, term, *fields = json.loads(data.read(int.from_bytes(data.read(4))))
        if kind == "request":
            return {"_": "RequestVote", "term": term, "last": fields[0], "last_term": fields[1]}
        if kind == "append":
            return {"_": "Append", "term": term, **dict(zip(("prev", "prev_term", "entries", "commit"), fields))}
        if not fields[0]:
            return None  # a refusal
        if kind == "vote":
            return {"_": "Vote", "term": term}
        return {"_": "Reply", "term": term, "success": True, "match": fields[1]}

    def make_message(self, sender, receiver, message, request):
        kind, term, *fields = message.values()
        name = {"RequestVote": "request", "Vote": "vote", "Append": "append", "Reply": "appended"}[kind]
        if kind == "Append":
            fields[2] = [(entry["term"], entry["value"]) for entry in fields[2]]
        data = json.dumps([name, sender, term, *(fields or [True])]).encode()
        return len(data).to_bytes(4) + data
