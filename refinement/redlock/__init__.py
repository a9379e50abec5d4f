"""Maps impl/redlock/client.py, run against the model of its masters in `world`, to redlock.pspec."""

from collections.abc import Iterator

from pyspec.model.data.values import Atom, Rec
from pyspec.refine.mapping import ProtocolMapping, Step, View
from pyspec.refine.specification.cursor import SpecCursor
from pyspec.runtime.core.effects import AdminCommand, Note
from pyspec.runtime.simulator.world import Bounds
from refinement.redlock.cluster import Masters
from refinement.redlock.world import CLIENTS, DRIFT, MASTERS, TTL, WORLD, State

CLIENT = tuple(Atom("Client", place, f"Client{place + 1}") for place in range(CLIENTS))
MASTER = tuple(Atom("Master", place, f"Master{place + 1}") for place in range(MASTERS))


class RedlockMapping(ProtocolMapping):
    """Maps two Redlock clients and four modelled masters."""

    protocol = WORLD
    spec = "redlock.pspec"
    uncovered = "the client's blocking and retries; the masters' Redis commands, scripts and authentication"
    nodes = ("n1",)
    clustered = False
    sizes = {"Master": MASTERS, "TTL": TTL, "DRIFT": DRIFT, "END": 1000}
    small_sizes = {"Master": 2, "END": 2}
    history = ("started", "got", "valid_until")
    unimplemented = {"jump": "a flaw"}
    cluster = Masters()

    def view(self, spec: SpecCursor, node: str, state: State) -> View:
        """The time, and the keys of the masters."""
        keys = {n: Rec("Lease", ("owner", "until"), (CLIENT[key.client], key.until)) for n, key in state.keys.items()}
        return {("now",): state.now, **{("key", master): keys.get(master.index) for master in MASTER}}

    def follow(self, spec: SpecCursor, step: Step) -> None:
        """Takes the actions for one command of the model."""
        assert isinstance(step.event, AdminCommand)
        order, *number = step.event.order.split()
        if order in ("tick", "crash"):
            spec.take(order, *[MASTER[int(text)] for text in number])
        elif order not in ("cut", "heal"):
            self.called(spec, step, CLIENT[int(number[0])])

    def called(self, spec: SpecCursor, step: Step, me: Atom) -> None:
        """Takes the actions for what the masters did in a client's call, and for the client's decision."""
        before = step.before.clients[me.index]
        after = step.after.clients[me.index]
        end = step.after.now + TTL - DRIFT
        notes: dict[str, set[Atom]] = {}
        for note in (effect for effect in step.effects if isinstance(effect, Note)):
            notes.setdefault(note.name, set()).update(MASTER[place] for _, place in note.fields)
        if after.answers and not before.answers:
            self.give_up(spec, me)
        if asked := notes.get("granted") or notes.get("unheard"):
            (at,), heard = asked, "granted" in notes
            spec.take("request", me, at, where=lambda s: (s.key[at].until, at in s.got[me]) == (end, heard))
        if "acquired" in notes:
            spec.take("decide", me)
        if "reacquire" in notes:
            got = frozenset(notes.get("renewed", ()))
            now = step.after.now
            outcome = (got, now, {end})
            spec.take(
                "extend", me, where=lambda s: (s.got[me], s.started[me], {s.key[m].until for m in got}) == outcome
            )
        if after.token is None and not after.answers:
            self.give_up(spec, me)
        for master in notes.get("deleted", ()):
            spec.take("delete", me, master)

    def give_up(self, spec: SpecCursor, me: Atom) -> None:
        """Takes `give_up` without deleting keys; `delete` removes them one by one."""
        if spec.get("started", me) is not None:
            spec.take("give_up", me, where=lambda after: after.key == spec.get("key"))

    def check_invariants(self, spec: SpecCursor, step: Step) -> Iterator[str]:
        """Checks that a client never overestimates its lease, takes the lock when it can, and cleans up its keys."""
        s = step.after
        names = {effect.name for effect in step.effects if isinstance(effect, Note)}
        for me, old, new in zip(CLIENT, (step.before or s).clients, s.clients, strict=True):
            if new.valid_until > max(spec.get("valid_until", me) or 0, s.now):
                yield f"{me} considers the lock held until {new.valid_until}, not {spec.get('valid_until', me)}"
            order = getattr(step.event, "order", "")
            if order == f"release {me.index}" and new.valid_until > s.now:
                yield f"{me} keeps the lock that it has released"
            kept = [n for n, key in (step.before or s).keys.items() if key.token == old.token and n not in s.cut]
            if (
                order == f"reacquire {me.index}"
                and 2 * len(kept) > MASTERS
                and old.valid_until > s.now >= new.valid_until
            ):
                yield f"{me} does not extend a lease that a majority still has"
            if new == old or new.answers:
                continue
            granted = sum(answer is True for answer, _ in old.answers) + ("granted" in names)
            unasked = MASTERS - len(old.answers) - 1
            if "failed" in names and 2 * (granted + unasked) > MASTERS and (unasked or s.now < old.began + TTL - DRIFT):
                yield f"{me} does not take the lock, which a majority has granted in time, or may yet"
            if "release" in names and old.valid_until <= s.now:
                yield f"{me} gets no error for releasing an expired lease"
            left = [n for n, key in s.keys.items() if key.token == f"{me.index}.{new.attempts - 1}" and n not in s.cut]
            if left and new.valid_until <= s.now:
                yield f"{me} leaves its key at the masters {left}"

    def walks(self) -> tuple[Bounds, ...]:
        """Mostly lock requests, with two clients or one. The specification allows one crash."""
        own = {"request": 200, "lose": 8, "reacquire": 30, "release": 15}
        orders = [(f"{order} {client}", count) for order, count in own.items() for client in range(CLIENTS)]
        faults = (("tick", 40), ("cut 0", 5), ("cut 3", 5), ("heal", 20), ("crash 1", 1))
        return Bounds(self.nodes, (*orders, *faults)), Bounds(self.nodes, (*orders[::CLIENTS], *faults))

    def configurations(self) -> dict[str, Bounds]:
        """Two clients and a crash; one whose answer is lost; one that extends and releases while time passes."""
        orders = {
            "rivals": (("request 0", 4), ("request 1", 4), ("crash 1", 1), ("tick", 1)),
            "losses": (("request 0", 4), ("lose 0", 1), ("release 0", 1), ("cut 0", 1), ("heal", 1)),
            "lease": (("request 0", 4), ("reacquire 0", 1), ("release 0", 1), ("tick", TTL)),
        }
        return {name: Bounds(self.nodes, some) for name, some in orders.items()}


MAPPING = RedlockMapping()
