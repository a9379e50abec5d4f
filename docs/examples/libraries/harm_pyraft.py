"""pyraft 1.0.0: a follower's main thread dies when it gets a third uncommitted entry for one index."""

import os
import tempfile
import time

from pyraft.raft import RaftNode

ADDRESSES = {name: f"127.0.0.1:{port}" for name, port in (("a", 24820), ("b", 24830), ("c", 24840))}

with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    nodes = [RaftNode(name, address, ADDRESSES) for name, address in ADDRESSES.items()]
    for node in nodes:
        node.start()
    while sorted(node.state for node in nodes) != ["f", "f", "l"]:
        time.sleep(0.1)
    leader = next(node for node in nodes if node.state == "l")
    leader.handle_ack = lambda *args, **kwargs: None  # as if the acknowledgements were late
    for value in "xyz":
        leader.request("set", "k", value)
    del leader.handle_ack
    time.sleep(3)
    print("nodes whose main thread has died:", sum(not node.th_le.is_alive() for node in nodes), flush=True)
os._exit(0)
