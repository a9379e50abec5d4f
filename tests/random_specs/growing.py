"""Small random protocols that read their sets in every way. More elements may take a step away, or an error."""

from random import Random

from tests.metamorphic.templates import make_choices

PROTOCOL = """protocol growing
<<sort ~ sort ~ ordered sort>> Peer
const NONEMPTY: set[set[Peer]] = {q for q in subsets(Peer) if len(q) > 0}
const SINGLE: set[set[Peer]] = {q for q in subsets(Peer) if len(q) == 1}
message Ask(n: 0..2) from Node
var phase: 0..2 = 0
var flag: bool = false
var done: set[0..2] = {}
var pairs: set[(Peer, seq[bool])] = {}
role Node of Peer:
    busy: bool = false
    action ask(n in <<0..1 ~ 1..2 ~ {phase} ~ {0, 2}>>):
        when <<true ~ phase < 2 ~ not busy ~ phase == 0>>
        send Ask(n)
        << ~ ~ busy = true>>
    on Ask(n):
        when <<true ~ n > phase ~ busy ~ n != 1>>
        <<done += {n} ~ done += {phase} ~ if busy: done += {n} ~ pairs += {(self, [flag])} ~ busy = n > 0>>
action advance:
    when phase < 2
    phase += 1
    << ~ ~ ~ ~ ~ ~ ~ done = {} ~ done -= {1}>>
action look<<given: ~ ~ ~ (k in $set)>>:
    $statement
def has(s: set[int], n: int) -> bool:
    <<n in s ~ exists x in s: 2 // (2 - x) > n ~ exists x in s: 2 // (2 - x) > 0 ~ all x in s: x != n>>
def asked() -> set[int]: {m.n for m in network.Ask}
def depth(k: int) -> int: 2 // (2 - len(done)) + <<0 ~ 2 // len(done)>> if k == 0 else depth(k - 1)
invariant safe:
    $claim
<< ~ ~ reachable goal: <<flag ~ flag and $bool ~ phase == 2 and $bool>> >>
<< ~ ~ ~ step moves: <<phase <= phase' ~ flag == flag' or phase > 0 ~ phase == phase' or $bool>> >>
model full:
    Peer = 2
    << ~ ~ ~ ~ ~ limit phase < 2 ~ limit $bool>>
    << ~ ~ ~ ~ ~ forget m in network.Ask: <<m.n < phase ~ m.n in done ~ m.n not in done ~ m.n <= phase>> >>
"""
#: What a placeholder may become. The first three truth values, sets and numbers have none, so each expansion ends.
GRAMMAR = {
    "$statement": (
        *["when $bool\n    flag = true"] * 6,
        "let found = $bool\n    when <<found ~ not found ~ phase == 1>>\n    flag = true",
        "let some = $set\n    when <<1 in some ~ exists x in some: 2 // (2 - x) > 0 ~ len(some) < 2>>\n    flag = true",
        "let unused = $int\n    flag = true",
        "if $bool: flag = true",
        "flag = $bool",
        "assert $bool\n    flag = true",
        "assert not ($bool)\n    flag = true",
        "any x in $set where <<x > 0 ~ 2 // x == 1 ~ $bool>>\n    flag = x == 1",
        "any x in 0..1 where $bool\n    flag = x == 1",
        "when <<has(asked(), 0) ~ all x in {0, 1, 2} - asked(): 2 // x > 0>>\n    flag = true",
        "when {m.from for m in network.Ask} in <<NONEMPTY ~ SINGLE>>\n    flag = true",
        "for x in $set:\n        flag = x == 1",
        "either:\n        when $bool\n    or:\n        when phase == 2\n    flag = true",
        "done += <<{1} ~ {x for x in $set if x in 0..2}>>\n    when $bool\n    flag = true",
    ),
    "$claim": (
        "<<not flag or phase < 3 ~ phase < 3 ~ not flag>>",
        "<<not ($bool) ~ flag implies $bool>>",
        "<<$bool ~ $bool ~ (exists x in asked(): 2 // (2 - x) > 0)>> implies phase <<> 0 ~ < 3>>",
    ),
    "$bool": (
        "1 in done",
        "2 // (phase + <<0 ~ 1>>) == 1",
        "(exists p in Peer: <<Ask(phase + 1, from = p) in network ~ (p, [true]) in pairs>>)",
        "$set <<!= ~ != ~ ==>> {}",
        "$int <<> ~ >= ~ < ~ ==>> <<1 ~ phase>>",
        "(<<exists ~ exists ~ all>> $name in $set: <<$name > 0 ~ 2 // $name == 2 ~ 2 // (2 - $name) == 1 ~ $bool>>)",
        "(exists $name in $set: 2 // (2 - $name) > 0)",
        "($bool <<and ~ or ~ or ~ implies>> $bool)",
        "($bool <<and ~ or ~ implies>> 2 // phase == 1)",
        "(not $bool)",
        "(<<true ~ false ~ 2 // phase == 1>> if $bool else <<false ~ true ~ 2 // phase == 1>>)",
        "has($set, phase)",
        "{m.from for m in network.Ask} <<== ~ !=>> Peer",
    ),
    "$set": (
        "done",
        "{m.n for m in network.Ask}",
        "asked()",
        "($set <<| ~ & ~ ->> $set)",
        "({0, 1, 2} - $set)",
        "{$name for $name in $set if <<$name >= phase ~ 2 // $name > 0>>}",
        "{2 // $name for $name in 0..1 if <<$name in done ~ $name not in done>>}",
    ),
    "$int": ("len(done)", "len(pairs)", "len(network.Ask)", "len($set)", "max($set)", "2 // len($set)", "depth(1)"),
}


def write_growing(seed: int, divides: bool = True) -> str:
    """A protocol with the model `full`, which has some hundred states. Most that `divides` have an evaluation error."""
    random = Random(seed)
    names = (f"x{number}" for number in range(1000))

    def expand(template: str, depth: int) -> str:
        text = make_choices(template, random).replace("$name", next(names))
        for placeholder, forms in GRAMMAR.items():
            while placeholder in text:
                text = text.replace(placeholder, expand(random.choice(forms[:3] if depth > 2 else forms), depth + 1), 1)
        return text

    text = expand(PROTOCOL, 0)
    return text if divides else text.replace("//", "-")
