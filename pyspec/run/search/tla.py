"""What the verbs do differently for a TLA+ model. `pyspec.tla` is loaded only if there is one."""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar, cast

from pyspec.base.deadline import phase
from pyspec.base.diagnostics import Diagnostic, SpecError
from pyspec.base.origin import ForeignPath
from pyspec.base.source import Span
from pyspec.run.reports import diagnostics, outcomes
from pyspec.run.reports.outcomes import Outcome
from pyspec.run.reports.text import Printer

if TYPE_CHECKING:
    from pyspec.lang import core
    from pyspec.tla.loading import Imported
    from pyspec.tla.model import Fit, TlaModel

T = TypeVar("T")
SUFFIXES = (".tla", ".cfg")


def is_tla(path: object) -> bool:
    """Whether a path names a TLA+ module or its configuration."""
    return str(path).endswith(SUFFIXES)


def model(path: Any, config: Any = None, libraries: Any = ()) -> TlaModel:
    """The model for the path of a module. A `TlaModel` is kept, unless a configuration or libraries are given."""
    from pyspec.tla.model import TlaModel

    if isinstance(path, TlaModel):
        return TlaModel(path, config or path.config, libraries or path.libraries) if config or libraries else path
    return TlaModel(path, config, libraries)


def beside(file: str, path: Any, config: Any, libraries: Any) -> TlaModel:
    """Like `model`, with paths that start at the folder of a file."""
    given, inside = model(path, config, libraries), partial(os.path.join, os.path.dirname(file))
    return type(given)(inside(given), given.config and inside(given.config), map(inside, given.libraries))


def fitted(path: str, fit: Fit) -> str:
    """A TLA+ model that is translated with these bounds. Any other path is returned as it is."""
    return model(path).fitted(fit) if isinstance(path, ForeignPath) else path


def imported(path: str) -> Imported:
    """The translations of a model. Raises SpecError."""
    from pyspec.tla import loading

    return loading.imported(model(path))


def load(path: ForeignPath) -> core.Spec:
    """The translation of a model. Raises SpecError."""
    with phase("translating the TLA+ module", Span(str(path))):
        return imported(path).spec(cast("TlaModel", path).fit)


def until_it_fits(path: str, work: Callable[[], T]) -> T:
    """Calls `work`, and again while it raises the overflow of a bound that was guessed for a TLA+ model."""
    while True:
        try:
            return work()
        except SpecError as wrong:
            overflow = wrong.diagnostics[0].code.startswith("E06")
            if not (overflow and isinstance(path, ForeignPath) and imported(path).widen(wrong.diagnostics[0])):
                raise


def omissions(path: str) -> tuple[Diagnostic, ...]:
    """The properties and settings of a TLA+ model that are not translated. Raises SpecError."""
    return path.source().origin.omissions if isinstance(path, ForeignPath) else ()


def report_omissions(out: Printer, path: str) -> tuple[Outcome, ...]:
    """Writes omissions and warnings of a translation. Returns a failed check for each omission. Raises SpecError."""
    found = omissions(path)
    diagnostics.show(out, (*found, *path.source().origin.warnings) if isinstance(path, ForeignPath) else ())
    return tuple(outcomes.of_omissions({"file": path, "warnings": list(map(diagnostics.to_json, found))}))
