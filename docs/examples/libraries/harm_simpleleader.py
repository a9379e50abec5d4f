"""simpleleader 0.0.4 keeps two leaders for good after the first has stood still for longer than `expire`."""

import multiprocessing
import os
import signal
import time

from simpleleader import PeerLeader

ADDRESSES = ["127.0.0.1:24801", "127.0.0.1:24802", "127.0.0.1:24803"]


def serve(index, leads):
    node = PeerLeader(ADDRESSES[index], ",".join(ADDRESSES))
    node.run()
    while True:
        leads[index] = node.is_leader()
        time.sleep(0.1)


if __name__ == "__main__":
    leads = multiprocessing.Array("b", 3, lock=False)
    nodes = [multiprocessing.Process(target=serve, args=[index, leads], daemon=True) for index in range(3)]
    for node in nodes:
        node.start()
    while not any(leads):
        time.sleep(0.1)
    first = nodes[list(leads).index(1)]
    os.kill(first.pid, signal.SIGSTOP)
    time.sleep(20)
    os.kill(first.pid, signal.SIGCONT)
    time.sleep(30)
    print("leaders, 30 seconds after the pause:", sum(leads))
