"""`pyspec cluster up` on an existing folder, passwords, and the refusal to listen beyond loopback without one."""

import json
import socket
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import redis
from click.testing import CliRunner, Result
from redis.backoff import NoBackoff
from redis.retry import Retry

from pyspec.runtime.commands.cluster import main
from pyspec.runtime.core import protocol
from pyspec.runtime.processes import cluster, plan, startup
from tests.impl.live import Live


def run(folder: Path, *words: str) -> Result:
    """Run `pyspec cluster ...` on a folder."""
    return CliRunner().invoke(main, [*words, "--folder", str(folder)])


@pytest.fixture
def offline(monkeypatch: pytest.MonkeyPatch) -> None:
    """Fail the test instead of binding a socket or starting a process."""

    def forbidden(*arguments: Any, **options: Any) -> None:
        pytest.fail(f"the command went on: {arguments}")

    monkeypatch.setattr(socket.socket, "bind", forbidden)
    monkeypatch.setattr(socket, "getaddrinfo", forbidden)
    monkeypatch.setattr(subprocess, "Popen", forbidden)


@pytest.mark.processes
def test_a_password_for_an_existing_cluster_holds_and_guards_fault_and_admin_commands(tmp_path: Path) -> None:
    cluster.create(tmp_path, "raft", 1, 0)
    (tmp_path / "cluster.json").chmod(0o644)
    try:
        words = ["up", "raft", "--password", "sesame", "--traces", "--detach", "--folder", str(tmp_path)]
        subprocess.run([sys.executable, "-m", "pyspec", "cluster", *words], check=True, capture_output=True)
        host, port = plan.parse_address(plan.load(tmp_path).clients["n1"])
        for command in ("SET a 1", "STATUS", "INFO", "FAULT LOSS 1", "FAULT ADMIN resign", "MEMBER ADD n9"):
            with (
                redis.Redis(host, port, protocol=2, retry=Retry(NoBackoff(), 0)) as stranger,
                pytest.raises(redis.AuthenticationError),
            ):
                stranger.execute_command(*command.split())
        view = cluster.status(tmp_path)["n1"]
        assert (view["loss"], view["learners"]) == (0, [])
        assert Live(tmp_path).patiently("n1", "GET", "a") is None
        assert run(tmp_path, "fault", "n1", "loss", "0.5").exit_code == 0
        assert cluster.status(tmp_path)["n1"]["loss"] == 0.5
    finally:
        cluster.stop(tmp_path)
    assert (tmp_path / "traces" / "n1.jsonl").stat().st_size
    assert (tmp_path / "cluster.json").stat().st_mode & 0o077 == 0


@pytest.mark.usefixtures("offline")
@pytest.mark.parametrize(
    ("options", "message"),
    [
        (("--password", "other"), "another password"),
        (("--password", ""), "another password"),
        (("--port", "21002"), "on the ports 21001, 21002, 21003"),
        (("--nodes", "5"), "with 3 nodes"),
        (("--set", "keep_entries=7"), "other options"),
        (("--detach", "--seconds", "1"), "give one of them"),
    ],
)
def test_an_option_that_cannot_hold_is_refused(tmp_path: Path, options: tuple[str, ...], message: str) -> None:
    made = cluster.create(tmp_path, "raft", 3, 21001, password="sesame")
    done = run(tmp_path, "up", "raft", "--traces", *options)
    assert (done.exit_code, message in done.output, "sesame" in done.output) == (2, True, False), done.output
    assert plan.load(tmp_path) == made


def test_the_command_that_created_a_cluster_restarts_it(tmp_path: Path) -> None:
    wanted = startup.Wanted(protocol.find("raft"), nodes=2, port=0, password="sesame", settings=("keep_entries=7",))
    made = startup.prepare(tmp_path, wanted)
    first = plan.parse_address(made.clients["n1"])[1]
    for again in (wanted, replace(wanted, port=first), startup.Wanted(wanted.core)):
        assert startup.prepare(tmp_path, again) == made


@pytest.mark.usefixtures("offline")
@pytest.mark.parametrize("port", ["-1", "65531"])
def test_ports_that_do_not_exist_leave_no_cluster_behind(tmp_path: Path, port: str) -> None:
    done = run(tmp_path, "up", "raft", "--port", port)
    assert (done.exit_code, "need 6 ports" in done.output, list(tmp_path.iterdir())) == (2, True, [])


@pytest.mark.usefixtures("offline")
@pytest.mark.parametrize("field", ["clients", "peers"])
@pytest.mark.parametrize("host", ["0.0.0.0", "::", "192.0.2.1", "node.invalid"])
def test_listening_beyond_loopback_needs_a_password(tmp_path: Path, field: str, host: str) -> None:
    made = replace(cluster.create(tmp_path, "raft", 1, 21001), **{field: {"n1": f"{host}:21001"}})
    plan.save(made, tmp_path)
    for words, code in ((("up", "raft"), 2), (("restart", "n1"), 2), (("node", "n1"), 1)):
        done = run(tmp_path, *words)
        assert (done.exit_code, "beyond loopback, without a password" in done.output) == (code, True), done.output
    replace(made, password="sesame").node(tmp_path, "n1").check_exposure()


def test_loopback_has_several_names() -> None:
    assert all(map(plan.is_loopback, ("127.0.0.1", "127.8.9.10", "::1", "localhost")))
    assert not any(map(plan.is_loopback, ("0", "127.0.0.1.invalid", "localhost.invalid")))


def test_a_plan_may_be_edited_on_windows_but_its_password_is_a_string(tmp_path: Path) -> None:
    made, path = cluster.create(tmp_path, "raft", 1, 21001), tmp_path / "cluster.json"
    data = json.loads(path.read_text(encoding="utf-8"))
    path.write_text(json.dumps(data, indent=2), encoding="utf-8-sig", newline="\r\n")
    assert plan.load(tmp_path) == made
    path.write_text(json.dumps({**data, "password": 1234}), encoding="utf-8")
    with pytest.raises(plan.PlanError, match="the password must be a string"):
        plan.load(tmp_path)


@pytest.mark.processes
def test_a_node_counts_as_running_as_soon_as_it_is_started(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Linux shows an empty command line for a moment after `exec`. Here it does so for the first three looks."""
    looks = []
    monkeypatch.setattr(cluster, "PROC", tmp_path / "absent")
    monkeypatch.setattr(cluster, "_in_ps", lambda *process: looks.append(process) or len(looks) > 3)
    cluster.create(tmp_path, "raft", 1, 0)
    with cluster.start(tmp_path, "n1") as process:
        found = cluster.pid_of(tmp_path, "n1")
        process.kill()
    assert found == process.pid
