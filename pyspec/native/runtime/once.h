/* Work that is done once: equal successors of a state are handed over once, and functions and invariants are evaluated
 * again only when a variable that they read differs from the thread's last state (codegen/calls.py).
 *
 * An entry counts only under the stamp of the state that it was made for, so nothing is ever cleared. Stamp 0 is no
 * state's: outside of process() in search.h nothing is remembered. */
#ifndef PYSPEC_ONCE_H
#define PYSPEC_ONCE_H

#define HANDED_LOG2 6

/* In a function that reads these variables of s: whether its results for the successor are meant, and their stamp. */
#define PRIMED(reads) (s != &cx->cur && (!cx->stamp[1] || cx->changed[1] & (reads)))
#define STAMP(f) (primed ? cx->stamp[1] : cx->stamp[0] ? cx->calls.f##_since : 0)

typedef struct { U stamp, n, w[]; } Handed;

/* Whether this very successor was handed over before. Words are compared in full, so a hit is certain. */
SMALL int repeated(U *table, U most, U stamp, const U *w, U n) {
    U h = 0;
    for (U i = 0; i < n; i++) h = (h ^ w[i]) * 0x9e3779b97f4a7c15ULL;
    Handed *e = (Handed *)(table + (h >> (64 - HANDED_LOG2)) * (most + 2));
    U differs = (e->stamp ^ stamp) | (e->n ^ n);
    for (U i = 0; i < n; i++) {
        differs |= e->w[i] ^ w[i];
        e->w[i] = w[i];
    }
    e->stamp = stamp;
    e->n = n;
    return stamp && !differs;
}

#endif
