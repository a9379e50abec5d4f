"""What `diff` says of edited actions, of the arrows of machines, and of their labels."""

import shlex
from pathlib import Path

import pytest

DOOR = """protocol door
bound PUSHES: int = 2
enum Mode: shut, open, locked
var mode: Mode = shut
var pushes: 0..PUSHES = 0
def may_lock() -> bool: mode == shut
action push:
    when mode == shut and pushes < PUSHES
    mode = open
    pushes += 1
action pull:
    when mode == open
    mode = shut
action lock:
    when may_lock()
    mode = locked
step shuts_first: mode == open implies mode' != locked
machine mode:
    locked: "for good"
    shut -> open: "is pushed"
    open -> shut by pull: "is pulled"
    _ -> locked by lock: "is locked when shut"
model ci: PUSHES = 2
"""
LATE_BUG = DOOR.replace("bool: mode == shut", "bool: mode == shut or pushes > 2")
SLAMS = DOOR.replace("bool: mode == shut", "bool: mode == open")
SWEEP = """protocol sweep
var dirty: bool in bool
var saved, closed: bool = false
process closer:
    look: let was = dirty
    if was:
        save: saved = true
    clear: dirty = false
    close: closed = true
"""


@pytest.fixture
def diff(pyspec_command):
    def compare(new, options="--json", old=DOOR):
        Path("old.pspec").write_text(old)
        Path("new.pspec").write_text(new)
        return pyspec_command(f"diff old.pspec new.pspec {options}")

    return compare


def list_arrows(machine, key):
    return [(arrow["from"], arrow["to"], arrow["action"]) for arrow in machine[key]]


def list_labels(machine):
    return {label["text"]: label["actions"] for label in machine["labels"]}


@pytest.mark.compiler
def test_the_last_line_has_the_command_that_finds_the_bug(diff, pyspec_command):
    done = diff(LATE_BUG, "")
    said, _, command = done.out.splitlines()[-1].partition(" Try: ")
    assert (done.code, said) == (0, "`lock` changed, but model ci cannot tell the versions apart.")
    assert "is the same" not in done.out
    assert pyspec_command(shlex.join(shlex.split(command)[1:])).code == 1


def test_the_summary_of_a_pull_request_says_so_too(diff):
    summary = diff(LATE_BUG, "--markdown").out
    assert "cannot tell the versions apart" in summary.splitlines()[0]
    assert "pyspec check new.pspec --larger" in summary


def test_another_difference_does_not_hide_it(diff):
    done = diff(LATE_BUG + "invariant few: pushes < 9\n", "")
    assert done.code == 1 and "`lock` changed, but" in done.out.splitlines()[-1]


@pytest.mark.parametrize(
    "new",
    [
        DOOR.replace("action push", "action shove"),
        DOOR.replace("ci: PUSHES = 2", "ci: PUSHES = 3"),
        DOOR.replace("when may_lock()", "when shut == mode"),
        DOOR + "flaw slams violates shuts_first\n    in lock: may_lock() becomes true\n",
    ],
)
def test_what_is_no_edit_of_an_action(diff, new):
    report = diff(new).json
    assert (report["actions"], report["machines"], report["not_exercised"]) == ([], [], None)


def test_arrows_appear_and_vanish(diff):
    report = diff(SLAMS).json
    (machine,) = report["machines"]
    assert list_arrows(machine, "appeared") == [("open", "locked", "lock")]
    assert list_arrows(machine, "vanished") == [("shut", "locked", "lock")]
    assert list_labels(machine) == {"is locked when shut": ["lock"], "for good": ["lock"]}
    assert report["not_exercised"] is None
    summary = diff(SLAMS, "--markdown").out
    assert machine["mermaid"] in summary
    assert "NEW" in machine["mermaid"] and "GONE" in machine["mermaid"]
    assert "New arrow: open -> locked, by lock" in diff(SLAMS, "").out


def test_a_new_action_on_an_old_arrow_is_named_with_the_label_that_covers_it(diff):
    (machine,) = diff(DOOR + "action blow:\n    when mode == shut\n    mode = open\n").json["machines"]
    assert list_arrows(machine, "appeared") == [("shut", "open", "blow")]
    assert list_labels(machine) == {"is pushed": ["blow"]}


def test_a_label_is_named_though_no_run_changed_unless_it_was_rewritten(diff):
    assert "is locked when shut" in list_labels(diff(LATE_BUG).json["machines"][0])
    assert diff(LATE_BUG.replace("when shut", "at last").replace("for good", "safe")).json["machines"] == []


def test_a_label_is_named_if_only_the_condition_of_its_state_changed(diff):
    old = DOOR + "def is_worn() -> bool: pushes >= 2\nmachine wear(n: 0..1 where n > 0):\n"
    old += '    worn: is_worn() and n == 1 "used twice"\n'
    old += '    fresh: true\n    fresh -> worn by push: "the second push"\n'
    (machine,) = diff(old.replace(">= 2", ">= 1"), old=old).json["machines"]
    assert list_labels(machine).keys() == {"used twice"}


@pytest.mark.parametrize("effect", ["mode = shut", "pushes = 0"])
def test_the_words_of_a_state_are_not_named_for_an_action_that_does_not_enter_it(diff, effect):
    machines = diff(f"{DOOR}action pick:\n    when mode == locked\n    {effect}\n").json["machines"]
    assert [label for machine in machines for label in machine["labels"]] == []


def test_an_arrow_that_an_unedited_action_gains_casts_no_doubt_on_its_label(diff):
    old = DOOR.replace("when may_lock()", "when mode == shut or pushes > PUSHES - 1").replace("step shuts_first", "#")
    (machine,) = diff(old, old=old.replace("pushes += 1", "pushes = 0")).json["machines"]
    assert list_arrows(machine, "appeared") == [("open", "locked", "lock")]
    assert list_labels(machine) == {"is pushed": ["push"]}


def test_a_mark_names_the_action_that_is_gone(diff):
    old = DOOR + "action blow:\n    when mode == shut\n    mode = open\n"
    (machine,) = diff(DOOR, old=old).json["machines"]
    assert "GONE (blow): is pushed" in machine["mermaid"]


def test_a_review_is_short_however_much_fails(diff):
    claims = "".join(f"invariant early{number}: pushes < 3\n" for number in range(40))
    old = DOOR.replace("0..PUSHES", "0..99") + claims + "guarantee invariant late: pushes < 30\n"
    summary = diff(old.replace("pushes < PUSHES", "pushes < 30"), "--markdown", old).out
    shown, _, folded = summary.partition("<details>")
    assert len(shown.splitlines()) <= 60
    assert "**Counterexample to late**" in shown
    assert "59  push" in shown
    assert "early39: holds" in folded
    assert folded.count("</details>") == folded.count("<details>") + 1


def test_the_text_has_one_counterexample(diff):
    old = DOOR + "step never_opens_locked: mode == open implies mode' != locked\n"
    out = diff(old.replace("bool: mode == shut", "bool: mode == open"), "", old).out
    assert out.count("holds -> violated") == 2
    assert ("shuts_first is false" in out) != ("never_opens_locked is false" in out)


def test_an_unfinished_search_claims_no_arrow(diff):
    report = diff(SLAMS, "--json --max-states 2").json
    assert not any(machine["appeared"] or machine["vanished"] for machine in report["machines"])
    assert "the arrows of machine mode" in [entry["claim"] for entry in report["skipped"]]


def test_a_machine_that_cannot_be_drawn_changes_no_exit_code(diff):
    lines = "machine wear:\n    fresh: pushes == 0\n"
    done = diff(LATE_BUG + lines, old=DOOR + lines)
    assert done.code == 0
    assert [entry["claim"] for entry in done.json["skipped"] if "no line" in entry["reason"]] == [
        "the arrows of machine wear"
    ]


@pytest.mark.parametrize("engine", ["python", pytest.param("native", marks=pytest.mark.compiler)])
def test_the_places_of_a_process_are_not_compared(diff, engine):
    options = f"--json --engine {engine}"
    done = diff(SWEEP.replace("    clear", "        clear"), options, SWEEP)
    assert (done.code, done.json["shared"]) == (0, ["dirty", "saved", "closed"])
    assert [action["name"] for action in done.json["actions"]] == ["process closer"]
    assert diff(SWEEP.replace("if was", "if not was"), options, SWEEP).json["newly_possible"]["verdict"] == "found"
