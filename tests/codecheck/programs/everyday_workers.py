"""Programs with worker threads, written by a model as users write them. A class with `bug` must fail."""

import asyncio
import atexit
import dataclasses
import datetime
import fcntl
import functools
import heapq
import itertools
import json
import logging
import logging.config
import logging.handlers
import os
import queue
import re
import signal
import sqlite3
import tempfile
import threading
import time
import weakref
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import contextmanager, suppress
from pathlib import Path

import pyspec

single = pyspec.implements(nodes=1, timescale=1, runs=15)
POOL = ThreadPoolExecutor(3)
LOCAL = threading.local()
IDS = itertools.count()
JOBS = queue.Queue()


class Service:
    """Each request gets a thread. A new instance is the node."""

    bug = None

    def start(self, me):
        node = type(self)()
        node.folder = Path(me.folder)
        node.lock = threading.Lock()
        node.open()
        return node

    def open(self):
        pass

    def client(self, node, random):
        for _ in range(2):
            threading.Thread(target=node.handle, args=[random.randrange(20)]).start()


@dataclasses.dataclass(order=True)
class Task:
    priority: int
    number: int = dataclasses.field(default_factory=lambda: next(IDS))
    created: float = dataclasses.field(default_factory=time.time)
    result: Future = dataclasses.field(default_factory=Future, compare=False)


@single
class Pipeline(Service):
    def open(self):
        self.tasks = queue.PriorityQueue(2)
        self.stopping = threading.Event()
        signal.signal(signal.SIGTERM, lambda *_: self.stopping.set())
        atexit.register(self.stopping.set)
        for _ in range(2):
            threading.Thread(target=self.work, daemon=True).start()

    def work(self):
        while not self.stopping.is_set():
            with suppress(queue.Empty):
                task = self.tasks.get(timeout=0.5)
                task.result.set_result(task.priority * 2)
                self.tasks.task_done()

    def handle(self, number):
        task = Task(number)
        self.tasks.put(task)
        assert task.result.result() == 2 * number
        self.tasks.join()


@functools.lru_cache(maxsize=8)
def fibonacci(number):
    if number < 2:
        return number
    return fibonacci(number - 1) + fibonacci(number - 2)


def timed(function):
    @functools.wraps(function)
    def call(*args):
        began = time.perf_counter()
        try:
            return function(*args)
        finally:
            logging.getLogger(__name__).debug("took %f", time.perf_counter() - began)

    return call


@timed
@functools.cache
@timed
def pattern(number):
    text = str(number)
    return re.compile(text)


@single
class Caches(Service):
    @functools.cached_property
    def offset(self):
        return fibonacci(5)

    def handle(self, number):
        assert list(POOL.map(fibonacci, [number, 5]))[1] == self.offset
        assert pattern(number).match(str(number))


@functools.lru_cache(maxsize=4)
def square(number):
    result = number * number
    return result + 0


FIRST_SQUARE = square(1)


@single
class WarmCache(Service):
    def handle(self, number):
        assert square(number % 7) == (number % 7) ** 2


class Registry:
    _instance = None
    _lock = threading.Lock()

    @classmethod
    def get(cls):
        if cls._instance is None:
            with cls._lock:
                if cls._instance is None:
                    cls._instance = cls()
        return cls._instance


@single
class Singleton(Service):
    def handle(self, number):
        assert Registry.get() is Registry.get()


@single
class RotatingLog(Service):
    def open(self):
        file = {"class": "logging.handlers.RotatingFileHandler", "filename": self.folder / "log"}
        handlers = {"file": {**file, "maxBytes": 60, "backupCount": 2}}
        loggers = {"rotating": {"handlers": ["file"], "level": "INFO"}}
        logging.config.dictConfig(
            {"version": 1, "disable_existing_loggers": False, "handlers": handlers, "loggers": loggers}
        )

    def handle(self, number):
        logging.getLogger("rotating").info("%s %d", datetime.datetime.now(datetime.UTC), number)


@single
class QueuedLog(Service):
    def open(self):
        class JsonFormatter(logging.Formatter):
            def format(self, record):
                fields = {"thread": record.threadName, "time": self.formatTime(record)}
                return json.dumps(fields)

        records = queue.Queue()
        file = logging.handlers.TimedRotatingFileHandler(self.folder / "log", "S", 3, 2)
        file.setFormatter(JsonFormatter())
        self.log = logging.getLogger("queued")
        self.log.setLevel(logging.INFO)
        self.log.addHandler(logging.handlers.QueueHandler(records))
        logging.handlers.QueueListener(records, file).start()

    def handle(self, number):
        self.log.info("request %d", number)


@single
class LocalConnections(Service):
    def connect(self):
        if not hasattr(LOCAL, "db"):
            LOCAL.db = sqlite3.connect(self.folder / "db", timeout=100)
            LOCAL.db.row_factory = sqlite3.Row
        return LOCAL.db

    def open(self):
        self.connect().executescript("pragma journal_mode=wal; create table if not exists moves(amount)")

    def move(self, amount):
        with self.connect() as db:
            db.executemany("insert into moves values (?)", ([sign * amount] for sign in (1, -1)))
        assert sum(row["amount"] for row in db.execute("select * from moves")) == 0

    def handle(self, number):
        POOL.submit(self.move, number).result()


@single
class ConnectionPool(Service):
    check_same_thread = False

    def open(self):
        self.idle = queue.LifoQueue()
        for _ in range(2):
            self.idle.put(sqlite3.connect(self.folder / "db", timeout=100, check_same_thread=self.check_same_thread))

    @contextmanager
    def borrow(self):
        db = self.idle.get()
        try:
            with db:
                yield db
        finally:
            self.idle.put(db)

    def handle(self, number):
        with self.borrow() as db:
            db.execute("create table if not exists seen(number)")
            db.execute("insert into seen values (?)", [number])


@single
class PoolOfBoundConnections(ConnectionPool):
    bug = "ProgrammingError"
    check_same_thread = True


@single
class LockedFile(Service):
    def handle(self, number):
        path = self.folder / "state.json"
        with open(self.folder / "lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            state = json.loads(path.read_text()) if path.exists() else []
            with tempfile.NamedTemporaryFile("w", dir=self.folder, delete=False) as file:
                json.dump([*state, number], file)
                file.flush()
                os.fsync(file.fileno())
            os.replace(file.name, path)
            assert json.loads(path.read_text()) == [*state, number]


@single
class Expiry(Service):
    def open(self):
        self.changed = threading.Condition()
        self.due = []
        self.waiters = weakref.WeakValueDictionary()
        threading.Thread(target=self.sweep).start()

    def sweep(self):
        with self.changed:
            while True:
                self.changed.wait(self.due[0] - time.monotonic() if self.due else None)
                while self.due and self.due[0] <= time.monotonic():
                    if event := self.waiters.get(heapq.heappop(self.due)):
                        event.set()

    def handle(self, number):
        with self.changed:
            due = time.monotonic() + number / 10
            event = self.waiters.setdefault(due, threading.Event())
            heapq.heappush(self.due, due)
            self.changed.notify()
        event.wait()
        assert time.monotonic() >= due


@single
class BackgroundLoop(Service):
    def open(self):
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    async def compute(self, number):
        async with asyncio.timeout(100), asyncio.TaskGroup() as group:
            parts = [group.create_task(asyncio.to_thread(abs, -number)) for _ in range(2)]
        with suppress(ZeroDivisionError):
            await asyncio.wrap_future(POOL.submit(divmod, 1, 0))
        return sum(part.result() for part in parts)

    def handle(self, number):
        assert asyncio.run_coroutine_threadsafe(self.compute(number), self.loop).result() == 2 * number
        assert asyncio.run(self.compute(1)) == 2


@single
class Subscribers(Service):
    def open(self):
        self.inboxes = set()

    def handle(self, number):
        inbox = queue.Queue()
        with self.lock:
            self.inboxes.add(inbox)
            for other in self.inboxes:
                other.put(number)
        with suppress(queue.Empty):
            for _ in range(4):
                inbox.get(timeout=1)
        with self.lock:
            self.inboxes.remove(inbox)


@single
class Debounce(Service):
    timer = None

    def handle(self, number):
        with self.lock:
            if self.timer:
                self.timer.cancel()
            self.timer = threading.Timer(0.3, self.flush)
            self.timer.start()

    def flush(self):
        import csv
        import statistics

        with ThreadPoolExecutor() as pool, open(self.folder / "out.csv", "a") as file:
            done, _ = wait([pool.submit(statistics.mean, [1, size]) for size in range(3)])
            csv.writer(file).writerow(job.result() for job in done)


@single
class QueueOfModule(Service):
    def open(self):
        threading.Thread(target=self.work, daemon=True).start()

    def work(self):
        for number in iter(JOBS.get, None):
            time.sleep(number / 20)

    def handle(self, number):
        JOBS.put(number)


@single
class ChangedWhileIterating(Service):
    bug = "changed size"

    def open(self):
        self.sessions = {}

    def handle(self, number):
        self.sessions[number] = time.time()
        for began in self.sessions.values():
            assert began <= time.time()


@single
class Transfers(Service):
    bug = "wait forever"

    def open(self):
        self.accounts = [threading.RLock(), threading.RLock()]

    def handle(self, number):
        with self.accounts[number % 2], self.accounts[1 - number % 2]:
            pass


@single
class HandlerInWorker(Service):
    bug = "main thread"

    def handle(self, number):
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
