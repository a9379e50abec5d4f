"""Proofs, lemma suggestions and decidability reports for specification files."""
