"""Keeps the safety claims of imported protocols that the importer does not cite, for the search of `prove`.

An import leaves them out, so a proof would pass for a protocol that breaks its other guarantees.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field, replace

from pyspec.base.source import Span
from pyspec.lang import syntax as s
from pyspec.lang.modules.rename import Decls

_KINDS = ("invariant", "lemma", "initially", "step")


@dataclass(frozen=True)
class UncitedClaim:
    """A claim that `protocol` calls `written`. Here it has a `name` that no other claim has."""

    name: str
    protocol: str
    written: str
    span: Span


@dataclass(frozen=True)
class UncitedClaims:
    """What the linker has kept so far."""

    with_refinements: bool
    claims: list[UncitedClaim] = field(default_factory=list)
    #: For the place of a claim, the protocols that declare or cite it. Their models say when it is meant to hold.
    stated_in: dict[Span, set[str]] = field(default_factory=dict)
    #: For the place of a claim, the files of the protocol that declares it. Other files only add to that protocol.
    scopes: dict[Span, frozenset[str]] = field(default_factory=dict)

    def keep(self, header: s.Header, decls: Decls, cited: Collection[s.Decl], own: Decls) -> tuple[Decls, list[s.Decl]]:
        """The declarations of a protocol, and those among them to keep besides the ones that `own` has `cited`."""
        refined_here = {d.other for d in own if isinstance(d, s.RefinesDecl)}
        files = frozenset(d.span.file for d in (header, *decls))
        renamed: list[s.Decl] = []
        kept: list[s.Decl] = []
        for d in decls:
            is_refinement = isinstance(d, s.RefinesDecl) and self.with_refinements and d.other not in refined_here
            is_claim = is_refinement or (isinstance(d, s.PropertyDecl) and d.kind in _KINDS)
            renamed.append(self._keep_claim(header, d, files, d in cited) if is_claim else d)
            if is_claim and d not in cited:
                kept.append(renamed[-1])
        return tuple(renamed), kept

    def _keep_claim(self, header: s.Header, d: s.Decl, files: frozenset[str], is_cited: bool) -> s.Decl:
        assert isinstance(d, s.PropertyDecl | s.RefinesDecl)
        written = d.name if isinstance(d, s.PropertyDecl) else f"refines_{d.other.rpartition('.')[2]}"
        if any((claim.name, claim.span) == (written, d.span) for claim in self.claims):
            return d  # an import further down has kept it
        self.stated_in.setdefault(d.span, set()).add(header.span.file)
        self.scopes.setdefault(d.span, files)
        if is_cited:
            return d
        if isinstance(d, s.RefinesDecl):
            self.claims.append(UncitedClaim(written, header.name, written, d.span))
            return replace(d, premises=())
        self.claims.append(UncitedClaim(f"{header.name}.{written}", header.name, written, d.span))
        return replace(d, name=self.claims[-1].name, premises=())
