"""Chooses the steps of the played nodes, their lies, and the faults of the real node, while a run goes on.

Each run draws its own mix, as the nemesis does. Every choice becomes an event, so a replay needs no director.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from itertools import islice
from random import Random
from typing import Any

from pyspec.codecheck.peers.lies import Liar
from pyspec.codecheck.peers.stage import SIZE, is_crash
from pyspec.codecheck.peers.values import to_plain
from pyspec.codecheck.peers.world import Letter
from pyspec.codecheck.recording.execution import Run
from pyspec.inference.patterns import text
from pyspec.inference.stepper import Rule
from pyspec.model.data.values import Rec

TURNS = 400  # of one run; each may add an event
MOST_TRIED, MOST_RESULTS = 40, 8  # arguments of one action, and results among which one is drawn
MOST_LIES = 50  # a step that picks a certificate takes longer with each
TRIES = 4  # of actions in one turn


class Director:
    """Takes over a run at the time `start`; before that, the run follows its schedule."""

    def __init__(self, run: Run, seed: int, start: float) -> None:
        self._run, self._start = run, start
        self._random = Random(seed)
        self._gap = (run.schedule.until - start) / TURNS
        self._planned: deque[Callable[[], object]] = deque()  # what the next turns do
        self._disabled: set[tuple[str, Rule]] = set()  # in `_state`
        self._state: Any = None
        self._passed_over: set[tuple[str, Letter]] = set()  # what played nodes had no use for
        self._lies = self._followed = 0

    def attach(self) -> None:
        """Draws the mix, and schedules the first turn. Call it before the first step."""
        run, random = self._run, self._random
        assert run.cast is not None
        self._cast = run.cast
        stage = self._stage = run.cast.stage
        self._world, self._real = run.cast.world, run.cast.real
        self._played = [actor for actor in stage.rules if actor != self._real and stage.rules[actor]]
        self._liars = [liar for name in run.cast.casting.liars if (liar := Liar(self._world, name, random)).types]
        self._draw_network()
        self._may_crash = not run.adapter.faults.isdisjoint(("crash", "power_loss"))
        # Timeouts that come too often keep a protocol from getting anywhere.
        unrest = random.choice((0.0, 0.01, 0.03, 0.1, 0.3))
        self._rates: dict[str, float] = {}
        for action in stage.spec.actions:
            if is_crash(action) or action.is_declared_fault:
                self._rates[action.name] = random.choice((0, 0, 0.03)) if self._may_crash or not is_crash(action) else 0
            elif action.name in stage.disturbing:
                self._rates[action.name] = unrest
            elif action.kind == "action":
                self._rates[action.name] = random.choice((1, 1, 1, 1, 0.3, 0.05))
        self._herding = random.choice((1.0, 1.0, 0.5, 0.0) if self._liars else (0.0, 0.0, 0.5))
        self._lying = random.choice((0.1, 0.3, 0.6))
        self._calling = random.choice((0.01, 0.03, 0.1)) * run.adapter.has("client")
        self._crashing = random.choice((0, 0, 0.005, 0.02)) * self._may_crash
        self._slow: tuple[str, str] | None = None  # a link whose messages wait
        run.sim.at(self._start + self._gap, self._turn)

    def _draw_network(self) -> None:
        """A stream neither repeats nor reorders, and a program may rely on that unless `faults=` names these."""
        adapter, casting = self._run.adapter, self._cast.casting
        is_unreliable = casting.transport == "datagram" or (
            casting.transport == "own" and "unreliable_send" in adapter.faults
        )
        faults = adapter.faults if is_unreliable else adapter.named_faults
        has_many_streams = casting.transport == "stream" and not casting.keeps_connections
        self._may_reorder = "reordering" in (adapter.faults if has_many_streams else faults)
        self._repeating = self._random.choice((0.02, 0.1)) * ("duplication" in faults)

    def _turn(self) -> None:
        run, random = self._run, self._random
        run.sim.at(run.sim.now + self._gap, self._turn)
        self._follow_real_node()
        if random.random() < 0.02:
            nodes = list(self._stage.roles)
            self._slow = (random.choice(nodes), random.choice((self._real, *nodes))) if random.random() < 0.7 else None
        if not run.sim.is_up(self._real):
            if random.random() < 0.3:
                run.add(0, "restart", self._real)
        elif self._planned:
            self._planned.popleft()()
        elif random.random() < self._calling:
            run.add(0, "client", self._real, random.getrandbits(30))
        elif random.random() < self._crashing:
            self._crash()
        elif random.random() < self._repeating:
            self._repeat()
        elif self._liars and random.random() < self._lying / 8:
            liar = random.choice(self._liars)
            self._lie(liar, liar.invent())
        else:
            any(move() for move in random.sample((self._deliver, self._handle, self._act), 3))

    def _follow_real_node(self) -> None:
        """If the real node times out, so may the others: a view changes only with a quorum."""
        taken = self._run.played_steps
        for _, name in taken[self._followed :]:
            if name in self._stage.disturbing and self._random.random() < self._herding:
                self._plan_for_all(name)
        self._followed = len(taken)

    def _plan_for_all(self, name: str, but: str | None = None) -> None:
        for actor in self._played:
            for rule in (rule for rule in self._stage.rules[actor] if rule.action.name == name and actor != but):
                self._planned.append(lambda actor=actor, rule=rule: self._try(actor, rule))  # type: ignore[misc]

    def _crash(self) -> None:
        faults, random = self._run.adapter.faults, self._random
        is_power_loss = "power_loss" in faults and ("crash" not in faults or random.random() < 0.7)
        writes = random.choice((None, None, 0, 1, 2, 3)) if "crash_in_write" in faults else None
        self._run.add(0, "power_loss" if is_power_loss else "kill", self._real, writes)

    # ---------------------------------------------------------------------------------------------- messages

    def _pick(self, actor: str) -> Letter | None:
        letters = [letter for letter in self._world.list_next(actor) if (letter.sender, actor) != self._slow]
        letters = [letter for letter in letters if (actor, letter) not in self._passed_over]
        if not self._may_reorder:
            letters = list({letter.sender: letter for letter in reversed(letters)}.values())
        if not letters:
            return None
        return letters[-1 - int(self._random.expovariate(0.3)) % len(letters)]

    def _list_handlers(self, actor: str, message: Rec) -> list[Rule]:
        return [rule for rule in self._stage.rules[actor] if rule.action.message == message._name]

    def _deliver(self) -> bool:
        random, letter = self._random, self._pick(self._real)
        if letter is None:
            return False
        # A message that the node would ignore now is often kept for later, when it and its near misses matter.
        handlers = self._list_handlers(self._real, letter.message)
        results = (
            one for rule in handlers for one in self._stage.handle(rule, self._world.state, letter.message, self._real)
        )
        if handlers and self._may_reorder and random.random() < 0.7 and next(results, None) is None:
            return False
        liars = [liar for liar in self._liars if letter.message._name in liar.types]
        own = [liar for liar in liars if liar.name == letter.sender]
        if liars and random.random() < self._lying * (1.5 if own else 0.5) and self._lies < MOST_LIES:
            liar = random.choice(own or liars)
            return self._lie(liar, liar.distort(letter.message))
        self._run.add(0, "deliver", letter.sender, self._world.known[letter.message])
        return True

    def _lie(self, liar: Liar, message: Rec) -> bool:
        if self._lies >= MOST_LIES or not self._world.can_forge(message):
            return False
        self._lies += 1
        literal = repr(to_plain(message, self._stage.messages[message._name].type))
        self._run.add(0, "lie", liar.name, text(message), literal)
        if self._random.random() < 0.15:
            self._planned.append(lambda: self._lie(liar, message))
        return True

    def _repeat(self) -> None:
        actor = self._random.choice((self._real, self._random.choice(self._played)))
        if not (earlier := self._world.received[actor]):
            return
        letter = earlier[-1 - int(self._random.expovariate(self._random.choice((0.5, 0.05)))) % len(earlier)]
        if actor == self._real:
            self._run.add(0, "deliver", letter.sender, self._world.known[letter.message])
        else:
            self._try_handlers(actor, letter)

    def _handle(self) -> bool:
        for actor in self._random.sample(self._played, len(self._played)):
            if (letter := self._pick(actor)) is not None:
                if self._try_handlers(actor, letter):
                    return True
                is_in_channel = self._stage.messages[letter.message._name].network == "fifo"
                if not is_in_channel and (not self._may_reorder or self._random.random() < 0.2):
                    self._passed_over.add((actor, letter))
        return False

    def _try_handlers(self, actor: str, letter: Letter) -> bool:
        handlers = self._list_handlers(actor, letter.message)
        for rule in self._random.sample(handlers, len(handlers)):
            if results := list(
                islice(self._stage.handle(rule, self._world.state, letter.message, actor), MOST_RESULTS)
            ):
                described = self._world.known[letter.message]
                self._run.add(0, "play", actor, rule.action.name, described, self._random.randrange(len(results)))
                return True
        return False

    # ----------------------------------------------------------------------------------------------- actions

    def _act(self) -> bool:
        random = self._random
        if self._state is not self._world.state:
            self._state, self._disabled = self._world.state, set()
        steps = [(actor, rule) for actor in self._played for rule in self._stage.rules[actor]]
        steps = [step for step in steps if step not in self._disabled and step[1].action.name in self._rates]
        for actor, rule in random.sample(steps, min(TRIES, len(steps))):
            name = rule.action.name
            # Nothing happens until the first timeout, so that one comes soon.
            if random.random() >= (self._rates[name] if self._world.known or is_crash(rule.action) else 0.1):
                continue
            if self._try(actor, rule):
                if name in self._stage.disturbing and random.random() < self._herding:
                    self._plan_for_all(name, but=actor)
                return True
            self._disabled.add((actor, rule))
        return False

    def _try(self, actor: str, rule: Rule) -> bool:
        stage, state = self._stage, self._world.state
        own = stage.name_actor(actor)
        for given in islice(self._draw_arguments(rule, own), MOST_TRIED):
            results = list(islice(stage.take(rule, state, given), MOST_RESULTS))
            choice = self._random.randrange(len(results) or 1)
            if results and self._is_new(rule, results[choice].state, results[choice].sent):
                self._run.add(0, "play", actor, rule.action.name, ", ".join(map(text, given[len(own) :])), choice)
                return True
        return False

    def _is_new(self, rule: Rule, after: Any, sent: tuple[Rec, ...]) -> bool:
        """A step that only sends a message again is seldom worth a turn."""
        slots, before = self._stage.slots, self._world.state
        has_changed = any(getattr(after, slots[name]) != getattr(before, slots[name]) for name in rule.writes)
        is_resent = bool(sent) and self._random.random() < self._repeating + 0.02 * (rule.action.role is not None)
        return has_changed or is_resent or any(message not in self._world.known for message in sent)

    def _draw_arguments(self, rule: Rule, given: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
        if len(given) == len(rule.action.params):
            yield given
            return
        random, values = self._random, self._stage.list_values(rule, self._world.state, given)
        if values and type(values[-1]) is int and values[-1] >= SIZE - 2:
            # The range of a bound, such as all views: a jump to its end would leave no room for the rest of the run.
            values = sorted(values, key=lambda value: value + random.expovariate(2))
        else:
            random.shuffle(values)
        for value in values:
            yield from self._draw_arguments(rule, (*given, value))
