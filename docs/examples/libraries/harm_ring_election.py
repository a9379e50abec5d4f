"""ring-election 0.1.0 finishes no election: the thread that announces the winner takes a lock that it holds."""

import threading

from ring_election import RingNetwork

ring = RingNetwork(4)
election = threading.Thread(target=ring.initiate_election, args=[0], daemon=True)
election.start()
election.join(10)
print("still waiting:", election.is_alive(), "leaders:", [process.leader_id for process in ring.processes])
