"""A benchmark of lemma search on the protocols of mypyvy and DuoAI, translated from checkouts of those projects."""
