"""A replicated key-value store over HTTP: an ordinary FastAPI service that does not import pyspec.

The primary numbers each write, and acknowledges it when all backups have it.
"""

import threading

import requests
from fastapi import FastAPI, HTTPException


class Store:
    def __init__(self, backups):
        self.backups = backups  # their URLs
        self.lock = threading.Lock()
        self.entries = {}  # key -> (version, value)
        self.app = FastAPI()
        self.app.put("/keys/{key}")(self.write)
        self.app.put("/copies/{key}")(self.copy)

    def write(self, key: str, value: str):
        with self.lock:
            version = self.entries.get(key, (0, None))[0] + 1
            self.entries[key] = (version, value)
        try:
            for backup in self.backups:
                query = {"version": version, "value": value}
                requests.put(f"{backup}/copies/{key}", params=query, timeout=1).raise_for_status()
        except requests.RequestException:
            raise HTTPException(503, "a backup did not answer") from None
        return version

    def copy(self, key: str, version: int, value: str):
        with self.lock:
            if version > self.entries.get(key, (0, None))[0]:
                self.entries[key] = (version, value)
