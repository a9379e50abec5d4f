/* One open-addressing table of 64-bit fingerprints, shared by all threads: linear probing from the fingerprint's high bits.
 *
 * High bits as the index keep the table nearly sorted by fingerprint. So it doubles in place, from the top down, without a
 * second table; it is written to a sorted run on disk in one pass; and a sorted run is looked up in it sequentially.
 *
 * Two states with one fingerprint count as one, so the second is missed. States of one word cannot collide (mix() in
 * base.h); for the others search/outcome.py reports the probability. table_mark() misses states by design, and
 * search/kinds.py lets no property hold after it. */
#ifndef PYSPEC_TABLE_H
#define PYSPEC_TABLE_H

#define SLACK 8192 /* slots past the end instead of wrapping around: a cluster is never that long at load 0.8 */

typedef struct {
    U *slot;
    unsigned log2;     /* slots = 7/8 of 1 << log2, and SLACK more */
    unsigned max_log2; /* address space reserved, or the memory budget */
    U limit;           /* entries at which it must grow */
    size_t reserved;   /* bytes */
    U count __attribute__((aligned(64))); /* entries; on a cache line of its own, since every batch adds to it */
    char rest[56];
} Table;

SMALL U table_slots(const Table *t) { return ((U)7 << (t->log2 - 3)) + SLACK; }

#define table_home(t, fp) ((t)->slot + (((fp) - ((fp) >> 3)) >> (64 - (t)->log2)))
/* In a full table many probes run into the next cache line. */
#define table_prefetch(t, fp) (__builtin_prefetch(table_home(t, fp), 1), __builtin_prefetch(table_home(t, fp) + 7, 1))

/* 1 if fp was not there. `shared` is 0 when one thread runs: then no locked instruction. */
SMALL int table_insert(const Table *t, U fp, int shared) {
    for (U *p = table_home(t, fp);; p++) {
        U v = __atomic_load_n(p, __ATOMIC_RELAXED);
        if (v == fp) return 0;
        if (v) continue;
        if (!shared) { *p = fp; return 1; }
        if (__atomic_compare_exchange_n(p, &v, fp, 0, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) return 1;
        if (v == fp) return 0;
    }
}

/* The table as a Bloom filter (Holzmann's bit-state hashing): three bits of one word. 1 if they were not all set. */
SMALL int table_mark(const Table *t, U fp) {
    U bits = (U)1 << (fp & 63) | (U)1 << (fp >> 6 & 63) | (U)1 << (fp >> 12 & 63), *p = table_home(t, fp);
    return (bits & ~__atomic_load_n(p, __ATOMIC_RELAXED)) && (bits & ~__atomic_fetch_or(p, bits, __ATOMIC_RELAXED));
}

/* Slot of fp, or -1. */
SMALL I table_find(const Table *t, U fp) {
    for (U *p = table_home(t, fp);; p++) {
        if (*p == fp) return p - t->slot;
        if (!*p) return -1;
    }
}

/* common/table.c */
void table_set_limit(Table *t);
int table_open(Table *t, unsigned log2, unsigned max_log2);
void table_close(Table *t);
void table_advise(Table *t);
int table_double(Table *t, int threads);

#endif
