"""Leader election as it is often written: XML-RPC, a thread for each call, timers, logging and SQLite."""

import logging
import os
import random
import sqlite3
import threading
import xmlrpc.client
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing
from socketserver import ThreadingMixIn
from xmlrpc.server import SimpleXMLRPCServer

import pyspec

log = logging.getLogger(__name__)


class Server(ThreadingMixIn, SimpleXMLRPCServer):
    daemon_threads = True


class Voter:
    def __init__(self, name, addresses, folder):
        self.name = name
        self.addresses = addresses
        self.path = os.path.join(folder, "votes.db")
        self.won = []
        self.pool = ThreadPoolExecutor(3)
        with closing(sqlite3.connect(self.path)) as database:
            database.execute("create table if not exists votes (term integer primary key, candidate)")
        server = Server(addresses[name], logRequests=False)
        server.register_function(self.vote)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.wait()

    def wait(self):
        threading.Timer(random.uniform(1, 3), self.campaign).start()

    def vote(self, term, candidate):
        with closing(sqlite3.connect(self.path, timeout=60)) as database, database:
            database.execute("insert or ignore into votes values (?, ?)", (term, candidate))
            (chosen,) = database.execute("select candidate from votes where term = ?", (term,)).fetchone()
        return chosen == candidate

    def ask(self, peer, term):
        try:
            with xmlrpc.client.ServerProxy("http://{}:{}".format(*self.addresses[peer])) as proxy:
                return proxy.vote(term, self.name)
        except Exception as problem:  # noqa: BLE001 - any failure is a missing vote
            log.info("no vote from %s: %s", peer, problem)
            return False

    def campaign(self):
        self.wait()
        with closing(sqlite3.connect(self.path, timeout=60)) as database:
            (term,) = database.execute("select coalesce(max(term), 0) + 1 from votes").fetchone()
        calls = [self.pool.submit(self.ask, peer, term) for peer in self.addresses]
        if 2 * sum(call.result() for call in as_completed(calls)) > len(self.addresses):
            self.won.append(term)


@pyspec.implements(nodes=3, timescale=1)
class TestElection:
    def __init__(self):
        self.leaders = {}

    def start(self, me):
        return Voter(me.name, me.addresses, me.folder)

    def view(self, node):
        return {"won": node.won}

    def check(self, nodes):
        for name, node in nodes.items():
            assert all(self.leaders.setdefault(term, name) == name for term in node.won), "two leaders in one term"
