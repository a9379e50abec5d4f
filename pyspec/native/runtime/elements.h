/* The elements of all covered sets of a state, as one bit set (cover.h). Each gets its bit when a thread first meets it. */
#ifndef PYSPEC_ELEMENTS_H
#define PYSPEC_ELEMENTS_H

#define MOST_ELEMENTS 16384 /* in all states together; with more, the search stops as if its memory were full */
#define NUMBERING_LOG2 15

typedef struct {
    struct { U key, bit; } slot[1 << NUMBERING_LOG2];
    U count;
    pthread_mutex_t lock; /* for writers; a key is stored after its bit, so readers need none */
    Search *g;
} Numbering;

/* `size` elements, in `words` words. `folded` is the union of those words, which tells most sets apart at a glance. */
typedef struct { uint32_t size, words; U folded, bits[MOST_ELEMENTS / 64]; } Elements;

/* The slot that has a key, or else the empty one where it belongs. */
FN U find_element(const Numbering *ids, U key) {
    for (U at = key >> (64 - NUMBERING_LOG2);; at = (at + 1) & MASK(NUMBERING_LOG2)) {
        U found = __atomic_load_n(&ids->slot[at].key, __ATOMIC_ACQUIRE);
        if (found == key || !found) return at;
    }
}

static COLD U number_element(Numbering *ids, U key) {
    pthread_mutex_lock(&ids->lock);
    U at = find_element(ids, key);
    if (!ids->slot[at].key && ids->count == MOST_ELEMENTS) ids->g->stop = S_MEMORY;
    else if (!ids->slot[at].key) {
        ids->slot[at].bit = ids->count++;
        __atomic_store_n(&ids->slot[at].key, key, __ATOMIC_RELEASE);
    }
    pthread_mutex_unlock(&ids->lock);
    return at;
}

/* Adds the element with this code or fingerprint, of the set with this number. */
FN void add_element(Numbering *ids, Elements *to, U set, U code) {
    U key = code * 0x9e3779b97f4a7c15ULL + set + 1, at = find_element(ids, key);
    if (UNLIKELY(__atomic_load_n(&ids->slot[at].key, __ATOMIC_ACQUIRE) != key)) at = number_element(ids, key);
    U bit = ids->slot[at].bit;
    while (to->words <= bit / 64) to->bits[to->words++] = 0;
    to->bits[bit / 64] |= (U)1 << bit % 64;
    to->folded |= (U)1 << bit % 64;
    to->size++;
}

#endif
