"""`new --from` makes a copy that loads by itself, and that a harmless edit does not fail without a word."""

from dataclasses import replace
from pathlib import Path

import pytest

from pyspec.base.library import find, library
from pyspec.base.source import Source
from pyspec.lang import load_spec, load_text
from pyspec.model.instances.instance import instantiate
from pyspec.run.verbs.copying import remove_counts
from tests.cli.copies import NAMES, OFFERED, list_unproved
from tests.library import library_spec

COUNTER = """protocol p
const TOP: int = 3
var n: 0..9 = 0
action up:
    when n < TOP
    n += 1
invariant small: n < 6
"""


def require_whole_proof(copy):
    """The proof of a copy lacks no guarantee, and allows the default constants."""
    proof = load_spec("mine_proof.pspec") if Path("mine_proof.pspec").exists() else copy
    assert any(prop.kind == "lemma" for prop in proof.properties)
    assert not list_unproved(copy, proof)
    (model,) = (model for model in copy.models if model.name == "ci")
    settings = tuple(setting for setting in model.settings if setting.kind in ("size", "const"))
    instantiate(proof, replace(model, settings=settings))  # raises if an `assume` is false


@pytest.mark.library
@pytest.mark.parametrize("name", NAMES)
def test_a_copy_differs_only_in_its_counts_and_a_system_has_its_proof(pyspec_command, name):
    assert pyspec_command(f"new mine --from {name} --full").code == 0
    copy, original = load_spec("mine.pspec"), library_spec(Path(find(name)) if "/" in name else library()[name])
    assert all(Path(file).resolve().is_relative_to(Path.cwd()) for file in copy.files)
    assert (copy.name, copy.actions, copy.properties) == ("mine", original.actions, original.properties)
    for model, before in zip(copy.models, original.models, strict=True):
        assert model == replace(before, expects=tuple(e for e in before.expects if e.kind == "violated"))
    if name in OFFERED:
        require_whole_proof(copy)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("ci: TOP = 2    expect 3 states  # small", "ci: TOP = 2  # small"),
        ("ci: TOP = 2, expect 3 states, 3 generated", "ci: TOP = 2"),
        ("ci: expect 3 states TOP = 2", "ci: TOP = 2"),
        ("ci: expect 4 states expect 4 generated", "ci"),
        ('ci: expect 4 states "expect 1 states"', 'ci:\n    "expect 1 states"'),
        ("ci:  # a: b\n    expect 4 states  # measured\nmodel b: expect 4 states", "ci  # a: b\nmodel b"),
        ('ci:\n    "Small."\n    expect 4 states,\n        4 generated', 'ci:\n    "Small."'),
        ("ci: TOP = 7 expect 7 states expect violated small", "ci: TOP = 7 expect violated small"),
    ],
)
def test_counts_are_removed_from_any_layout(before, after):
    text = remove_counts(Source("p.pspec", f"{COUNTER}model {before}\n"))
    assert text == f"{COUNTER}model {after}\n"
    load_text(text)


def test_imports_from_above_keep_their_dotted_names(pyspec_command):
    Path("old/parts").mkdir(parents=True)
    Path("old/parts/main.pspec").write_text("protocol main\nimport parts.inner\n")
    Path("old/parts/inner.pspec").write_text("module inner\nimport top\n")
    Path("old/top.pspec").write_text("module top\nvar x: bool = false\n")
    refused = pyspec_command("new top --from old/parts/main.pspec --full")
    assert (refused.code, "choose another name" in refused.err, Path("parts").exists()) == (2, True, False)
    done = pyspec_command("new mine --from old/parts/main.pspec --full")
    assert "wrote mine.pspec, parts/inner.pspec, top.pspec\n" in done.out
    assert [var.name for var in load_spec("mine.pspec").vars] == ["x"]


@pytest.mark.parametrize(
    ("added", "remark"),
    [
        ("lemma tiny: n < 2", "only lemmas failed: every invariant that was checked holds"),
        ("model ci: expect 9 states", "only `expect` lines failed: every invariant that was checked holds"),
        ("scenario leap:\n    up\n    when n == 2", "only scenarios failed: every invariant that was checked holds"),
        ("lemma tiny: n < 2\nmodel ci: TOP = 7", None),
        ("lemma tiny: n < 2\nstep slow: n' < 3", None),
    ],
)
def test_a_failure_says_whether_the_invariants_hold(pyspec_command, added, remark):
    done = pyspec_command("check spec.pspec", f"{COUNTER}{added}\n")
    remarks = [line for line in done.out.splitlines() if line.startswith("only ")]
    assert (done.code, remarks) == (1, [remark] if remark else [])


def test_undecided_invariants_are_not_said_to_hold(pyspec_command):
    done = pyspec_command("check spec.pspec -c TOP=7 --max-states 4", f"{COUNTER}lemma tiny: n < 1\n")
    assert "only lemmas failed, but the invariants are not decided" in done.out
