"""A property that the settings of a model make true is skipped, not checked. Another model must test it."""

import json

import pytest

COUNTER = """protocol p
const ON: bool = false
var n: 0..3 = 0
fair action up:
    when n < 3
    n += 1
invariant small: n * n <= 9
model ci
model on: ON = true
"""


def list_claims(done, field):
    assert done.code == 0
    return [entry["claim"] for entry in json.loads(done.out)[field]]


@pytest.mark.parametrize(
    "claim",
    [
        "invariant it: ON implies n != 4",
        "invariant it: all k in 0..n: k <= n or not ON",
        "def fits(k: int) -> bool: ON implies n <= k\ninvariant it: fits(n)",
        "def fits(on: bool) -> bool: on implies n != 4\ninvariant it: fits(ON)",
        "invariant it: all k in 5..(5 if ON else 4): n != k",
        "invariant it: (not ON or n != 4) if n > 1 else (not ON or n != 5)",
        "step it: not ON or n' >= n",
        "reachable it: not ON or n == 2",
        "liveness it: ON and n == 1 leads to n == 2",
        "liveness it: (always ON) implies eventually n == 3",
    ],
)
def test_a_property_is_checked_only_where_its_switch_is_on(pyspec_command, claim):
    off = pyspec_command("check spec.pspec -m ci --json", f"{COUNTER}{claim}\n")
    assert (list_claims(off, "checked"), list_claims(off, "skipped")) == (["small", "evaluation"], ["it"])
    assert "it" not in [entry["claim"] for entry in pyspec_command("check spec.pspec --json -m on").json["skipped"]]
    lines = [line for line in pyspec_command("check spec.pspec -m ci").out.splitlines() if " it " in line]
    assert "  skipped: it (true by the settings alone)" in lines
    assert not [line for line in lines if "holds" in line or "reached" in line]


@pytest.mark.solver
@pytest.mark.parametrize("command", ["simulate spec.pspec --runs 3", "prove spec.pspec -m ci"])
def test_walks_and_proofs_of_a_model_skip_it_too(pyspec_command, command):
    done = pyspec_command(f"{command} --json", COUNTER + "invariant it: ON implies n < 2\n")
    assert ("it" in list_claims(done, "checked"), "it" in list_claims(done, "skipped")) == (False, True)


@pytest.mark.solver
@pytest.mark.parametrize("command", ["check spec.pspec --property vain", "prove spec.pspec -m ci"])
def test_only_the_line_of_skipped_claims_names_it(pyspec_command, command):
    done = pyspec_command(command, COUNTER + "invariant vain: ON implies n < 2\n")
    assert done.code == 0
    assert [line for line in done.out.splitlines() if "vain" in line] == [
        "  skipped: vain (true by the settings alone)"
    ]


@pytest.mark.solver
def test_a_proof_ends_with_the_named_property_that_was_not_put_to_the_test(pyspec_command):
    text = COUNTER + "flaw boasts violates vain\ninvariant vain: boasts implies n != 2\ninvariant low: n < 4\n"
    done = pyspec_command("prove spec.pspec --property vain --property small --no-search", text)
    assert done.out.splitlines()[-1].endswith("; not vain, which is true by the settings alone")
