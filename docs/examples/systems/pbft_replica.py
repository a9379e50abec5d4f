"""PBFT with view changes, and without checkpoints. Signatures are left out, so a real one must add them."""

from collections import defaultdict

from udp_peer import Peer

PATIENCE = 3  # ticks for which a request may wait


class Replica(Peer):
    def recover(self):
        # `accepted` and `prepared` list [view, number, request]. None is the null request.
        self.load(view=0, is_active=True, accepted=[], prepared=[], executed=[])
        self.quorum = 2 * len(self.everyone) // 3 + 1
        self.prepares, self.commits, self.view_changes = defaultdict(set), defaultdict(set), defaultdict(dict)
        self.pending, self.decided, self.waited = set(), {}, 0

    def primary(self, view):
        return self.everyone[view % len(self.everyone)]

    def submit(self, request):
        self.send(self.everyone, "ask", request=request)

    def on_ask(self, sender, request):
        self.pending.add(request)
        ordered = [other for view, _, other in self.accepted if view == self.view]
        if self.primary(self.view) == self.name and self.is_active and request not in ordered:
            self.accept({len(ordered) + 1: request})
            self.send(self.others, "pre_prepare", view=self.view, number=len(ordered) + 1, request=request)

    def on_pre_prepare(self, sender, view, number, request):
        is_free = all(slot[:2] != [view, number] for slot in self.accepted)
        if view == self.view and self.is_active and sender == self.primary(view) and is_free:
            self.accept({number: request})

    def accept(self, requests):
        self.save(accepted=self.accepted + [[self.view, *item] for item in requests.items()])
        for number, request in requests.items():
            self.send(self.everyone, "prepare", view=self.view, number=number, request=request)

    def on_prepare(self, sender, view, number, request):
        self.prepares[view, number, request].add(sender)
        is_new = [view, number, request] in self.accepted and [view, number, request] not in self.prepared
        if view == self.view and is_new and len(self.prepares[view, number, request]) >= self.quorum:
            self.save(prepared=[*self.prepared, [view, number, request]])
            self.send(self.everyone, "commit", view=view, number=number, request=request)

    def on_commit(self, sender, view, number, request):
        self.commits[view, number, request].add(sender)
        if len(self.commits[view, number, request]) >= self.quorum:
            self.decided[number] = request
        while len(self.executed) + 1 in self.decided:
            self.save(executed=[*self.executed, self.decided[len(self.executed) + 1]], waited=0)

    # View changes

    def tick(self):
        if self.pending.difference(self.executed):
            self.waited += 1
        if self.waited > PATIENCE * 2**self.view:
            self.change_view(self.view + 1)

    def change_view(self, view):
        self.save(view=view, is_active=False, waited=0)
        self.send(self.everyone, "view_change", view=view, prepared=self.prepared)

    def on_view_change(self, sender, view, prepared):
        reports = self.view_changes[view]
        reports[sender] = prepared
        if view > self.view and len(reports) > len(self.everyone) - self.quorum:
            self.change_view(view)
        elif view == self.view and self.primary(view) == self.name and len(reports) == self.quorum:
            self.on_new_view(self.name, view, reports)
            self.send(self.others, "new_view", view=view, reports=reports)

    def on_new_view(self, sender, view, reports):
        """Accept again the newest prepared request of each number, and fill the gaps."""
        if view == self.view and not self.is_active and sender == self.primary(view):
            slots = sorted((slot for report in reports.values() for slot in report), key=lambda slot: slot[0])
            newest = {number: request for _, number, request in slots}
            self.is_active = True
            self.accept({number: newest.get(number) for number in range(1, max(newest, default=0) + 1)})
