"""Tells from the contents of a file what it is for. Its name decides nothing."""

from __future__ import annotations

import ast
import warnings
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from pyspec.base.diagnostics import SpecError
from pyspec.lang import syntax as s
from pyspec.lang.modules.link import read
from pyspec.lang.text.parser import parse
from pyspec.run.search.source import source_of

_CLAIMS = (s.PropertyDecl, s.Citation, s.LivenessDecl, s.DeadlockDecl, s.RefinesDecl, s.ScenarioDecl)
#: With only these declarations and claims, a file has the steps of its imports.
_FRAME = (s.Header, s.DocDecl, s.Import, s.DefDecl, s.ModelDecl)


@dataclass(frozen=True)
class Purpose:
    """What to do with a specification. By default it gets a plain check, which also reports an invalid one."""

    needs_check: bool = True
    #: The one model to search, in a file that only has runs of its import. A hunt would repeat that of the import.
    model: str | None = None
    has_flaws: bool = False
    is_proof: bool = False
    has_own_refinement: bool = False
    has_claims: bool = True


def find_purpose(path: str) -> Purpose:
    """Reads a specification, without its imports."""
    if source_of(path).is_translated:
        return Purpose()
    try:
        decls = parse(read(path)).decls
    except (SpecError, OSError):
        return Purpose()
    models = [decl for decl in decls if isinstance(decl, s.ModelDecl)]
    # A proof searches the default model, and those that are there to `check` a claim which that one does not test.
    general = [model for model in models if all(setting.kind != "check" for setting in model.settings)]
    own = [decl for decl in decls if not isinstance(decl, _FRAME)]
    claims = [decl for decl in own if isinstance(decl, s.PropertyDecl | s.Citation)]
    only_cites = len(claims) == len(own) and any(isinstance(claim, s.Citation) for claim in claims)
    has_lemmas = any(claim.kind == "lemma" for claim in claims)
    has_rank = any(getattr(decl, "rank", None) for decl in own)
    only_runs = bool(own) and all(isinstance(decl, s.ScenarioDecl) for decl in own)
    return Purpose(
        needs_check=not (only_cites and len(general) <= 1),
        model=models[0].name if only_runs and len(models) == 1 else None,
        has_flaws=any(isinstance(decl, s.FlawDecl) for decl in own),
        is_proof=only_cites or has_lemmas or has_rank,
        has_own_refinement=any(isinstance(decl, s.RefinesDecl) for decl in own),
        has_claims=any(isinstance(decl, _CLAIMS) for decl in own),
    )


def classify_python(path: str) -> Literal["adapter", "test"] | None:
    """Whether a file has an adapter, or else is a test that uses pyspec. It is not run for this."""
    content = Path(path).read_bytes() if Path(path).is_file() else b""
    if b"pyspec" not in content:
        return None
    try:
        with warnings.catch_warnings(action="ignore"):
            nodes = list(ast.walk(ast.parse(content)))
    except (SyntaxError, ValueError, RecursionError):
        return "adapter" if b"implements" in content else None  # `refine` says what is wrong with it
    imports = [node for node in nodes if isinstance(node, ast.ImportFrom)]
    modules = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    if not any(name.partition(".")[0] == "pyspec" for name in (*modules, *(node.module or "" for node in imports))):
        return None
    decorators = {"implements"} | {a.asname for node in imports for a in node.names if a.name == "implements"}
    called = (node.func for node in nodes if isinstance(node, ast.Call))
    if any(getattr(function, "attr", getattr(function, "id", "")) in decorators for function in called):
        return "adapter"
    defined = (node.name for node in nodes if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef))
    return "test" if any(name.lower().startswith("test") for name in defined) else None
