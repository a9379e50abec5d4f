/* Adapts the size of a memo table (../memo.h) to its hit rate, and to the cost of a miss. */

static void memo_resize(Memo *m, int log2) {
    free(m->entry);
    m->entry = calloc(m->stride << log2, sizeof(U));
    m->log2 = log2;
    m->off = !m->entry;
}

void memo_open(Memo *m, int stride) {
    m->stride = (U)stride;
    memo_resize(m, 8);
}

COLD U memo_clock(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (U)now.tv_sec * 1000000000 + (U)now.tv_nsec;
}

COLD void memo_stop_clock(Memo *m) {
    U now = memo_clock(), most = 32 * MEMO_WAIT_NS; /* the thread may have lost its core */
    m->nanoseconds += now - m->began < most ? now - m->began : most;
    m->began = now; /* further properties may share this miss */
}

COLD void memo_judge(Memo *m) {
    U misses = MEMO_TRIAL - m->hits;
    int is_costly = !m->nanoseconds || m->nanoseconds * MEMO_SAMPLE > MEMO_TRIAL * MEMO_WAIT_NS;
    int may_grow = m->stride * sizeof(U) << (m->log2 + 1) <= (is_costly ? MEMO_BYTES : MEMO_CACHED_BYTES);
    if (misses > MEMO_TRIAL / 16 && may_grow) memo_resize(m, m->log2 + 1);
    else if (m->hits < MEMO_TRIAL / 3) m->off = MEMO_PAUSE;
    m->tries = m->hits = m->nanoseconds = m->began = 0;
}
