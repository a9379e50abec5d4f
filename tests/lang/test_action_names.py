"""A name stands for every action that is declared with it, whatever the order of declarations."""

from itertools import permutations
from pathlib import Path

import pytest

import pyspec
from pyspec.base.diagnostics import SpecError
from pyspec.check.search import check
from pyspec.lang import load_spec, load_text
from pyspec.lang.desugar.fairness import fairness_of
from pyspec.model.instances.instance import instantiate
from pyspec.model.traces.explain import explain

CLIENT = "role Client:\n    gone: bool = false\n    action expire: gone = true\n"
SERVER = "role Server:\n    lost: bool = false\n    action expire: lost = true\n"
MODEL = "model ci: Client = 1, Server = 1\n"
SAME_LOST = "all s in Server: s.lost' == s.lost"
HANDLERS = [f"    on Tick: n = {number}\n" for number in (1, 2, 3)]
TICKS = "message Tick\nrole Node:\n    n: 0..3 = 0\n    action start: send Tick\n"


def verdicts(text: str) -> list[str]:
    result = check(instantiate(load_text(f"protocol names\n{text}")), keep_going=True)
    return [prop.verdict for prop in result.properties]


@pytest.mark.parametrize("roles", [CLIENT + SERVER, SERVER + CLIENT])
@pytest.mark.parametrize(
    ("claim", "verdict"),
    [
        (f"step p: taken(expire) implies {SAME_LOST}", "violated"),
        (f"step p: taken(Client.expire) implies {SAME_LOST}", "holds"),
        (f"step p: taken(Server.expire) implies {SAME_LOST}", "violated"),
        (f"step p: all c in Client: taken(expire(c)) implies {SAME_LOST}", "holds"),
        (f"step p: all c in Client: taken(c.expire) implies {SAME_LOST}", "holds"),
        ("invariant p: all s in Server, c in Client: enabled(expire(s)) and enabled(expire(c))", "holds"),
        ("fair expire\nliveness p: eventually all s in Server, c in Client: s.lost and c.gone", "holds"),
        ("fair expire(n)\nliveness p: eventually all s in Server, c in Client: s.lost and c.gone", "holds"),
        ("fair Client.expire\nliveness p: eventually all c in Client: c.gone", "holds"),
        ("fair Client.expire\nliveness p: eventually all s in Server: s.lost", "violated"),
        ("assume a: weakly_fair(taken(expire))\nliveness p: eventually all s in Server: s.lost", "holds"),
    ],
)
def test_two_roles_share_a_name(roles: str, claim: str, verdict: str) -> None:
    assert verdicts(f"{roles}{claim}\n{MODEL}") == [verdict]


@pytest.mark.parametrize("name", ["on_Tick", "Node.on_Tick", "n.on_Tick"])
def test_a_message_has_several_handlers(name: str) -> None:
    for handlers in permutations(HANDLERS):
        claim = f"step p: all n in Node: taken({name}) == (n.n' != n.n)"
        assert verdicts(f"{TICKS}{''.join(handlers)}{claim}\nmodel ci: Node = 1") == ["holds"]


def test_a_numbered_name_is_still_one_handler() -> None:
    claim = "step p: all n in Node: taken(on_Tick_2) implies n.n' == 3"
    assert verdicts(f"{TICKS}{''.join(HANDLERS)}{claim}\nmodel ci: Node = 1") == ["holds"]


def test_fairness_of_a_shared_name_is_one_condition() -> None:
    spec = load_text(f"protocol names\n{TICKS}{''.join(HANDLERS)}    fair on_Tick\n")
    assert [len(condition.members) for condition in fairness_of(spec)] == [3]


@pytest.mark.parametrize("first", [True, False])
def test_an_action_outside_roles_shares_the_name(first: bool) -> None:
    outside = "var over: bool = false\naction expire: over = true\n"
    claim = "step p: taken(expire) == (over' != over or exists c in Client: c.gone' != c.gone)"
    assert verdicts(f"{outside + CLIENT if first else CLIENT + outside}{claim}\nmodel ci: Client = 1") == ["holds"]


def test_an_unknown_action_of_a_role_is_an_error() -> None:
    with pytest.raises(SpecError, match="there is no action `Client"):
        load_text(f"protocol names\n{CLIENT}step p: taken(Client.retry)")


def test_a_module_means_its_own_actions(tmp_path: Path) -> None:
    claims = "step own: taken(expire) == taken(Client.expire)\nfair Client.expire\n"
    claims += "liveness ends: eventually all c in Client: c.gone\n"
    (tmp_path / "part.pspec").write_text(f"module part\n{CLIENT}{claims}")
    mine = "step mine: taken(expire) == taken(Server.expire)\nstep theirs: taken(b.expire) == taken(b.Client.expire)\n"
    text = f"protocol whole\nimport part as a\nimport part as b\n{SERVER}{mine}"
    (tmp_path / "whole.pspec").write_text(f"{text}model ci: a.Client = 1, b.Client = 1, Server = 1")
    result = check(instantiate(load_spec(tmp_path / "whole.pspec")))
    assert [prop.verdict for prop in result.properties] == ["holds"] * 6


@pytest.mark.parametrize(
    ("claim", "lines"),
    [
        ("not taken(expire)", ["this step is a step of expire"]),
        ("taken(Server.expire)", ["this step is not a step of Server.expire"]),
        ("all c in Client: not taken(expire(c))", ["with c = Client1:", "this step is a step of expire(Client1)"]),
    ],
)
def test_taken_is_explained_in_one_line(claim: str, lines: list[str]) -> None:
    instance = instantiate(load_text(f"protocol names\n{CLIENT}{SERVER}step p: {claim}\n{MODEL}"))
    (result,) = check(instance).properties
    assert result.trace is not None
    assert explain(instance.spec.properties[0], result.trace.states(), instance) == lines


@pytest.mark.parametrize("roles", [CLIENT + SERVER, SERVER + CLIENT])
def test_python_steps_by_either_name(tmp_path: Path, roles: str) -> None:
    (tmp_path / "names.pspec").write_text(f"protocol names\n{roles}{MODEL}")
    model = pyspec.load(tmp_path / "names.pspec")
    (start,) = model.initial()
    for role in ("Client", "Server"):
        after = model.step(start, f"{role}.expire", self=f"{role}1")
        assert after != start and after == model.step(start, "expire", self=f"{role}1")
