/* Breadth-first search, one level at a time, with any number of threads.
 *
 * In round d every state of level d is unpacked once, its invariants and goals are evaluated, and its successors are
 * generated. If a state of level d violates an invariant, a search that checks on discovery would have stopped after
 * expanding level d-1, so the successors from this round are discarded. Counts therefore do not depend on threads or timing. */

void write_out(Cx *cx) {
    Search *g = cx->g;
    if (!cx->on) return;
    U at = log_reserve(&g->log, cx->on);
    pthread_mutex_lock(&g->lock);
    int e = log_in_memory(&g->log, at) ? 0 : log_file(&g->log);
    pthread_mutex_unlock(&g->lock);
    if (!e) e = log_write(&g->log, cx->out, at, cx->on);
    pthread_mutex_lock(&g->lock);
    if (!e && !chunks_add(&g->next, (Chunk){at, cx->on})) e = ENOMEM;
    if (e) { g->fault = e; g->stop = S_FAULT; }
    pthread_mutex_unlock(&g->lock);
    cx->on = 0;
}

int take_chunk(Cx *cx, Chunk *c) {
    Search *g = cx->g;
    if (__atomic_load_n(&g->stop, __ATOMIC_RELAXED)) return 0;
    U i = __atomic_fetch_add(&g->now_taken, 1, __ATOMIC_RELAXED);
    if (i >= g->now.n) return 0;
    *c = g->now.item[i];
    int e = log_read(&g->log, cx->in, c->at, c->n);
    if (!e) return 1;
    g->fault = e;
    g->stop = S_FAULT;
    return 0;
}

/* Checks the states of the last level without expanding them. */
void check_last_level(Search *g) {
    Cx *cx = g->cx;
    Chunk c;
    while (take_chunk(cx, &c)) process_chunk(cx, c, 0);
}

void next_level(Search *g) {
    Chunks t = g->now;
    g->now = g->next;
    g->next = t;
    g->next.n = 0;
    g->now_taken = g->verified_chunks = 0;
    g->level++;
    g->depth = g->level;
    g->total[g->level % LEVELS] = g->distinct;
    close_level(g);
}

/* Ends a level while all threads wait. Returns 1 if the search is over. */
static int level_end(Search *g) {
    int discard = g->bad_state;
    for (int i = 0; i < g->o.threads; i++) collect(cx_of(g, i), !discard);
    if (discard) {
        discard_steps(g);
        g->pending = 0;
        return 1;
    }
    spill_verify(g);
    g->distinct += g->pending;
    int empty = !g->pending;
    g->pending = 0;
    if (g->stop) return 1;
    if (empty) return 1;
    next_level(g);
    int over = g->bad_step || (g->o.stop_when_decided && !g->undecided);
    if (over) check_last_level(g);
    return over || g->stop;
}

/* Generates level 0, the initial states. The other threads wait, but join any rendezvous to grow the table. */
void first_level(Cx *cx) {
    Search *g = cx->g;
    cx->phase = STARTING;
    cx->item = NO_ACTION;
    cx->pos = NO_PARENT;
    jmp_buf here;
    cx->back = &here;
    if (_setjmp(here)) {
        failed(cx);
        g->bad_step = g->done = 1;
        cx->generated = 0; /* no state is counted */
        return;
    }
    model_initial(cx);
    drain(cx);
    write_out(cx);
    collect(cx, 1);
    spill_verify(g);
    g->distinct = g->total[0] = g->pending;
    g->pending = 0;
    g->now = g->next;
    memset(&g->next, 0, sizeof g->next);
    g->verified_chunks = 0;
    close_level(g);
    if (g->bad_state || g->bad_step) {
        g->bad_state = g->bad_step = 0;
        check_last_level(g);
        g->bad_step = 1;
    }
    if (!g->now.n || g->bad_step) g->done = 1;
}
