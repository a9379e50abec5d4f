/* The table of a search that skips covered states (cover.h). The fingerprint of the rest of a state leads to a chain: the
 * elements of those states with this rest that no other is known to cover.
 *
 * Invariant: an entry is removed only for one with more elements that covers it. */
#ifndef PYSPEC_ANTICHAINS_H
#define PYSPEC_ANTICHAINS_H

#define SHARDS 256     /* each has a lock, and grows by itself */
#define MOST_IMAGES 24 /* of one state; to try fewer permutations than there are only leaves some covered states in */

typedef struct { U key, *entries; uint32_t used, room; /* words */ } Chain;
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

#define ENTRY_WORDS(e) (1 + (e)->words)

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

/* Whether an entry covers a state, and has at least `surplus` more elements. */
static int is_in_chain(const Chain *c, const Images *state, unsigned surplus) {
    for (U at = 0; at < c->used; at += ENTRY_WORDS((Elements *)(c->entries + at))) {
        const Elements *entry = (Elements *)(c->entries + at);
        for (int i = 0; i < state->count && entry->size >= state->image->size + surplus; i++)
            if (is_subset(state->image + i, entry)) return 1;
    }
    return 0;
}

/* Removes the entries that a state covers, and puts it first, since the latest states cover most. 0 without memory. */
static int add_to_chain(Search *g, Chain *c, const Images *state) {
    U kept = 0, words = ENTRY_WORDS(state->image);
    for (U at = 0, n; at < c->used; at += n) {
        const Elements *entry = (Elements *)(c->entries + at);
        int is_covered = 0;
        n = ENTRY_WORDS(entry);
        for (int i = 0; i < state->count && !is_covered; i++) is_covered = is_subset(entry, state->image + i);
        if (is_covered) continue;
        if (kept != at) memmove(c->entries + kept, entry, n * sizeof(U));
        kept += n;
    }
    c->used = kept;
    if (kept + words > c->room) {
        U room = kept + kept / 2 + words, *larger = enlarge(g, c->entries, c->room * sizeof(U), room * sizeof(U));
        if (!larger) return 0;
        c->entries = larger;
        c->room = room;
    }
    memmove(c->entries + words, c->entries, kept * sizeof(U));
    memcpy(c->entries, state->image, words * sizeof(U));
    c->used += words;
    return 1;
}

/* Adds a state, unless an entry covers it or the search stops. Returns whether it did. */
static int antichains_insert(Search *g, const Images *state) {
    Shard *shard = g->antichains->shard + state->key % SHARDS;
    int is_added = 0;
    pthread_mutex_lock(&shard->lock);
    if (make_slot(g, shard)) {
        Chain *c = find_chain(shard, state->key);
        shard->count += !c->key;
        c->key = state->key;
        is_added = !is_in_chain(c, state, 0) && add_to_chain(g, c, state);
    }
    pthread_mutex_unlock(&shard->lock);
    return is_added;
}

/* Whether a state with more elements has come since this one was added. */
static int is_overtaken(Search *g, const Images *state) {
    Shard *shard = g->antichains->shard + state->key % SHARDS;
    pthread_mutex_lock(&shard->lock);
    int is_covered = shard->slots && is_in_chain(find_chain(shard, state->key), state, 1);
    pthread_mutex_unlock(&shard->lock);
    return is_covered;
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
