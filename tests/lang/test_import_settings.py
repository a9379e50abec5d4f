"""Nothing that a file says is dropped or changed in silence where it meets an import."""

from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_spec
from pyspec.model.instances.instance import instantiate
from pyspec.run import check, flaws

COUNT = "var x: 0..2 = 0\naction up:\n    when x < 2\n    x += 1\n"


def write(folder: Path, main: str, others: dict[str, str]) -> Path:
    for name, text in {"main": f"protocol main\n{main}", **others}.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / f"{name}.pspec").write_text(f"{text}\n")
    return folder / "main.pspec"


@pytest.mark.parametrize(
    ("main", "others", "code"),
    [
        ("import part(1, N = 2)", {"part": "module part(N: int)"}, "E0116"),
        ("import part(N = 1, N = 2)", {"part": "module part(N: int)"}, "E0116"),
        ("network bag\nnetwork set", {}, "E0201"),
        ("import a\nimport b\nmessage M", {"a": "module a\nnetwork bag", "b": "module b\nnetwork set"}, "E0201"),
        ("import a\nnetwork bag duplicating", {"a": "module a\nnetwork bag\nmessage M"}, "E0201"),
        ("import a\nnetwork bag", {"a": "protocol a\nmessage M"}, "E0201"),
        ("import a\nimport b", {"a": "protocol a\nnetwork bag", "b": "module b\nmessage M"}, "E0201"),
        ("import a\nimport b", {"a": "module a\ndeadlock free", "b": "module b\nterminal over: true"}, "E0201"),
        ("import part as p", {"part": f"module part\n{COUNT}refines high", "high": "protocol high"}, "E0422"),
    ],
)
def test_two_meanings_are_refused(tmp_path: Path, main: str, others: dict[str, str], code: str) -> None:
    with pytest.raises(SpecError) as raised:
        load_spec(write(tmp_path, main, others))
    assert raised.value.diagnostics[0].code == code


def test_the_network_of_an_aliased_module_is_its_own(tmp_path: Path) -> None:
    spec = load_spec(write(tmp_path, "import part as p\nmessage Mine", {"part": "module part\nnetwork bag\nmessage M"}))
    assert {message.type.name: message.network for message in spec.messages} == {"p.M": "bag", "Mine": "set"}


def test_the_default_model_is_not_that_of_a_module(tmp_path: Path) -> None:
    part = "module part\nconst N: int = 2\nmodel tiny: N = 0"
    main = f"import part\n{COUNT}invariant low: N == 0 or x < N\nmodel full: N = 2"
    assert check(write(tmp_path, main, {"part": part}), engine="python").exit_code == 1


def test_a_module_refines_the_protocol_beside_itself(tmp_path: Path) -> None:
    others = {
        "lib/part": f"module part\n{COUNT}refines high",
        "lib/high": "protocol high\nvar x: 0..2 = 0",
        "high": f"protocol high\n{COUNT}",
    }
    assert check(write(tmp_path, "import lib.part", others), engine="python").exit_code == 1


def test_the_safety_of_an_imported_protocol_is_checked(tmp_path: Path) -> None:
    base = f"protocol base\n{COUNT}invariant still: x == 0"
    result = check(write(tmp_path, "import base\ninvariant low: x < 3", {"base": base}), engine="python")
    assert [failure.name for failure in result.failures] == ["base.still"]


NETWORKS = {
    "bag_module": "module bag_module\nnetwork bag\nmessage B",
    "bag_protocol": "protocol bag_protocol\nnetwork bag\nmessage B",
    "open_module": "module open_module\nmessage M",
    "set_protocol": "protocol set_protocol\nmessage M",
}


@pytest.mark.parametrize(
    ("main", "expected"),
    [
        ("import bag_module\nmessage M", {"B": "bag", "M": "set"}),
        ("import bag_module\nimport open_module", {"B": "bag", "M": "set"}),
        ("import bag_module\nimport open_module as p", {"B": "bag", "p.M": "set"}),
        ("import set_protocol\nimport bag_module", {"B": "bag", "M": "set"}),
        ("import set_protocol\nimport bag_protocol", {"B": "bag", "M": "set"}),
        ("import set_protocol\nnetwork bag\nmessage B", {"B": "bag", "M": "set"}),
        ("import bag_protocol\nmessage M", {"B": "bag", "M": "bag"}),
        ("import open_module\nnetwork bag", {"M": "bag"}),
    ],
)
def test_a_network_line_reaches_no_unrelated_file(tmp_path: Path, main: str, expected: dict[str, str]) -> None:
    spec = load_spec(write(tmp_path, main, NETWORKS))
    assert {message.type.name: message.network for message in spec.messages} == expected


@pytest.mark.parametrize("alias", ["", " as p"])
def test_the_terminal_of_a_module_does_not_excuse_the_importer(tmp_path: Path, alias: str) -> None:
    part = {"part": f"module part\n{COUNT}deadlock free\nterminal over: x == 2"}
    assert check(write(tmp_path, f"import part{alias}", part), engine="python").exit_code == 0
    result = check(write(tmp_path, f"import part{alias}\ndeadlock free", part), engine="python")
    assert result.exit_code == 1
    assert sum(claim.claim.endswith("deadlock_free") for claim in result.scope.checked) == 1


@pytest.mark.parametrize(
    ("model", "consts", "code", "is_listed"),
    [("", {}, 3, True), ("model ci", {}, 0, True), ("", {"crashes": 0}, 0, False), ("", {"R.crashes": 1}, 0, False)],
)
def test_the_faults_of_an_imported_protocol_are_listed(
    tmp_path: Path, model: str, consts: dict[str, int], code: int, is_listed: bool
) -> None:
    base = "protocol base\nrole R:\n    on_: bool = false\n    action go: on_ = true\nmodel ci: R = 1  crashes <= 1"
    path = write(tmp_path, f"import base\nreachable fine: exists r in R: r.on_\n{model}", {"base": base})
    result = check(path, consts={"R": 1, **consts}, engine="python")
    assert result.exit_code == code
    assert any(skipped.claim.endswith("crashes of base") for skipped in result.scope.skipped) == is_listed


def test_the_flaws_of_an_imported_protocol_are_listed(tmp_path: Path) -> None:
    base = f"protocol base\n{COUNT}flaw hasty violates low\ninvariant low: x < 3"
    result = flaws(write(tmp_path, "import base", {"base": base}), engine="python")
    (skipped,) = result.scope.skipped
    assert skipped.claim.endswith("flaw hasty of base") and skipped.excused and result.exit_code == 0


@pytest.mark.parametrize(
    ("main", "header"),
    [
        ("import part(7)", "K: 0..3"),
        ("import part(K = -1) as p", "K: 0..3"),
        ("type Small = 0..3\nimport part(Small, 7)", "T, K: T"),
        ("import part(3, 7)", "MOST: int, K: 0..MOST"),
        ("import outer(7)", "K: 0..3"),
    ],
)
def test_a_number_outside_the_range_of_a_parameter_is_refused(tmp_path: Path, main: str, header: str) -> None:
    others = {"part": f"module part({header})\nvar x: int = K", "outer": "module outer(N: int)\nimport part(N)"}
    with pytest.raises(SpecError) as raised:
        load_spec(write(tmp_path, main, others))
    assert [diagnostic.code for diagnostic in raised.value.diagnostics] == ["E0116"]


@pytest.mark.parametrize(("header", "argument"), [("0..3", "N + 1"), ("set[0..3]", "{N + 1}"), ("0..LIMIT", "N + 1")])
@pytest.mark.parametrize("alias", ["", " as p"])
def test_an_argument_that_depends_on_the_model_is_checked_in_each(
    tmp_path: Path, header: str, argument: str, alias: str
) -> None:
    part = f"module part(K: {header})\nconst LIMIT: int = 3\ninvariant same: K == K"
    main = f"import part({argument}){alias}\nconst N: int\n{COUNT}model fits: N = 2\nmodel over: N = 3"
    spec = load_spec(write(tmp_path, main, {"part": part}))
    instantiate(spec, "fits")
    with pytest.raises(SpecError, match=r"E0703 .*K of part.* is not a value of"):
        instantiate(spec, "over")


def test_a_number_within_the_range_of_a_parameter_adds_no_constant(tmp_path: Path) -> None:
    spec = load_spec(write(tmp_path, "import part(3)", {"part": "module part(K: 0..3)\nvar x: int = K"}))
    assert not [const for const in spec.consts if not const.name.startswith("budget.")]


SIZED = "module part\nconst N: int = 3\nvar x: 0..3 = 0\naction up:\n    when x < N\n    x += 1\nmodel ci: N = 1"


@pytest.mark.parametrize("alias", ["", "p."])
def test_the_default_model_is_not_a_modules_ci(tmp_path: Path, alias: str) -> None:
    main = f"import part{' as p' if alias else ''}\ninvariant low: {alias}x < 2\nmodel mine: {alias}N = 3"
    assert check(write(tmp_path, main, {"part": SIZED}), engine="python").exit_code == 1


def test_a_file_without_a_model_is_told_that_it_gets_a_modules(tmp_path: Path) -> None:
    result = check(write(tmp_path, "import part\ninvariant low: x < 2", {"part": SIZED}), engine="python")
    assert result.ok
    assert "skipped: settings other than those of model ci (it is a model of the module part)" in result.text


def test_the_faults_of_a_modules_model_are_listed(tmp_path: Path) -> None:
    part = "module part\nrole R:\n    on: bool = false\n    action go: on = true\nmodel faulty: R = 1  crashes <= 1"
    result = check(
        write(tmp_path, "import part\nreachable t: exists r in R: r.on\nmodel ci: R = 2", {"part": part}),
        engine="python",
    )
    assert result.ok and [item.claim for item in result.skipped] == ["crashes of part"]
