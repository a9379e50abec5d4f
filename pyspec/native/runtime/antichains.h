/* The table of a search that skips covered states (cover.h). The fingerprint of the rest of a state leads to a chain: the
 * elements of those states with this rest that no other is known to cover.
 *
 * Invariant: an entry is removed only for a state with more elements that covers it, and that is added or covered in turn. */
#ifndef PYSPEC_ANTICHAINS_H
#define PYSPEC_ANTICHAINS_H

#define SHARDS 256     /* each has a lock, and grows by itself */
#define MOST_IMAGES 24 /* of one state; to try fewer permutations than there are only leaves some covered states in */

/* An entry is `folded` and the `words` of a bit set. The latest entry is last, and is tried first, since it covers most. */
typedef struct { U key, *entries; uint32_t count, room, words; } Chain;
typedef struct __attribute__((aligned(64))) { pthread_mutex_t lock; Chain *chain; U slots, count; } Shard;
typedef struct { U *words, used, room; } Buffer;

typedef struct Antichains {
    Shard shard[SHARDS];
    Numbering ids;
    U bytes;
    Buffer successors[]; /* one for each thread */
} Antichains;

/* A state as the table sees it: its elements under each permutation that gives its rest the least fingerprint. */
typedef struct { U key; int count; Elements image[MOST_IMAGES]; } Images;

#define STRIDE(c) (1 + (U)(c)->words)

/* realloc, within the memory that the table of fingerprints may take. If that fails, it stops the search. */
static void *enlarge(Search *g, void *old, U old_bytes, U bytes) {
    U used = __atomic_add_fetch(&g->antichains->bytes, bytes - old_bytes, __ATOMIC_RELAXED);
    void *larger = used > (U)2 << g->o.max_slots_log2 && used > 1 << 24 ? NULL : realloc(old, bytes);
    if (!larger) g->stop = S_MEMORY;
    return larger;
}

static Chain *find_chain(const Shard *shard, U key) {
    U at = key / SHARDS;
    for (Chain *c;; at++)
        if ((c = shard->chain + (at & (shard->slots - 1)))->key == key || !c->key) return c;
}

/* Keeps at least half of the slots empty. Returns 0 without memory. */
static int make_slot(Search *g, Shard *shard) {
    if (2 * shard->count < shard->slots) return 1;
    Chain *old = shard->chain;
    U slots = shard->slots, more = slots ? 2 * slots : 16;
    Chain *larger = enlarge(g, NULL, slots * sizeof(Chain), more * sizeof(Chain));
    if (!larger) return 0;
    shard->chain = memset(larger, 0, more * sizeof(Chain));
    shard->slots = more;
    for (U i = 0; i < slots; i++)
        if (old[i].key) *find_chain(shard, old[i].key) = old[i];
    free(old);
    return 1;
}

/* Gives the entries and the images the same number of words. Returns 0 without memory. */
static int fit_words(Search *g, Chain *c, Images *state) {
    U words = c->words;
    for (int i = 0; i < state->count; i++)
        if (state->image[i].words > words) words = state->image[i].words;
    for (Elements *image = state->image; image < state->image + state->count; image++)
        while (image->words < words) image->bits[image->words++] = 0;
    if (words > c->words && c->room) {
        U *wider = enlarge(g, c->entries, c->room * STRIDE(c) * sizeof(U), c->room * (1 + words) * sizeof(U));
        if (!wider) return 0;
        for (U at = c->count; at--;) {
            memmove(wider + at * (1 + words), wider + at * STRIDE(c), STRIDE(c) * sizeof(U));
            memset(wider + at * (1 + words) + STRIDE(c), 0, (words - c->words) * sizeof(U));
        }
        c->entries = wider;
    }
    c->words = words;
    return 1;
}

enum { UNRELATED, FULLER, EMPTIER, SAME };

/* What an entry is, compared with an image. */
FN int compare_entry(const U *entry, const Elements *image) {
    U more = 0, less = 0;
    for (unsigned i = 0; i < image->words; i++) {
        more |= entry[1 + i] & ~image->bits[i];
        less |= image->bits[i] & ~entry[1 + i];
    }
    return (less ? 0 : FULLER) | (more ? 0 : EMPTIER);
}

/* Moves `at` down to the next entry that covers an image or is covered by it, and returns what that entry is. */
FN int find_related(const Chain *c, const Elements *image, U *at) {
    const U folded = image->folded, stride = STRIDE(c), *entries = c->entries;
    for (U i = *at; i--;) {
        const U *entry = entries + i * stride, both = *entry & folded;
        int relation = both == folded || both == *entry ? compare_entry(entry, image) : UNRELATED;
        if (relation) return *at = i, relation;
    }
    return UNRELATED;
}

/* Adds a state, unless an entry covers it, and removes the entries that it covers. Returns whether it is added. */
static int add_to_chain(Search *g, Chain *c, Images *state) {
    /* With room for the state, it is safe to remove an entry before the state is known to be new. */
    if (!fit_words(g, c, state)) return 0;
    const U bytes = STRIDE(c) * sizeof(U);
    if (c->count == c->room) {
        U room = c->room + c->room / 2 + 1, *larger = enlarge(g, c->entries, c->room * bytes, room * bytes);
        if (!larger) return 0;
        c->entries = larger;
        c->room = room;
    }
    for (const Elements *image = state->image; image < state->image + state->count; image++) {
        U at = c->count;
        for (int relation; (relation = find_related(c, image, &at));) {
            if (relation != EMPTIER) return 0;
            U *entry = c->entries + at * STRIDE(c);
            memmove(entry, entry + STRIDE(c), (--c->count - at) * bytes);
        }
    }
    U *entry = c->entries + c->count++ * STRIDE(c);
    *entry = state->image->folded;
    memcpy(entry + 1, state->image->bits, c->words * sizeof(U));
    return 1;
}

/* Adds a state, unless an entry covers it or the search stops. Returns whether it did. */
static int antichains_insert(Search *g, Images *state) {
    Shard *shard = g->antichains->shard + state->key % SHARDS;
    int is_added = 0;
    pthread_mutex_lock(&shard->lock);
    if (make_slot(g, shard)) {
        Chain *c = find_chain(shard, state->key);
        shard->count += !c->key;
        c->key = state->key;
        is_added = add_to_chain(g, c, state);
    }
    pthread_mutex_unlock(&shard->lock);
    return is_added;
}

/* Whether a state with more elements has come since this one was added. */
static int is_overtaken(Search *g, Images *state) {
    Shard *shard = g->antichains->shard + state->key % SHARDS;
    int relation = UNRELATED;
    pthread_mutex_lock(&shard->lock);
    Chain *c = shard->slots ? find_chain(shard, state->key) : NULL;
    if (c && c->key && fit_words(g, c, state))
        for (int i = 0; i < state->count && !relation; i++) {
            U at = c->count;
            do relation = find_related(c, state->image + i, &at);
            while (relation == EMPTIER);
        }
    pthread_mutex_unlock(&shard->lock);
    return relation == FULLER; /* the SAME entry would have been removed for a fuller one */
}

/* Returns 0 without memory. */
static int antichains_open(Search *g) {
    size_t bytes = (sizeof(Antichains) + g->o.threads * sizeof(Buffer) + 63) / 64 * 64;
    if (!(g->antichains = aligned_alloc(_Alignof(Antichains), bytes))) return 0;
    memset(g->antichains, 0, bytes);
    for (int i = 0; i < SHARDS; i++) pthread_mutex_init(&g->antichains->shard[i].lock, NULL);
    pthread_mutex_init(&g->antichains->ids.lock, NULL);
    g->antichains->ids.g = g;
    g->table.limit = ~(U)0; /* the table of fingerprints stays empty */
    return 1;
}

static void antichains_close(Search *g) {
    if (!g || !g->antichains) return;
    for (Shard *shard = g->antichains->shard; shard < g->antichains->shard + SHARDS; shard++) {
        for (U i = 0; i < shard->slots; i++) free(shard->chain[i].entries);
        free(shard->chain);
    }
    for (int i = 0; i < g->o.threads; i++) free(g->antichains->successors[i].words);
    free(g->antichains);
}

#endif
