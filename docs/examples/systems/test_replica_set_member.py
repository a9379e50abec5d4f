"""Tests a member of a MongoDB replica set. To test your own, adapt these methods.

`view` shows:

- `term`, which is 0 at first, and `voted_for` in that term, or None.
- `mode`, which is "secondary", "candidate" or "primary".
- `oplog`, the term of each entry.
- `commit`, how many of its own entries the member knows to be committed. At a primary, that covers all that it has
  acknowledged.

`view_message` is optional. A member may pull from any other, but must know a term before it takes entries of that term.

With the library's own file, the default is `then=["vote", "step_down", "client_write", "roll_back_oplog",
"append_oplog", "advance_commit_point", "learn_commit_point"]`. For a stricter test, list only the actions that follow
another in one event of your program.
"""

import json

from replica_set_member import Member

import pyspec

THEN = ["vote", "client_write", "roll_back_oplog", "append_oplog", "learn_commit_point"]


@pyspec.implements("replica_set_nodes", then=THEN)
class TestReplicaSet:
    async def start(self, me):
        return await Member(me.name, me.addresses, me.folder).start()

    def view(self, node):
        election = {"term": node.term, "voted_for": node.voted_for, "mode": node.mode}
        return election | {"oplog": [term for term, _ in node.oplog], "commit": node.commit}

    def view_message(self, sender, receiver, data):
        kind, _, fields = json.loads(data)
        if kind == "request_vote":
            return {"_": "RequestVote", "term": fields["term"], **dict(zip(("last", "length"), fields["optime"]))}
        return {"_": "Vote", "term": fields["term"], "choice": receiver} if kind == "vote" else None

    def make_message(self, sender, receiver, message, request):
        if message["_"] == "RequestVote":
            fields = {"term": message["term"], "optime": [message["last"], message["length"]]}
            return json.dumps(["request_vote", sender, fields]).encode()
        if message["_"] == "Vote" and message["choice"] == receiver:
            return json.dumps(["vote", sender, {"term": message["term"]}]).encode()
        return None  # the program pulls its oplog in pieces, where the specification sends it whole

    def client(self, node, random):
        node.write(random.choice("xy"))
