/* Partial-order reduction: of a state's transitions only a stubborn set is taken (reduction/transitions.py).
 *
 * All transitions are first run for a look at their successors. A set is taken alone if none of its steps changes what a
 * property reads, and one leads beyond the levels so far: then no cycle can put the other steps off for ever (Bosnacki and
 * Holzmann, SPIN 2005). Those levels have a table of their own, so that counts do not depend on threads.
 *
 * For liveness all its steps must lead beyond, so that every cycle has a state that is not reduced, and one must be fair, so
 * that no run may end there.
 *
 * A step that makes room in a queue or pool can hide an overflow if it goes first. The variant of the search chooses a row of
 * DRAINS, whose transitions count as visible: none, those of all queues, or those of one (search/overflow.py). */
#ifndef PYSPEC_STUBBORN_H
#define PYSPEC_STUBBORN_H

#define TRIAL 5000 /* states after which a reduction that has left out steps in fewer than one of ten is given up */

typedef struct {
    Tap tap; /* first, so that Cx.tap leads here */
    U enabled[T_WORDS], visible[T_WORDS], onward[T_WORDS]; /* visible: also what else may not be taken alone */
} Probe;

static unsigned pack_representative(const Cx *cx, const S *s, U *w);

static void probed(Cx *cx) {
    Probe *p = (Probe *)cx->tap;
    U w[W_MAX], t = cx->transition;
    wide_add(p->enabled, t);
    if (wide_in(DRAINS + cx->g->o.variant * T_WORDS, t) || model_visible(cx, &cx->cur, &cx->nxt)) wide_add(p->visible, t);
    if (wide_in(p->visible, t) || (!N_LIVE && wide_in(p->onward, t))) return;
    int beyond = table_find(&cx->g->closed, fingerprint(w, pack_representative(cx, &cx->nxt, w))) < 0;
    if (N_LIVE && !beyond) wide_add(p->visible, t);
    else if (beyond && (!N_LIVE || FAIR[cx->item])) wide_add(p->onward, t);
}

/* What these transitions would add to a set: enabled ones weigh most. */
static I weight(const Probe *p, const U *more, const U *set) {
    I sum = 0;
    for (int i = 0; i < T_WORDS; i++) sum += popcount(more[i] & ~set[i]) + N_TRANSITIONS * popcount(more[i] & ~set[i] & p->enabled[i]);
    return sum;
}

/* What comes with a transition. Any of its false guards keeps it disabled: the one that adds least is taken. */
static const U *needed(const Cx *cx, const Probe *p, I t, const U *set) {
    const U *best = NEEDS + ROW[FIRST_ROW[t] + cx->passed[t]] * T_WORDS;
    for (U m = (U)cx->others[t]; m; m &= m - 1) {
        const U *other = NEEDS + ROW[FIRST_ROW[t] - 1 - lowest(m)] * T_WORDS;
        if (weight(p, other, set) < weight(p, best, set)) best = other;
    }
    return best;
}

/* The stubborn set around a transition; how many of it are enabled, or `most` if it will not do or is no better. */
static I closure(const Cx *cx, const Probe *p, I seed, I most, U *set) {
    U todo[T_WORDS] = {0};
    I count = 0;
    wide_add(set, seed);
    for (I t = seed; t >= 0; t = wide_next(todo, T_WORDS, 0)) {
        const U *needs = needed(cx, p, t, set);
        todo[t >> 6] &= ~((U)1 << (t & 63));
        count = 0;
        for (int i = 0; i < T_WORDS; i++) {
            todo[i] |= needs[i] & ~set[i];
            set[i] |= needs[i];
            count += set[i] & p->visible[i] ? most : popcount(set[i] & p->enabled[i]);
        }
        if (count >= most) return most;
    }
    return count;
}

/* Says in cx->skipped which transitions of the current state are not to be taken. */
static void choose_transitions(Cx *cx) {
    Probe p = {.tap.offered = probed};
    jmp_buf here;
    memset(cx->skipped, 0, sizeof cx->skipped);
    if (!cx->g->closed.slot) return;
    cx->back = &here;
    cx->tap = &p.tap;
    cx->probing = 1;
    if (!_setjmp(here)) { /* after an evaluation error all are taken: the search meets it again */
        model_expand(cx);
        I all = wide_size(p.enabled, T_WORDS), best = all;
        for (int i = 0; i < T_WORDS; i++) cx->skipped[i] = ~p.enabled[i];
        for (I t = wide_next(p.onward, T_WORDS, 0); t >= 0 && best > 1; t = wide_next(p.onward, T_WORDS, t + 1)) {
            U set[T_WORDS] = {0};
            I count = closure(cx, &p, t, best, set);
            if (count == best) continue;
            best = count;
            for (int i = 0; i < T_WORDS; i++) cx->skipped[i] = ~(set[i] & p.enabled[i]);
        }
        cx->reduced += best < all;
    }
    cx->tap = NULL;
    cx->probing = cx->item = cx->successors = 0;
    cx->nxt = cx->cur;
}

/* A level is about to be expanded; the other threads wait. Without its table the search goes on unreduced. */
void close_level(Search *g) {
    Table *t = &g->closed;
    U *in = g->cx->in, expanded = 0;
    if (!g->level) table_open(t, 14, (unsigned)g->o.max_slots_log2);
    for (int i = 0; i < g->o.threads; i++) expanded += g->cx[i].expanded;
    if (expanded > TRIAL && g->reduced < expanded / 10) table_close(t);
    for (Chunk *c = g->now.item; t->slot && c < g->now.item + g->now.n; c++) {
        int full = t->count > t->limit && (t->log2 == t->max_log2 || !table_double(t, 1));
        if (full || log_read(&g->log, in, c->at, c->n)) { table_close(t); return; }
        for (U i = 0; i < c->n; i += 1 + (in[i] & 0xffff)) t->count += table_insert(t, fingerprint(in + i + 1, in[i] & 0xffff), 0);
    }
}

#endif
