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


KEPT = "step kept: all d in Disk: d.saved' >= d.saved"


@pytest.mark.parametrize(
    ("switch", "loses"), [("true", True), ("false", False), ("ON", True), ("not ON", False), ("bug", False)]
)
def test_a_flaw_that_a_mapping_sets_decides_whether_a_field_survives(tmp_path: Path, switch: str, loses: bool) -> None:
    # This claim holds either way, so only the steps decide.
    claim = "invariant backed: all d in Disk: d.cached <= d.saved"
    high = f"protocol high\nflaw amnesia violates backed\n{disk('= 0 unless amnesia')}{claim}"
    head = f"const ON: bool = true\nflaw bug violates refines_high\nrefines high with amnesia = {switch}\n"
    assert check(tmp_path, head + disk(), high=high) == int(loses)
    assert check(tmp_path, head + disk().replace("stable ", ""), high=high) == int(not loses)


@pytest.mark.parametrize("alias", ["", " as far"])
@pytest.mark.parametrize(("argument", "code"), [("true", 1), ("false", 0), ("ON", 1)])
def test_the_argument_of_a_module_decides_whether_a_field_survives(
    tmp_path: Path, argument: str, code: int, alias: str
) -> None:
    role = disk("= 0 unless LOSES").replace("role Disk", "role Store of Disk")
    inner = f"module inner(Disk, LOSES: bool)\n{role}{KEPT}"
    outer = "module outer(Disk, FORGETS: bool)\nimport inner(Disk, FORGETS)\n"
    text = f"sort Disk\nconst ON: bool = true\nimport outer(Disk, {argument}){alias}"
    assert check(tmp_path, text, inner=inner, outer=outer) == code


@pytest.mark.parametrize(("argument", "code"), [("true", 0), ("false", 1)])
def test_a_timer_that_an_argument_makes_volatile_stands_still_while_its_node_is_down(
    tmp_path: Path, argument: str, code: int
) -> None:
    inner = "module inner(LOSES: bool)\nrole Disk:\n    restart later\n    stable timer t: 2 = 2 unless LOSES\n"
    text = f"import inner({argument})\nclocks tick\ninvariant still: all d in Disk: up(d) or d.t.remaining == 2"
    assert check(tmp_path, text, inner=inner) == code


def test_a_scenario_cannot_rest_on_a_flaw_that_is_off_for_lack_of_a_model(tmp_path: Path) -> None:
    inner = f"module inner\nflaw amnesia violates kept in big\n{disk()}{KEPT}"
    text = "import inner\nscenario lost is impossible{}:\n    write\n    when exists d in Disk: d.saved == 0"
    assert check(tmp_path, text.format(""), inner=inner) == 0
    assert check(tmp_path, text.format(" unless amnesia"), inner=inner) == 2
