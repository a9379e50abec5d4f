"""A file's own name shadows an imported one, and each file keeps meaning its own declaration."""

import re
from itertools import product
from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.check.search import check
from pyspec.lang import load_spec
from pyspec.lang.queries.lints import lint
from pyspec.model.instances.instance import instantiate
from pyspec.run import check as check_file

#: Each declares `NAME` and depends on its meaning. `@` makes the other names differ between two files.
KINDS = {
    "variable": "var NAME: bool = false\naction go@: NAME = true",
    "constant": "const NAME: int = @\nvar x@: 0..NAME = 0\naction go@: x@ = NAME\ninvariant i@: NAME == @",
    "function": "def NAME(k: int): k + @\ninvariant i@: NAME(0) == @ and min({1, 2}, key = NAME) == 1",
    "procedure": "var x@: 0..2 = 0\nprocedure NAME(): x@ = @\naction go@: NAME()",
    "alias": "type NAME = 0..@\nvar x@: NAME in NAME",
    "record": "record NAME(f@: bool)\nvar x@: NAME = NAME(true)\naction go@:\n    match x@:\n"
    "        case NAME(v): x@ = NAME(not v)",
    "enum": "enum NAME: a@, b@\nvar x@: NAME = a@\naction go@: x@ = NAME.b@",
    "member": "enum E@: NAME, b@\nvar x@: E@ = b@\naction go@:\n    let next = NAME\n    x@ = next",
    "union": "union NAME: A@(f: bool) | B@\nvar x@: NAME = NAME.B@\naction go@: x@ = NAME.A@(true)",
    "case": "union U@: NAME(f: bool) | B@\nvar x@: U@ = B@\naction go@:\n    match x@:\n"
    "        case NAME(v): x@ = U@.NAME(not v)\n        case B@: x@ = NAME(true)\nreachable r@: x@ is NAME",
    "quorum": "quorum NAME of Node\ninvariant i@: all q in NAME: q != {}",
    "message": "message NAME(f: 0..@) from Node to Node\nrole R@ of Node:\n    x@: 0..2 = 0\n"
    "    action go@: send NAME(@) to self\n    on NAME(v): x@ = v\nfair go@, on_NAME\n"
    "step s@: all n in Node: n.x@' != n.x@ implies taken(n.on_NAME) and taken(R@.on_NAME) and network.NAME != {}\n"
    "liveness l@: eventually all n in Node: n.x@ == @",
    "fifo": "message NAME from Node to Node via fifo\nrole R@ of Node:\n    x@: 0..2 = 0\n"
    "    action go@:\n        when x@ == 0\n        x@ = 1\n        send NAME to self\n    on NAME: x@ = 2\n"
    "invariant i@: all n in Node: (len(network.NAME[n, n]) == 1) == (n.x@ == 1)",
    "role": "role NAME of Node:\n    x@: bool = false\n    action go@: x@ = true\nfair go@\n"
    "liveness l@: eventually all n in NAME: n.x@\nreachable r@: enabled(NAME.go@)",
    "field": "role R@ of Node:\n    NAME: 0..2 = 0\naction go@(n: Node): n.NAME = @\n"
    "invariant i@: all n in Node: n.NAME in {0, @}",
    "method": "role R@ of Node:\n    def NAME(): @\ninvariant i@: all n in Node: n.NAME() == @",
    "action": "var x@: bool = false\naction NAME: x@ = not x@\nfair NAME\nliveness l@: eventually x@\n"
    "step s@: taken(NAME) == (x@' != x@)",
    "role action": "role R@ of Node:\n    x@: bool = false\n    action NAME: x@ = not x@\nfair NAME\n"
    "liveness l@: eventually all n in Node: n.x@\nstep s@: all n in Node: taken(n.NAME) == (n.x@' != n.x@)",
    "invariant": "var x@: bool = false\naction go@: x@ = true\ninvariant NAME: not x@ or @ == 2",
    "assumption": "var x@: bool = false\naction go@: x@ = true\nassume NAME: eventually x@\n"
    "liveness l@ assuming NAME: eventually x@",
    "flaw": "flaw NAME violates i@\ninvariant i@: not NAME",
    "model": "model NAME: Node = @\nmodel m@ from NAME",
}
MODEL = "invariant anchor: true\nmodel ci: Node = 1"


@pytest.fixture
def as_library(monkeypatch):
    monkeypatch.setattr("pyspec.lang.modules.link._Imported.is_of_library", True)


def load(folder: Path, main: str, **others: str):
    for name, text in {"main": f"protocol main\n{main}", **others}.items():
        (folder / f"{name}.pspec").write_text(f"{text}\n")
    return load_spec(folder / "main.pspec")


def search(spec, **options) -> tuple[int, int, list[str]]:
    result = check(instantiate(spec, **options), keep_going=True)
    assert result.error is None
    return result.distinct, result.generated, [prop.verdict for prop in result.properties]


def list_warnings(spec) -> list[str]:
    return [warning.message for warning in lint(spec) if warning.code == "W0709"]


def fill(kind: str, name: str, number: int) -> str:
    return KINDS[kind].replace("NAME", name).replace("@", str(number))


@pytest.mark.parametrize("imported", KINDS)
@pytest.mark.usefixtures("as_library")
def test_a_shared_name_changes_no_result(imported: str, tmp_path: Path) -> None:
    """The oracle is the same pair of files with two different names."""
    for header, own in [*product(["module"], KINDS), ("protocol", imported)]:
        part = f"{header} part\nsort Node\n{fill(imported, 'same', 1)}"
        apart, shared = (
            search(load(tmp_path, f"import part\n{fill(own, name, 2)}\n{MODEL}", part=part))
            for name in ("other", "same")
        )
        assert shared == apart, (header, own)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("alias", ["", " as far"])
@pytest.mark.usefixtures("as_library")
def test_three_files_may_share_a_name(kind: str, alias: str, tmp_path: Path) -> None:
    def run(names: str) -> tuple[int, int, list[str]]:
        texts = [fill(kind, f"name_{name}", number).replace("0..2", "0..3") for number, name in enumerate(names, 1)]
        texts = [text.replace(": Node = 1", "").replace(": Node = 2", "") for text in texts]
        low = f"module low(Node)\n{texts[0]}"
        mid = f"module mid(Node)\nimport low(Node)\n{texts[1]}"
        return search(load(tmp_path, f"sort Node\nimport mid(Node){alias}\n{texts[2]}\n{MODEL}", low=low, mid=mid))

    assert run("aaa") == run("aba") == run("abc")


@pytest.mark.parametrize("kind", sorted(KINDS.keys() - {"member"}))
@pytest.mark.usefixtures("as_library")
def test_a_slip_gets_a_warning_with_both_places(kind: str, tmp_path: Path) -> None:
    part = f"module part\nsort Node\n{fill(kind, 'same', 1)}"
    spec = load(tmp_path, f"import part\n{fill(kind, 'same', 2)}\n{MODEL}", part=part)
    (warning,) = (warning for warning in lint(spec) if warning.code == "W0709")
    assert "`same`" in warning.message
    assert [Path(span.file).stem for span in (warning.span, warning.notes[0][1])] == ["main", "part"]


def test_a_name_stands_for_the_actions_in_all_of_a_users_own_files(tmp_path: Path) -> None:
    part = "module part\nsort Node\nrole A of Node:\n    a: bool = false\n    action go: a = true"
    main = f"import part\nrole B of Node:\n    action go: when false\ninvariant stuck: not enabled(go)\n{MODEL}"
    assert search(load(tmp_path, main, part=part))[2] == ["violated", "holds"]


def test_a_name_that_the_library_has_too_does_not_fail_a_strict_check(tmp_path: Path) -> None:
    load(tmp_path, "import lib.logs(int)\nvar last_term: 0..1 = 0\ninvariant low: last_term == 0")
    result = check_file(tmp_path / "main.pspec", engine="python", strict=True)
    assert result.ok and "W0709" in result.text


def test_a_shadowed_name_is_written_with_its_file(tmp_path: Path) -> None:
    part = "module part\nsort S\nconst N: int = 1\nmessage M\naction go: send M\ninvariant quiet: network.M == {}"
    main = "import part\nsort S\nconst N: int = 5\nmessage M\naction go: send M\n"
    main += "invariant quiet: part.N == 2 and N == 5 and len(part.S) == 3 and len(S) == 1\n"
    main += "step sends: taken(part.go) implies network.part.M' != {}\nmodel ci: part.N = 2, part.S = 3, S = 1"
    result = check(instantiate(load(tmp_path, main, part=part)), keep_going=True)
    verdicts = {prop.name: prop.verdict for prop in result.properties}
    assert verdicts == {"part.quiet": "violated", "quiet": "holds", "sends": "holds"}


def test_only_the_same_kind_of_name_is_shadowed(tmp_path: Path) -> None:
    part = "module part\nvar go: bool = false\naction go: go = true\nreachable go: go\nmodel go"
    spec = load(tmp_path, "import part\nconst go: int = 1\nfair go\nmodel ci from go", part=part)
    assert [declared[0].name for declared in (spec.vars, spec.actions, spec.properties)] == ["part.go", "go", "go"]


def test_an_argument_means_the_importers_declaration(tmp_path: Path) -> None:
    main = "sort Peer\nenum Packet: hi\nconst Count: int = 1\nimport lib.causal_broadcast(Peer, Packet, Count)\n"
    main += "action post(p: Peer): broadcast(p, hi)\naction show(m in sent, p: Peer): deliver(m, p)\nmodel ci: Peer = 2"
    assert search(load(tmp_path, main)) == search(load(tmp_path, re.sub("Packet|Count", r"My\g<0>", main)))


def test_a_parameter_shadows_what_its_module_imports(tmp_path: Path) -> None:
    low = "module low\nconst N: int = 1\ninvariant one: N == 1"
    mid = "module mid(N: int)\nimport low\ninvariant two: N == 2"
    assert search(load(tmp_path, "import mid(2)", low=low, mid=mid))[2] == ["holds", "holds"]


def test_a_call_is_renamed_beside_a_field_of_its_name(tmp_path: Path) -> None:
    low = "module low\ndef size(): 1"
    mid = "module mid\nimport low\nrole Node:\n    size: 0..1 = 0\n    action go: size = size()"
    assert search(load(tmp_path, f"import mid\ndef size(): 0\n{MODEL}", low=low, mid=mid))[0] == 2


def test_an_element_may_have_an_imported_name(tmp_path: Path) -> None:
    main = "import part\nsort Node\nconst BOSS: Node\nmodel ci: Node = {chief, deputy}, BOSS = chief"
    assert search(load(tmp_path, main, part="module part\nvar chief: bool = false"))[0] == 1


@pytest.mark.parametrize(
    ("mapping", "verdict"), [("", "holds"), (" with x = part_.x", "holds"), (" with x = x", "violated")]
)
def test_an_importer_still_refines_what_it_imports(mapping: str, verdict: str, tmp_path: Path) -> None:
    part = "protocol part\nconst N: int = 1\nmessage M\nvar x: 0..2 = 0\naction go:\n    x = N\n    send M"
    main = "import part\nconst N: int = 2\nmessage M(f: bool)\nvar x: 0..2 = 0\n"
    main += f"action go:\n    x = N\n    send M(true)\nrefines part{mapping}"
    assert search(load(tmp_path, main, part=part))[2] == [verdict]


@pytest.mark.parametrize("imports", ["import lib.logs(int)\nimport mine", "import mine\nimport lib.logs(int)"])
def test_the_library_yields_to_another_import(imports: str, tmp_path: Path) -> None:
    spec = load(tmp_path, f"{imports}\ninvariant i: last_term() == 7", mine="module mine\ndef last_term(): 7")
    assert search(spec)[2] == ["holds"]
    assert len(list_warnings(spec)) == 1


STEPS = ("action go: x@ = true", "role R@ of Node:\n    action go: x@ = true")


@pytest.mark.parametrize(("imported", "own"), list(product(STEPS, repeat=2)))
def test_a_saved_scenario_tells_two_actions_of_one_name_apart(imported: str, own: str, tmp_path: Path) -> None:
    part = f"module part\nsort Node\nvar x1: bool = false\n{imported.replace('@', '1')}"
    main = f"import part\nvar x2: bool = false\n{own.replace('@', '2')}\ninvariant apart: not (x1 and x2)\n{MODEL}\n"
    load(tmp_path, main, part=part)
    check_file(tmp_path / "main.pspec", engine="python", save_scenario=tmp_path / "saved.txt")
    load(tmp_path, main + (tmp_path / "saved.txt").read_text())
    assert check_file(tmp_path / "main.pspec", engine="python", only=["violates_apart"]).ok


TWO_ACTIONS = "module a\nvar x: bool = false\naction go: x = true\nrole R:\n    action go: x = false\nfair go"


@pytest.mark.parametrize(
    ("main", "others"),
    [
        ("import a\nimport b", {"a": "module a\nconst N: int = 1", "b": "module b\nconst N: int = 2"}),
        ("import a\nimport a\nconst N: int = 2", {"a": "module a\nconst N: int = 1"}),
        ("import lib.logs(int)\nimport a", {"a": "module a\nimport lib.logs(int)"}),
        ("import a\nconst N: int = 2\nconst N: int = 3", {"a": "module a\nconst N: int = 1"}),
        ("import a\naction go: pass", {"a": TWO_ACTIONS}),
    ],
)
def test_a_name_without_one_meaning_is_refused(main: str, others: dict[str, str], tmp_path: Path) -> None:
    with pytest.raises(SpecError, match="E0201"):
        load(tmp_path, main, **others)
