"""A type with too many values to list is an error in the specification, wherever it is listed."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.lang import load_text
from pyspec.model.instances.instance import instantiate


@pytest.mark.parametrize(
    "line",
    [
        "const N: int = len(K)",
        "const B: bool = all k in K: k < 3",
        "var y: 0..len(K) = 0",
        "var y: int = len(K)",
        "assume small: len(K) < 3",
        "invariant small: x < len(K)",
    ],
)
def test_the_error_names_the_line(line):
    with pytest.raises(SpecError) as raised:
        instantiate(load_text(f"protocol large\ntype K = int\nvar x: 0..1 = 0\n{line}\naction go: x = 1\n"))
    assert [(found.code, found.span.line) for found in raised.value.diagnostics] == [("E0714", 4)]
