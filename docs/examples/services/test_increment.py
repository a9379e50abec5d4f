from contextlib import suppress

import pymongo
from pymongo.errors import ConnectionFailure

import pyspec


@pyspec.implements(nodes=2, services={"db": "mongodb"})
class TestIncrement:
    orders = 0

    def start(self, me):
        return pymongo.MongoClient(me.services["db"].url).shop.totals

    def client(self, totals, random):
        order = self.orders = self.orders + 1
        for _ in range(3):
            with suppress(ConnectionFailure):
                self.count(totals, order)
                break

    def count(self, totals, order):
        totals.update_one({"_id": "sold"}, {"$inc": {"n": 1}}, upsert=True)

    def check(self, nodes):
        for total in self.services["db"].read().get("shop.totals", []):
            assert total["n"] <= self.orders, "an order was counted twice"


class TestIncrementOnce(TestIncrement):
    def count(self, totals, order):
        totals.update_one({"_id": "sold"}, {"$setOnInsert": {"n": 0}}, upsert=True)
        totals.update_one({"_id": "sold", "orders": {"$ne": order}}, {"$inc": {"n": 1}, "$push": {"orders": order}})
