"""An imported liveness property is proved only under the fairness, assumptions and faults of its own protocol."""

from __future__ import annotations

import pytest

from pyspec import run

pytestmark = pytest.mark.solver

FLAG = """const N: int = 1
var x, open: bool = false
action toggle: open = not open
action go:
    when true
    x = true
liveness live: eventually x
model ci: N = 1
"""
FAIR = FLAG.replace("action go", "fair action go").replace("when true", "when N > 0")
GATED = FAIR.replace("when N > 0", "when open")
STUCK = FAIR.replace("when N > 0", "when ready") + "var ready: bool in bool\n"
RANK = "liveness base.live by fairness\nmodel ci: N = 1\n"
RESEND = """message Note
network bag lossy
var x: bool = false
fair action resend:
    when Note not in network
    send Note
fair on Note: x = true
liveness live: eventually x
"""
FEW = "model ci: losses <= 1\n"
RESEND_RANK = "liveness base.live by rising Note in network\n" + FEW
EACH_RANK = "liveness base.live by rising {m: m.x for m in Node}\nmodel ci: Node = 1\n"
IN_ROLE = """role Node:
    x: bool = false
    action go: x = true
liveness live(n: Node): eventually n.x
model ci: Node = 1
"""

#: The protocol, in which `live` is false, and its proof file.
FALSE = {
    "a line of fairness": (FLAG, "fair go\n" + RANK),
    "strong fairness": (FLAG.replace("when true", "when open"), "strongly fair go\n" + RANK),
    "a fair action": (FLAG, "fair action help: x = true\n" + RANK),
    "a fair process": (FLAG, "fair process help: x = true\n" + RANK),
    "the fairness of a module": (FLAG, "import helper\n" + RANK),
    "assumed fairness": (FLAG, "assume keen: weakly_fair(taken(go))\n" + RANK),
    "fairness to each node": (
        IN_ROLE,
        "assume keen(n: Node): weakly_fair(taken(n.go))\n" + EACH_RANK,
    ),
    "calm at last": (GATED, "assume calm: eventually always open\n" + RANK),
    "an assumed invariant": (STUCK, "assume lucky: always ready\n" + RANK),
    "an invariant that a second model needs": (
        FAIR + "model idle: N = 0\n",
        "assume lucky: always (N > 0 or x)\n" + RANK,
    ),
    "an assumed constant": (FAIR + "model idle: N = 0\n", "assume some: N > 0\n" + RANK),
    "an assumption against the default": (
        FAIR.replace("model ci: N = 1\n", "").replace("int = 1", "int = 0"),
        "assume some: N > 0\n" + RANK,
    ),
    "an initial condition": (STUCK, "init where ready\nlemma is_ready: ready\n" + RANK),
    "a variable without a value": (
        STUCK,
        "var pick: bool in {b in bool where ready}\nlemma is_ready: ready\n" + RANK,
    ),
    "a budget": (RESEND + "model ci: symmetry off\n", RESEND_RANK),
    "a budget that a second model lacks": (RESEND + FEW + "model endless: symmetry off\n", RESEND_RANK),
    "a budget without any model": (RESEND, RESEND_RANK),
    "a negative budget": (RESEND + "model ci: losses <= -1\n", RESEND_RANK),
    "a forbidden loss": (
        RESEND + "model ci: symmetry off\n",
        "assume safe: always (Note in network implies (Note in network)' or x')\n" + RESEND_RANK,
    ),
}
TRUE = {
    "its own fairness": (FAIR, "assume some: N > 0\n" + RANK),
    "its own assumption": (GATED + "assume calm: eventually always open\n", RANK),
    "fairness that it does not need": (
        GATED + "assume calm: eventually always open\n",
        "fair action help: x = true\n" + RANK,
    ),
    "an invariant that is true in its models": (FAIR, "assume room: always (N > 0 or x)\n" + RANK),
    "a model that skips it": (FAIR + "model idle: N = 0, skip live\n", "assume some: N > 0\n" + RANK),
    "its own budget": (RESEND + FEW + "model more from ci: symmetry off\n", RESEND_RANK),
    "a model that expects it to fail": (RESEND + FEW + "model endless: expect violated live\n", RESEND_RANK),
}


def prove(folder, protocol, proof):
    (folder / "base.pspec").write_text("protocol base\n" + protocol, encoding="utf-8")
    (folder / "helper.pspec").write_text("module helper\nfair go\n", encoding="utf-8")
    (folder / "proof.pspec").write_text("protocol proof\nimport base\n" + proof, encoding="utf-8")
    return run.prove(folder / "proof.pspec", search=False, threads=1)


def read_verdict(result):
    return next(prop.verdict for prop in result.proofs[0].properties if prop.name == "live")


@pytest.mark.parametrize(("protocol", "proof"), FALSE.values(), ids=FALSE)
def test_a_proof_file_takes_no_run_away(protocol, proof, tmp_path):
    result = prove(tmp_path, protocol, proof)
    assert read_verdict(result) != "proved", result.text


@pytest.mark.parametrize(("protocol", "proof"), TRUE.values(), ids=TRUE)
def test_what_the_protocol_grants_can_be_used(protocol, proof, tmp_path):
    result = prove(tmp_path, protocol, proof)
    assert (read_verdict(result), result.exit_code) == ("proved", 0), result.text


def test_a_file_in_between_adds_no_fairness_either(tmp_path):
    (tmp_path / "base.pspec").write_text("protocol base\n" + FLAG, encoding="utf-8")
    (tmp_path / "middle.pspec").write_text("protocol middle\nimport base\nstrongly fair go\n" + RANK, encoding="utf-8")
    proof = "protocol proof\nimport middle\n" + RANK.replace("base", "middle")
    (tmp_path / "proof.pspec").write_text(proof, encoding="utf-8")
    assert read_verdict(run.prove(tmp_path / "proof.pspec", search=False, threads=1)) != "proved"


def test_an_own_property_may_have_more_fairness(tmp_path):
    result = prove(tmp_path, FLAG, "strongly fair go\nliveness live: eventually x by fairness\nmodel ci: N = 1\n")
    assert read_verdict(result) == "proved", result.text
