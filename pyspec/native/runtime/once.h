/* Avoids repeated work: a successor that was met lately is not admitted again, and functions and properties are evaluated again
 * only if a variable that they read differs from the thread's previous state (codegen/calls.py).
 *
 * An entry is valid only under the stamp of its state, so nothing is ever cleared. No state has stamp 0, so nothing is
 * cached outside process() in search.h and live_expand() in live.h.
 *
 * Why a result may be kept: a function has no effects, and its value depends only on its arguments and on the variables
 * in its mask. Variables 64 apart share a bit, which only drops more results. A result is stored after the body has
 * run, so an evaluation error is never cached. While an action writes nxt, stamp[1] is 0, and a call on nxt is
 * evaluated anew. tests/native/test_reuse.py compares searches with and without all this. */
#ifndef PYSPEC_ONCE_H
#define PYSPEC_ONCE_H

#define HANDED_LOG2 (W_MAX <= 2 ? 9 : W_MAX <= 126 ? 8 : 6)

/* For a function that reads these variables of s: whether to use the successor's cache, and that cache's stamp. */
#define PRIMED(reads) (s != &cx->cur && (!cx->stamp[1] || cx->changed[1] & (reads)))
#define STAMP(f) (primed ? cx->stamp[1] : cx->stamp[0] ? cx->calls.f##_since : 0)

typedef struct { U stamp, n, w[]; } Handed;

enum { UNSEEN, SEEN_LATELY, SEEN_HERE }; /* HERE: as a successor of the current state */

SMALL int same_words(const U *a, const U *b, U n) {
    U differs = 0;
    for (U i = 0; i < n; i++) differs |= a[i] ^ b[i];
    return !differs;
}

/* Whether this thread has met a successor before. Words are compared in full, so there are no false hits. */
SMALL int recall(U *table, int log2, U most, U stamp, const U *w, U n) {
    U h = 0;
    for (U i = 0; i < n; i++) h = ((h << 23 | h >> 41) ^ w[i]) * 0x9e3779b97f4a7c15ULL;
    Handed *e = (Handed *)(table + (h >> (64 - log2)) * (most + 2));
    U differs = e->n ^ n, before = e->stamp;
    for (U i = 0; i < n; i++) {
        differs |= e->w[i] ^ w[i];
        e->w[i] = w[i];
    }
    e->stamp = stamp;
    e->n = n;
    return !stamp || differs ? UNSEEN : before == stamp ? SEEN_HERE : SEEN_LATELY;
}

#endif
