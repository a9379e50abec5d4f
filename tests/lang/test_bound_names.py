"""The spelling of a bound name changes no result, even if a procedure or a pass uses the same one."""

import pytest

import pyspec
from pyspec import run

#: Names of the procedures below, and names that desugaring makes up.
SPELLINGS = ["amount", "ticket", "sender", "head", "ends", "initial", "matched", "chosen", "amount_2"]

#: Each violates `safe`. NAME stands for a bound name.
VIOLATED = {
    "a let after a procedure": """
var total, last: 0..9 = 0
procedure add(amount: 0..9):
    any extra in 0..1
    total = amount + extra
action deposit:
    add(3)
    let NAME = 1
    last = NAME
invariant safe: total != 4 or last != 1
""",
    "a let after a constant branch": """
const BONUS: bool = true
var total, last: 0..9 = 0
action deposit:
    if BONUS:
        let amount = 3
        any extra in 0..1
        total = amount + extra
    let NAME = 1
    last = NAME
invariant safe: total != 4 or last != 1
""",
    "a quantifier over a certificate": """
signed message Ticket(valid: bool) from Gate
message Entry(own: Ticket, guests: set[Ticket]) from Gate
byzantine role Gate:
    crowded: bool = false
    procedure admit(ticket: Ticket):
        when ticket.valid
    on Entry(own, guests):
        admit(own)
        when all NAME in guests: NAME != own
        crowded = guests != {}
invariant safe: all g in correct(Gate): not g.crowded
model ci: Gate = 2, byzantine = 1
""",
    "the node of a role with channels": """
network fifo
message Hello from Host to Host
role Host as NAME:
    stable greeted: bool = false
    action greet:
        when not greeted
        greeted = true
        send Hello to NAME
invariant safe: all h in Host: h.greeted implies network.Hello[h, h] != []
model ci: Host = 1, crashes <= 1
""",
    "the node of a role with a choice of initial values": """
role Host as NAME:
    parent: Host in Host - {NAME}
invariant safe: all h in Host: h.parent == h
model ci: Host = 2
""",
}

REDUCED = """protocol p
network fifo
message Ready from Cook to Waiter
role Cook:
    stage: 0..2 = 0
    action cook:
        when stage == 0
        stage = 1
    action ring:
        when stage == 1
        stage = 2
        send Ready to Waiter
role Waiter:
    hasty: bool = false
    on Ready: hasty = exists NAME in Cook: NAME.stage == 0
invariant safe: all w in Waiter: not w.hasty
model ci: Cook = 2, Waiter = 1
"""


def summarize(text, **options):
    result = pyspec.load(text=text).check(keep_going=True, **options)
    return result.error, result.properties[0].verdict, result.distinct


@pytest.mark.parametrize("case", VIOLATED)
def test_every_spelling_gives_the_same_violation(case):
    text = "protocol p" + VIOLATED[case]
    expected = summarize(text.replace("NAME", "unique"), engine="python")
    assert expected[:2] == (None, "violated")
    results = {name: summarize(text.replace("NAME", name), engine="python") for name in SPELLINGS}
    assert results == dict.fromkeys(SPELLINGS, expected)


@pytest.mark.compiler
@pytest.mark.usefixtures("unoptimized")
@pytest.mark.parametrize("name", ["unique", "sender"])
def test_partial_order_reduction_tells_a_bound_name_from_a_parameter(name):
    assert summarize(REDUCED.replace("NAME", name), partial_order=True)[:2] == (None, "violated")


def test_a_scenario_cannot_name_a_choice_that_an_action_and_its_procedure_both_make(tmp_path):
    (tmp_path / "p.pspec").write_text("""protocol p
var left, right: bool = false
procedure toss():
    any side in bool
    left = side
action play:
    toss()
    any side in bool
    right = side
scenario differ is impossible:
    play(side = true)
    when not left
""")
    result = run.check(tmp_path / "p.pspec", engine="python")
    assert result.exit_code == 2
    assert "may choose `side` more than once" in result.text
