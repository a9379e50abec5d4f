"""Arguments and methods of adapters: what they mean, and the errors for wrong ones."""

import asyncio
import inspect
import os
from dataclasses import dataclass
from types import SimpleNamespace

import pytest

import pyspec
from pyspec.base.diagnostics import SpecError
from pyspec.codecheck.adapter import prepare
from pyspec.inference.copies import copied
from tests.codecheck.conftest import LATCH, checked, error_of, line_of
from tests.codecheck.latch import Latch, adapter


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"spec": "nowhere.pspec"}, "there is no specification 'nowhere.pspec'"),
        ({"spec": 3}, "must be a path or a library name"),
        ({"nodes": 0}, "nodes must be a count"),
        ({"nodes": "abc"}, "nodes must be a count"),
        ({"nodes": ["a", "a"]}, "two nodes are called 'a'"),
        ({"nodes": 2, "roles": {"Node": 2}}, "either roles="),
        ({"roles": ["Node"]}, "must be a dict"),
        ({"role": "Nod"}, "has no role Nod"),
        ({"spec": "two_phase_commit"}, "with a node outside it, write roles="),
        ({"runs": 0}, "runs= must be"),
        ({"timescale": "fast"}, "timescale= must be"),
        ({"faults": ["crashes"]}, "did you mean 'crash'"),
        ({"faults": "crash"}, "faults= must be"),
        ({"flaws": ["reset"]}, "reset"),
        ({"isolate": "no"}, "True or False"),
        ({"ignore": ["KeyError"]}, "exception classes"),
        ({"Values": 2}, "Values"),
        ({"spec": None, "node": 3}, "node= is no option"),
        ({"spec": "programs/transactions.pspec"}, "2 roles need nodes"),
    ],
)
def test_a_wrong_argument_is_reported_at_the_decorator(options, message):
    found = error_of(adapter(**options))
    assert message in f"{found.message} {found.hint}"
    assert "pyspec.implements" in line_of(found)


def test_the_decorator_needs_parentheses_and_a_class():
    with pytest.raises(SpecError, match="parentheses"):
        pyspec.implements(Latch)
    with pytest.raises(SpecError, match="decorates a class"):
        pyspec.implements(LATCH)(len)


async def waits(self, node): ...


@pytest.mark.parametrize(
    ("members", "code", "message"),
    [
        ({"start": None}, "E0872", "no method `start`"),
        ({"view": None}, "E0872", "no method `view`"),
        ({"client": lambda self, node: None}, "E0872", "wrong parameters"),
        ({"view": waits}, "E0872", "cannot be async"),
        ({"start": lambda self, me: None}, "E0872", "returned None"),
        ({"start": lambda self, me: asyncio.Event().wait()}, "E0872", "has not returned"),
        ({"start": lambda self, me: me.adresses}, "E0873", "`start` raised AttributeError"),
        ({"view": lambda self, node: node.missing}, "E0873", "`view` raised AttributeError"),
        ({"check": lambda self, nodes: nodes["n9"]}, "E0873", "`check` raised KeyError"),
        ({"__init__": lambda self, needed: None}, "E0873", "`__init__` raised TypeError"),
        ({"view": lambda self, node: [node.done]}, "E0874", "returned a list"),
        ({"view": lambda self, node: {"dome": False}}, "E0837", "`dome`"),
        ({"view": lambda self, node: {"done": 1}}, "E0837", "not True or False"),
    ],
)
def test_a_wrong_method_is_reported_in_the_users_file(members, code, message):
    found = error_of(adapter(members=members))
    file = inspect.getfile(Latch) if None in members.values() else __file__  # a missing method points to the class
    assert (found.code, found.span.file) == (code, file)
    assert message in found.message


def test_a_bug_in_client_is_an_error_of_the_adapter():
    def client(self, node, random):
        node.wirte()

    found = error_of(adapter(members={"client": client}))
    assert (found.code, line_of(found)) == ("E0873", "node.wirte()")


def test_nodes_are_named_after_their_roles():
    roles = {"Coordinator": ["boss"], "Participant": 2}
    prepared = prepare(adapter("programs/transactions.pspec", roles=roles))
    assert prepared.roles == {"boss": "Coordinator", "participant1": "Participant", "participant2": "Participant"}


def test_only_faults_that_the_specification_allows_are_injected(tmp_path):
    text = "protocol p\nnetwork fifo\nmessage M from N to N\nrole N:\n    done: bool = false\n    on M: done = true\n"
    (tmp_path / "p.pspec").write_text(text + "model ci: N = 2\n")
    assert prepare(adapter(tmp_path / "p.pspec", faults=None)).faults == {"delay", "pause", "preemption"}
    assert {"crash", "power_loss", "loss"} <= prepare(adapter(faults=None)).faults
    changed = prepare(adapter(faults={"crash": False, "drift": True})).faults
    assert "drift" in changed and not changed & {"crash", "power_loss", "crash_in_write"}


def test_a_declared_flaw_is_named_and_can_be_tolerated():
    def client(self, node, random):
        node.done = not node.done

    found = checked(adapter(members={"client": client})).counterexample
    assert (found.kind, found.flaws) == ("rejected", ("resets",))
    assert [event.action for event in found.schedule.events] == ["client", "client"]
    assert [line.text.strip() for line in found.code] == ["node.done = not node.done"]
    assert checked(adapter(members={"client": client}, flaws="resets")).verdict == "passed"


def test_a_client_may_be_async():
    async def client(self, node, random):
        await asyncio.sleep(0.01)
        node.done = not node.done

    assert checked(adapter(members={"client": client})).verdict == "failed"


def test_a_pass_names_the_actions_that_never_ran():
    result = checked(adapter())
    assert (result.verdict, result.warnings) == ("passed", ())
    assert "blink" in " ".join(result.never_taken) and "finish" not in " ".join(result.never_taken)


def test_a_view_that_never_changes_is_a_doubt():
    (warning,) = checked(adapter(members={"client": None})).warnings
    assert (warning.code, warning.message) == ("U0871", "no view ever changed")


def test_a_view_that_cannot_be_wrong_is_a_doubt():
    def client(self, node, random):
        node.lamp = not node.lamp

    result = checked(adapter(members={"client": client, "view": lambda self, node: {"lamp": node.lamp}}))
    assert "shows too little" in result.warnings[0].message and result.hidden == ("done",)


def test_a_copy_of_a_view_does_not_follow_the_program():
    @dataclass
    class Entry:
        terms: list

    class Plain:
        def __init__(self):
            self.items = [1]

    view = {"entries": [Entry([1])], "plain": Plain()}
    copy = copied(view)
    view["entries"][0].terms.append(2)
    view["plain"].items.append(2)
    assert copy == {"entries": [Entry([1])], "plain": {"items": [1]}}


def test_a_crash_inside_a_step_is_pointed_out(tmp_path):
    def start(self, me):
        path = os.path.join(me.folder, "busy")
        return SimpleNamespace(path=path, done=os.path.exists(path), lamp=False)

    def client(self, node, random):
        if not node.done:
            os.mkdir(node.path)
            os.rmdir(node.path)

    (tmp_path / "p.pspec").write_text(LATCH.read_text().replace("done = true", "lamp = true"))
    cls = adapter(tmp_path / "p.pspec", {"start": start, "client": client}, faults=["crash_in_write"])
    found = checked(cls, 20).counterexample
    assert found.kind == "rejected" and "crash_in_write" in found.reason[-1]
    assert "  done: false before the step, false after the whole step, true on the disk" in found.reason


def test_a_change_that_was_never_saved_is_not_blamed_on_the_moment_of_the_crash():
    def client(self, node, random):
        for peer in node.me.peers:
            node.me.send(peer, "tell")
        with open(os.path.join(node.me.folder, "log"), "a") as file:
            file.write("done")
        node.done = True

    found = checked(adapter(members={"client": client}, nodes=1, faults=["crash_in_write"]), 20).counterexample
    assert found.kind == "rejected" and "between two writes" not in " ".join(found.reason)


def test_a_setting_that_would_allow_a_run_is_named(tmp_path):
    def client(self, node, random):
        node.done = not node.done

    text = (
        LATCH.read_text()
        .replace("when resets", "when resets or UNDO")
        .replace("network set", "const UNDO: bool = false\nconst OTHER: bool = true\nnetwork set")
    )
    (tmp_path / "p.pspec").write_text(text)
    assert checked(adapter(tmp_path / "p.pspec", {"client": client})).counterexample.settings == ("UNDO=True",)
    found = checked(adapter(tmp_path / "p.pspec", {"client": client}, UNDO=True)).counterexample
    assert found.kind == "violated" and found.reason[0].startswith("the step property stays_set is false")
