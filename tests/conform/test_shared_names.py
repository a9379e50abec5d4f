"""In a mapping, the name of an action stands for every action that has it."""

import json
from pathlib import Path

import pytest

from pyspec.run import validate

ORDERS = [("Client", "Server"), ("Server", "Client")]


def exit_code(folder: Path, spec: str, mapping: str, *events: dict[str, object]) -> int:
    (folder / "s.pspec").write_text(f"protocol s\n{spec}")
    (folder / "map.toml").write_text(mapping)
    (folder / "log.jsonl").write_text("".join(json.dumps(event) + "\n" for event in events))
    return validate(folder / "s.pspec", folder / "log.jsonl", mapping=folder / "map.toml").exit_code


def roles(order: tuple[str, str]) -> str:
    body = "    done: bool = false\n    action expire:\n        when not done\n        done = true\n"
    return "".join(f"role {name}:\n{body}" for name in order) + "model ci: Client = 1, Server = 1\n"


def rule(event: str, action: str) -> str:
    return f'[[event]]\nname = "{event}"\naction = "{action}"\n'


@pytest.mark.parametrize("order", ORDERS)
@pytest.mark.parametrize(("action", "code"), [("expire", 0), ("Client.expire", 1), ("Server.expire", 1)])
def test_a_bare_name_is_either_role(tmp_path: Path, order: tuple[str, str], action: str, code: int) -> None:
    assert exit_code(tmp_path, roles(order), rule("over", action), {"event": "over"}, {"event": "over"}) == code


@pytest.mark.parametrize("order", ORDERS)
def test_a_node_has_one_role(tmp_path: Path, order: tuple[str, str]) -> None:
    mapping = '[log]\nnode = "id"\n' + rule("gone", "expire")
    events: list[dict[str, object]] = [{"event": "gone", "id": "ann"}, {"event": "lost", "id": "db"}]
    assert exit_code(tmp_path, roles(order), mapping, events[0]) == 2
    assert exit_code(tmp_path, roles(order), mapping + rule("lost", "Server.expire"), *events) == 0
    assert exit_code(tmp_path, roles(order), mapping + rule("lost", "Server.expire"), *events, events[0]) == 1


@pytest.mark.parametrize("number", [1, 2])
def test_the_name_of_a_handler_is_every_handler(tmp_path: Path, number: int) -> None:
    spec = "message Tick\nvar n: 0..2 = 0\naction start: send Tick\non Tick: n = 1\non Tick: n = 2\n"
    mapping = rule("start", "start") + rule("tick", "on_Tick") + 'after = { n = "n" }\n'
    assert exit_code(tmp_path, spec, mapping, {"event": "start"}, {"event": "tick", "n": number}) == 0
