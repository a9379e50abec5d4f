"""Mutants of C: in the files of the runtime, and in the strings from which the generator writes a model."""

import ast
import ctypes
import re
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from pyspec.native.search import build
from pyspec.refine.strategies.mutants import Change
from tests.repository import ROOT

#: With their spaces, which tell them from `->`, a pointer, an address and a sign.
SWAPS = {
    " < ": " <= ",
    " <= ": " < ",
    " > ": " >= ",
    " >= ": " > ",
    " == ": " != ",
    " != ": " == ",
    " && ": " || ",
    " || ": " && ",
    " + ": " - ",
    " - ": " + ",
    " & ": " | ",
    " | ": " & ",
    " |= ": " = ",
    " += ": " = ",
    " = 0;": " = 1;",
    " = 1;": " = 0;",
    "return 0;": "return 1;",
    "return 1;": "return 0;",
    "break;": ";",
    "continue;": ";",
    "if (": "if (0 && ",
}
_SWAPPED = re.compile("|".join(map(re.escape, SWAPS)))
#: A line that is one assignment or call.
_STATEMENT = re.compile(r"^ +(?!return|goto)[\w*][\w.>\[\]-]*(?: [|&+-]?= |\(|\+\+|--)[^;{}]*; *$")
_NO_CODE = re.compile(r'"(?:\\.|[^"\\\n])*"|/\*.*?\*/|//[^\n]*|^ *#(?:\\\n|[^\n])*', re.DOTALL | re.MULTILINE)
#: The text before the brace of a block that begins with a statement.
_BEFORE_BLOCK = re.compile(r"^(?!.*\b(?:switch|struct)\b).*(?:\)|\belse|\bdo) $")


class RuntimeFile:
    """A file of the C runtime. It is changed in a copy, from which this process then compiles."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._text = path.read_text()
        self._code = _NO_CODE.sub(lambda found: re.sub(".", " ", found[0]), self._text).splitlines()
        self._blocks = sorted(self._list_blocks())
        self._entered = ctypes.create_string_buffer(len(self._code) + 1)

    def list_mutants(self) -> Iterator[Change]:
        lines = self._text.splitlines(keepends=True)
        for number, code in enumerate(self._code, 1):
            if self.find_statement(number):
                yield from _swap_operators(self.path, lines, number, code)
                if _STATEMENT.match(code):
                    yield _change_line(self.path, lines, number, ";" + lines[number - 1][len(code.rstrip()) :])

    def replace_code(self, source: str) -> None:
        (_copy_runtime() / self.path.relative_to(ROOT / "pyspec/native/runtime")).write_text(source)
        build.runtime_text.cache_clear()

    def record_statements(self) -> None:
        """Makes each block set a byte of this process. The address is part of the text, and so of the cache's keys."""
        lines = self._text.splitlines(keepends=True)
        for first, column, _ in reversed(self._blocks):
            probe = f"*(volatile char *){ctypes.addressof(self._entered) + first:#x}ULL = 1;"
            lines[first - 1] = lines[first - 1][:column] + probe + lines[first - 1][column:]
        self.replace_code("".join(lines))

    def take_executed(self) -> frozenset[int]:
        executed = frozenset(line for line, is_set in enumerate(self._entered.raw) if is_set)
        ctypes.memset(self._entered, 0, len(self._entered))
        return executed

    def find_statement(self, line: int) -> int:
        """The first line of the innermost block around a line; 0 outside functions."""
        around = [first for first, _, last in self._blocks if first <= line <= last]
        return max((first for first in around if first < line), default=max(around, default=0))

    def can_take(self, source: str, line: int) -> bool:
        return True

    def _list_blocks(self) -> Iterator[tuple[int, int, int]]:
        """The first line, the column after the brace, and the last line."""
        opened = []
        for number, code in enumerate(self._code, 1):
            for brace in re.finditer("[{}]", code):
                if brace[0] == "{":
                    opened.append((number, brace.end()) if _BEFORE_BLOCK.match(code[: brace.start()]) else None)
                elif start := opened.pop():
                    yield *start, number


def list_mutants_of_strings(path: Path) -> Iterator[Change]:
    """The mutants of the C in a generator's functions."""
    lines = path.read_text().splitlines(keepends=True)
    functions = [node for node in ast.walk(ast.parse(path.read_bytes())) if isinstance(node, ast.FunctionDef)]
    bodies = (function.body[1:] if ast.get_docstring(function) else function.body for function in functions)
    for node in (node for body in bodies for statement in body for node in ast.walk(statement)):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            for number in range(node.lineno, node.end_lineno + 1):
                start = node.col_offset if number == node.lineno else 0
                end = node.end_col_offset if number == node.end_lineno else None
                text = " " * start + lines[number - 1][start:end]
                code = re.sub(r"\{[^{} ][^{}]*\}", lambda field: "_" * len(field[0]), text)
                yield from _swap_operators(path, lines, number, code)


def _swap_operators(path: Path, lines: list[str], number: int, code: str) -> Iterator[Change]:
    line = lines[number - 1]
    for found in _SWAPPED.finditer(code):
        yield _change_line(path, lines, number, line[: found.start()] + SWAPS[found[0]] + line[found.end() :])


def _change_line(path: Path, lines: list[str], number: int, new: str) -> Change:
    source = "".join([*lines[: number - 1], new, *lines[number:]])
    return Change(str(path.relative_to(ROOT)), number, f"{lines[number - 1].strip()} -> {new.strip()}", source)


def _copy_runtime() -> Path:
    if build.RUNTIME.is_relative_to(ROOT):
        build.runtime_digest()  # stays that of the original, or refusing a saved search would kill every mutant
        build.RUNTIME = shutil.copytree(build.RUNTIME, Path(tempfile.mkdtemp(), "runtime"))
        build.folder_for_module = lambda _: build.RUNTIME.parent
        build.CAREFUL = build.DRAFT
    return build.RUNTIME
