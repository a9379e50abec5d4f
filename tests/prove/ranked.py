"""Random specifications with ranks. Most choices take their first form, which is right, so many are near misses."""

from __future__ import annotations

import re
from random import Random

_CHOICE = re.compile(r"<<(.*?)>>", re.DOTALL)

_COUNTERS = """
sort Node
var left: map[Node, 0..2] = {n: 2 for n in Node}
var open, calm: bool = true
<<fair ~strongly fair ~>>action work(n: Node):
    when left[n] > 0 <<~and open~and len(Node) < 3~and all m in Node: left[m] <= left[n]>>
    <<left[n] -= 1~left[n] = 3 - left[n]~any k in 0..left[n]
    left[n] = k>>
<<~fair ~strongly fair >>action other(n: Node):
    <<open = not open~open = true~left[n] = 2~when not calm
    left[n] = 2>>
action storm: calm = not calm
<<~fair work(n), other(n)~fair work~strongly fair work, other>>
<<~assume a: eventually always calm~assume a: always eventually calm~assume a: always open~assume a: always false>>
<<~assume b: exists n in Node: weakly_fair(taken(work(n)))~assume b(n: Node): weakly_fair(open and taken(work(n)))>>
liveness live(t: Node): <<eventually~eventually always~always eventually~left[t] == 2 leads to~not open leads to>>
    left[t] == 0
    by <<falling left~falling left[t]~rising left~fairness~falling left, rising open~falling left[t] - 1>>
    <<using work~~using work(t)~using work where open>> <<~~while left[t] > 0~while left[t] == 1>>
model ci: Node = 2
"""
_MESSAGES = """
network <<bag~set~bag lossy~bag duplicating>>
message Ping from Node to Node
role Node:
    <<~~restart later>>
    <<~stable >>sent: bool = false
    <<stable ~>>got: bool = false
    <<fair ~strongly fair ~>>action ping:
        when <<not sent~not got and Ping(from=self, to=self) not in network>>
        sent = true
        send Ping to <<self~others>>
    <<fair ~strongly fair ~>>on Ping:
        <<got = true~got = not got~got = sent~sent = false>>
lemma on_its_way: all n in Node: <<n.sent implies n.got or Ping(from=n, to=n) in network~n.got or not n.got>>
liveness live(t: Node): <<eventually~always eventually~eventually always~t.sent leads to>> t.got
    by <<rising t.sent~rising Ping(from=t, to=t) in network~falling network~rising t.sent, rising t.got>>
    <<using t.ping, t.on_Ping~~using t.on_Ping>>
model ci: Node = 2<<~, crashes <= 1>>, capacity network = 12
"""
_QUEUES = """
network fifo <<~lossy>>
message Job(last: bool) from Node to Node
role Node:
    sent, got: bool = false
    fair action post:
        when not sent
        sent = true
        send Job(false) to self
        send Job(<<true~false>>) to self
    <<fair on Job(last):
        got = got or last~fair on Job(last):
        when last
        got = true~fair process take:
        while true:
            atomic:
                receive Job(last)
                got = got or last>>
def queue(n: Node): network.Job[n, n]
lemma queued: all n in Node: n.sent and not n.got implies len(queue(n)) > 0 and queue(n)[len(queue(n)) - 1]!.last
liveness live(t: Node): <<eventually~eventually always>> t.got
    by <<rising {n: n.sent for n in Node}, ~>>falling network
model ci: Node = 2<<~, crashes <= 1~, disconnects <= 1>>
"""
_PROCESSES = """
var open: bool = true
action toggle: open = <<true~not open>>
role Node:
    ok: bool = false
    <<fair ~strongly fair ~>>process run:
        start: <<pass~await open~await all n in Node: not n.ok>>
        while true:
            attempt: atomic:
                <<ok = true~ok = open~any b in {true, false}
                ok = b~either: ok = true
                or: pass>>
                if ok: break
        finish: <<pass~await len(Node) != 3>>
<<~assume a(n: Node): weakly_fair(taken(n.run))~assume a(n: Node): strongly_fair(taken(n.run))>>
liveness live(t: Node): <<eventually~eventually always~t at finish leads to~t at start leads to>> t at done
    by <<rising t.run using t.run~rising {n: n.run for n in Node}~rising t.run~fairness using t.finish>>
model ci: Node = 2<<~, crashes <= 1>>
"""
_FAMILIES = (_COUNTERS, _MESSAGES, _PROCESSES, _COUNTERS, _QUEUES, _PROCESSES)


def write_ranked(seed: int) -> str:
    """A specification with the sort `Node` and the liveness property `live`."""
    random = Random(seed)

    def choose(match: re.Match[str]) -> str:
        first, *others = match[1].split("~")
        return first if random.random() < 0.7 else random.choice(others)

    text = "protocol ranked" + _CHOICE.sub(choose, _FAMILIES[seed % len(_FAMILIES)])
    if "lossy" in text and random.random() < 0.5:
        text = text.replace("Node = 2", "Node = 2, losses <= 1")
    return text.replace("Node = 2", "Node = 2, duplications <= 1") if "duplicating" in text else text
