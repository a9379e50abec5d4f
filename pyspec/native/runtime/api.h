/* The model-specific part of the API that Python calls. The rest is in common/api.c. */
#ifndef PYSPEC_API_H
#define PYSPEC_API_H
#include "checkpoint.h"

API void search_free(Search *g) {
    for (int i = 0; g && i < g->o.threads; i++) {
        for (int m = 0; m < N_MEMOS; m++) free(g->cx[i].memo[m].entry);
        free(g->cx[i].orbits);
        free(g->cx[i].handed);
        free(g->cx[i].looked_up);
    }
#ifdef COVERED
    antichains_close(g);
#endif
    search_close(g);
}

API Search *search_new(const Options *o) {
    Search *g = search_open(o, sizeof(Search), cx_new((size_t)o->threads));
    if (!g) return NULL;
    g->cx_bytes = sizeof(Cx);
    g->chunk_words = OUT_WORDS;
    for (int i = 0; i < PROPERTIES; i++) {
        g->wanted[i] = o->wanted[i];
        if (i != P_ERROR && o->wanted[i]) g->undecided++;
    }
#ifdef COVERED
    if (!antichains_open(g)) { search_free(g); return NULL; }
#endif
#ifdef BITSTATE
    g->table.log2 = g->table.max_log2;
    g->table.limit = ~(U)0;
    table_advise(&g->table);
#endif
    for (int i = 0; i < o->threads; i++) {
        g->cx[i].g = g;
        for (int m = 0; m < N_MEMOS; m++) memo_open(&g->cx[i].memo[m], MEMO_WORDS[m]);
        if (!(g->cx[i].handed = calloc((W_MAX + 2) << HANDED_LOG2, sizeof(U)))) { search_free(g); return NULL; }
        if (!(g->cx[i].looked_up = calloc(LOOKED_UP, sizeof(U)))) { search_free(g); return NULL; }
#ifdef HAS_ORBITS
        if (!(g->cx[i].orbits = orbits_open(&ORBITS))) { search_free(g); return NULL; }
#endif
    }
    return g;
}

API void search_counters(Search *g, U *fired, uint8_t *cover) {
    memcpy(fired, g->fired, N_ACTIONS * sizeof(U));
    memcpy(cover, g->cover, N_COVER);
    memcpy(cover + N_COVER, g->met, sizeof g->met);
}

/* to: set, phase, action, kind, span, log position, words of the next state, level. */
API void search_finding(Search *g, int property, I *to, U *words) {
    Finding *f = &g->found[property];
    I all[] = {f->set, f->phase, f->action, f->kind, f->span, (I)f->at, f->n, (I)f->level};
    memcpy(to, all, sizeof all);
    memcpy(words, f->w, f->n * sizeof(U));
}

/* ------------------------------------------------------------------------------------------------- exploring */

#include "live.h"

#ifdef N_CLASSES
static void classes_tapped(Cx *cx);
#endif

static unsigned pack_representative(const Cx *cx, const S *s, U *w) {
    return representative(cx, s, w, model_pack(s, w));
}

#ifdef UNPERMUTED
/* Replaces a packed state, padded to W_MAX + 1 words, by its representative, and returns the length of that. */
API unsigned search_represent(Search *g, U *w) {
    S s;
    model_unpack(w, &s);
    return pack_representative(g->cx, &s, w);
}
#endif

static void tapped(Cx *cx) {
    Tap *t = cx->tap;
    cx->successors++;
    if (t->offered) { t->offered(cx); return; }
#ifdef N_CLASSES
    if (cx->classes) { classes_tapped(cx); return; }
#endif
#if N_LIVE
    if (cx->live) { live_edge(cx); return; }
#endif
    if (++t->n > t->room) return;
    U *to = t->to + (t->n - 1) * TAP_STRIDE;
    to[0] = (U)cx->item;
    to[1] = model_pack(&cx->nxt, to + 3);
    to[2] = pack_representative(cx, &cx->nxt, to + 3 + W_MAX);
}

/* The successors of a packed state (or, with n < 0, the initial states) go to `to`, TAP_STRIDE words each; returns their
 * number, which may exceed `room`. */
API I search_successors(Search *g, const U *words, int n, U *to, U room) {
    Tap t = {to, room, 0};
    Cx *cx = cx_new(1);
    if (!cx) return -1;
    cx->g = g;
    cx->tap = &t;
    if (n >= 0) {
        memcpy(cx->padded, words, (size_t)n * sizeof(U));
        cx->cw = cx->padded;
        cx->cn = (unsigned)n;
        model_unpack(cx->padded, &cx->cur);
        cx->nxt = cx->cur;
        cx->phase = EXPANDING;
        expand_state(cx);
    } else {
        jmp_buf here;
        cx->back = &here;
        if (!_setjmp(here)) model_initial(cx);
    }
    free(cx);
    return (I)t.n;
}

#ifdef RANKS
#include "ranks.h"
#endif

#ifdef COMPARED
#include "compare.h"
#endif

#ifdef N_CLASSES
#include "classes.h"
#endif

#if N_LIVE
/* The graph of a finished search, or of the first `most` states of one that is not running: open it, call build until it
 * returns 0, then see common/cycles.c. */
API struct Live *liveness_open(Search *g, U most) { return live_open(g, most); }
API I liveness_build(Live *l, N most) { return live_build(l, most); }
#endif

#endif
