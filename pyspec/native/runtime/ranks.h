/* One rank of a distributed search (search/ranks.py). It owns the states that hash to it, and has one thread.
 *
 * Successors that belong to other ranks wait in one outbox for each. Across ranks, a log position is position * ranks +
 * rank. A state of several words has two independent fingerprints in the table, and is new unless both are present.
 *
 * Dropping a successor that was sent recently, or an initial state of another rank, loses nothing: its owner has it. */
#ifndef PYSPEC_RANKS_H
#define PYSPEC_RANKS_H
#include <unistd.h>

#define RECENT ((U)1 << 18) /* cache of recently sent states, which are not sent again */

typedef struct { U *word, n, room; } Box;
struct Ranks { U rank, size, waiting, recent[RECENT]; Box box[]; };

static U second_fingerprint(const Entry *e) {
    if (ONE_WORD) return e->fp;
    U mixed[W_MAX];
    for (unsigned i = 0; i < e->n; i++) mixed[i] = mix(e->w[i]);
    return fingerprint_words(mixed, e->n);
}

static U shared_position(const Search *g, U at) { return at * g->ranks->size + g->ranks->rank; }

static void post(Search *g, Box *b, const Entry *e) {
    if (b->n + e->n + 1 > b->room) {
        U room = 2 * b->room + OUT_WORDS, *more = realloc(b->word, room * sizeof(U));
        if (!more) { spill_fault(g, ENOMEM); return; }
        b->word = more;
        b->room = room;
    }
    b->word[b->n] = e->parent << 16 | e->n;
    memcpy(b->word + b->n + 1, e->w, e->n * sizeof(U));
    b->n += e->n + 1;
    g->ranks->waiting += e->n + 1;
}

/* Leaves a state to the owner of a key, unless that is this rank. Every rank generates all initial states itself. */
static int is_posted(Search *g, const Entry *e, U key, U second) {
    struct Ranks *r = g->ranks;
    U owner = (U)((UU)mix(key) * r->size >> 64), *sent = r->recent + e->fp % RECENT;
    if (owner == r->rank) return 0;
    if (*sent != second && e->parent != NO_PARENT) post(g, r->box + owner, e);
    *sent = second;
    return 1;
}

#ifndef COVERED
/* Returns 1 if the state is new and belongs to this rank. */
static int is_new(Cx *cx, const Entry *e) {
    Search *g = cx->g;
    U second = second_fingerprint(e);
    if (is_posted(g, e, e->fp, second)) return 0;
    if (g->table.log2 == g->table.max_log2 && g->table.count + 4 * BATCH > g->table.limit) g->stop = S_MEMORY;
    if (g->stop) return 0;
    int fresh = table_insert(&g->table, e->fp, 0) + (!ONE_WORD && table_insert(&g->table, second, 0));
    cx->inserted += fresh == 2;
    return fresh > 0;
}
#endif

/* 0, or an errno. */
API int rank_open(Search *g, U rank, U size) {
    if (!(g->ranks = calloc(1, sizeof(struct Ranks) + size * sizeof(Box)))) return ENOMEM;
    g->ranks->rank = rank;
    g->ranks->size = size;
    return log_open(&g->log, g->o.checkpoint ? g->o.checkpoint : g->o.folder, g->o.checkpoint != NULL);
}

API void rank_close(Search *g) {
    for (U i = 0; g->ranks && i < g->ranks->size; i++) free(g->ranks->box[i].word);
    free(g->ranks);
}

/* 1 if the search ends with the initial states. */
API int rank_begin(Search *g) {
    first_level(g->cx);
    g->done = 0;
    if (g->ranks->rank) g->generated = g->outside = 0;
    return g->bad_step;
}

/* Expands up to `chunks` chunks, or until `words` words wait in outboxes. Returns 1 if the level has more. */
API int rank_expand(Search *g, U chunks, U words) {
    Chunk c;
    g->ranks->waiting = 0;
    while (chunks-- && g->ranks->waiting < words && take_chunk(g->cx, &c)) process_chunk(g->cx, c, 1);
    drain(g->cx);
    return g->now_taken < g->now.n;
}

/* Returns and empties the outbox for a rank. */
API U *rank_take(Search *g, U to, U *n) {
    *n = g->ranks->box[to].n;
    g->ranks->box[to].n = 0;
    return g->ranks->box[to].word;
}

API void rank_give(Search *g, const U *w, U words) {
    Cx *cx = g->cx;
    for (U i = 0, n; i < words; i += n + 1) {
        n = w[i] & 0xffff;
        cx->pos = w[i] >> 16;
        memcpy(cx->b[cx->bn].w, w + i + 1, n * sizeof(U));
        push(cx, &cx->b[cx->bn], (unsigned)n, fingerprint(w + i + 1, (unsigned)n));
    }
    drain(cx);
}

/* Bit 0: a state of this level ends the search; bit 1: a step does. */
API int rank_bad(Search *g) { return g->bad_state | g->bad_step << 1; }

/* As level_end(), with what all ranks have found. */
API void rank_end_level(Search *g, int discard) {
    write_out(g->cx);
    collect(g->cx, !discard);
    if (discard) discard_steps(g);
    else g->distinct += g->pending;
    g->pending = 0;
}

API void rank_next_level(Search *g, int last) {
    next_level(g);
    if (last) check_last_level(g);
}

/* ------------------------------------------------------------------------------- saved between two levels */

/* The counters and findings are contiguous in Search, from `level` to `found`. */
API char *rank_counters(Search *g, U *bytes) {
    *bytes = (U)((char *)(g->found + PROPERTIES) - (char *)&g->level);
    return (char *)&g->level;
}

API uint8_t *rank_probes(Search *g, U *bytes) {
    *bytes = sizeof g->met;
    return g->met;
}

/* Makes the log durable. to: where the level begins in it, its end, its sum. 0, or an errno. */
API int rank_save(Search *g, U *to) {
    int e = sum_file(g->log.fd, g->log_summed, g->log.end, &g->log_sum);
    to[0] = g->now.n ? g->now.item[0].at : g->log.end;
    to[1] = g->log_summed = g->log.end;
    to[2] = g->log_sum;
    return e ? e : fsync(g->log.fd) ? errno : 0;
}

/* Rebuilds the table and the frontier from the log. Returns 0 if the log does not match its checksum. */
API int rank_resume(Search *g, U level, U end, U sum) {
    Cx *cx = g->cx;
    if (sum_file(g->log.fd, 0, end, &g->log_sum) || g->log_sum != sum) return 0;
    g->log.end = g->log_summed = end;
    memset(g->met, MAYBE_MET, sizeof g->met); /* as in read_probes(), unless search/levels.py then restores them */
    for (U at = 0, i; at < end && !g->stop; at += i) {
        U left = (at < level ? level : end) - at, n = left < OUT_WORDS ? left : OUT_WORDS;
        if (log_read(&g->log, cx->in, at, n)) return 0;
        for (i = 0; i < n && i + (cx->in[i] & 0xffff) < n; i += 1 + cx->b->n) {
            cx->b->n = cx->in[i] & 0xffff;
            cx->b->fp = fingerprint(memcpy(cx->b->w, cx->in + i + 1, cx->b->n * sizeof(U)), cx->b->n);
            int fresh = is_new(cx, cx->b);
            g->table.count += fresh + cx->inserted;
            cx->inserted = 0;
            cx->expanded += at < level;
            make_room(g);
        }
        if (at >= level && !chunks_add(&g->now, (Chunk){at, i})) spill_fault(g, ENOMEM);
    }
    return 1;
}

#endif
