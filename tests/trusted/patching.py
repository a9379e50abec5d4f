"""Gives the functions of an imported module other code, in memory only.

The function objects stay, so every table and `from` import sees the change. What ran at import is not repeated.
"""

import ast
import gc
import importlib
from collections.abc import Iterator
from pathlib import Path
from types import CodeType, FunctionType

from pyspec.refine.strategies.mutants import Change, changes
from tests.repository import ROOT
from tests.trusted.c_code import list_mutants_of_strings

_PROBE = "_note_line"


class LoadedModule:
    """The functions, methods and closures of a file. Later closures get their code from these."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._tree = ast.parse(path.read_bytes())
        self._executed: set[int] = set()
        importlib.import_module(".".join(path.relative_to(ROOT).with_suffix("").parts))
        gc.unfreeze()  # frozen objects are not listed
        functions = (found for found in gc.get_objects() if type(found) is FunctionType)
        self._functions = [
            function
            for function in functions
            if function.__code__.co_filename == str(path) and function.__code__.co_name != "<lambda>"
        ]

    def list_mutants(self) -> Iterator[Change]:
        bindings = set(self._list_first_bindings())  # without one, a mutant only raises NameError
        for change in changes(self.path):
            if not (change.what.startswith("left out") and change.line in bindings):
                yield change
        if self.path.is_relative_to(ROOT / "pyspec/native/codegen"):
            yield from list_mutants_of_strings(self.path)

    def replace_code(self, source: str | ast.Module) -> None:
        """`source` must have each function on its old line."""
        for function, code in self._pair_codes(source):
            function.__code__ = code

    def record_statements(self) -> None:
        """Makes each statement note its first line. Unlike tracing, this slows nothing else."""
        tree = ast.parse(self.path.read_bytes())
        for node in list(ast.walk(tree))[1:]:
            for field in ("body", "orelse", "finalbody"):
                if isinstance(block := getattr(node, field, None), list):
                    block[:] = [part for statement in block for part in (self._make_probe(statement), statement)]
        for function in self._functions:
            function.__globals__[_PROBE] = self._executed.add
        self.replace_code(ast.fix_missing_locations(tree))

    def take_executed(self) -> frozenset[int]:
        """The lines that were noted since the last call."""
        executed = frozenset(self._executed)
        self._executed.clear()
        return executed

    def find_statement(self, line: int) -> int:
        """What is recorded when a line may run."""
        starts = (node.lineno for node in ast.walk(self._tree) if isinstance(node, ast.stmt))
        return max(start for start in starts if start <= line)

    def can_take(self, source: str, line: int) -> bool:
        """Whether a change in a line concerns code alone: not a function's defaults, nor its closure for `super()`."""
        functions = (node for node in ast.walk(self._tree) if isinstance(node, ast.FunctionDef))
        if any(function.lineno <= line < function.body[0].lineno for function in functions):
            return False
        return all(function.__code__.co_freevars == code.co_freevars for function, code in self._pair_codes(source))

    def _list_first_bindings(self) -> Iterator[int]:
        for function in ast.walk(self._tree):
            if isinstance(function, ast.FunctionDef):
                first = {argument.arg: 0 for argument in function.args.args}
                for node in ast.walk(function):
                    if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
                        first[node.id] = min(node.lineno, first.get(node.id, node.lineno))
                yield from first.values()

    def _pair_codes(self, source: str | ast.Module) -> list[tuple[FunctionType, CodeType]]:
        codes = {_identify(code): code for code in _list_codes(compile(source, str(self.path), "exec"))}
        return [(function, codes[_identify(function.__code__)]) for function in self._functions]

    def _make_probe(self, statement: ast.stmt) -> ast.stmt:
        place = ast.Constant(statement.lineno)
        return ast.copy_location(ast.Expr(ast.Call(ast.Name(_PROBE, ast.Load()), [place], [])), statement)


def _identify(code: CodeType) -> tuple[str, int]:
    return code.co_qualname, code.co_firstlineno


def _list_codes(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _list_codes(constant)
