"""An add-wins set without tombstones. Replicas gossip their states."""

from udp_peer import Peer


class Replica(Peer):
    def recover(self):
        self.load(entries=[], seen=dict.fromkeys(self.everyone, 0))  # an entry is [element, [site, count]]

    def add(self, element):
        self.seen[self.name] += 1
        self.save(entries=[*self.without(element), [element, [self.name, self.seen[self.name]]]])

    def remove(self, element):
        self.save(entries=self.without(element))

    def without(self, element):
        return [entry for entry in self.entries if entry[0] != element]

    def tick(self):
        self.send(self.others, "state", entries=self.entries, context=self.seen)

    def on_state(self, sender, entries, context):
        kept = [entry for entry in self.entries if entry in entries or is_new(entry, context)]
        taken = [entry for entry in entries if is_new(entry, self.seen)]
        self.save(entries=kept + taken, seen={site: max(self.seen[site], context[site]) for site in context})


def is_new(entry, context):
    _, (site, count) = entry
    return count > context[site]
