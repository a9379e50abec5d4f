"""The three lists of the commands that check a core."""

import pytest

from pyspec import run

pytestmark = pytest.mark.processes


@pytest.mark.parametrize("command", [run.campaign, run.exhaustive, run.guided])
def test_a_result_says_what_it_checked_and_why_it_is_no_pass(command):
    result = command("crdt_counter", seconds=0.3)
    claims = [claim.claim for claim in result.checked]
    assert claims[0] == "refinement" and len(claims) > 1 and "  checked: " in result.text
    assert result.to_json()["checked"] == [vars(claim) for claim in result.checked]
    assert result.ok == all(claim.excused for claim in result.skipped)
