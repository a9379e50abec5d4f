"""Programs for order.pspec. `Soldier` is correct, and each subclass lacks one defence against lies."""

import asyncio
import json


class Soldier(asyncio.DatagramProtocol):
    def __init__(self, me):
        self.me, self.echoes = me, set()
        self.ordered = self.echoed = self.obeyed = None

    def connection_made(self, transport):
        self.udp = transport

    def send(self, kind, value):
        for address in self.me.addresses.values():
            self.udp.sendto(json.dumps([kind, self.me.name, value]).encode(), address)

    def is_general(self, sender):
        return sender == "n1"

    def count(self, value):
        return sum(other == value for _, other in self.echoes)

    def datagram_received(self, data, address):
        kind, sender, value = json.loads(data)
        if kind == "Order" and self.is_general(sender) and self.echoed is None:
            self.echoed = value
            self.send("Echo", value)
        elif kind == "Echo":
            self.echoes.add((sender, value))
            if self.count(value) >= 3:
                self.obeyed = value


class ObeysAnyone(Soldier):
    def is_general(self, sender):
        return True


class CountsAnyEcho(Soldier):
    def count(self, value):
        return len({sender for sender, _ in self.echoes})


class Adapter:
    program = Soldier

    async def start(self, me):
        loop = asyncio.get_running_loop()
        return (await loop.create_datagram_endpoint(lambda: self.program(me), local_addr=me.addresses[me.name]))[1]

    def view(self, node):
        return {"ordered": node.ordered, "echoed": node.echoed, "obeyed": node.obeyed}

    def view_message(self, sender, receiver, data):
        kind, _, value = json.loads(data)
        return {"_": kind, "value": value}

    def make_message(self, sender, receiver, message, request):
        return json.dumps([message["_"], sender, message["value"]]).encode()

    def client(self, node, random):
        if node.me.name == "n1" and node.ordered is None:
            node.ordered = random.choice("xy")
            node.send("Order", node.ordered)
