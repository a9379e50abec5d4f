"""Small random protocols, as text and as plain Python, with runs of them and a brute-force search for a recorded run.

Two nodes each have a stable `x` and a volatile `y`. Nothing here uses pyspec.
"""

from dataclasses import dataclass, replace
from random import Random

NODES = ("a", "b")


@dataclass(frozen=True)
class Rule:
    """An action, or the handler of `M(v)`. The expressions read the same in both languages."""

    guard: str
    target: str
    value: str
    sent: str | None


def make_rule(random, is_handler, network):
    names = ["x", "y", *["v"] * 2 * is_handler]
    guard = f"{random.choice(names)} {random.choice(['==', '!=', '<', '>='])} {random.choice(['0', '1', '2', 'y'])}"
    target = random.choice("xy")
    value = random.choice([f"({random.choice(names)} + 1) % 3", random.choice(names), "2"])
    sent = random.choice([*names, None, None]) if network else None
    if sent and network != "set":  # it counts its sends, so that the brute-force search is finite
        guard, target, value = f"{guard} and x < 2", "x", "x + 1"
    elif network in ("bag", "fifo"):
        target = "y"
    return Rule(guard, target, value, sent)


@dataclass(frozen=True)
class Protocol:
    """Without a `network` it has no roles either, and the last rule reads the other node's `x` as `v`."""

    network: str | None
    rules: tuple[Rule, ...]
    keeps_x: bool = True

    @classmethod
    def make(cls, random):
        network = random.choice(["set", "bag", "fifo", None])
        return cls(network, tuple(make_rule(random, number == 3, network) for number in range(4)))

    def mutate(self, random):
        number, part = random.randrange(4), random.choice(["guard", "value", "sent", "crash"])
        if part == "crash":
            return replace(self, keeps_x=False)
        other = make_rule(random, number == 3, self.network and "set")
        changed = replace(self.rules[number], **{part: getattr(other, part)})
        return replace(self, rules=(*self.rules[:number], changed, *self.rules[number + 1 :]))

    def text(self):
        if self.network is None:
            lines = ["sort Node", "var x, y: map[Node, 0..2] = {n: 0 for n in Node}"]
            for number, rule in enumerate(self.rules):
                body = f"    when n != o and {rule.guard}\n    {rule.target} = {rule.value}"
                body = body.replace("x", "x[n]").replace("y", "y[n]").replace("v", "x[o]")
                lines += [f"action go{number}(n, o: Node):", body]
        else:
            lines = [f"network {self.network}", "message M(v: 0..2) from Node to Node", "role Node:"]
            lines += ["    stable x: 0..2 = 0", "    y: 0..2 = 0"]
            for number, rule in enumerate(self.rules):
                lines += ["    on M(v):" if number == 3 else f"    action go{number}:", f"        when {rule.guard}"]
                lines += [f"        {rule.target} = {rule.value}"]
                lines += [f"        send M({rule.sent}) to others"] * bool(rule.sent)
        return "\n".join(["protocol random", *lines, "model ci: Node = 2", ""])

    def list_steps(self, state, me):
        """The states after a step of a node. A state has (x, y, inbox) for each node."""
        (x, y, inbox), (peer_x, peer_y, outbox) = state[me], state[1 - me]
        for number, rule in enumerate(self.rules):
            receives = number == 3 and self.network
            for at, v in enumerate((inbox[:1] if self.network == "fifo" else inbox) if receives else [peer_x]):
                scope = {"x": x, "y": y, "v": v}
                if eval(rule.guard, scope):
                    scope[rule.target] = eval(rule.value, scope) % 3
                    left = inbox[:at] + inbox[at + 1 :] if receives and self.network != "set" else inbox
                    posted = (*outbox, eval(rule.sent, scope)) if rule.sent else outbox
                    posted = tuple(sorted(set(posted))) if self.network == "set" else posted
                    pair = (scope["x"], scope["y"], left), (peer_x, peer_y, posted)
                    yield pair[::-1] if me else pair

    def crash(self, state, me):
        pair = (state[me][0] * self.keeps_x, 0, state[me][2]), state[1 - me]
        return pair[::-1] if me else pair


START = ((0, 0, ()), (0, 0, ()))


def record_run(program, random: Random, shown):
    """(node, view, whether it crashed) for each step of a program, which may be several of the protocol."""
    state, run = START, [(me, START[me][:shown], False) for me in (0, 1)]
    for _ in range(12):
        me = random.randrange(2)
        crashes = program.network in ("set", "bag") and random.random() < 0.15
        for _ in range(0 if crashes else random.choice([1, 1, 4])):
            state = random.choice(list(program.list_steps(state, me)) or [state])
        state = program.crash(state, me) if crashes else state
        run.append((me, state[me][:shown], crashes))
    return run


def is_explained(protocol, run, shown):
    """Whether the protocol has a run with these views, without any leniency."""
    states, views = {START}, [START[me][:shown] for me in (0, 1)]
    for me, view, crashed in run:
        if crashed and view[0] != views[me][0]:
            return False
        waiting = list(states)
        for state in waiting:
            steps = [*protocol.list_steps(state, 0), *protocol.list_steps(state, 1)]
            for after in steps + [protocol.crash(state, me)] * crashed:
                if after not in states and after[1 - me][:shown] == views[1 - me]:
                    states.add(after)
                    waiting.append(after)
        views[me] = view
        states = {state for state in states if state[me][:shown] == view}
    return bool(states)
