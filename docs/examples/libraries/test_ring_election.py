"""ring-election 0.1.0: a whole ring in one process, with threads. The highest process wins each election."""

import threading

from ring_election import RingNetwork

import pyspec


@pyspec.implements(nodes=1, faults={"crash": False}, timescale=1)
class TestRing:
    def start(self, me):
        return RingNetwork(4)

    def client(self, ring, random):
        threading.Thread(target=ring.initiate_election, args=[random.randrange(4)]).start()

    def view(self, ring):
        return {"leaders": [process.leader_id for process in ring.processes]}

    def finish(self, rings):
        for ring in rings.values():
            assert not ring.election_in_progress, "the election never ends"
            assert set(self.view(ring)["leaders"]) in ({3}, {None})
