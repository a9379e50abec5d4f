"""Threaded servers and their clients, written by a model as users write them. A class with `bug` must fail."""

import functools
import http.client
import json
import logging
import logging.handlers
import os
import pickle
import queue
import selectors
import socket
import socketserver
import sqlite3
import struct
import threading
import time
import urllib.request
import uuid
import xmlrpc.client
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import closing, nullcontext, suppress
from http.server import BaseHTTPRequestHandler, SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from wsgiref.simple_server import WSGIServer, make_server
from xmlrpc.server import SimpleXMLRPCServer

import flask
import httpx
import requests
from urllib3.util import Retry

import pyspec

log = logging.getLogger(__name__)
pair = pyspec.implements(nodes=2, timescale=1, runs=10, steps=150)


def spawn(function, *args, **kwargs):
    threading.Thread(target=function, args=args, kwargs=kwargs, daemon=True).start()


class Tickets:
    """Hands out numbers, none twice, even across crashes."""

    def __init__(self, me):
        self.name = me.name
        self.path = Path(me.folder, "tickets.db")
        self.address = me.addresses[me.name]
        self.peer = me.addresses[me.peers[0]]
        self.url = "http://{}:{}/".format(*self.peer)
        self.lock = threading.Lock()
        self.prefix = uuid.uuid4().hex
        self.count = 0

    def take(self):
        with self.lock:
            number = self.count + 1
            log.info("ticket %d", number)
            self.count = number
        return f"{self.prefix}-{number:05}"


class Desk:
    bug = None

    def __init__(self):
        self.tickets = []

    def start(self, me):
        node = Tickets(me)
        self.serve(node)
        return node

    def client(self, node, random):
        for _ in range(2):
            spawn(self.collect, node)

    def collect(self, node):
        with suppress(OSError, http.client.HTTPException, httpx.HTTPError, EOFError, json.JSONDecodeError):
            if ticket := self.ask(node):
                self.tickets.append(ticket)

    def ask(self, node):
        with urllib.request.urlopen(node.url, timeout=2) as answer:
            return json.load(answer)

    def view(self, node):
        return {"count": node.count}

    def check(self, nodes):
        assert len(set(self.tickets)) == len(self.tickets)


@pair
class Http(Desk):
    def serve(self, node):
        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True
            timeout = 5

            def do_GET(self):
                body = json.dumps(node.take()).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        spawn(ThreadingHTTPServer(("", node.address[1]), Handler).serve_forever)


@pyspec.implements(nodes=2, timescale=1, runs=200, steps=300)
class HttpWithoutLock(Http):
    bug = "AssertionError"

    def serve(self, node):
        node.lock = nullcontext()
        super().serve(node)


@pair
class HttpWithOneConnection(Http):
    bug = "ProgrammingError"

    def serve(self, node):
        db = sqlite3.connect(node.path)
        node.take = lambda: db.execute("select random()").fetchone()[0]
        super().serve(node)


@pair
class HttpxClient(Http):
    def serve(self, node):
        node.session = httpx.Client(timeout=2, verify=False)
        super().serve(node)

    def ask(self, node):
        return node.session.get(node.url).json()


@pair
class FlaskWithSqlite(Desk):
    view = None  # the tickets are in the database

    def serve(self, node):
        app = flask.Flask(__name__)
        with closing(sqlite3.connect(node.path)) as db:
            db.execute("create table if not exists tickets (id integer primary key autoincrement)")

        @app.get("/")
        def take():
            flask.g.db = sqlite3.connect(node.path, timeout=60)
            with flask.g.db as db:
                number = db.execute("insert into tickets default values").lastrowid
            return flask.jsonify(f"{node.name}-{number}")

        @app.teardown_appcontext
        def close(problem):
            if "db" in flask.g:
                flask.g.db.close()

        node.session = requests.Session()
        node.session.mount("http://", requests.adapters.HTTPAdapter(max_retries=Retry(2, backoff_factor=0.1)))
        spawn(app.run, *node.address)

    def ask(self, node):
        return node.session.get(node.url, timeout=2).json()


@pair
class Wsgi(Desk):
    def serve(self, node):
        class Server(socketserver.ThreadingMixIn, WSGIServer):
            pass

        def app(environ, respond):
            respond("200 OK", [("Content-Type", "application/json")])
            return [json.dumps(node.take()).encode()]

        spawn(make_server(*node.address, app, Server).serve_forever)


@pair
class Files(Desk):
    view = None  # it issues no ticket

    def serve(self, node):
        node.path.with_name("index.html").write_text("null")
        handler = functools.partial(SimpleHTTPRequestHandler, directory=node.path.parent)
        spawn(ThreadingHTTPServer(node.address, handler).serve_forever)


@pair
class XmlRpc(Desk):
    def serve(self, node):
        class Server(socketserver.ThreadingMixIn, SimpleXMLRPCServer):
            daemon_threads = True

        socket.setdefaulttimeout(2)
        server = Server(node.address, allow_none=True)
        server.register_function(node.take)
        node.pool = ThreadPoolExecutor()
        spawn(server.serve_forever)

    def ask(self, node):
        jobs = [node.pool.submit(xmlrpc.client.ServerProxy(node.url).take) for _ in range(2)]
        return next((job.result() for job in as_completed(jobs, timeout=3) if not job.exception()), None)


@pair
class Lines(Desk):
    def serve(self, node):
        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                log.debug("from %s", self.request.getpeername())
                for _ in self.rfile:
                    self.wfile.write(json.dumps(node.take()).encode() + b"\n")

        spawn(socketserver.ThreadingTCPServer(node.address, Handler).serve_forever)

    def ask(self, node):
        with socket.create_connection(node.peer, 2) as link, link.makefile("rw", encoding="utf-8") as stream:
            link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            print("next", file=stream, flush=True)
            return json.loads(stream.readline())


@pair
class Reactor(Lines):
    """A selector thread accepts, and workers wake it through a pipe."""

    def serve(self, node):
        selector = selectors.DefaultSelector()
        listener = socket.create_server(node.address)
        os.set_blocking(listener.fileno(), False)
        bell, button = os.pipe()
        done = queue.SimpleQueue()
        pool = ThreadPoolExecutor(2)
        selector.register(listener, selectors.EVENT_READ)
        selector.register(bell, selectors.EVENT_READ)

        def work(link):
            done.put((link, node.take()))
            os.write(button, b"x")

        def react(source):
            if source is listener:
                selector.register(listener.accept()[0], selectors.EVENT_READ)
            elif source == bell:
                os.read(bell, 1)
                link, ticket = done.get_nowait()
                with link:
                    link.sendall(json.dumps(ticket).encode())
            else:
                selector.unregister(source)
                source.recv(99)
                pool.submit(work, source)

        def run():
            while True:
                for key, _ in selector.select():
                    with suppress(ConnectionError):
                        react(key.fileobj)

        spawn(run)


@pair
class Datagrams(Desk):
    def serve(self, node):
        class Handler(socketserver.BaseRequestHandler):
            def handle(self):
                self.request[1].sendto(pickle.dumps((self.request[0], node.take())), self.client_address)

        spawn(socketserver.ThreadingUDPServer(node.address, Handler).serve_forever)

    def ask(self, node):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as link:
            link.settimeout(1)
            nonce = os.urandom(8)
            link.sendto(nonce, node.peer)
            echo, ticket = pickle.loads(link.recv(999))
            return echo == nonce and ticket


@pair
class Restarting(Lines):
    """It stops its server now and then, as for a new configuration."""

    def serve(self, node):
        class Handler(socketserver.BaseRequestHandler):
            def handle(self):
                self.request.sendall(json.dumps(node.take()).encode())

        class Server(socketserver.ThreadingTCPServer):
            allow_reuse_address = True

        def run():
            while threading.main_thread().is_alive():
                with Server(node.address, Handler) as server:
                    spawn(server.serve_forever)
                    time.sleep(3)
                    server.shutdown()

        spawn(run)


@pair
class RemoteLog(Desk):
    def serve(self, node):
        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                while len(head := self.rfile.read(4)) == 4:
                    self.rfile.read(int.from_bytes(head))
                    node.take()

        node.log = logging.getLogger(f"remote.{node.name}")
        node.log.addHandler(logging.handlers.SocketHandler(*node.peer))
        spawn(socketserver.ThreadingTCPServer(node.address, Handler).serve_forever)

    def ask(self, node):
        node.log.warning("asked")
