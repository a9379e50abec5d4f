/* Memo tables. A property usually reads a small part of the state, which has far fewer values than there are states. So each
 * thread keeps a small direct-mapped table of the values for which a property recently held, or of a function's results.
 * Keys are compared in full, so there are no false hits. A table starts small, and is paused for a while if it rarely hits. */
#ifndef PYSPEC_MEMO_H
#define PYSPEC_MEMO_H
#include "once.h"

#define MEMO_BYTES ((size_t)1 << 20)
#define MEMO_CACHED_BYTES ((size_t)1 << 15) /* a larger table misses the processor's caches ... */
#define MEMO_WAIT_NS 150                    /* ... so its misses must cost more than this for each lookup */
#define MEMO_SAMPLE 128                     /* one in so many misses is timed */
#define MEMO_TRIAL 8192 /* lookups between two checks of the hit rate */
#define MEMO_PAUSE (8 * MEMO_TRIAL)

typedef struct {
    U *entry, tries, hits, stride; /* stride: words of a key and of its value */
    U spare;                       /* the value of every key while the table is off */
    U began, nanoseconds;          /* of the miss that is being timed; the total of those in this trial */
    int log2, off;
} Memo;

/* common/memo.c */
void memo_open(Memo *m, int stride);
COLD void memo_judge(Memo *m);
COLD U memo_clock(void);
COLD void memo_stop_clock(Memo *m);

/* Follows the evaluation after a miss. Without it, misses count as costly. */
SMALL void memo_done(Memo *m) {
    if (UNLIKELY(m->began)) memo_stop_clock(m);
}

/* Whether the key is known; *entry is its place, unless the table is off. Keys have a bit set that no empty entry has. */
SMALL int memo_has(Memo *m, const U *key, int words, U **entry) {
    if (UNLIKELY(m->tries == MEMO_TRIAL)) memo_judge(m);
    if (UNLIKELY(m->off)) {
        m->off -= m->entry != NULL;
        return 0;
    }
    U h = 0;
    for (int i = 0; i < words; i++) h = ((h << 23 | h >> 41) ^ key[i]) * 0xbf58476d1ce4e5b9ULL;
    U *at = *entry = m->entry + (h >> (64 - m->log2)) * m->stride;
    m->tries++;
    if (!same_words(at, key, (U)words)) {
        m->began = LIKELY((m->tries - m->hits) % MEMO_SAMPLE) ? 0 : memo_clock();
        return 0;
    }
    m->hits++;
    m->began = 0;
    return 1;
}

/* The word that is kept for a key. It is 0 at first, and again after the key was displaced. */
SMALL U *memo_word(Memo *m, const U *key, int words) {
    U *entry = NULL;
    if (memo_has(m, key, words, &entry)) return entry + words;
    for (int i = 0; entry && i < words; i++) entry[i] = key[i];
    U *word = entry ? entry + words : &m->spare;
    *word = 0;
    return word;
}

#endif
