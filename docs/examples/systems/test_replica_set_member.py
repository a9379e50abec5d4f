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

    def client(self, node, random):
        node.write(random.choice("xy"))
