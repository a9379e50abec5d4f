/* Makes room in the table, in memory or on disk, while all threads wait.
 *
 * Under a memory budget the table cannot keep doubling. A full table is written to disk as a sorted run and cleared. From
 * then on "new" only means "not in the table". At the end of a level, or before the next run is written, the runs are
 * scanned in order against the nearly sorted table, and the level's states that occur in a run are dropped from the log
 * (delayed duplicate detection: Stern and Dill 1998).
 *
 * Invariant: a record is dropped only if its fingerprint is in a run. The level being built is filtered before the
 * table becomes a run, so no state is dropped because of its own entry. The earlier copy is in the log, and is
 * expanded. */
#define RUN_BUFFER 8192

void spill_fault(Search *g, int e) {
    if (!e) return;
    g->fault = e;
    g->stop = S_FAULT;
}

/* Mark the table's entries that are in run r. */
static void run_scan(Search *g, Run *r) {
    U *buffer = malloc(RUN_BUFFER * sizeof(U));
    if (!buffer) { spill_fault(g, ENOMEM); return; }
    for (U at = 0; at < r->n && !g->stop; at += RUN_BUFFER) {
        U n = r->n - at < RUN_BUFFER ? r->n - at : RUN_BUFFER;
        spill_fault(g, file_read(r->fd, buffer, n * sizeof(U), (off_t)(at * sizeof(U))));
        for (U i = 0; i < n && !g->stop; i++) {
            I s = table_find(&g->table, buffer[i]);
            if (s >= 0) g->old[s >> 3] |= (uint8_t)(1 << (s & 7));
        }
    }
    free(buffer);
}

FN int spill_is_old(const Search *g, U fp) {
    I s = table_find(&g->table, fp);
    return s >= 0 && (g->old[s >> 3] >> (s & 7) & 1);
}

/* Drops the records of a chunk that occur in a run, and compacts the rest. */
static void chunk_filter(Search *g, Chunk *c) {
    Cx *cx = g->cx;
    U *buffer = malloc(g->chunk_words * sizeof(U));
    if (!buffer) { spill_fault(g, ENOMEM); return; }
    spill_fault(g, log_read(&g->log, buffer, c->at, c->n));
    U kept = 0;
    for (U i = 0; i < c->n && !g->stop;) {
        unsigned n = (unsigned)(buffer[i] & 0xffff);
        if (spill_is_old(g, model_fingerprint(cx, buffer + i + 1, n))) g->pending--;
        else {
            memmove(buffer + kept, buffer + i, (n + 1) * sizeof(U));
            kept += n + 1;
        }
        i += n + 1;
    }
    if (kept < c->n) {
        if (g->log.all_in_file) c->at = log_reserve(&g->log, kept); /* a checkpoint may refer to the old position */
        spill_fault(g, log_write(&g->log, buffer, c->at, kept));
        c->n = kept;
    }
    free(buffer);
}

/* Removes duplicates from the level being built. Afterwards g->old marks the table entries that occur in a run. */
static void spill_verify(Search *g) {
    if (g->runs && g->old && g->verified_chunks < g->next.n) { /* without marks, the search has failed already */
        memset(g->old, 0, table_slots(&g->table) / 8 + 1);
        for (U i = 0; i < g->runs; i++) run_scan(g, &g->run[i]);
        for (U i = g->verified_chunks; i < g->next.n && !g->stop; i++) chunk_filter(g, &g->next.item[i]);
    }
    g->verified_chunks = g->next.n;
}

/* Opens the file of a new run: a named one with checkpoints, otherwise an unlinked temporary one. */
static int run_open(Search *g) {
    char path[1100];
    if (g->o.checkpoint) {
        snprintf(path, sizeof path, "%s/run-%llu", g->o.checkpoint, (unsigned long long)g->runs);
        return open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    }
    snprintf(path, sizeof path, "%s/pyspec-run-XXXXXX", g->o.folder);
    int fd = mkstemp(path);
    if (fd >= 0) unlink(path);
    return fd;
}

static void spill_unmark(Search *g) {
    U slots = table_slots(&g->table);
    for (U i = 0; i < slots; i++)
        if (g->old[i >> 3] >> (i & 7) & 1) g->table.slot[i] = 0;
}

/* Write the table to a new sorted run and clear it. */
static void spill_table(Search *g) {
    Run r = {.fd = run_open(g)};
    Run *all = realloc(g->run, (g->runs + 1) * sizeof(Run));
    if (all) g->run = all;
    if (!g->old) g->old = malloc(table_slots(&g->table) / 8 + 1);
    if (r.fd < 0 || !all || !g->old) { spill_fault(g, r.fd < 0 ? errno : ENOMEM); return; }
    if (g->runs) spill_unmark(g);
    r.n = table_sort(&g->table);
    spill_fault(g, file_write(r.fd, g->table.slot, r.n * sizeof(U), 0));
    if (g->o.checkpoint) r.sum = sum_words(0, g->table.slot, r.n);
    g->run[g->runs++] = r;
    table_clear(&g->table);
}

/* Doubles the table. There are runs only if a search that spilled was resumed with more memory. The marks are by slot, so
 * they start afresh; an entry that loses its mark is at worst written to a second run. Returns 0 if there is no memory. */
static int grow_table(Search *g) {
    if (!table_double(&g->table, (int)g->o.threads)) return 0;
    if (!g->runs) return 1;
    free(g->old);
    g->old = calloc(table_slots(&g->table) / 8 + 1, 1);
    return g->old != NULL;
}

void make_room(Search *g) {
    if (g->table.count <= g->table.limit) return;
    if (g->table.log2 < g->table.max_log2) {
        if (!grow_table(g)) spill_fault(g, ENOMEM);
        return;
    }
    for (int i = 0; i < g->o.threads; i++) {
        g->pending += cx_of(g, i)->fresh;
        cx_of(g, i)->fresh = 0;
    }
    spill_verify(g);
    if (!g->stop) spill_table(g);
}
