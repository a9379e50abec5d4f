"""Lists the functions, classes and methods that a version of pyspec offers, with their parameters.

A name is offered if the `__all__` of a module lists it, or if the manual names it.
As a program it records them for the release in the current folder, and adds its exports to public_names.txt:

    cd CHECKOUT && .venv/bin/python .../tests/stored/signatures.py COMMIT
"""

import importlib
import inspect
import json
import lzma
import re
import sys
from collections.abc import Iterator
from enum import EnumMeta
from pathlib import Path
from typing import Any

PACKAGES = ("pyspec", "impl", "refinement")
RECORDS = Path(__file__).resolve().with_name("parameters")
PUBLIC_NAMES = Path(__file__).resolve().with_name("public_names.txt")


def list_exports(module: Any) -> list[str]:
    """The module's `__all__`. One that `supply_released_names` makes up for `import *` promises nothing."""
    if module.__file__ and re.search(r"^ *__all__\b", Path(module.__file__).read_text(encoding="utf-8"), re.MULTILINE):
        return list(module.__all__)
    return []


def list_parameters(function: Any) -> list[tuple[str, str, bool]]:
    """Returns the name and kind of each parameter, and whether it has a default."""
    parameters = inspect.signature(function).parameters.values()
    return [(p.name, p.kind.name, p.default is not p.empty) for p in parameters]


def list_callables(module: Any) -> Iterator[tuple[str, Any]]:
    """Yields what a module defines under a public name, and the public methods of its classes."""
    for name, value in list(vars(module).items()):
        if name.startswith("_") or getattr(value, "__module__", None) != module.__name__:
            continue
        if inspect.isfunction(value):
            yield name, value
        elif inspect.isclass(value) and not isinstance(value, EnumMeta):
            if inspect.isfunction(value.__init__) or inspect.isfunction(value.__new__):
                yield name, value
            for method in vars(value):
                bound = getattr(value, method, None)
                if not method.startswith("_") and (inspect.isfunction(bound) or inspect.ismethod(bound)):
                    yield f"{name}.{method}", bound


def list_offered(modules: list[Any]) -> Iterator[Any]:
    """Yields what a module exports, and what the manual names with its module or as a class of two words."""
    pages = [Path("README.md"), *Path("docs").glob("*.md"), *Path("docs/examples").rglob("*.py")]
    manual = "\n".join(page.read_text() for page in pages if page.stem not in ("contributing", "architecture"))
    named = set(re.findall(r"\w+(?:\.\w+)+", manual)) | set(re.findall(r"\b(?:[A-Z][a-z]+){2,}\b", manual))
    for source, names in re.findall(r"from ([\w.]+) import (.+)", manual):
        named |= {f"{source}.{name}" for name in re.findall(r"\w+", names)}
    for module in modules:
        yield from (getattr(module, name, None) for name in list_exports(module))
        yield from (value for name, value in vars(module).items() if named & {name, f"{module.__name__}.{name}"})


def main(commit: str) -> None:
    """Writes the parameters by `MODULE:NAME`."""
    sys.path[0] = "."
    modules = []
    for path in sorted(path for package in PACKAGES for path in Path(package).rglob("*.py")):
        name = ".".join(path.with_suffix("").parts).removesuffix(".__init__")
        if "._" in name:
            continue
        try:
            modules.append(importlib.import_module(name))
        except ImportError:  # it needs an optional package
            continue
    offered = list(list_offered(modules))
    identities = set(map(id, offered))
    signatures = {
        f"{module.__name__}:{name}": list_parameters(value)
        for module in modules
        for name, value in list_callables(module)
        if id(getattr(module, name.partition(".")[0])) in identities
    }
    (RECORDS / f"{commit}.json.xz").write_bytes(lzma.compress(json.dumps(signatures).encode()))
    names = {f"{module.__name__}:{name}" for module in modules for name in list_exports(module)}
    names.update(PUBLIC_NAMES.read_text().split())
    PUBLIC_NAMES.write_text("".join(f"{name}\n" for name in sorted(names)))


if __name__ == "__main__":
    main(sys.argv[1])
