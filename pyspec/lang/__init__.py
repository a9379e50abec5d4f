"""The front end: compiles the text of a specification to the typed core language.

text -> lexer (logical lines) -> parser (syntax.File) -> link (Linked) -> declare (Names) -> elaborate (core.Spec)
"""

from pathlib import Path

from pyspec.base.deadline import phase
from pyspec.base.diagnostics import SpecError, error
from pyspec.base.origin import Translated
from pyspec.base.source import Source, Span
from pyspec.lang import core
from pyspec.lang.desugar import elaborate as phases
from pyspec.lang.modules import link as files

__all__ = ["load_spec", "load_text"]


def load_spec(path: str | Path) -> core.Spec:
    """Read, parse and type-check the specification in a file.

    Raises SpecError with every error that was found.
    """
    return load(files.read(path))


def load_text(text: str, file: str = "<text>") -> core.Spec:
    """Like `load_spec`, for a specification given as text. Imports are looked up in the working directory."""
    return load(Source(file, text))


def load(source: Source, texts: files.Texts = files.DISK) -> core.Spec:
    """Like `load_spec`, for a `Source`. `texts` supplies the files that it imports or refines."""
    try:
        with phase("parsing and checking types", Span(source.file)):
            return phases.elaborate(files.link(source, texts))
    except SpecError as wrong:
        # Errors of files already have their hints, and a fix to a translation is of no use.
        if isinstance(source, Translated) or wrong.diagnostics[0].code.startswith("E00"):
            raise
        from pyspec.lang.text.pasting import try_offered_lines
        from pyspec.lang.text.recovery import with_fixes

        def again(changed: Source) -> core.Spec:
            return phases.elaborate(files.link(changed, texts))

        if wrong.diagnostics[0].code.startswith("E01"):
            raise SpecError(try_offered_lines(source, wrong.diagnostics, again)) from None
        raise SpecError(with_fixes(source, wrong.diagnostics, again)) from None
    except RecursionError:
        raise error("E0105", "something here is nested too deeply", Span(source.file, 1, 1, 1, 1)) from None
