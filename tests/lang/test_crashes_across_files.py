"""A crash of a role loses the same fields, whether its file is checked, imported or refined."""

from pathlib import Path

import pytest

from pyspec import run


def check(folder: Path, text: str, **others: str) -> int:
    for name, body in others.items():
        (folder / f"{name}.pspec").write_text(body)
    (folder / "main.pspec").write_text(f"protocol main\n{text}\nmodel ci: Disk = 1, crashes <= 1\n")
    return run.check(folder / "main.pspec", engine="python", cache=False).exit_code


def disk(saved: str = "= 0", cached: str = "= 0") -> str:
    return f"""role Disk:
    stable saved: 0..1 {saved}
    cached: 0..1 {cached}
    action write:
        saved = 1
        cached = 1
    action read: cached = saved
"""


@pytest.mark.parametrize("saved", ["= 0", "in {0, 1}"])
def test_the_crash_of_a_refined_protocol_computes_a_field_from_the_current_values(tmp_path: Path, saved: str) -> None:
    high = f"protocol high\n{disk(saved, '= saved')}"
    assert check(tmp_path, f"refines high\n{disk('= 0', '= 0')}", high=high) == 1
    high = f"protocol high\n{disk(saved, '= 1 - saved')}"
    assert check(tmp_path, f"refines high\n{disk(saved, '= 1 - saved')}", high=high) == 0


def test_a_ghost_that_the_crash_of_a_refined_protocol_reads_needs_a_mapping(tmp_path: Path) -> None:
    high = f"protocol high\nghost var seen: 0..1 = 0\n{disk(cached='= seen')}"
    assert check(tmp_path, f"refines high\n{disk()}", high=high) == 2
