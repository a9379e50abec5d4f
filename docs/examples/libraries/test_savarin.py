"""savarin/pyraft against the library's `raft`: threads, timers, queues and blocking TCP.

It is not a package: put the folder `src` of github.com/savarin/pyraft, at commit bd7bad65, on PYTHONPATH.
"""

import threading

import raftconfig
import raftmessage
import raftserver

import pyspec


@pyspec.implements(
    "raft", nodes=3, faults={"crash": False}, Value=["any"], BATCH=1000, PIECES=True, CHECK_QUORUM=True, LATE_TERMS=True
)
class TestSavarin:
    def start(self, me):
        raftconfig.ADDRESS_BY_IDENTIFIER.update({int(name[1:]): address for name, address in me.addresses.items()})
        server = raftserver.RaftServer(int(me.name[1:]))
        threading.Thread(target=server.run).start()
        return server

    def view(self, server):
        state = server.state
        return {
            "term": state.current_term + 1,
            "voted_for": state.voted_for and f"n{state.voted_for}",
            "mode": state.role.name,
            "log": [(entry.term + 1, "any") for entry in state.log],
            "commit": state.commit_index + 1,
        }

    def client(self, server, random):
        server.send([raftmessage.ClientLogAppend(0, server.identifier, random.choice("xy"))])
