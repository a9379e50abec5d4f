"""One document under cross data center replication. The later timestamp wins."""

import random
import time

from udp_peer import Peer


class Cluster(Peer):
    def recover(self):
        self.load(document={"cas": 0, "rev": 0, "value": None})
        self.skew = random.randrange(10**9)  # the clocks of data centers differ

    def write(self, value):
        """Set the document; None deletes it."""
        now = time.time_ns() + self.skew
        cas = max(now, self.document["cas"] + 1)
        self.save(document={"cas": cas, "rev": self.document["rev"] + 1, "value": value})
        self.tick()

    def tick(self):
        self.send(self.others, "mutation", **self.document)

    def on_mutation(self, sender, **document):
        if rank(document) > rank(self.document):
            self.save(document=document)


def rank(document):
    return document["cas"], document["rev"], document["value"] or ""
