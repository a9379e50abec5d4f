"""Zab. A server that hears from no leader proposes a new epoch."""

import random

from udp_peer import Peer


class Server(Peer):
    def recover(self):
        self.load(accepted=0, current=0, history=[])  # a transaction is [epoch, counter, value]
        self.commit, self.silence, self.led = 0, 0, None
        self.promises, self.acked = {}, {}

    def tick(self):
        self.silence += 1
        if self.led == self.accepted:
            behind = [name for name in self.others if self.acked.get(name) != len(self.history)]
            self.send(behind, "new_leader", epoch=self.led, history=self.history)
            self.send(self.others, "commit", epoch=self.led, upto=self.count_stored())
        elif self.silence > random.randint(1, 3):
            self.save(accepted=self.accepted + 1, silence=0)
            self.promises = {self.name: (self.current, self.history)}
            self.send(self.others, "new_epoch", epoch=self.accepted)

    # Discovery

    def on_new_epoch(self, sender, epoch):
        if epoch > self.accepted:
            self.save(accepted=epoch, silence=0)
            self.send([sender], "ack_epoch", epoch=epoch, current=self.current, history=self.history)

    def on_ack_epoch(self, sender, epoch, current, history):
        if epoch == self.accepted > self.current:
            self.promises[sender] = (current, history)
            if self.is_majority(self.promises):
                _, newest = max(self.promises.values(), key=lambda promise: (promise[0], promise[1][-1:]))
                self.save(current=epoch, history=newest, led=epoch, acked={self.name: len(newest)})
                self.tick()

    # Synchronization

    def on_new_leader(self, sender, epoch, history):
        if epoch >= self.accepted:
            if epoch > self.current or len(history) > len(self.history):
                self.save(accepted=epoch, history=history)
                self.save(current=epoch)
            self.send([sender], "ack", epoch=epoch, upto=len(self.history))

    # Broadcast

    def next_zxid(self):
        return [self.current, 1 + sum(txn[0] == self.current for txn in self.history)]

    def request(self, value):
        if self.led == self.accepted and self.is_majority(self.acked):
            self.save(history=[*self.history, [*self.next_zxid(), value]])
            self.acked[self.name] = len(self.history)
            self.send(self.others, "propose", txn=self.history[-1])

    def on_propose(self, sender, txn):
        if self.current == self.accepted and txn[:2] == self.next_zxid():
            self.save(history=[*self.history, txn])
            self.send([sender], "ack", epoch=self.current, upto=len(self.history))

    def count_stored(self):
        lengths = sorted(self.acked.get(name, 0) for name in self.everyone)
        return lengths[(len(lengths) - 1) // 2]

    def on_ack(self, sender, epoch, upto):
        if epoch == self.led == self.accepted:
            self.acked[sender] = max(upto, self.acked.get(sender, 0))
            self.commit = max(self.commit, self.count_stored())

    def on_commit(self, sender, epoch, upto):
        if epoch == self.current == self.accepted:
            self.commit, self.silence = max(self.commit, min(upto, len(self.history))), 0
