"""The specifications of databases and locks accept short logs of correct behaviour, and reject incorrect ones."""

import json
from pathlib import Path

import pytest

from pyspec.conform import make_mapping
from tests.library import library_path

#: specification -> its mapping: an event has the name of its action, and the arguments of that as fields
MAPS = {
    "galera": ("Node", {"begin": "t", "replicate": "t ws", "roll_back": "t", "deliver": ""}),
    "binlog": (
        "Server",
        {"write": "", "flush": "", "commit": "", "receive": "", "answer": "t", "read_at_source": "t", "fail_over": ""}
        | {
            "switch_over": "",
            "come_back": "",
            "crash": "",
            "restart": "",
            "recover": "",
            "xa_recover": "",
            "apply": "",
        },
    ),
    "redis_lock": (
        "",
        {"try_lock": "c", "try_in_vain": "c", "abandon": "c", "extend": "c", "unlock": "c", "expire": ""},
    ),
    "redlock": ("", {"request": "c m", "decide": "c", "extend": "c", "give_up": "c", "delete": "c m", "tick": ""}),
    "galera_membership": ("Node", {"regroup": "c", "bootstrap": "", "write": "", "leave": "", "join": "donor kept"}),
}

LOST_UPDATE = "a begin t=T, b begin t=U, b replicate t=U ws=[r], a deliver, a replicate t=T ws=[r]"
UNSENT = "a write, a flush, a crash, b fail_over, a restart"
SYNCED = "a write, a flush, b receive, b flush, a commit, a answer t=1"
CUT = "a regroup c=[a;b;c], a bootstrap, a regroup c=[a;b;c], b join donor=a kept=0, c join donor=a kept=0"

#: specification, settings, log, whether a correct system can have written it
CASES = [
    ("galera", "SNAPSHOT_ISOLATION = false", LOST_UPDATE, True),
    ("galera", "SNAPSHOT_ISOLATION = true", LOST_UPDATE, False),
    ("galera", "", "a begin t=T, a roll_back t=T, b begin t=T", True),
    ("binlog", "", f"{UNSENT}, a xa_recover, a come_back", True),
    ("binlog", "", "a write, a flush, a crash, a restart, a recover, a read_at_source t=1", True),
    ("binlog", "", "a write, a flush, a recover", False),
    ("binlog", "", f"{SYNCED}, b apply, b switch_over, b write, a come_back", False),
    ("binlog", "", f"{SYNCED}, b apply, b switch_over, b write, b flush, a receive", True),
    ("binlog", "", f"{SYNCED}, b switch_over", False),
    ("binlog", "MAX = 3", f"{SYNCED}, b fail_over, a write, b write, a flush, b flush", True),
    ("binlog", "", f"{UNSENT}, b crash, a come_back", False),
    ("redis_lock", "", "try_in_vain c=ann, try_lock c=bob", False),
    ("redis_lock", "", "try_in_vain c=ann, expire, try_lock c=bob, extend c=bob, abandon c=bob, expire", True),
    ("redis_lock", "", "try_lock c=ann, expire, try_lock c=bob, extend c=ann", False),
    ("redlock", "", "request c=ann m=x, request c=ann m=y, decide c=ann, give_up c=ann, delete c=ann m=x", True),
    ("redlock", "", "request c=ann m=x, request c=ann m=y, decide c=ann, delete c=ann m=x", False),
    ("redlock", "", "request c=ann m=x, request c=ann m=y, decide c=ann, tick, extend c=ann, tick, extend c=ann", True),
    ("redlock", "", "request c=ann m=x, request c=ann m=y, decide c=ann, tick, tick, extend c=ann", False),
    ("galera_membership", "", f"{CUT}, a regroup c=[a;b], a write", True),
    ("galera_membership", "", f"{CUT}, a regroup c=[c], c write", False),
]

NAMES = {
    "galera": 'Node = ["a", "b"]',
    "binlog": 'Server = ["a", "b"]',
    "redlock": 'Master = ["x", "y", "z"]',
    "galera_membership": 'Node = ["a", "b", "c"]',
}


def mapping_of(spec: str, settings: str) -> str:
    role, events = MAPS[spec]
    lines = ["[log]", *([f'node = "node"\nrole = "{role}"'] if role else []), "[model]", settings]
    lines += ["[names]", NAMES.get(spec, "")]
    for name, fields in events.items():
        given = ", ".join(f'{field} = "{field}"' for field in fields.split())
        lines += ["[[event]]", f'name = "{name}"', f'action = "{name}"', f"with = {{ {given} }}"]
    return "\n".join(lines)


def record_of(text: str, with_node: bool) -> dict[str, object]:
    words = text.split()
    record: dict[str, object] = {"node": words.pop(0)} if with_node else {}
    record["event"] = words.pop(0)
    for word in words:
        name, value = word.split("=")
        record[name] = value[1:-1].split(";") if value[0] == "[" else int(value) if value.isdigit() else value
    return record


@pytest.mark.parametrize(("spec", "settings", "log", "correct"), CASES)
def test_a_log(spec: str, settings: str, log: str, correct: bool, tmp_path: Path) -> None:
    records = [record_of(text, bool(MAPS[spec][0])) for text in log.split(", ")]
    file = tmp_path / "log.jsonl"
    file.write_text("".join(json.dumps(record) + "\n" for record in records))
    result = make_mapping(library_path(spec), mapping_of(spec, settings)).validate([file])
    assert result.accepted == correct, result.text()
    if not correct:
        assert result.rejection is not None and result.rejection.line == len(records)
