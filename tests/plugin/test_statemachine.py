"""Driving the user's code along a specification."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import Phase, settings

import pyspec
from pyspec.model.data.errors import EvaluationError

LOCK = """protocol lock
sort Client
var holder: Client? = none
action acquire(c: Client):
    when holder == none
    holder = c
action release(c: Client):
    when holder == c
    holder = none
model ci: Client = 2
"""


def case(path: Path, broken: bool) -> Any:
    path.write_text(LOCK)

    @pyspec.stateful(str(path), try_disabled=[])
    class Lock:
        def start(self) -> None:
            self.holder: str | None = None

        def acquire(self, c: object) -> None:
            self.holder = str(c)

        def release(self, c: object) -> None:
            self.holder = "nobody" if broken else None

        def check(self, state: Any) -> None:
            assert self.holder == (str(state.holder) if state.holder is not None else None)

    Lock.settings = settings(max_examples=20, stateful_step_count=10, deadline=None, database=None)
    return Lock


def test_code_that_follows_the_specification_passes(tmp_path: Path) -> None:
    case(tmp_path / "lock.pspec", broken=False)("runTest").runTest()


def test_code_that_does_not_is_caught(tmp_path: Path) -> None:
    with pytest.raises(AssertionError):
        case(tmp_path / "lock.pspec", broken=True)("runTest").runTest()


def test_a_class_without_actions_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "lock.pspec").write_text(LOCK)
    with pytest.raises(TypeError, match="acquire, release"):
        pyspec.stateful(str(tmp_path / "lock.pspec"))(type("Empty", (), {}))


def run(folder: Path, text: str, user: type, **options: Any) -> None:
    (folder / "s.pspec").write_text(text)
    made = pyspec.stateful(str(folder / "s.pspec"), **options)(user)
    made.settings = settings(max_examples=30, stateful_step_count=10, database=None, phases=[Phase.generate])
    made("runTest").runTest()


DOOR = "protocol door\nvar open: bool = false\naction unlock:\n    when not open\n    open = true\nmodel ci\n"


@pytest.mark.parametrize("text", [DOOR, DOOR.replace("bool = false", "bool = true")])
def test_a_run_may_end(tmp_path: Path, text: str) -> None:
    seen = []

    class Door:
        def unlock(self) -> None:
            pass

        def check(self, state: Any) -> None:
            seen.append(state.open)

    run(tmp_path, text, Door)
    assert True in seen


def test_a_run_ends_where_the_model_overflows_beyond_its_limit(tmp_path: Path) -> None:
    text = "protocol count\nvar x: 0..3 = 0\naction up: x += 1\nmodel ci:\n    limit x < 2\n"
    seen = set()
    user = type("Counter", (), {"up": lambda self: None, "check": lambda self, state: seen.add(state.x)})
    run(tmp_path, text, user)
    assert seen == {0, 1, 2, 3}
    with pytest.raises(EvaluationError):
        run(tmp_path, text.replace("x < 2", "x < 9"), user)


PING = """protocol ping
network {network}
message Hello from Node to Node
role Node{alias}:
    sent: bool = false
    greeted: bool = false
    action greet(peer in others):
        when not sent
        sent = true
        send Hello to peer
    on Hello:
        when not sent
        greeted = true
model ci:
    Node = 2
"""


@pytest.mark.parametrize("alias", ["", " as me"])
@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
def test_a_handler_gets_its_node(tmp_path: Path, network: str, alias: str) -> None:
    calls = []

    class Ping:
        def start(self) -> None:
            self.greeted: set[object] = set()

        def greet(self, node: object, peer: object) -> None:
            assert node != peer

        def on_Hello(self, node: object, **rest: object) -> None:
            self.greeted.add(node)
            calls.append(node)

        def check(self, state: Any) -> None:
            assert self.greeted == {node for node, greeted in state.Node.greeted.items() if greeted}

    run(tmp_path, PING.format(network=network, alias=alias), Ping, try_disabled=[])
    assert calls


def test_a_method_need_not_take_the_node_and_may_use_the_name_in_the_role(tmp_path: Path) -> None:
    calls = []
    methods = {"greet": lambda self, me, peer: None, "on_Hello": lambda self, msg: calls.append(msg)}
    run(tmp_path, PING.format(network="set", alias=" as me"), type("Ping", (), methods), try_disabled=[])
    assert calls


def test_names_that_python_or_the_test_class_reserve_get_an_underscore(tmp_path: Path) -> None:
    text = """protocol names
role Node:
    x: bool = false
    action start(node: bool, lambda: bool): x = node
action raise: when true
model ci: Node = 1
"""
    calls = set()
    methods = {
        "start": lambda self: calls.add("set up"),
        "start_": lambda self, self_, node, lambda_: calls.add((str(self_), type(node), type(lambda_))),
        "raise_": lambda self: calls.add("raise"),
    }
    run(tmp_path, text, type("Names", (), methods), try_disabled=[])
    assert calls == {"set up", "raise", ("Node1", bool, bool)}


class Busy(Exception):
    pass


class Careful:
    """Ignores calls that the specification does not allow."""

    holder: object = None

    def acquire(self, c: object) -> None:
        self.holder = self.holder or c

    def release(self, c: object) -> None:
        self.holder = None if self.holder == c else self.holder

    def check(self, state: Any) -> None:
        assert self.holder == state.holder


class Stealing(Careful):
    def acquire(self, c: object) -> None:
        self.holder = c


class Raising(Careful):
    def acquire(self, c: object) -> None:
        if self.holder:
            raise Busy
        self.holder = c


GUARD_IN_DOMAIN = LOCK.replace("(c: Client):\n    when holder == none", "(c in {d for d in Client if holder == none}):")


@pytest.mark.parametrize("text", [LOCK, GUARD_IN_DOMAIN])
def test_disabled_actions_are_tried(tmp_path: Path, text: str) -> None:
    run(tmp_path, text, Stealing, try_disabled=["release"])
    run(tmp_path, text, Careful)
    with pytest.raises(AssertionError) as caught:
        run(tmp_path, text, Stealing)
    assert "is disabled" in "\n".join(caught.value.__notes__)
    assert 'try_disabled=["release"]' in "\n".join(caught.value.__notes__)


def test_only_a_disabled_action_may_be_refused(tmp_path: Path) -> None:
    class AlwaysBusy(Careful):
        def acquire(self, c: object) -> None:
            raise Busy

    run(tmp_path, LOCK, Raising, try_disabled=True, refusals=Busy)
    with pytest.raises(Busy):
        run(tmp_path, LOCK, Raising, try_disabled=True)
    with pytest.raises(Busy):
        run(tmp_path, LOCK, AlwaysBusy, try_disabled=True, refusals=Busy)


def test_numbers_that_have_left_a_parameter_set_are_tried(tmp_path: Path) -> None:
    text = "protocol bills\nvar due: set[0..2] = {1, 2}\naction pay(b in due): due -= {b}\nmodel ci\n"

    class PaysTwice:
        paid = 0

        def pay(self, b: int) -> None:
            self.paid += 1

        def check(self, state: Any) -> None:
            assert self.paid + len(state.due) == 2

    run(tmp_path, text, PaysTwice, try_disabled=[])
    with pytest.raises(AssertionError):
        run(tmp_path, text, PaysTwice, try_disabled=True)


def test_a_handler_is_tried_with_messages_that_its_guard_rejects(tmp_path: Path) -> None:
    class Eager:
        greeted: frozenset[object] = frozenset()

        def greet(self, node: object, peer: object) -> None:
            pass

        def on_Hello(self, node: object, msg: object) -> None:
            self.greeted |= {node}

        def check(self, state: Any) -> None:
            assert self.greeted == {node for node, greeted in state.Node.greeted.items() if greeted}

    with pytest.raises(AssertionError):
        run(tmp_path, PING.format(network="set", alias=""), Eager, try_disabled=True)


def test_try_disabled_is_refused_where_it_could_find_nothing(tmp_path: Path) -> None:
    with pytest.raises(TypeError, match="needs a method check"):
        run(tmp_path, LOCK, type("Blind", (), {"acquire": lambda self, c: None}), try_disabled=True)
    with pytest.raises(TypeError, match="aquire"):
        run(tmp_path, LOCK, Careful, try_disabled=["aquire"])


@pytest.mark.parametrize("order", [("Client", "Server"), ("Server", "Client")])
def test_a_method_drives_every_action_of_its_name_that_has_no_method_of_its_own(
    tmp_path: Path, order: tuple[str, str]
) -> None:
    roles = "".join(f"role {name}:\n    done: bool = false\n    action expire: done = true\n" for name in order)
    calls = set()

    class Nodes:
        def expire(self, node: Any) -> None:
            calls.add(f"any {node}")

        def Client_expire(self, node: Any) -> None:
            calls.add(f"client {node}")

    run(tmp_path, f"protocol s\n{roles}model ci: Client = 1, Server = 1\n", Nodes, try_disabled=[])
    assert calls == {"any Server1", "client Client1"}
