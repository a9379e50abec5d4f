import threading

import requests
import uvicorn
from store import Store

import pyspec


@pyspec.implements(nodes=["primary", "backup"], faults={"crash": False}, timescale=1, runs=50, steps=200)
class TestStore:
    def __init__(self):
        self.acknowledged = []

    def start(self, me):
        self.urls = {name: f"http://{host}:{port}" for name, (host, port) in me.addresses.items()}
        store = Store([self.urls["backup"]] if me.name == "primary" else [])
        host, port = me.addresses[me.name]
        options = {"host": host, "port": port, "log_config": None}
        threading.Thread(target=uvicorn.run, args=[store.app], kwargs=options).start()
        return store

    def client(self, store, random):
        answer = requests.put(f"{self.urls['primary']}/keys/k", params={"value": random.choice("xy")}, timeout=3)
        if answer.ok:
            self.acknowledged.append(answer.json())

    def view(self, store):
        return {"entries": store.entries}

    def check(self, stores):
        assert len(set(self.acknowledged)) == len(self.acknowledged), "two writes got one version"
        for store in stores.values():
            assert store.entries.get("k", (0,))[0] >= max(self.acknowledged, default=0), "a write is lost"
