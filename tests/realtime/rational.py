"""The oracle: runs a program with clocks in rational time. It knows nothing of ticks, and imports nothing of pyspec."""

import math
import random
from fractions import Fraction

from tests.realtime.programs import LOGGED, NODES, observe


class RationalRun:
    """Each node has a clock, a timer is a deadline on that clock, and a message has a deadline in real time."""

    def __init__(self, program, toss):
        self.program = program
        self.toss = toss
        self.now = Fraction(0)
        self.clocks = dict.fromkeys(NODES, Fraction(0))
        self.rates = {node: self.draw_rate() for node in NODES}
        self.deadlines = {timer: timer.duration for timer in program.timers if timer.starts}
        self.flying = []
        self.log = []

    def draw_rate(self):
        share = self.toss.choice([0, 0, 1, 1, Fraction(1, 3)])
        return self.program.slow + share * (self.program.fast - self.program.slow)

    def read(self, timer):
        return max(0, self.deadlines.get(timer, 0) - self.clocks[timer.node])

    def is_enabled(self, number, event):
        if len(self.log) == LOGGED or (event.guard and math.ceil(self.read(event.guard[0])) != event.guard[1]):
            return False
        if event.trigger == "once":
            return number not in self.log
        if event.trigger == "message":
            return bool(self.flying)
        return event.trigger in self.deadlines and self.read(event.trigger) == 0

    def is_urgent(self, event):
        return min(self.flying) <= self.now if event.trigger == "message" else event.trigger != "once"

    def fire(self, number, event):
        self.log.append(number)
        if event.trigger == "message":
            self.flying.remove(self.toss.choice(self.flying))
        for timer in (event.trigger, *event.cancels):
            self.deadlines.pop(timer, None)
        for timer in event.sets:
            self.deadlines[timer] = self.clocks[timer.node] + timer.duration
        if event.sends:
            self.flying.append(self.now + self.program.delay)

    def wait(self):
        """Lets time pass, at most until a guard or a deadline could make a step urgent."""
        if self.toss.random() < 0.2:
            self.rates[self.toss.choice(NODES)] = self.draw_rate()
        waits = [deadline - self.now for deadline in self.flying if deadline > self.now]
        waits += [Fraction(self.read(t) % 1 or 1) / self.rates[t.node] for t in self.deadlines if self.read(t)]
        passed = min(waits, default=1) * self.toss.choice([1, 1, 1, Fraction(1, 2), Fraction(1, 7), Fraction(6, 7)])
        self.now += passed
        for node in NODES:
            self.clocks[node] += passed * self.rates[node]

    def step(self):
        enabled = [pair for pair in enumerate(self.program.events) if self.is_enabled(*pair)]
        if any(self.is_urgent(event) for _, event in enabled) or (enabled and self.toss.random() < 0.25):
            self.fire(*self.toss.choice(enabled))
        else:
            self.wait()


def sample_observations(program, runs):
    """What a property can see in some random runs."""
    toss = random.Random(0)
    seen = set()
    for _ in range(runs):
        run = RationalRun(program, toss)
        for _ in range(40):
            run.step()
            seen.add(observe(program, run.log, [math.ceil(run.read(timer)) for timer in program.timers]))
            if len(run.log) == LOGGED:
                break
    return seen
