/* Compares the steps of two versions that were compiled as one model (search/comparison.py).
 *
 * A breadth-first search follows the steps that both versions have. Each action belongs to one version or to both. A
 * successor other than the state itself that only one version offers ends a run that the other lacks. States are stored in
 * full, so no difference can hide behind a fingerprint. */
#ifndef PYSPEC_COMPARE_H
#define PYSPEC_COMPARE_H

enum { OLD = 1, NEW_ONLY = 2, BOTH = 3 };
enum { C_MEMORY = 1, C_ERROR };
#define TAG (~NO_PARENT) /* a slot has these bits of the fingerprint, and the position of the record plus one */

typedef struct { U *word, n, room; } Words;
typedef struct { U fp, at, n, sides; } Offer; /* a successor: its words are at this position of `offered` */

typedef struct {
    Tap tap; /* first, so that cx->tap leads here */
    U states, limited, fault, found[2]; /* found: one more than the position of the first state with a step of one side */
    U expanded; /* one more than the position of the last state that was expanded */
    U most_bytes, next, mask, *slot;
    Words log, offers, offered; /* log: records as in log.h */
    uint8_t sides[AT_LEAST_1(N_ACTIONS)];
} Comparison;

/* Room for n more words; NULL if there is none. */
static U *compare_reserve(Comparison *c, Words *w, U n) {
    if (w->n + n > w->room) {
        U room = 2 * w->room + n + 1024;
        U *word = (room + c->mask) * sizeof(U) > c->most_bytes ? NULL : realloc(w->word, room * sizeof(U));
        if (!word) { c->fault = C_MEMORY; return NULL; }
        w->word = word;
        w->room = room;
    }
    return w->word + w->n;
}

static void compare_grow(Comparison *c) {
    U mask = 2 * c->mask + 1;
    U *slot = (c->log.room + mask) * sizeof(U) > c->most_bytes ? NULL : calloc(mask + 1, sizeof(U));
    if (!slot) { c->fault = C_MEMORY; return; }
    for (U at = 0; at < c->log.n; at += (c->log.word[at] & 0xffff) + 1) {
        U fp = fingerprint(c->log.word + at + 1, (unsigned)(c->log.word[at] & 0xffff)), i = fp & mask;
        while (slot[i]) i = (i + 1) & mask;
        slot[i] = (fp & TAG) | (at + 1);
    }
    free(c->slot);
    c->slot = slot;
    c->mask = mask;
}

/* Stores a state unless it is known. */
static void compare_visit(Comparison *c, const U *w, unsigned n, U parent) {
    if (2 * c->states >= c->mask) compare_grow(c);
    U *record = c->fault ? NULL : compare_reserve(c, &c->log, n + 1);
    if (!record) return;
    U fp = fingerprint(w, n), i = fp & c->mask;
    for (; c->slot[i]; i = (i + 1) & c->mask) {
        const U *known = c->log.word + (c->slot[i] & NO_PARENT) - 1;
        if (!((c->slot[i] ^ fp) & TAG) && (*known & 0xffff) == n && !memcmp(known + 1, w, n * sizeof(U))) return;
    }
    c->slot[i] = (fp & TAG) | (c->log.n + 1);
    record[0] = parent << 16 | n;
    memcpy(record + 1, w, n * sizeof(U));
    c->log.n += n + 1;
    c->states++;
}

static void compare_start(Cx *cx) {
    U w[W_MAX];
    compare_visit((Comparison *)cx->tap, w, pack_representative(cx, &cx->nxt, w), NO_PARENT);
}

static void compare_offer(Cx *cx) {
    Comparison *c = (Comparison *)cx->tap;
    const Entry *e = &cx->b[cx->bn]; /* packed by completed() */
    if (e->n == cx->cn && !memcmp(e->w, cx->cw, e->n * sizeof(U))) return; /* a stuttering step is no part of a run */
    U *w = compare_reserve(c, &c->offered, e->n);
    Offer *offer = (Offer *)compare_reserve(c, &c->offers, sizeof(Offer) / sizeof(U));
    if (c->fault) return;
    memcpy(w, e->w, e->n * sizeof(U));
    *offer = (Offer){fingerprint(w, e->n), c->offered.n, e->n, c->sides[cx->item]};
    c->offered.n += e->n;
    c->offers.n += sizeof(Offer) / sizeof(U);
}

static int compare_offers(const void *a, const void *b) {
    U x = ((const Offer *)a)->fp, y = ((const Offer *)b)->fp;
    return (x > y) - (x < y);
}

static void compare_follow(Comparison *c, Cx *cx, const Offer *offer, U parent) {
    U w[W_MAX + 1];
    unsigned n = (unsigned)offer->n;
    memcpy(w, c->offered.word + offer->at, n * sizeof(U));
#if HAS_SYMMETRY
    memset(w + n, 0, (W_MAX + 1 - n) * sizeof(U));
    model_unpack(w, &cx->nxt);
    n = representative(cx, &cx->nxt, w, n);
#endif
    compare_visit(c, w, n, parent);
}

static void compare_state(Comparison *c, Cx *cx) {
    U at = c->next;
    c->expanded = at + 1;
    cx->cn = (unsigned)(c->log.word[at] & 0xffff);
    c->next += cx->cn + 1;
    memset(cx->padded + cx->cn, 0, (W_MAX + 1 - cx->cn) * sizeof(U));
    memcpy(cx->padded, c->log.word + at + 1, cx->cn * sizeof(U));
    cx->cw = cx->padded;
    model_unpack(cx->cw, &cx->cur);
    memcpy(&cx->nxt, &cx->cur, sizeof(S));
    cx->phase = EXPANDING;
    cx->item = 0;
    c->offers.n = c->offered.n = 0;
    if (HAS_LIMIT && !within(cx)) c->limited = 1;
    else expand_state(cx);
    if (cx->failed || cx->broken || cx->g->stop) c->fault = C_ERROR;
    Offer *offer = (Offer *)c->offers.word;
    U count = c->offers.n * sizeof(U) / sizeof(Offer);
    if (count > 1) qsort(offer, count, sizeof(Offer), compare_offers);
    for (U i = 0, j; i < count && !c->fault; i = j) {
        const U *w = c->offered.word + offer[i].at;
        U sides = offer[i].sides;
        for (j = i + 1; j < count && offer[j].fp == offer[i].fp; j++) {
            sides |= offer[j].sides;
            /* Two successors of one state with one fingerprint: the interpreter takes over. */
            if (offer[j].n != offer[i].n || memcmp(w, c->offered.word + offer[j].at, offer[i].n * sizeof(U))) c->fault = C_ERROR;
        }
        if (sides == BOTH) compare_follow(c, cx, offer + i, at);
        else if (!c->found[sides - 1]) c->found[sides - 1] = at + 1;
    }
}

/* Finds the initial states. `sides` has OLD, NEW_ONLY or BOTH for each action. */
API Comparison *compare_open(Search *g, const uint8_t *sides, U most_bytes) {
    Comparison *const c = calloc(1, sizeof *c);
    if (!c) return NULL;
    memcpy(c->sides, sides, N_ACTIONS);
    c->most_bytes = most_bytes;
    c->tap.offered = compare_start;
    jmp_buf here;
    g->cx->tap = &c->tap;
    g->cx->back = &here;
    if (_setjmp(here)) c->fault = C_ERROR;
    else model_initial(g->cx);
    return c;
}

/* Expands up to `most` states, and returns whether there is more to do. to: states, limited, fault, found, expanded. */
API int compare_some(Search *g, Comparison *c, U most, U most_states, U *to) {
    int more;
    c->tap.offered = compare_offer; /* on each call, since the library may have been replaced by an optimized one */
    while ((more = c->next < c->log.n && !c->fault && !(c->found[0] && c->found[1])) && most-- && c->states < most_states)
        compare_state(c, g->cx);
    U all[] = {c->states, c->limited, c->fault, c->found[0], c->found[1], c->expanded};
    memcpy(to, all, sizeof all);
    return more;
}

/* The record at a position; NULL beyond the last. */
API const U *compare_record(const Comparison *c, U at) { return at < c->log.n ? c->log.word + at : NULL; }

API void compare_close(Comparison *c) {
    free(c->slot); free(c->log.word); free(c->offers.word); free(c->offered.word);
    free(c);
}

#endif
