"""A counterexample to a refinement names the flaw of the refined protocol that it shows."""

import json

from pyspec.cli.main import guarded
from tests.library import library_path


def test_the_flaw_in_a_copy_is_named(tmp_path, capsys):
    text = library_path("two_phase_commit").read_text().replace("protocol two_phase_commit", "protocol mine")
    head, _, rest = text.partition("commits_early")
    mine = tmp_path / "mine.pspec"
    mine.write_text(f"{head}unused{rest.replace('commits_early', 'true')}\nrefines two_phase_commit\n")
    asked = ["check", str(mine), "--engine", "python", "--property", "refines_two_phase_commit"]
    assert guarded([*asked, "--json"]) == 1
    assert [one["flaw"] for one in json.loads(capsys.readouterr().out)["known_mistakes"]] == ["commits_early"]
    assert guarded(asked) == 1
    assert "commits_early: " in capsys.readouterr().out
