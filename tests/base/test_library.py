"""Finds the library's specifications by name."""

from pyspec.base.library import find, home


def test_a_name_may_have_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert find("liveness/paxos_duel") == str(home() / "specs" / "paxos" / "liveness" / "paxos_duel.pspec")
    assert [find(name) for name in ("liveness/absent", "../specs/raft", "/raft")] == [
        "liveness/absent",
        "../specs/raft",
        "/raft",
    ]
