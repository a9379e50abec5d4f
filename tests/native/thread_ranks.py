"""Ranks that are threads of one process."""

import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass


@dataclass
class Thread:
    rank: int
    size: int
    table: list
    barrier: threading.Barrier

    def allgather(self, value):
        self.barrier.wait()
        self.table[self.rank] = value
        self.barrier.wait()
        return list(self.table)

    def alltoall(self, values):
        return [row[self.rank] for row in self.allgather(values)]


def run_on_ranks(size, work):
    """The results of a function that each rank calls with its communicator."""
    table, barrier = [None] * size, threading.Barrier(size, timeout=120)

    def run(rank):
        try:
            return work(Thread(rank, size, table, barrier))
        except BaseException:
            barrier.abort()
            raise

    with ThreadPoolExecutor(size) as pool:
        return list(pool.map(run, range(size)))
