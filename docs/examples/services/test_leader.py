import threading
import time
from contextlib import suppress

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

import pyspec


@pyspec.implements(nodes=2, services={"zk": "zookeeper"})
class TestLeader:
    def start(self, me):
        zk = KazooClient(me.services["zk"].url, timeout=4)
        zk.start_async()
        threading.Thread(target=self.campaign, args=[zk]).start()
        return zk

    def campaign(self, zk):
        while True:
            time.sleep(1)
            with suppress(KazooException):
                zk.ensure_path("/orders")
                zk.Election("/election").run(self.lead, zk)

    def lead(self, zk):
        term = zk.set("/orders", b"").version
        for _ in range(5):
            time.sleep(1)
            self.give_order(zk, term)

    def give_order(self, zk, term):
        zk.create("/orders/", b"%d" % term, sequence=True)

    def check(self, nodes):
        terms = [int(data) for path, data in self.services["zk"].read().items() if path.startswith("/orders/")]
        assert terms == sorted(terms), "a deposed leader gave an order"


class TestFencedLeader(TestLeader):
    def give_order(self, zk, term):
        with zk.transaction() as transaction:
            transaction.check("/orders", version=term)
            transaction.create("/orders/", b"%d" % term, sequence=True)
