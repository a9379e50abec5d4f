"""A shop and its buyers, and their adapter. Tests override single methods."""

import os
import random
from pathlib import Path
from types import SimpleNamespace

import pyspec

SPEC = Path(__file__).parent / "programs" / "orders.pspec"


class Orders:
    def start(self, me):
        path = Path(me.folder, "serials")
        node = SimpleNamespace(me=me, path=path, latest=0, serial=path.stat().st_size if path.exists() else 0)
        handle = self.on_order if me.role == "Shop" else self.on_receipt
        self.listen(node, lambda sender, message: handle(node, sender, message))
        if me.role == "Buyer":
            me.every(1, lambda: self.send(node, "shop1", {"_": "Order", "size": random.choice((1, 2))}))
        return node

    def listen(self, node, handle):
        node.me.on_message = handle

    def send(self, node, to, message):
        node.me.send(to, message)

    def on_order(self, node, buyer, order):
        node.serial += 1
        self.save(node)
        self.confirm(node, buyer, order)

    def confirm(self, node, buyer, order):
        self.send(node, buyer, {"_": "Receipt", "serial": node.serial, "size": order["size"]})

    def save(self, node, sync=os.fsync):
        with node.path.open("ab", buffering=0) as file:
            file.write(b".")
            sync(file.fileno())

    def on_receipt(self, node, shop, receipt):
        node.latest = max(node.latest, receipt["serial"])

    def view(self, node):
        return {"serial": node.serial} if node.me.role == "Shop" else {"latest": node.latest}


def orders(members=None, spec=SPEC, **options):
    options = {"roles": {"Shop": 1, "Buyer": 2}, "timescale": 1, "faults": [], **options}
    return pyspec.implements(spec, **options)(type("Adapter", (Orders,), members or {}))
