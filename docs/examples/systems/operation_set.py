"""An observed-remove set whose operations are applied in causal order. A site sends its own again when asked."""

import uuid

from udp_peer import Peer


class Site(Peer):
    def recover(self):
        self.load(tags={}, delivered=dict.fromkeys(self.everyone, 0), outbox=[])  # tags: {tag: element}
        self.buffer = {}

    def add(self, element):
        self.broadcast("added", element, [uuid.uuid4().hex])

    def remove(self, element):
        if observed := [tag for tag in self.tags if self.tags[tag] == element]:
            self.broadcast("removed", element, observed)

    def broadcast(self, change, element, tags):
        clock = self.delivered | {self.name: self.delivered[self.name] + 1}
        operation = {"change": change, "element": element, "tags": tags, "clock": clock}
        self.outbox.append(operation)
        self.apply(self.name, **operation)
        self.send(self.others, "operation", **operation)

    def on_operation(self, sender, **operation):
        self.buffer[sender, operation["clock"][sender]] = operation
        while origin := next(filter(self.is_ready, self.others), None):
            self.apply(origin, **self.buffer.pop((origin, self.delivered[origin] + 1)))

    def is_ready(self, origin):
        operation = self.buffer.get((origin, self.delivered[origin] + 1))
        rest = [site for site in self.everyone if site != origin]
        return operation and all(operation["clock"][site] <= self.delivered[site] for site in rest)

    def apply(self, origin, change, element, tags, clock):
        if change == "added":
            self.tags |= dict.fromkeys(tags, element)
        else:
            self.tags = {tag: other for tag, other in self.tags.items() if tag not in tags}
        self.delivered[origin] = clock[origin]
        self.save()

    def tick(self):
        self.send(self.others, "status", delivered=self.delivered)

    def on_status(self, sender, delivered):
        for operation in self.outbox[delivered[self.name] :]:
            self.send([sender], "operation", **operation)
