"""Mappings without `follow`, whose actions are inferred."""

from dataclasses import replace
from importlib import import_module
from random import Random

import pytest

from pyspec.base.user_modules import LoadError
from pyspec.inference import Checker, Outcome
from pyspec.refine import Bounds, ProtocolMapping
from pyspec.refine.checker import scenario
from pyspec.refine.checker.walks import CheckedCluster
from pyspec.refine.strategies import campaign, chaos, report
from pyspec.refine.verbs.conclusion import conclude
from pyspec.runtime.core.effects import Persist, Receive, Rewrite
from tests.docs.steps import write_examples


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The manual's example."""
    found = tmp_path_factory.mktemp("inferred")
    write_examples(found)
    return found


@pytest.fixture
def mapping(folder, monkeypatch):
    monkeypatch.syspath_prepend(folder)
    core = import_module("highest")

    class Highest(ProtocolMapping):
        protocol, spec, role, sizes = core.PROTOCOL, folder / "highest.pspec", "Node", {"Node": 3}

        def view(self, spec, node, state):
            return {("Node.best", self.atom(node)): state.best}

    return Highest()


def changed(mapping, **parts):
    return mapping.replace(protocol=replace(mapping.protocol, **parts))


def failures(mapping, seeds=15):
    calls = tuple(((b"OFFER", number), 2) for number in (b"1", b"2", b"3"))
    checked = CheckedCluster(mapping, Bounds(mapping.nodes, (), calls, crashes=3, duplications=2, instant=False))
    walks = (campaign.walk_of(checked, seed) for seed in range(seeds))
    return (campaign.Found("walk", "0", one.rejection, one, checked) for one in walks if one.rejection)


def test_a_correct_core_passes_though_crashes_undo_writes(mapping):
    assert not list(failures(mapping))


def test_a_correct_core_passes_a_simulation(mapping):
    outcome = scenario.run(mapping, chaos.random_scenario(mapping, Random(1)))
    assert outcome.rejection is None and outcome.history


def test_the_writes_of_the_first_boot_count(mapping):
    def boot(*arguments):
        state, _ = mapping.protocol.boot(*arguments)
        return state, (Persist((mapping.protocol.records[0](0),)),)

    assert not list(failures(changed(mapping, boot=boot)))


def test_a_step_without_an_action_is_rejected(mapping):
    def step(state, event):
        if isinstance(event, Receive) and event.message.number < state.best:
            return replace(state, best=event.message.number), (Rewrite((event.message,)),)
        return mapping.protocol.step(state, event)

    wrong = changed(mapping, step=step)
    found = next(failures(wrong))
    assert found.rejection.kind == "step" and found.rejection.step.after.best < found.rejection.step.before.best
    assert "no steps of highest explain" in report.failure_text(wrong, found)


def test_an_undecided_run_is_neither_a_pass_nor_a_violation(mapping, monkeypatch):
    monkeypatch.setattr(Checker, "check", lambda *_, **__: Outcome("unknown", 0, ("gave up",)))
    result = conclude(
        mapping, {"verdict": "violated", "way": "campaign", "runs": {}, "steps": 0}, next(failures(mapping))
    )
    assert result.exit_code == 3 and result.text.startswith("no verdict: gave up")


@pytest.mark.parametrize(
    ("view", "message"),
    [
        (lambda spec, me: {("Node.best", me): spec.get("Node.best", me)}, "cannot read the specification's"),
        (lambda spec, me: {("Node.best", spec.abstract.atom("Node", "Node1")): 0}, "the view of Node2 cannot have"),
    ],
)
def test_a_view_that_needs_follow_is_refused(mapping, view, message):
    with pytest.raises(LoadError, match=message):
        next(failures(mapping.replace(view=lambda spec, node, state: view(spec, mapping.atom(node)))))
