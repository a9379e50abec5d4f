"""A setting without effect is refused."""

from pathlib import Path

import pytest

from pyspec.base.library import find, in_folders, library
from pyspec.lang.queries.idle_constants import refuse_idle_settings
from tests.library import library_spec

COUNTER = """protocol p
const N: int = 1
var n: 0..3 = 0
action up: n = 1
invariant small: n < 3
"""


@pytest.mark.parametrize(
    ("added", "is_idle"),
    [
        ("", True),
        ("type Unused = 0..N", True),
        ("const M: int = N + 1", True),
        ("def unused() -> int: N", True),
        ("assume positive: N > 0", True),
        ("const M: int = N\naction set: n = M\nmodel ci: M = 1", True),
        ("const M: int = N\naction set: n = M", False),
        ("const M: int = 1\naction set: n = M\nmodel ci: M = N", False),
        ("type Used = 0..N\naction set(k: Used): n = k", False),
        ("def top() -> int: N\ninvariant low: n <= top()", False),
        ("var items: seq[bool, N] = []", False),
        ("law tiny(k: 0..N): k < 9", False),
        ("scenario top:\n    up\n    when n < N", False),
        ("const M: int = 1\naction set: n = M\nflaw big violates small with M = N", False),
        ("model ci: limit n < N", False),
    ],
)
def test_a_setting_without_effect_is_reported(pyspec_command, added, is_idle):
    report = pyspec_command("check spec.pspec -c N=2 --json", f"{COUNTER}{added}\n").json
    assert ("E0716" in [error["code"] for error in report["errors"]]) == is_idle


@pytest.mark.solver
@pytest.mark.parametrize("command", ["check -c N=2", "check -m two", "simulate --runs 1 -c N=2", "prove -c N=2"])
def test_each_command_reports_it(pyspec_command, command):
    done = pyspec_command(f"{command} spec.pspec", f"{COUNTER}model ci\nmodel two: N = 2\n")
    assert done.code == 2
    assert "setting `N` has no effect" in done.out + done.err


@pytest.mark.library
def test_every_setting_of_the_library_has_an_effect():
    for name in (*library(), *in_folders().values()):
        spec = library_spec(Path(find(name)))
        for model in spec.models:
            assert refuse_idle_settings(spec, model, {}) is None
