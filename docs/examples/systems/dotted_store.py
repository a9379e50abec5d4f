"""One key of a Dynamo-style store, with dotted version vectors."""

from udp_peer import Peer


class Replica(Peer):
    def recover(self):
        self.load(siblings=[], counter=0)

    def get(self):
        """Return the values, and the context for a write that replaces them."""
        context = dict.fromkeys(self.everyone, 0)
        for version in self.siblings:
            for site, count in [*version["past"].items(), version["dot"]]:
                context[site] = max(context[site], count)
        return [version["value"] for version in self.siblings], context

    def put(self, value, context):
        self.counter += 1
        self.merge([{"value": value, "dot": [self.name, self.counter], "past": context}])
        self.tick()

    def tick(self):
        self.send(self.others, "state", siblings=self.siblings)

    def on_state(self, sender, siblings):
        self.merge(siblings)

    def merge(self, theirs):
        versions = self.siblings + [version for version in theirs if version not in self.siblings]
        current = [old for old in versions if not any(replaces(new, old) for new in versions)]
        self.save(siblings=sorted(current, key=lambda version: version["dot"]))


def replaces(new, old):
    site, count = old["dot"]
    return count <= new["past"][site]
