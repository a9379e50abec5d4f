"""TLC's configuration format."""

import pytest

from pyspec.base.diagnostics import SpecError
from pyspec.tla.config import ModelValue, SetValue, embedded_config, parse_config

WHOLE = """\\* a comment with INIT in it
SPECIFICATION Spec (* a (* nested *)
  comment *)
CONSTANTS N = 3 Low = -1 Nodes = {b, a, {}} Name = "x y" On = TRUE
  Nat <- [Inner] Small
  I!Limit = [Inner] 2
  Op(1, a) = FALSE
  \\prec <- Less
INVARIANT A B
PROPERTIES P
INVARIANTS 2PC
CONSTRAINT C ACTION_CONSTRAINTS D SYMMETRY S VIEW V ALIAS L POSTCONDITION Post
CHECK_DEADLOCK FALSE
"""


@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
def test_every_section_is_read(line_end: str) -> None:
    config = parse_config(WHOLE.replace("\n", line_end), "M.cfg")
    assert [(a.name.text, a.value, a.module, a.arguments) for a in config.assignments] == [
        ("N", 3, None, ()),
        ("Low", -1, None, ()),
        ("Nodes", SetValue((ModelValue("b"), ModelValue("a"), SetValue(()))), None, ()),
        ("Name", "x y", None, ()),
        ("On", True, None, ()),
        ("I!Limit", 2, "Inner", ()),
        ("Op", False, None, (1, ModelValue("a"))),
    ]
    overrides = [(o.name.text, o.replacement.text, o.module) for o in config.overrides]
    assert overrides == [("Nat", "Small", "Inner"), ("\\prec", "Less", None)]
    assert [(name.text, name.span.line) for name in config.invariants] == [("A", 9), ("B", 9), ("2PC", 11)]
    single = [config.specification, config.symmetry, config.view, config.alias]
    lists = [*config.properties, *config.constraints, *config.action_constraints, *config.postconditions]
    assert [name and name.text for name in single + lists] == ["Spec", "S", "V", "L", "P", "C", "D", "Post"]
    assert not config.check_deadlock


def test_deadlock_is_checked_by_default() -> None:
    assert parse_config("INIT I NEXT N", "M.cfg").check_deadlock


@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ("Spec", 1, "expected a keyword"),
        ("\nSPECIFICATION\n", 2, "expected a name, found the end of the file"),
        ("INIT A\nNEXT B\nINIT C", 3, "INIT is given twice"),
        ("INIT A", 1, "INIT is given without NEXT"),
        ("SPECIFICATION S\nINIT A NEXT B", 2, "either SPECIFICATION or INIT"),
        ("CONSTANT N\nINIT A", 2, "expected `=` or `<-`"),
        ("CONSTANT N = <<1>>", 1, "expected a number, string, model value or set"),
        ("CONSTANT N = [a |-> 1]", 1, "expected a number, string, model value or set"),
        ("CONSTANT N = {1 2}", 1, "expected `}`"),
        ('CONSTANT N = "open', 1, "string is not closed"),
        ("CHECK_DEADLOCK no", 1, "TRUE or FALSE"),
        ("INVARIANT A, B", 1, "expected a name"),
        ("\n(* open", 2, "comment is not closed"),
        ("CONSTANT N = " + "{" * 5000, 1, "nested more than"),
    ],
)
def test_an_error_names_its_line(text: str, line: int, message: str) -> None:
    with pytest.raises(SpecError) as raised:
        parse_config(text, "M.cfg")
    (found,) = raised.value.diagnostics
    assert (found.code, found.span.file, found.span.line) == ("E0020", "M.cfg", line)
    assert message in found.message


def test_a_configuration_inside_a_module_file_keeps_its_line_numbers() -> None:
    text = "---- MODULE M ----\n====\n---- CONFIG M ----\nSPECIFICATION Spec\n====\nINVARIANT Ignored\n"
    config = parse_config(embedded_config(text, "M") or "", "M.tla")
    assert config.specification is not None and config.specification.span.line == 4
    assert config.invariants == ()
    assert embedded_config(text, "Other") is None
