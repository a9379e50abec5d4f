"""`view_by_key`: one instance of the specification for each key."""

import itertools

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.codecheck.recording.execution import Run
from pyspec.codecheck.schedule import Event
from pyspec.codecheck.searching.search import prepared
from pyspec.inference import Checker
from tests.codecheck.conftest import checked
from tests.codecheck.voting import ManyBoxes, OneBox, Voter, adapt, make_schedule, read_reason, replay

WITHOUT_MESSAGES = {"view_message": None}


class VotesTwiceInBox2(Voter):
    def on_ask(self, sender, key, value):
        if key == 2:
            self.boxes[key]["vote"] = None
        super().on_ask(sender, key, value)


class MixesBoxes(Voter):
    def on_vote(self, sender, key, value):
        super().on_vote(sender, min(key, 2), value)


class Discards(Voter):
    """Drops the box of the last key when it is asked about the next."""

    discarded = ()

    def on_ask(self, sender, key, value):
        self.discarded = range(key)
        self.boxes.pop(key - 1, None)
        super().on_ask(sender, key, value)


def in_turn():
    keys = itertools.count()
    return lambda self, node, random: node.ask(next(keys), "x")


@pytest.mark.parametrize("members", [{}, WITHOUT_MESSAGES], ids=["messages", "inferred"])
def test_a_correct_program_passes_for_each_key(members):
    result = checked(adapt(ManyBoxes, members), 3)
    assert result.verdict == "passed"
    assert {"refinement", "agreement", "each key by itself"} <= {claim.claim for claim in result.scope.checked}


@pytest.mark.parametrize("members", [{}, WITHOUT_MESSAGES], ids=["messages", "inferred"])
def test_a_failure_names_its_key(members):
    cls = adapt(ManyBoxes, {"program": VotesTwiceInBox2, **members})
    assert read_reason(replay(cls, *["n1"] * 30)).startswith("key 2: ")


def test_a_message_counts_only_for_its_own_key():
    cls = adapt(ManyBoxes, {"program": MixesBoxes, "client": lambda self, node, random: node.ask(3, "x")})
    assert read_reason(replay(cls, "n1")).startswith("key 2: ")


def test_a_message_for_a_key_that_no_view_lists_is_checked():
    cls = adapt(ManyBoxes, {"client": lambda self, node, random: (node.ask(0, "x"), node.broadcast("Vote", 7, "x"))})
    assert read_reason(replay(cls, "n1")).startswith("key 7: ")


def test_a_key_that_vanishes_has_lost_its_state():
    cls = adapt(ManyBoxes, {"program": Discards, "client": in_turn()})
    assert "show ... as its view" in read_reason(replay(cls, "n1", "n2"))


def test_a_discarded_key_keeps_its_last_view():
    def view_by_key(self, node):
        return dict.fromkeys(node.discarded, ...) | node.boxes

    cls = adapt(ManyBoxes, {"program": Discards, "client": in_turn(), "view_by_key": view_by_key})
    assert replay(cls, "n1", "n2", "n3").verdict == "passed"


def test_a_crash_must_keep_the_stable_fields_of_every_key():
    crash = [Event(2.5, "kill", ("n2", None)), Event(2.7, "restart", ("n2",))]
    reason = read_reason(replay(adapt(ManyBoxes, faults=["crash"]), "n1", events=crash))
    assert "the state of n2 after its restart" in reason


class AsksForAll(Voter):
    """One Ask stands for every key, and a node keeps one vote for all of them."""

    def ask(self, key, value):
        super().ask(..., value)


class ForAllKeys(ManyBoxes):
    program = AsksForAll

    def view_by_key(self, node):
        return {...: node.boxes[...], 1: node.boxes[...]}


def test_views_and_messages_may_stand_for_all_keys():
    assert replay(adapt(ForAllKeys), "n1", "n2").verdict == "passed"


def test_a_message_for_all_keys_leaves_out_those_with_their_own():
    def view_message(self, sender, receiver, message):
        shown = ManyBoxes.view_message(self, sender, receiver, message)
        return [shown, {**shown, "_key": 1, "value": "xy".replace(message[2], "")}]

    assert read_reason(replay(adapt(ForAllKeys, {"view_message": view_message}), "n1")).startswith("key 1: ")


def test_a_report_tells_of_a_key_with_two_types():
    def view_by_key(self, node):
        return {str(key): box for key, box in node.boxes.items()}

    assert "is another instance" in read_reason(replay(adapt(ManyBoxes, {"view_by_key": view_by_key}), "n1"))


@pytest.mark.parametrize(
    ("members", "message"),
    [
        ({"view_by_key": lambda self, node: [1]}, "returned a list"),
        ({"view_by_key": lambda self, node: {"vote": "x"}}, "the view of the key 'vote' is a str"),
        ({"view_by_key": lambda self, node: {1.5: {}}}, "1.5 is no key"),
        ({"view_by_key": lambda self, node: {None: {}}}, "None is no key"),
        ({"view_by_key": lambda self, node: {1: {"vot": None}}}, "not one of its variables"),
        ({"view_message": OneBox.view_message}, "has no key"),
    ],
)
def test_a_wrong_adapter_is_an_error(members, message):
    with pytest.raises(SpecError, match=message):
        replay(adapt(ManyBoxes, members), "n1")


@pytest.mark.parametrize("program", [Voter, VotesTwiceInBox2, MixesBoxes])
@pytest.mark.parametrize("names_messages", [True, False])
def test_the_verdict_is_that_of_an_adapter_for_each_single_key(program, names_messages):
    delay = [Event(2.5, "hold", ("n1", "n2")), Event(9.5, "release", ("n1", "n2"))]
    schedule = make_schedule(*["n1", "n2", "n3"] * 4, events=delay)

    def is_accepted(base, members):
        members = {"program": program, **members, **({} if names_messages else WITHOUT_MESSAGES)}
        return Run(prepared(adapt(base, members)), schedule).execute().check().failure is None

    def show_only(key):
        return {
            "keys": ManyBoxes.keys,
            "client": ManyBoxes.client,
            "view": lambda self, node: node.boxes[key],
            "view_message": lambda self, s, r, sent: OneBox.view_message(self, s, r, sent) if sent[1] == key else None,
        }

    assert is_accepted(ManyBoxes, {}) == all(is_accepted(OneBox, show_only(key)) for key in range(ManyBoxes.keys))


@pytest.mark.parametrize("members", [{}, WITHOUT_MESSAGES], ids=["messages", "inferred"])
def test_the_checker_gets_only_the_events_of_each_key(monkeypatch, members):
    lengths = []
    check = Checker.check
    monkeypatch.setattr(
        Checker, "check", lambda self, run, **limits: lengths.append(len(run)) or check(self, run, **limits)
    )
    cls = adapt(ManyBoxes, {"client": in_turn(), **members}, steps=2000)
    run = Run(prepared(cls), make_schedule(*["n1"] * 30)).execute().check()
    assert run.failure is None
    assert sum(lengths) < 2 * len(run.steps)


class HearsOfAllBoxes(Voter):
    """Votes in every box when it is asked about one, as an Accept for one slot raises a promise for a whole log."""

    def ask(self, key, value):
        self.boxes[...]["asked"].add(value)
        self.broadcast("Ask", key, value)

    def on_ask(self, sender, key, value):
        super().on_ask(sender, ..., value)


def with_one_box(view_message):
    members = {"program": HearsOfAllBoxes, "view_by_key": lambda self, node: {...: node.boxes[...]}}
    return adapt(ManyBoxes, {**members, "view_message": view_message, "keys": 1})


def test_a_report_says_that_the_message_was_for_another_key():
    def view_message(self, sender, receiver, message):
        shown = ManyBoxes.view_message(self, sender, receiver, message)
        return [shown, {**shown, "_key": ...}] if receiver == "n1" else shown

    reason = read_reason(replay(with_one_box(view_message), "n1"))
    assert reason.splitlines()[1] == "this event's messages are only for key 0"
    assert "the bug may be in the sender" not in reason


def test_a_sender_is_not_blamed_for_a_message_that_is_counted_for_the_wrong_key():
    cls = adapt(ManyBoxes, {"program": MixesBoxes, "client": lambda self, node, random: node.ask(3, "x")})
    assert "the bug" not in read_reason(replay(cls, "n1"))


def test_a_message_for_one_key_may_stand_for_another_for_all():
    def view_message(self, sender, receiver, message):
        shown = ManyBoxes.view_message(self, sender, receiver, message)
        return [shown, {**shown, "_key": ...}]

    assert replay(with_one_box(view_message), "n1").verdict == "passed"


def hide_learned(box):
    return None if box["learned"] else box


@pytest.mark.parametrize(
    ("base", "members", "is_skipped"),
    [
        (OneBox, {"view": lambda self, node: hide_learned(node.boxes[0])}, True),
        (ManyBoxes, {"view_by_key": lambda self, node: {k: hide_learned(box) for k, box in node.boxes.items()}}, True),
        (OneBox, {}, False),
        (ManyBoxes, {}, False),
    ],
)
def test_a_view_that_stays_none_without_a_fault_is_no_pass(base, members, is_skipped):
    unexcused = {claim.claim for claim in checked(adapt(base, members), 3).scope.unexcused}
    assert any(claim.startswith("the last steps of") for claim in unexcused) == is_skipped


def show_box_2_as(show, **members):
    def view_by_key(self, node):
        return {key: show(box) if key == 2 else box for key, box in node.boxes.items()}

    return replay(adapt(ManyBoxes, {"view_by_key": view_by_key, **WITHOUT_MESSAGES, **members}), *["n1"] * 30)


@pytest.mark.parametrize("view", [..., {}, None, {"vote": ...}], ids=repr)
def test_a_key_that_no_view_shows_is_not_claimed(view):
    result = show_box_2_as(lambda box: view, program=VotesTwiceInBox2)
    assert {"refinement", "each key by itself"}.isdisjoint(claim.claim for claim in result.scope.checked)
    assert "the state of key 2" in [claim.claim for claim in result.scope.skipped]


def test_messages_alone_do_not_check_the_state_of_a_key():
    result = show_box_2_as(lambda box: {}, view_message=ManyBoxes.view_message)
    assert "refinement" in [claim.claim for claim in result.scope.checked]
    assert "the state of key 2" in [claim.claim for claim in result.scope.skipped]


def test_a_variable_that_one_key_leaves_out_is_skipped():
    result = show_box_2_as(lambda box: {"asked": box["asked"]}, program=VotesTwiceInBox2)
    assert "learned, vote of key 2" in [claim.claim for claim in result.scope.skipped]


@pytest.mark.parametrize("view", [..., {}], ids=repr)
def test_what_happens_to_a_discarded_key_is_skipped(view):
    result = show_box_2_as(lambda box: view if box["learned"] else box)
    assert "some steps of key 2" in [claim.claim for claim in result.scope.skipped]


def test_no_key_is_skipped_if_all_are_shown():
    assert not [claim for claim in show_box_2_as(dict).scope.skipped if "key" in claim.claim]
