"""Everyday spellings of limits and quorums. `<<right ~ wrong>>` marks where the false twin of each differs."""

import re

CHOICE = re.compile(r"<<(.*?) ~ (.*?)>>")


def spell(text: str, *, wrong: bool = False) -> str:
    return "protocol p\n" + CHOICE.sub(r"\2" if wrong else r"\1", text)


def election(wins: str, head: str = "", model: str = "Node = 2") -> str:
    return f"""{head}
message Vote from Node to Node
role Node:
    choice: Node? = none
    votes: set[Node] = {{}}
    action vote(n: Node):
        when choice == none
        choice = n
        send Vote to n
    on Vote from n: votes += {{n}}
    def wins(): {wins}
invariant one_winner: all a, b in Node: a.wins() and b.wins() implies a == b
lemma sent: all m in network.Vote: m.from.choice == m.to
lemma got: all a in Node, n in a.votes: n.choice == a
model ci: {model}
"""


def certificate(enough: str, head: str, nodes: int = 4, claim: str = "certified(w) implies v == w") -> str:
    return f"""sort Value
{head}
message Vote(value: Value) from Node
byzantine role Node:
    voted: Value? = none
    action vote(v: Value):
        when voted == none
        voted = v
        send Vote(v)
def voters(v: Value): {{n in Node where Vote(v, from = n) in network}}
def certified(v: Value): {enough}
invariant safe: all v, w in Value: certified(v) implies ({claim})
lemma sent: all n in correct(Node), v in Value: Vote(v, from = n) in network implies n.voted == v
model ci: Node = {nodes}, Value = 2, byzantine = 1
"""


def limit(body: str, model: str = "") -> str:
    return f"sort Job\nconst MAX: int = 2\nassume some: MAX >= 0\n{body}\nmodel ci: Job = 3{model}\n"


ODD = "const F: int = 1\nassume size: len(Node) == 2 * F + 1\n"
FAULTY = "const F: int = 1\ninit where len(byzantine(Node)) <= F\n"
THIRD = FAULTY + "assume size: len(Node) == 3 * F + 1\n"
STAKE = "const STAKE: map[Node, 0..9] = {n: 1 for n in Node}\ndef power(s: set[Node]): sum(STAKE[n] for n in s)\n"

SPELLINGS = {
    "twice": election("len(votes) * 2 <<> ~ >=>> len(Node)"),
    "half_plus_one": election("len(votes) >= len(Node) // 2<< + 1 ~ >>"),
    "named": election("len(votes) >= QUORUM", ODD + "const QUORUM: int = F<< + 1 ~ >>", "Node = 3"),
    "named_twice": election("len(votes) >= QUORUM", "const N: int = len(Node)\nconst QUORUM: int = N // 2<< + 1 ~ >>"),
    "more_than_the_rest": election("len(votes) <<> ~ >=>> len(Node - votes)"),
    "few_missing": election("count(n in Node where n not in votes) <= F<< ~  + 1>>", ODD, "Node = 3"),
    "peers_and_self": election("choice == self and len(votes - {self}) + 1 <<> ~ >=>> len(Node) // 2"),
    "messages": election("count(m in network.Vote where m.to == self) <<> ~ >=>> F", ODD, "Node = 3"),
    "ones": election("sum((1 if n in votes else 0) for n in Node) <<> ~ >=>> len(Node) // 2"),
    "voting_members": election(
        "len(votes & VOTERS) >= len(VOTERS) // 2<< + 1 ~ >>", "const VOTERS: set[Node]", "Node = 2, VOTERS = Node"
    ),
    "exact_subset": election("exists q in subsets(votes): len(q) == F<< + 1 ~ >>", ODD, "Node = 3"),
    "stake": election("2 * power(votes) <<> ~ >=>> power(Node)", STAKE),
    "two_f_plus_one": certificate("len(voters(v)) >= 2 * F<< + 1 ~ >>", THIRD),
    "half_of_n_plus_f": certificate("len(voters(v)) <<> ~ >=>> (len(Node) + F) // 2", FAULTY),
    "derived_f": certificate(
        "len(voters(v)) >= len(Node) - F<< ~  - 1>>", FAULTY.replace("= 1", "= (len(Node) - 1) // 3")
    ),
    "set_of_messages": certificate("len({m in network.Vote where m.value == v}) <<> ~ >=>> 2 * F", THIRD),
    "one_honest": certificate("len(voters(v)) <<> ~ >=>> F", THIRD, claim="exists n in correct(Node): n.voted == v"),
    "less_the_faulty": certificate(
        "len(voters(v)) >= Q",
        FAULTY + "const Q: int = 3",
        claim="count(n in correct(Node) where n.voted == v) >= Q - F<< ~  + 1>>",
    ),
    "two_thirds_of_stake": certificate(
        "power(voters(v)) >= TOTAL * 2 // 3<< + 1 ~ >>",
        STAKE + "const TOTAL: int = sum(STAKE[n] for n in Node)\ninit where 3 * power(byzantine(Node)) < TOTAL",
    ),
    "seats": limit("""var running: set[Job] = {}
action start(j: Job):
    when len(running) <<< ~ <=>> MAX
    running += {j}
action stop(j in running): running -= {j}
invariant fits: len(running) <= MAX"""),
    "by_status": limit("""enum Status: idle, busy, done
var status: map[Job, Status] = {j: idle for j in Job}
action start(j: Job):
    when count(k in Job where status[k] == busy)<< + 1 ~ >> <= MAX
    status[j] = busy
action stop(j: Job): status[j] = done
invariant fits: count(j in Job where status[j] == busy) <= MAX"""),
    "per_host": limit(
        """sort Host
var host: map[Job, Host?] = {}
def load(h: Host): count(j in Job where host[j] == h)
action place(j: Job, h: Host):
    when load(h) <<< ~ <=>> MAX
    host[j] = h
action stop(j: Job): host[j] = none
invariant fits: all h in Host: load(h) <= MAX""",
        ", Host = 2",
    ),
    "two_pools": limit("""var idle, busy: set[Job] = {}
action create(j: Job):
    when len(idle) + len(busy) <<< ~ <=>> MAX
    idle += {j}
action lend(j in idle):
    idle -= {j}
    busy += {j}
invariant fits: len(idle) + len(busy) <= MAX"""),
    "batch": limit("""var running: set[Job] = {}
action start(batch: set[Job]):
    when len(running) + len(batch) <= MAX<< ~  + 1>>
    running += batch
invariant fits: len(running) <= MAX"""),
    "eviction": limit("""var cache: map[Job, bool?] = {}
action put(j, victim: Job, result: bool):
    if len(keys(cache)) <<>= ~ > >> MAX:
        when victim in cache
        cache[victim] = none
    cache[j] = result
invariant fits: len(keys(cache)) <= MAX"""),
    "disruption_budget": limit("""var up: set[Job] = Job
action evict(j: Job):
    when len(Job - up) <<< ~ <=>> MAX
    up -= {j}
action heal(j: Job): up += {j}
invariant available: len(up) >= len(Job) - MAX"""),
    "window_of_numbers": limit("""const LAST: int = 3
var unacked: set[0..LAST] = {}
action emit(k: 0..LAST):
    when len(unacked) <<< ~ <=>> MAX
    unacked += {k}
action ack(k in unacked): unacked -= {k}
invariant fits: len(unacked) <= MAX"""),
    "records": limit("""record Lease(job: Job, shared: bool)
var leases: set[Lease] = {}
action grant(j: Job, shared: bool):
    when len(leases) <<< ~ <=>> MAX
    leases += {Lease(j, shared)}
action revoke(j: Job): leases = {l in leases where l.job != j}
invariant fits: len(leases) <= MAX"""),
    "quota": limit("""const COST: map[Job, 0..9] = {j: 1 for j in Job}
var running: set[Job] = {}
action start(j: Job):
    when sum(COST[k] for k in running) + COST[j] <= MAX<< ~  + 1>>
    running += {j}
action stop(j in running): running -= {j}
invariant fits: sum(COST[j] for j in running) <= MAX"""),
    "bank": limit("""var balance: map[Job, int] = {j: 2 for j in Job}
action pay(a, b: Job, amount: 1..2):
    when balance[a] >= amount
    balance[a] -= amount
    balance[b] += amount<< ~  - 1>>
invariant conserved: sum(balance[j] for j in Job) == 2 * len(Job)"""),
    "percent": election("100 * len(votes) >= <<51 ~ 50>> * len(Node)"),
    "joint": election(
        "2 * len(votes & OLD) <<> ~ >=>> len(OLD) and len(votes & NEW) <<> ~ >=>> len(NEW - votes)",
        "const OLD: set[Node]\nconst NEW: set[Node]",
        "Node = 2, OLD = Node, NEW = Node",
    ),
    "assumed_weights": election(
        "sum(WEIGHT[n] for n in Node where n in votes) <<> ~ >=>> sum(WEIGHT[n] for n in Node) // 2",
        "const WEIGHT: map[Node, int] = {n: 1 for n in Node}\nassume positive: all n in Node: WEIGHT[n] > 0",
    ),
    "ceiling": certificate(
        "count(m in network.Vote where v == m.value) >= QUORUM",
        FAULTY + "const QUORUM: int = (len(Node) + F + <<2 ~ 0>>) // 2",
    ),
    "overlap": certificate(
        "len(voters(v)) >= 2 * F + 1",
        THIRD,
        claim="all q in subsets(Node): len(q) > 2 * F implies len(voters(v) & q) > F<< ~  + 1>>",
    ),
    "in_sync": limit("""assume enough: len(Job) >= MAX
var in_sync: set[Job] = Job
action shrink(lagging: set[Job]):
    when len(in_sync) - len(lagging) >= MAX<< ~  - 1>>
    in_sync -= lagging
action expand(j: Job): in_sync += {j}
invariant durable: len(in_sync) >= MAX"""),
    "pairs": limit("""var links: set[(Job, Job)] = {}
action dial(a, b: Job):
    when count(l in links where l[0] == a) <<< ~ <=>> MAX
    links += {(a, b)}
action drop(l in links): links -= {l}
invariant fits: all a in Job: count(l in links where l[0] == a) <= MAX"""),
    "escrow": limit("""var spare: int = MAX
var rights, spent: map[Job, int] = {j: 0 for j in Job}
action grant(j: Job):
    when spare <<> ~ >=>> 0
    spare -= 1
    rights[j] += 1
action spend(j: Job):
    when rights[j] > 0
    rights[j] -= 1
    spent[j] += 1
invariant fits: sum(spent[j] for j in Job) <= MAX
lemma kept: spare + sum(rights[j] + spent[j] for j in Job) == MAX
lemma signs: spare >= 0 and all j in Job: rights[j] >= 0"""),
    "ayes_and_noes": limit("""var ayes, noes: set[Job] = {}
action answer(j in Job - ayes - noes):
    either: ayes += {j}
    or: noes += {j}
invariant one_result: not (len(ayes) >= MAX and len(noes) <<> ~ >=>> len(Job) - MAX)
lemma apart: ayes & noes == {}"""),
    "sum_of_sizes": limit(
        """sort Host
var jobs: map[Host, set[Job]] = {h: {} for h in Host}
action start(h: Host, j: Job):
    when sum(len(jobs[g]) for g in Host) <<< ~ <=>> MAX
    jobs[h] += {j}
invariant fits: sum(len(jobs[h]) for h in Host) <= MAX""",
        ", Host = 2",
    ),
}
