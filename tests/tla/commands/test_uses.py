"""A TLA+ module in diagrams, the explorer, trace validation, proofs, `load` and `implements`."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest

import pyspec
from tests.codecheck.conftest import checked
from tests.tla.commands.conftest import MODEL, Command, write

pytestmark = [pytest.mark.compiler, pytest.mark.solver]

MAPPING = """
[[event]]
name = "prepare"
action = "Prepare"
with = { n = "node" }

[[event]]
name = "decide"
action = "Decide"
with = { d = "outcome" }
"""


def test_a_loaded_model_takes_steps_by_their_tla_names(command: Command) -> None:
    model = pyspec.load("Commit.tla", config="Hasty.cfg")
    state = model.step(model.initial()[0], "Prepare", n="n2")
    assert 'state = (n1 :> "working" @@ n2 :> "prepared")' in str(state)
    assert model.holds("Agreement", state)
    result = model.check(engine="python")
    assert not result.ok and "Counterexample to Agreement" in str(result)


def test_the_explorer_shows_tla_names(command: Command) -> None:
    session = pyspec.explore("Commit.tla")
    assert "Prepare(n1)" in session._repr_html_()


def test_a_state_graph_has_tla_values(command: Command) -> None:
    found = command("diagram Commit.tla --by decision -f mermaid -o -")
    assert found.code == 0 and "Decide" in found.out and "#34;committed#34;" in found.out


def test_processes_that_are_integers_have_a_state_machine(command: Command) -> None:
    body = """EXTENDS Naturals
VARIABLE pc
Init == pc = [p \\in 1..2 |-> "start"]
Go(p, from, to) == pc[p] = from /\\ pc' = [pc EXCEPT ![p] = to]
Next == \\E p \\in 1..2 : Go(p, "start", "work") \\/ Go(p, "work", "Done")"""
    write("Steps", body)
    found = command("diagram Steps.tla --machine -f mermaid -o -")
    assert found.code == 0 and "work" in found.out and found.out.count("Go") == 2 and "Go_" not in found.out


def test_a_counterexample_is_drawn(command: Command) -> None:
    found = command("diagram Commit.tla --config Hasty.cfg --property Agreement -f mermaid -o -")
    assert found.code == 0 and "Prepare" in found.out


@pytest.mark.parametrize(("prepared", "code"), [(["n1", "n2", "n3"], 0), (["n1", "n2"], 1)])
def test_a_log_is_validated(command: Command, prepared: list[str], code: int) -> None:
    events = [*({"event": "prepare", "node": node} for node in prepared), {"event": "decide", "outcome": "committed"}]
    Path("log.jsonl").write_text("".join(json.dumps(event) + "\n" for event in events))
    Path("map.toml").write_text(MAPPING)
    assert command("trace validate Commit.tla log.jsonl --map map.toml -c Node=3").code == code


@pytest.mark.parametrize(("second", "code"), [("phase 2", 0), ("1a", 1)])
def test_a_log_has_the_names_and_strings_of_the_module(command: Command, second: str, code: int) -> None:
    body = """VARIABLE phase
Init == phase = "none"
Go(from, to) == phase = from /\\ phase' = to
Next == Go("none", "1a") \\/ Go("1a", "phase 2")"""
    write("Phases", body)
    Path("log.jsonl").write_text("".join(json.dumps({"event": "go", "now": now}) + "\n" for now in ("1a", second)))
    Path("map.toml").write_text('[[event]]\nname = "go"\naction = "Go"\nafter = { phase = "now" }\n')
    assert command("trace validate Phases.tla log.jsonl --map map.toml").code == code


def test_an_inductive_invariant_is_proved_for_any_size(command: Command) -> None:
    body = """CONSTANT Node
VARIABLE holds
Init == holds = [n \\in Node |-> FALSE]
Take(n) == (\\A m \\in Node : ~holds[m]) /\\ holds' = [holds EXCEPT ![n] = TRUE]
Next == \\E n \\in Node : Take(n) \\/ holds' = [holds EXCEPT ![n] = FALSE]
One == \\A a, b \\in Node : holds[a] /\\ holds[b] => a = b"""
    write("Lock", body, "INIT Init NEXT Next CONSTANT Node = {a1, a2} INVARIANT One")
    found = command("prove Lock.tla --json")
    assert (found.code, found.json["verdict"]) == (0, "proved")


class Voter:
    """A node that goes through some states, one in each second."""

    def __init__(self, states: list[str]) -> None:
        self.state = "working"
        self.task = asyncio.create_task(self.run(states))

    async def run(self, states: list[str]) -> None:
        for state in states:
            await asyncio.sleep(1)
            self.state = state


@pytest.mark.parametrize(("last", "passes"), [("aborted", True), ("working", False)])
def test_code_is_checked_against_a_module(last: str, passes: bool) -> None:
    @pyspec.implements(MODEL / "Commit.tla", config=MODEL / "Commit.cfg", nodes=2, timescale=1)
    class Adapter:
        async def start(self, me: Any) -> Voter:
            return Voter(["prepared", last])

        def view(self, node: Voter) -> dict[str, object]:
            return {"state": node.state}

    assert checked(Adapter, runs=2).verdict == ("passed" if passes else "failed")


@pytest.mark.parametrize(("count", "passes"), [(1, True), (2, False)])
def test_a_view_has_the_shape_of_the_tla_values(command: Command, count: int, passes: bool) -> None:
    body = """EXTENDS Naturals, Sequences
CONSTANT Nil
VARIABLES log, last
Init == log = [p \\in 1..2 |-> <<>>] /\\ last = [p \\in 1..2 |-> Nil]
Add(p, e) == Len(log[p]) < 3 /\\ log' = [log EXCEPT ![p] = Append(@, e)] /\\ last' = [last EXCEPT ![p] = e]
Next == \\E p \\in 1..2 : Add(p, [type |-> "no-op"]) \\/ Add(p, [type |-> "put", count |-> Len(log[p])])"""
    write("Log", body, "INIT Init NEXT Next CONSTANT Nil = Nil")
    entries = [{"type": "no-op"}, {"type": "put", "count": count}]
    logs = {"working": [], "one": entries[:1], "two": entries}

    @pyspec.implements(Path("Log.tla").resolve(), nodes=["1", "2"], timescale=1)
    class Adapter:
        async def start(self, me: Any) -> Voter:
            return Voter(["one", "two"])

        def view(self, node: Voter) -> dict[str, object]:
            return {"log": logs[node.state], "last": (logs[node.state] or ["Nil"])[-1]}

    assert checked(Adapter, runs=2).verdict == ("passed" if passes else "failed")
