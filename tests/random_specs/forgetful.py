"""Random protocols with terms on a set network, and `forget` rules of which many are wrong."""

from random import Random

from tests.metamorphic.templates import make_choices

#: The usual alternative of a choice is repeated, so that a wrong rule is often wrong for one reason only.
PROTOCOL = """protocol forgetful
type Term = 1..2
network set
message Ask(term: Term) from Node
message Ack(term: Term, ok: bool) from Node to Node
var starts: 0..2 = 0
var seen: bool = false
<<kind: role ~ role ~ role ~ role ~ role ~ role ~ byzantine role>> Node:
    <<stable term ~ stable term ~ term>>: 0..2 = 0
    waits: bool = false
    action start:
        when term < 2 and starts < 2 << ~ ~ ~ and Ask(term + 1, from = self) not in network>>
        starts += 1
        term += 1
        waits = true
        send Ask(term)
    on Ask(t) from asker:
        when asker != self
        <<if t > term: term = t ~ term = max(term, t) ~ term = max(term, t) ~ when t > term\n        term = t>>
        $effect
        if t == term: reply Ack(t, true)
        << ~ ~ else: reply Ack(<<t ~ term>>, false)>>
    on Ack(t, ok):
        <<when t == term and waits ~ when t == term and waits ~ when t == term ~ when t <= term and ok>>
        waits = false
    action look:
        <<when term > 0 ~ when term > 0 and waits>>
        << ~ ~ ~ ~ ~ term = 2>>
        $statement
def acks(n: Node, t: int) -> set[Ack]: {m in network.Ack where m.to == n and m.term == t}
def old_ask(m: Ask) -> bool:
    all n in Node: <<n == m.from or ~ >> <<n.term > ~ n.term > ~ n.term > ~ n.term >= ~ m.from.term > >> m.term
def old_ack(m: Ack) -> bool:
    <<m.to.term > m.term ~ m.to.term > m.term ~ m.to.term > m.term ~ m.from.term > m.term ~ not m.ok>>
def late_ack(m: Ack) -> bool:
    m.to.term >= m.term and <<not m.to.waits ~ not m.to.waits ~ not m.to.waits ~ seen ~ 2 // (m.term - 1) == 2>>
invariant unseen: <<not seen ~ not seen or exists n in Node: n.term <<> 0 ~ == 2>> >>
<<invariant ~ reachable>> of_mail: <<all ~ exists>> n in Node where n.term > 0: $claim
def is_busy() -> bool: exists n in Node: n.term < 2 or n.waits
step moves: <<seen implies seen' ~ seen implies seen' ~ network.Ack <= network.Ack' ~ seen != seen' or is_busy()>>
<< ~ deadlock free ~ deadlock free\nterminal over: len(network.Ack) > 1>>
<< ~ ~ reachable can: exists n in Node: enabled(look(n))>>
model full:
    Node = 2<<kind: ~ ~ ~  ~  ~ , crashes <= 1 ~ , byzantine = 1>>
    << ~ ~ ~ ~ ~ limit not seen ~ limit len(network.Ack) < 2 ~ limit all n in Node: len(acks(n, n.term)) < 1>>
model reduced from full:
    forget m in network.Ask: old_ask(m)
    forget m in network.Ack: old_ack(m)
    forget m in network.Ack: late_ack(m)
"""
#: The variable and the function of each rule, in their order.
RULES = (("network.Ask", "old_ask"), ("network.Ack", "old_ack"), ("network.Ack", "late_ack"))
EFFECTS = (
    *["when t > 0"] * 6,
    "when t >= term",
    "if t < term: seen = true",
    "assert t >= term or not seen",
    "let share = 1 // (t - term + 1)",
    "for n in Node:\n            if n.term > t: seen = <<seen ~ true>>",
    "either:\n            when t == term\n        or:\n            waits = <<waits ~ false>>",
    "if t < term:\n            any m in network.Ack where m.term == <<t ~ 3>>\n            seen = true",
    "if t < term and Ack(1, true, from = self, to = asker) in network: seen = true",
)
STATEMENTS = (
    "when $read\n        seen = true",
    "when $read\n        when waits\n        seen = true",
    "let found = $read\n        when <<found and waits ~ not found>>\n        seen = true",
    "if $read: seen = true",
    "seen = $read",
    "if waits:\n            seen = seen or ($read)",
    "for n in Node:\n            if $read: seen = true",
    "any m in network.Ack where $test\n        seen = true",
    "any m in network.Ack\n        when $test\n        seen = true",
    "for m in network.Ack:\n            if $test: seen = true",
    "send Ack(term, $read) to self",
)
READS = (
    "(exists m in network.Ack: $test)",
    "(all m in network.Ack: not ($test))",
    "count(m in network.Ack where $test) <<> 0 ~ == 2>>",
    "{m.from for m in network.Ack if $test} != {}",
    "(exists t in {m.term for m in network.Ack if m.to == self}: t <<== ~ != >> self.term)",
    "(exists a in network.Ask, m in network.Ack: a.term == m.term and $test)",
    "{a.term for a in network.Ask, m in network.Ack if a.term == m.term and $test} == {}",
    "acks(self, <<self.term ~ 1>>) != {}",
    "(exists p in Node: Ack(<<self.term ~ 1>>, true, from = p, to = self) in network)",
    "sum(m.term for m in network.Ack if $test) == 1",
    "(len(network.Ack) > 1 <<and ~ or>> self.term == 1)",
    "(acks(self, 1) != {} if self.term == <<1 ~ 2>> else false)",
    "{p: acks(p, <<p.term ~ 1>>) for p in Node}[self] != {}",
)
TEST = "m.to == self and m.term <<== ~ == ~ == ~ <= ~ != >> self.term"


def write_forgetful(seed: int) -> str:
    """A protocol with the models `full` and `reduced`."""
    random = Random(seed)
    claim = random.choice(READS).replace("$test", TEST).replace("self", "n")
    text = PROTOCOL.replace("$claim", claim).replace("$effect", random.choice(EFFECTS))
    text = text.replace("$statement", random.choice(STATEMENTS)).replace("$read", random.choice(READS))
    return make_choices(text.replace("$test", TEST), random)
