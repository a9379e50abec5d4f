/* The threads of a search and their barrier.
 *
 * A level ends, and a checkpoint or a pause happens, only when every thread is between two chunks and has drained its
 * batch. So no successor is then held by a thread alone. Only the table may grow or spill in the middle of a chunk. */

/* Generated code keeps whole states on the stack. Threads get 8 MiB on Linux by default, but 512 KiB on macOS. */
#define STACK_BYTES ((size_t)8 << 20)

static int create_with_stack(pthread_t *id, void *(*run)(void *), void *arg) {
    pthread_attr_t attributes;
    size_t usual = 0;
    int e = pthread_attr_init(&attributes);
    if (e) return e;
    pthread_attr_getstacksize(&attributes, &usual);
    if (usual < STACK_BYTES) e = pthread_attr_setstacksize(&attributes, STACK_BYTES);
    if (!e) e = pthread_create(id, &attributes, run, arg);
    pthread_attr_destroy(&attributes);
    return e;
}
#define pthread_create(id, attributes, run, arg) create_with_stack(id, run, arg)

/* Stops the search, after writing a checkpoint if it is saved. */
void stop_saved(Search *g, int reason) {
    if (g->stop) return;
    if (!g->o.checkpoint) { __atomic_store_n(&g->stop, reason, __ATOMIC_RELAXED); return; }
    g->stop_saved = reason;
    __atomic_fetch_or(&g->want, WANT_CHECKPOINT, __ATOMIC_RELAXED);
}

/* The pending work at a barrier, done by the last thread to arrive while the others wait. */
static void take_turn(Search *g) {
    int all = (int)g->o.threads;
    if (g->want & WANT_START) { /* only once all threads are here: none may leave its wait loop earlier */
        g->want &= ~WANT_START;
        g->started = 1;
    }
    if (g->want & WANT_ROOM) {
        g->want &= ~WANT_ROOM;
        make_room(g);
    }
    if ((g->want & WANT_CHECKPOINT) && g->at_boundary == all && !g->stop) {
        __atomic_fetch_and(&g->want, ~WANT_CHECKPOINT, __ATOMIC_RELAXED);
        checkpoint(g);
        if (g->stop_saved && !g->stop) g->stop = g->stop_saved;
    }
    if ((g->want & WANT_PAUSE) && g->at_boundary == all) {
        __atomic_fetch_and(&g->want, ~WANT_PAUSE, __ATOMIC_RELAXED);
        g->paused = 1;
    }
    if (g->at_end == all && level_end(g)) g->done = 1;
    if (g->o.max_states && g->distinct + g->pending >= g->o.max_states && !g->done) stop_saved(g, S_STATES);
}

/* The barrier; the last thread runs take_turn(). `boundary`: this thread is between two chunks; `end`: no chunk is left. */
void rendezvous(Cx *cx, int boundary, int end) {
    Search *g = cx->g;
    write_out(cx);
    pthread_mutex_lock(&g->lock);
    U turn = g->turns;
    g->arrived++;
    g->at_boundary += boundary;
    g->at_end += end;
    if (g->arrived == g->o.threads) {
        pthread_mutex_unlock(&g->lock); /* found() takes the lock too */
        take_turn(g);
        pthread_mutex_lock(&g->lock);
        g->arrived = g->at_boundary = g->at_end = 0;
        g->turns++;
        pthread_cond_broadcast(&g->turn);
    } else
        while (g->turns == turn) pthread_cond_wait(&g->turn, &g->lock);
    pthread_mutex_unlock(&g->lock);
}

static void start_level(Cx *cx) {
    Search *g = cx->g;
    if (cx == g->cx) {
        first_level(cx);
        __atomic_fetch_or(&g->want, WANT_START, __ATOMIC_RELAXED);
        rendezvous(cx, 0, 0);
    } else
        while (!g->started) rendezvous(cx, 0, 0);
}

static void *worker(void *arg) {
    Cx *cx = arg;
    Search *g = cx->g;
    Chunk c;
    if (!g->o.resume && !g->started) start_level(cx);
    while (!g->done && !g->paused) {
        int more = take_chunk(cx, &c);
        if (more) {
            process_chunk(cx, c, 1);
            if (LIKELY(!(__atomic_load_n(&g->want, __ATOMIC_RELAXED) & (WANT_CHECKPOINT | WANT_PAUSE)))) continue;
        }
        drain(cx);
        rendezvous(cx, 1, !more);
    }
    pthread_mutex_lock(&g->lock);
    if (!--g->running) pthread_cond_broadcast(&g->finished);
    pthread_mutex_unlock(&g->lock);
    return NULL;
}
