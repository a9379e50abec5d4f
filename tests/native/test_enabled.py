"""`enabled(action)` says what the search finds: whether the action has a step."""

from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.lang.queries.lints import lint
from pyspec.model.data.state import State
from pyspec.model.instances.instance import instantiate
from pyspec.model.interpreter.machine import Machine
from tests.library import library_spec, list_protocols
from tests.native.meanings import violated

pytestmark = pytest.mark.compiler

SPECS = list_protocols()
LOCK = """protocol lock
sort Client
var owner: Client? = none
var queue: seq[Client, 3] = []
var n: 0..3 = 0
action ask(c: Client):
    when c not in queue and owner != c
    queue += [c]
action grant(c in set(queue) where owner == none, fast: bool):
    when fast or c == queue[0]
    owner = c
    queue = [d for d in queue if d != c]
action give_back:
    when owner != none
    owner = none
action count:
    n = n + 1 if n < 3 else 0
    when n != 2
    either:
        when n > 5
    or:
        any k in {n, 3}
        n = k
action turns:
    for i in 0..2:
        n = (n + i) % 4
        when n != 3
"""


def test_guards_arguments_and_later_values_count() -> None:
    claims = """invariant back: enabled(give_back) == (owner != none)
invariant one: all c in Client: enabled(grant(c)) == (owner == none and c in queue)
invariant slow: all c in Client: enabled(grant(c, false)) == (owner == none and queue != [] and queue[0] == c)
invariant fast: all c in Client: enabled(grant(fast = true, c = c)) == enabled(grant(c, _))
invariant any_client: enabled(grant) == (exists c in Client: enabled(grant(c)))
invariant after_assignment: enabled(count) == (n != 1)
invariant in_turn: enabled(turns) == (n == 1)
invariant in_a_function: idle() == (owner == none and queue == [])
step next: enabled(give_back)' == (owner' != none)
invariant never: not enabled(grant)
def idle(): not enabled(grant) and not enabled(give_back)
liveness often: always eventually enabled(ask)
model ci: Client = 2
"""
    assert lint(load_text(LOCK + claims)) == []
    assert violated(LOCK + claims) == {"never", "often"}


def test_actions_and_handlers_of_a_node() -> None:
    text = """protocol nodes
network {network}
message Ping(k: 0..1) from Node to Node
role Node:
    left: 0..2 = 1
    got: 0..1 = 0
    action start(k: 0..1):
        when left > 0
        left -= 1
        send Ping(k) to others
    on Ping(k):
        when got < k
        got = k
    def may(): enabled(start)
invariant own: all n in Node: n.may() == (n.left > 0) and enabled(n.start(1)) == n.may()
invariant some: enabled(start) == (exists n in Node: enabled(n.start))
invariant received: all n in Node: enabled(n.on_Ping) implies n.got == 0 and exists m in Node: m.left == 0 and m != n
invariant never: not enabled(on_Ping)
model ci: Node = 2
"""
    for network in ("set", "bag", "fifo"):
        assert violated(text.replace("{network}", network)) == {"never"}


@pytest.mark.parametrize("path", SPECS, ids=lambda path: path.stem)
@pytest.mark.sampled(4)
def test_it_agrees_with_the_steps_of_every_specification(path: Path) -> None:
    # A goal that asks about a handler makes each forgery a step, and HotStuff has too many certificates for that.
    kinds = ("action",) if path.stem == "hotstuff" else ("action", "handler")
    names = [a.name for a in library_spec(path).actions if a.kind in kinds]
    asked = "\n".join(f"reachable asked_{i}: enabled({name})" for i, name in enumerate(names))
    machine = Machine(instantiate(load_text(f"{path.read_text()}\n{asked}\n", str(path)), "ci"))
    actions = {runner.name for runner in machine.runners} & set(names)
    found: set[bool] = set()
    for state in _some(machine, 60):
        stepping = {runner.name for runner, _, _ in machine.successors(state)}
        for name in actions:
            enabled = machine.call(f"enabled {name}()", state)
            assert enabled == (name in stepping), (name, state)
            found.add(bool(enabled))
    assert True in found


def _some(machine: Machine, count: int) -> list[State]:
    """The first states of a search, within the limits of the model."""
    found = dict.fromkeys(machine.initial()[:count])
    for state in (todo := list(found)):
        if len(found) >= count:
            break
        for _, _, after in machine.successors(state):
            if after not in found and machine.within_limits(after):
                found[after] = None
                todo.append(after)
    return list(found)[:count]


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("invariant i: enabled(upp)", "E0424"),
        ("invariant i: enabled(up, up)", "E0424"),
        ("invariant i: enabled(up(1, 2))", "E0323"),
        ("invariant i: enabled(up(j = 2))", "E0324"),
        ("invariant i: enabled(up(true))", "E0301"),
        ("action other: when enabled(up)", "E0424"),
        ("action other: when busy()\ndef busy(): enabled(up)", "E0424"),
        ("const C: bool = enabled(up)", "E0424"),
    ],
)
def test_what_cannot_be_asked(line: str, code: str) -> None:
    with pytest.raises(SpecError) as caught:
        load_text(f"protocol p\nvar x: 0..3 = 0\naction up(k: 0..3):\n    x = k\n{line}\n")
    assert [d.code for d in caught.value.diagnostics] == [code]


def test_a_specification_may_have_its_own_enabled() -> None:
    text = "protocol p\nvar x: 0..3 = 0\naction up: x = 1\ndef enabled(k: int): x == k\ninvariant i: enabled(0)\n"
    assert violated(text) == {"i"}
