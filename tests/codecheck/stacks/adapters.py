"""An adapter for each of the usual stacks. REPAIRED in the environment selects the correct form of its program."""

import os
from functools import partial

import pyspec
from pyspec.services import Redis

REPAIRED = bool(os.environ.get("REPAIRED"))
CACHE = {"cache": Redis(replicas=0, appendfsync="always")}


class Unique:
    def __init__(self):
        self.results = []

    def check(self, nodes):
        assert len(set(self.results)) == len(self.results), "a result came twice"

    def finish(self, nodes):
        assert self.results, "nothing was served"


@pyspec.implements(nodes=2, services=CACHE, faults=[])
class FastApi(Unique):
    async def start(self, me):
        import httpx

        app = me.load("fastapi_app").app
        me.lifespan = app.router.lifespan_context(app)  # httpx does not run it
        state = await me.lifespan.__aenter__() or {}

        async def serve(scope, receive, send):
            await app({**scope, "state": dict(state)}, receive, send)

        return httpx.AsyncClient(transport=httpx.ASGITransport(serve), base_url="http://app")

    async def client(self, web, random):
        self.results.append((await web.post("/ticket", params={"repaired": REPAIRED})).json()["number"])


@pyspec.implements(nodes=2, services=CACHE)
class Django(Unique):
    finish = None

    def start(self, me):
        me.load("django_site").set_up(vars(self).setdefault("folder", me.folder))
        shop = me.load("django_app")
        if me.folder == self.folder:
            shop.migrate()
        return shop

    def client(self, shop, random):
        if order := shop.charge(random.choice("abc"), REPAIRED):
            self.results.append(order)


@pyspec.implements(nodes=["web", "worker1", "worker2"], services=CACHE, faults=[])
class Celery:
    module = "celery_app"

    def __init__(self):
        self.users = set()

    def start(self, me):
        me.app = me.load(self.module)
        if me.name != "web":
            me.run_as_main(partial(me.app.work, me.name))
        return me

    def client(self, me, random):
        if me.name == "web" and len(self.users) < 3:
            user = str(random.getrandbits(30))
            self.users.add(user)
            for _ in range(2):
                me.app.send(user, REPAIRED)

    def check(self, nodes):
        mails = self.services["cache"].read(db=1).get("mails", [])
        assert len(set(mails)) == len(mails), "a mail came twice"

    def finish(self, nodes):
        assert self.users <= set(self.services["cache"].read(db=1).get("mails", [])), "a mail is missing"


class Rq(Celery):
    module = "rq_app"


@pyspec.implements(nodes=2, timescale=1, faults=[])
class SqlAlchemy(Unique):
    def start(self, me):
        app = me.load("sqlalchemy_app")
        app.connect(vars(self).setdefault("path", f"{me.folder}/tickets.db"))
        return app

    def client(self, app, random):
        self.results.append(app.issue(REPAIRED))


@pyspec.implements(nodes=2, services={"db": "mongodb"})
class MongoEngine:
    module = "mongoengine_app"

    def start(self, me):
        return me.load(self.module)

    def client(self, app, random):
        app.visit(random.choice("abc"), REPAIRED)


@pyspec.implements(nodes=2, services=CACHE)
class Valkey(MongoEngine):
    module = "valkey_app"
