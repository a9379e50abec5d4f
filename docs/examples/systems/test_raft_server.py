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
