/* Checks and expands one state in a search that skips covered states (pyspec/check/covering).
 *
 * A state of the log is first *filled*: while some step only adds to the covered sets, its successor takes the state's place.
 * Only the filled state is checked and expanded. cover_filling() repeats those steps for a trace.
 *
 * Invariant: a state is left out only for an entry of the table that covers it. The state of an entry is in turn left out only
 * for one with more elements, so some state that covers the first is expanded. */
#ifndef PYSPEC_COVER_H
#define PYSPEC_COVER_H
#include "antichains.h"

/* ---------------------------------------------------------------------------------------------------- symmetry */

#ifdef N_SORTS
#define MOST_ARRANGED 120 /* the orders of nodes that look alike */

/* The elements of each sort, by what the maps of a state hold for them. No covered set is a map. */
typedef struct { Classes classes; uint8_t order[N_SORTS][64]; } Arrangement;

static void first_arrangement(const S *s, Arrangement *a) {
    SYMMETRY.own_signatures(s, &a->classes);
    for (int k = 0; k < N_SORTS; k++)
        for (int e = 0, i; e < SYMMETRY.size[k]; a->order[k][i] = e++)
            for (i = e; i && a->classes.of[k][a->order[k][i - 1]] > a->classes.of[k][e]; i--) a->order[k][i] = a->order[k][i - 1];
}

/* The next order of some elements; 0, and the first one again, after the last. */
static int next_order(uint8_t *run, int n) {
    int i = n - 2, j = n - 1;
    while (i >= 0 && run[i] > run[i + 1]) i--;
    if (i >= 0) {
        while (run[j] < run[i]) j--;
        uint8_t moved = run[i]; run[i] = run[j]; run[j] = moved;
    }
    for (int low = i + 1, high = n - 1; low < high; low++, high--) { uint8_t moved = run[low]; run[low] = run[high]; run[high] = moved; }
    return i >= 0;
}

/* Reorders only the elements of one class. Returns 0 after the last arrangement. */
static int next_arrangement(Arrangement *a) {
    for (int k = 0; k < N_SORTS; k++)
        for (int i = 0, j; i < SYMMETRY.size[k]; i = j) {
            const U *of = a->classes.of[k];
            for (j = i + 1; j < SYMMETRY.size[k] && of[a->order[k][j]] == of[a->order[k][i]];) j++;
            if (next_order(a->order[k] + i, j - i)) return 1;
        }
    return 0;
}

/* The permutation that moves each element to its position, with its number as in common/symmetry.c. */
static void read_arrangement(const Arrangement *a, Perm *p) {
    p->number = 0;
    for (int k = 0; k < N_SORTS; k++) {
        int n = SYMMETRY.size[k];
        for (int i = 0; i < n; i++) p->to[k][a->order[k][i]] = i;
        for (int i = 0; N_PERMS && i < n; i++) {
            p->number *= n - i;
            for (int j = i + 1; j < n; j++) p->number += p->to[k][j] < p->to[k][i];
        }
    }
}
#endif

static void add_image(Search *g, const S *s, const Perm *p, Images *to) {
    U w[W_MAX + 1];
    U key = fingerprint(w, pack_rest(s, p, w));
    if (!to->count || key < to->key) to->key = key, to->count = 0;
    if (key != to->key || to->count == MOST_IMAGES) return;
    Elements *image = to->image + to->count++;
    image->folded = image->size = image->words = 0;
    list_elements(&g->antichains->ids, s, p, image);
}

static void list_images(Search *g, const S *s, Images *to) {
    to->count = 0;
#ifdef N_SORTS
    Arrangement a;
    Perm p;
    int tried = 0;
    first_arrangement(s, &a);
    do {
        read_arrangement(&a, &p);
        add_image(g, s, &p, to);
    } while (++tried < MOST_ARRANGED && next_arrangement(&a));
#else
    add_image(g, s, NULL, to);
#endif
}

static void unpack_words(const U *w, unsigned n, S *s) {
    U padded[W_MAX + 1];
    memcpy(padded, w, n * sizeof(U));
    memset(padded + n, 0, (W_MAX + 1 - n) * sizeof(U));
    model_unpack(padded, s);
}

static int is_new(Cx *cx, const Entry *e) {
    S s;
    Images images;
    unpack_words(e->w, LENGTH(e->n), &s);
    list_images(cx->g, &s, &images);
#ifdef RANKS /* states that can cover one another have the same key, and so the same owner */
    if (is_posted(cx->g, e, images.key, second_fingerprint(e))) return 0;
#endif
    return antichains_insert(cx->g, &images);
}

/* ----------------------------------------------------------------------------------------------------- filling */

enum { FAILED = 1, GREW }; /* the jumps out of an action */

typedef struct {
    Tap tap;            /* first, so that cx->tap leads here; if it has room, it gets W_MAX words for each fuller state */
    Buffer *successors; /* by the senders, since cur last grew: the action and length, and then the words */
    int at;             /* in ACTIONS */
    unsigned n;
    U words[W_MAX + 1]; /* cur */
} Filling;

static void take_successor(Cx *cx) {
    Filling *f = (Filling *)cx->tap;
    const Entry *e = &cx->b[cx->bn];
    int is_loop = e->n == LENGTH(cx->cn) && same_words(e->w, cx->cw, e->n);
    if (!is_loop && has_same_rest(&cx->cur, cx->cw, &cx->nxt, e->w)) {
        copy_words(f->words, e->w, f->n = e->n);
        longjmp(*cx->back, GREW);
    }
    Buffer *b = f->successors;
    if (b->used + 1 + e->n > b->room) {
        U room = 2 * b->room + 1 + e->n, *larger = enlarge(cx->g, b->words, b->room * sizeof(U), room * sizeof(U));
        if (!larger) return;
        *b = (Buffer){larger, b->used, room};
    }
    b->words[b->used++] = (U)cx->item << 16 | e->n;
    copy_words(b->words + b->used, e->w, e->n);
    b->used += e->n;
}

static void enter(Cx *cx, const Filling *f) {
    point_at(cx, f->words, f->n, cx->pos);
    model_unpack(cx->cw, &cx->cur);
}

/* Runs the senders in turn, until none of them adds anything to cur. Returns 0 at an evaluation error, which it reports,
 * or if the search stops meanwhile. */
static int fill(Cx *cx, Filling *f) {
    jmp_buf here;
    const int is_searching = cx->stamp[0] != 0; /* or else it repeats the steps for a trace */
#ifdef PYSPEC_HEAP_H
    KEEP /* each jump leaves some temporaries */
#endif
    cx->tap = &f->tap;
    cx->back = &here;
    cx->phase = EXPANDING;
    switch (_setjmp(here)) {
    case FAILED:
        cx->tap = NULL;
        if (is_searching) failed(cx);
        return 0;
    case GREW:
        if (is_searching && __atomic_load_n(&cx->g->stop, __ATOMIC_RELAXED)) {
            cx->tap = NULL;
            return 0;
        }
        enter(cx, f);
        if (++f->tap.n <= f->tap.room) copy_words(f->tap.to + (f->tap.n - 1) * W_MAX, f->words, f->n);
        if (is_searching) cx->stamp[0] = ++cx->stamps;
    }
    forget_changed(cx);
    memcpy(&cx->nxt, &cx->cur, sizeof(S));
    f->successors->used = 0;
    for (int quiet = 0; quiet < N_SENDERS; quiet++, f->at = (f->at + 1) % AT_LEAST_1(N_SENDERS)) {
        cx->item = ACTIONS[f->at].number;
        ACTIONS[f->at].run(cx);
    }
    cx->tap = NULL;
    return 1;
}

/* The states through which a packed one is filled go to `to`, which has zeroes. Returns their number, which may exceed `room`,
 * or -1 without memory. */
API I cover_filling(Search *g, const U *words, unsigned n, U *to, U room) {
    Filling f = {{to, room, 0, take_successor}, &(Buffer){0}, .n = n};
    Cx *cx = cx_new(1);
    if (!cx) return -1;
    cx->g = g;
    copy_words(f.words, words, n);
    enter(cx, &f);
    fill(cx, &f);
    free(f.successors->words);
    free(cx);
    return (I)f.tap.n;
}

/* --------------------------------------------------------------------------------------------------- one state */

static void expand_filled(Cx *cx, const Buffer *b) {
    jmp_buf here;
    cx->back = &here;
    cx->phase = EXPANDING;
    if (_setjmp(here)) { /* the error ends the search, so the other steps do not matter */
        failed(cx);
        return;
    }
    memcpy(&cx->nxt, &cx->cur, sizeof(S));
    for (int at = N_SENDERS; at < N_ACTIONS; at++) {
        cx->item = ACTIONS[at].number;
        ACTIONS[at].run(cx);
    }
    for (U at = 0, n; at < b->used; at += 1 + n) {
        cx->item = (int)(b->words[at] >> 16);
        copy_words(cx->b[cx->bn].w, b->words + at + 1, n = b->words[at] & 0xffff);
        if (N_STEPS || HAS_LIMIT) unpack_words(b->words + at + 1, n, &cx->nxt); /* nothing else reads it */
        completed(cx, cx->item, n);
    }
}

static void process(Cx *cx, const U *w, unsigned n, U pos, int expand) {
    Search *g = cx->g;
    Filling f = {{.offered = take_successor}, g->antichains->successors + (cx - g->cx), .n = n};
    Images images;
    cx->expanded += expand; /* also if it is left out, since it no longer waits */
    cx->pos = pos;
    copy_words(f.words, w, n);
    enter(cx, &f);
    list_images(g, &cx->cur, &images);
    if (is_overtaken(g, &images)) return;
    unsigned size = images.image->size;
    if (!fill(cx, &f)) return;
    if (f.tap.n) list_images(g, &cx->cur, &images);
    if (images.image->size > size && !antichains_insert(g, &images)) return;
    cx->changed[0] = ~(U)0; /* the thread's previous state may not have been checked */
    cx->phase = CHECKING;
    cx->item = 0;
    check_state(cx);
    if (N_PROBES) probe_state(cx, &cx->cur, NULL);
    if (expand && !g->bad_state) expand_filled(cx, f.successors);
}

#endif
