"""Stopping the nodes of a cluster."""

from pyspec.runtime.processes import cluster


def test_a_node_that_ends_by_itself_does_not_spare_the_others(tmp_path, monkeypatch):
    pids = {"n1": iter([101]), "n2": iter([102, 102])}  # n1 is seen once, and has ended before its signal
    signalled = []
    monkeypatch.setattr(cluster, "pid_of", lambda folder, name: next(pids[name], None))
    monkeypatch.setattr(cluster.os, "kill", lambda pid, number: signalled.append(pid))
    assert cluster.stop_nodes(tmp_path, ["n1", "n2"]) == []
    assert signalled == [102]
