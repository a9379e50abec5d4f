/* How a successor enters the search: it is counted, its step is checked, limits are applied.
 *
 * It is packed into the thread's batch and the table slot it will need is prefetched; when the batch is full it is
 * drained. By then the slots are in the cache, which hides the one cost that dominates a search written naively. */
#ifndef PYSPEC_SUCCESSOR_H
#define PYSPEC_SUCCESSOR_H

#if defined(__OPTIMIZE__) && W_MAX == 1 /* where a step costs as little as a call */
#define HOT static inline __attribute__((always_inline))
#else
#define HOT FN
#endif

#if HAS_SYMMETRY
#define representative(cx, s, w, n) ((cx)->g->o.symmetry ? canonical(&SYMMETRY, s, w, n) : (n))
#else
#define representative(cx, s, w, n) (n)
#endif

/* Properties are about to read nxt, which stays as it is until stamp[1] is 0 again (once.h). */
FN void look_at_successor(Cx *cx) {
#if KEEPS_RESULTS
    if (cx->stamp[1]) return;
    cx->stamp[1] = cx->stamp[0] ? ++cx->stamps : 0;
    cx->changed[1] = cx->stamp[0] ? model_changed(&cx->cur, cx->cw, &cx->nxt, cx->nw) : ~(U)0;
#endif
}

/* The next entry of the batch holds a state of n words. */
HOT void push(register Cx *cx, register Entry *e, unsigned n, U fp) {
    e->n = n;
    e->fp = fp;
    e->parent = cx->pos;
    table_prefetch(&cx->g->table, fp);
    if (++cx->bn == BATCH) drain(cx);
}

/* It holds nxt. */
HOT void admit(register Cx *cx, register Entry *e, unsigned n) {
    int inside = 1;
    if (HAS_LIMIT) {
        look_at_successor(cx);
        if (!(inside = within(cx))) outside(cx);
    }
    if (KEEPS_RESULTS) cx->stamp[1] = 0;
    if (!inside) return;
    n = representative(cx, &cx->nxt, e->w, n);
    push(cx, e, n, HAS_VIEW ? model_view(cx, &cx->nxt) : fingerprint(e->w, n));
}

/* What refinements ask of an initial state, up to an evaluation error. */
static void starts(Cx *cx, const S *none UNUSED, const S *s) {
    if (!cx->item) model_start(cx, s);
}

/* nxt is an initial state. */
static void start(Cx *cx) {
    if (cx->tap) { tapped(cx); return; }
    Entry *e = &cx->b[cx->bn];
    unsigned n = model_pack(&cx->nxt, e->w);
    cx->nw = e->w;
    cx->generated++;
    if (N_STEPS) check_steps(cx, starts);
    admit(cx, e, n);
}

/* A run of an action reached its end. */
HOT void completed(register Cx *cx, int action, unsigned n) {
    register Entry *e = &cx->b[cx->bn];
    if (UNLIKELY(cx->tap != NULL)) {
        e->n = n;
        tapped(cx);
        return;
    }
    cx->fired[action]++;
    cx->generated++;
    cx->successors++;
    cx->nw = e->w;
    if (REUSE && (N_STEPS || HAS_SYMMETRY) && repeated(cx->handed, W_MAX, cx->stamp[0], e->w, n)) return;
    if (N_STEPS) take_steps(cx);
    if (REUSE && HAS_SYMMETRY && e->w[0] == cx->cw[0] && n == cx->cn && !memcmp(e->w, cx->cw, n * sizeof(U))) cx->stamp[1] = 0;
    else admit(cx, e, n);
}

#define SUCCESSOR(action, pack) completed(cx, action, pack(cx, n, cx->b[cx->bn].w))

#endif
