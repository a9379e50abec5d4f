/* The API that Python calls through ctypes: start, wait (so that Python handles timeouts and Ctrl-C), read results. */

void search_close(Search *g) {
    if (!g) return;
    table_close(&g->table);
    table_close(&g->closed);
    log_close(&g->log);
    for (U i = 0; i < g->runs; i++) close(g->run[i].fd);
    free(g->run); free(g->old); free(g->cx); free(g->thread); free(g->now.item); free(g->next.item);
    free(g);
}

/* Allocates a search of `bytes` bytes that owns cx; NULL on failure. */
Search *search_open(const Options *o, size_t bytes, Cx *cx) {
    Search *g = aligned_alloc(_Alignof(Search), bytes);
    if (!g) { free(cx); return NULL; }
    memset(g, 0, bytes);
    g->o = *o;
    g->cx = cx;
    g->thread = calloc((size_t)o->threads, sizeof(pthread_t));
    g->log.fd = -1;
    pthread_mutex_init(&g->lock, NULL);
    pthread_cond_init(&g->turn, NULL);
    pthread_cond_init(&g->finished, NULL);
    if (!g->cx || !g->thread || !table_open(&g->table, 14, (unsigned)o->max_slots_log2)) { search_close(g); return NULL; }
    return g;
}

/* Starts the threads, or restarts those of a paused search. It may have been started by another compilation of the same
 * source, since a search holds no code pointers. Returns 0 or an errno. */
API int search_go_on(Search *g) {
    g->paused = 0;
    for (int i = 0; i < g->o.threads; i++) {
        pthread_mutex_lock(&g->lock);
        g->running++;
        pthread_mutex_unlock(&g->lock);
        int e = pthread_create(&g->thread[i], NULL, worker, cx_of(g, i));
        if (e) { g->running--; return e; }
    }
    return 0;
}

/* Returns 0 if the threads run or there is nothing to do; otherwise an errno or the result of resume(). */
API int search_start(Search *g) {
    int e = log_open(&g->log, g->o.checkpoint ? g->o.checkpoint : g->o.folder, g->o.checkpoint != NULL);
    if (e) return e;
    if (g->o.resume && (e = resume(g))) return e;
    return search_go_on(g);
}

/* 1 when the search is over. */
API int search_wait(Search *g, int ms) {
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += ms / 1000;
    until.tv_nsec += (ms % 1000) * 1000000L;
    if (until.tv_nsec >= 1000000000L) { until.tv_sec++; until.tv_nsec -= 1000000000L; }
    pthread_mutex_lock(&g->lock);
    while (g->running && !pthread_cond_timedwait(&g->finished, &g->lock, &until)) {}
    int over = !g->running;
    pthread_mutex_unlock(&g->lock);
    if (over)
        for (int i = 0; i < g->o.threads; i++)
            if (g->thread[i]) { pthread_join(g->thread[i], NULL); g->thread[i] = 0; }
    return over;
}

API void search_stop(Search *g, int reason) {
    if (!g->stop) __atomic_store_n(&g->stop, reason, __ATOMIC_RELAXED);
}
/* Like search_stop, but writes a checkpoint first if the search is saved. */
API void search_stop_saved(Search *g, int reason) { stop_saved(g, reason); }
/* Asks the threads to exit between two chunks. After search_wait(), search_paused() tells whether they did. */
API void search_pause(Search *g) { __atomic_fetch_or(&g->want, WANT_PAUSE, __ATOMIC_RELAXED); }
API int search_paused(const Search *g) { return g->paused && !g->done; }
API void search_checkpoint(Search *g) { __atomic_fetch_or(&g->want, WANT_CHECKPOINT, __ATOMIC_RELAXED); }

/* distinct, generated, depth, stop, fault, table slots, chunks to do in this level, chunks of the next, runs, outside,
 * checkpoints, states waiting, states reduced. While threads run the numbers are a little behind. */
API void search_progress(Search *g, U *to) {
    U generated = g->generated, fresh = g->pending, expanded = 0;
    for (int i = 0; i < g->o.threads; i++) {
        generated += cx_of(g, i)->generated;
        fresh += cx_of(g, i)->fresh;
        expanded += cx_of(g, i)->expanded;
    }
    U all[] = {g->distinct + fresh, generated, g->depth, (U)g->stop, (U)g->fault, table_slots(&g->table),
               g->now_taken < g->now.n ? g->now.n - g->now_taken : 0, g->next.n, g->runs, g->outside, g->checkpoints,
               g->distinct + fresh > expanded ? g->distinct + fresh - expanded : 0, g->reduced};
    memcpy(to, all, sizeof all);
}

/* The state at a log position; returns its words, or -1. `parent`: position of its parent, NO_PARENT for an initial state. */
API int search_record(Search *g, U at, U *words, U *parent) {
    U head;
    if (log_read(&g->log, &head, at, 1)) return -1;
    *parent = head >> 16;
    int n = (int)(head & 0xffff);
    return log_read(&g->log, words, at + 1, (U)n) ? -1 : n;
}

/* The distinct states up to a level, if it is one of the last LEVELS. */
API U search_total(const Search *g, U level) { return g->total[level % LEVELS]; }

/* The chunks of the last complete level, and the log position and length of one of those or of the next level. */
API U search_chunks(const Search *g) { return g->now.n; }
API void search_chunk(const Search *g, int next, U number, U *to) {
    Chunk c = (next ? g->next : g->now).item[number];
    to[0] = c.at;
    to[1] = c.n;
}

API U search_log_end(Search *g) { return g->log.end; }

/* n words of the log: records one after the other, and gaps of zero words. 0 or an errno. */
API int search_log(Search *g, U at, U n, U *to) {
    memset(to, 0, n * sizeof(U));
    if (!log_in_memory(&g->log, at)) return log_read(&g->log, to, at, n);
    U here = at + n > LOG_MEMORY ? LOG_MEMORY - at : n;
    int e = log_read(&g->log, to, at, here);
    return e || here == n ? e : log_read(&g->log, to + here, LOG_MEMORY, n - here);
}
