"""Nothing that a file says is dropped or changed in silence where it meets an import."""

from pathlib import Path

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_spec
from pyspec.run import check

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


def test_the_properties_of_an_imported_protocol_are_listed_as_skipped(tmp_path: Path) -> None:
    base = f"protocol base\n{COUNT}invariant still: x == 0\nterminal over: x == 2\ndeadlock free"
    result = check(write(tmp_path, "import base\ninvariant low: x < 3", {"base": base}), engine="python")
    (skipped,) = result.scope.skipped
    assert skipped.claim.endswith("still, deadlock_free of base") and skipped.excused and result.exit_code == 0
