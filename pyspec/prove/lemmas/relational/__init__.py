"""Lemma search for specifications whose state is relations and functions over sorts, with Boolean circuits."""
