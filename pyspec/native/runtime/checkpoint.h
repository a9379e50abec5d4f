/* Checkpoints: everything needed to resume a killed search, written between two chunks while all threads wait.
 *
 * The folder holds states.log (append-only), run-0, run-1, ... (immutable once written) and `checkpoint`. That file has the
 * valid length and the checksum of each of the others, ends with its own checksum, and is replaced atomically.
 *
 * Unless a finding ends the search, every known state has then been expanded, or lies in a chunk of `now` or `next`
 * that is saved with it. Findings are saved too, since no state is checked twice. search/saved.py ensures that the
 * resumed search asks the same. */
#ifndef PYSPEC_CHECKPOINT_H
#define PYSPEC_CHECKPOINT_H
#include "search.h"

#ifndef SAVED /* most searches are not saved, and compile faster without this code */
void checkpoint(Search *g) { spill_fault(g, ENOSYS); }
int resume(Search *g) { return ENOSYS; }
#else
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHECKPOINT_MAGIC 0x7079737065633033ULL

typedef struct {
    U magic, model, level, pending, distinct, generated, depth, outside, round_generated;
    U fired[AT_LEAST_1(N_ACTIONS)], round_fired[AT_LEAST_1(N_ACTIONS)];
    uint8_t cover[AT_LEAST_1(N_COVER)];
    Finding found[PROPERTIES];
    int bad_state, bad_step;
    U undecided, log_end, log_summed, log_sum, now, next, verified, entries, runs, table_log2, expanded;
} Header;

/* Follows the table's entries, from version 4 on. The model's key leaves out the probes, so they have their own. */
typedef struct { U key; uint8_t met[N_PROBES + 1]; } SavedProbes;

typedef struct { int fd, error; off_t at; U sum; } Stream;

static void stream_write(Stream *s, const void *p, size_t bytes) {
    if (!s->error) s->error = file_write(s->fd, p, bytes, s->at);
    s->sum = sum_words(s->sum, p, bytes / sizeof(U));
    s->at += (off_t)bytes;
}

static void stream_read(Stream *s, void *p, size_t bytes) {
    if (!s->error) s->error = file_read(s->fd, p, bytes, s->at);
    s->at += (off_t)bytes;
}

/* Extends the log's checksum over its stable part. Once there are runs, chunk_filter can still move the newest level. */
static int sum_log(Search *g) {
    U end = g->log.end;
    for (U i = g->verified_chunks; g->runs && i < g->next.n; i++) if (g->next.item[i].at < end) end = g->next.item[i].at;
    if (end < g->log_summed) g->log_summed = g->log_sum = 0;
    int error = sum_file(g->log.fd, g->log_summed, end, &g->log_sum);
    g->log_summed = end;
    return error;
}

static Header *header_of(Search *g) {
    Header *h = calloc(1, sizeof(Header));
    if (!h) return NULL;
    *h = (Header){.magic = CHECKPOINT_MAGIC, .model = MODEL_KEY, .level = g->level, .pending = g->pending,
                  .distinct = g->distinct, .generated = g->generated, .depth = g->depth, .outside = g->outside,
                  .bad_state = g->bad_state, .bad_step = g->bad_step, .undecided = g->undecided, .log_end = g->log.end,
                  .log_summed = g->log_summed, .log_sum = g->log_sum,
                  .now = g->now_taken < g->now.n ? g->now.n - g->now_taken : 0, .next = g->next.n,
                  .verified = g->verified_chunks, .entries = g->table.count, .runs = g->runs,
                  .table_log2 = g->table.log2};
    memcpy(h->fired, g->fired, sizeof g->fired);
    memcpy(h->cover, g->cover, sizeof g->cover);
    memcpy(h->found, g->found, sizeof g->found);
    for (int i = 0; i < g->o.threads; i++) {
        Cx *cx = &g->cx[i];
        h->pending += cx->fresh;
        h->round_generated += cx->generated;
        h->expanded += cx->expanded;
        for (int a = 0; a < N_ACTIONS; a++) h->round_fired[a] += cx->fired[a];
        for (int c = 0; c < N_COVER; c++) h->cover[c] |= cx->cover[c];
    }
    return h;
}

static void write_entries(Search *g, Stream *s) {
    U buffer[512], n = 0, slots = table_slots(&g->table);
    for (U i = 0; i < slots; i++) {
        if (!g->table.slot[i]) continue;
        buffer[n++] = g->table.slot[i];
        if (n < 512) continue;
        stream_write(s, buffer, sizeof buffer);
        n = 0;
    }
    stream_write(s, buffer, n * sizeof(U));
}

static void write_probes(Search *g, Stream *s) {
    SavedProbes saved;
    memset(&saved, 0, sizeof saved);
    saved.key = PROBES_KEY;
    memcpy(saved.met, g->met, sizeof g->met);
    stream_write(s, &saved, sizeof saved);
}

void checkpoint(Search *g) {
    char path[1100], part[1100];
    snprintf(path, sizeof path, "%s/checkpoint", g->o.checkpoint);
    snprintf(part, sizeof part, "%s/checkpoint.part", g->o.checkpoint);
    Stream s = {.fd = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)};
    s.error = sum_log(g);
    Header *h = header_of(g);
    if (s.fd < 0 || !h) { spill_fault(g, s.fd < 0 ? errno : ENOMEM); free(h); return; }
    stream_write(&s, h, sizeof *h);
    for (U i = 0; i < g->runs; i++) stream_write(&s, (U[]){g->run[i].n, g->run[i].sum}, 2 * sizeof(U));
    stream_write(&s, g->now.item + (g->now.n - h->now), h->now * sizeof(Chunk));
    stream_write(&s, g->next.item, h->next * sizeof(Chunk));
    write_entries(g, &s);
    write_probes(g, &s);
    stream_write(&s, (U[]){s.sum}, sizeof(U));
    for (U i = 0; i < g->runs; i++) if (!s.error && fsync(g->run[i].fd)) s.error = errno;
    if (!s.error && (fsync(g->log.fd) || fsync(s.fd))) s.error = errno;
    close(s.fd);
    if (!s.error && rename(part, path)) s.error = errno;
    if (s.error) unlink(part);
    else g->checkpoints++;
    spill_fault(g, s.error);
    free(h);
}

static void read_chunks(Stream *s, Chunks *c, U n) {
    for (U i = 0; i < n && !s->error; i++) {
        Chunk k;
        stream_read(s, &k, sizeof k);
        if (!s->error && !chunks_add(c, k)) s->error = ENOMEM;
    }
}

static int file_holds(int fd, U words) {
    struct stat st;
    return !fstat(fd, &st) && (U)st.st_size / sizeof(U) >= words;
}

/* Whether a checkpoint matches its checksum. */
static int is_whole(int fd) {
    struct stat st;
    U sum = 0, last = 1;
    if (fstat(fd, &st) || (U)st.st_size < sizeof(Header) + sizeof(U) || st.st_size % sizeof(U)) return 0;
    U words = (U)st.st_size / sizeof(U) - 1;
    return !sum_file(fd, 0, words, &sum) && !file_read(fd, &last, sizeof last, (off_t)(words * sizeof(U))) && sum == last;
}

static void read_runs(Search *g, Stream *s, U n) {
    g->run = calloc(n + 1, sizeof(Run));
    if (!g->run) s->error = ENOMEM;
    for (g->runs = 0; g->runs < n && !s->error; g->runs++) {
        U sum = 0, said[2] = {0};
        stream_read(s, said, sizeof said);
        g->run[g->runs].n = said[0];
        g->run[g->runs].sum = said[1];
        char path[1100];
        snprintf(path, sizeof path, "%s/run-%llu", g->o.checkpoint, (unsigned long long)g->runs);
        g->run[g->runs].fd = open(path, O_RDWR | O_CLOEXEC);
        if (g->run[g->runs].fd < 0) { s->error = errno == ENOENT ? EIO : errno; return; }
        if (sum_file(g->run[g->runs].fd, 0, said[0], &sum) || sum != said[1]) s->error = EIO;
    }
}

static void read_header(Search *g, const Header *h) {
    g->level = h->level; g->pending = h->pending; g->distinct = h->distinct; g->generated = h->generated;
    g->depth = h->depth; g->outside = h->outside; g->bad_state = h->bad_state; g->bad_step = h->bad_step;
    g->undecided = h->undecided; g->verified_chunks = h->verified;
    memcpy(g->fired, h->fired, sizeof g->fired);
    memcpy(g->cover, h->cover, sizeof g->cover);
    memcpy(g->found, h->found, sizeof g->found);
    g->cx[0].generated = h->round_generated;
    g->cx[0].expanded = h->expanded;
    memcpy(g->cx[0].fired, h->round_fired, sizeof h->round_fired);
}

static void read_probes(Search *g, Stream *s) {
    SavedProbes saved = {0};
    if (file_holds(s->fd, ((U)s->at + sizeof saved) / sizeof(U) + 1)) stream_read(s, &saved, sizeof saved);
    /* 0.5.0 marked every probe as met when it resumed a search of 0.4.0, so such a record of 0.5.0 shows nothing. */
    int is_guessed = saved.key != PROBES_KEY;
    for (int i = 0; i < N_PROBES; i++) is_guessed &= saved.met[i] == MET;
    if (saved.key == RESUMED_PROBES_KEY && !is_guessed) memcpy(g->met, saved.met, sizeof g->met);
    else memset(g->met, MAYBE_MET, sizeof g->met); /* another version saved the search */
}

enum { NOT_SAVED = -1, OTHER_MODEL = -2, DAMAGED = -3 };

/* Returns 0, one of the values above, or an errno. */
int resume(Search *g) {
    char path[1100];
    snprintf(path, sizeof path, "%s/checkpoint", g->o.checkpoint);
    Stream s = {.fd = open(path, O_RDONLY | O_CLOEXEC)};
    if (s.fd < 0) return errno == ENOENT ? NOT_SAVED : errno;
    Header *h = calloc(1, sizeof *h);
    if (!h) { close(s.fd); return ENOMEM; }
    if (is_whole(s.fd)) stream_read(&s, h, sizeof *h); /* otherwise the header stays zero */
    int same_model = h->model == RESUMED_KEY; /* see search/compiled.py */
    int wrong = h->magic != CHECKPOINT_MAGIC ? DAMAGED : !same_model ? OTHER_MODEL : s.error ? s.error : 0;
    if (!wrong && !file_holds(g->log.fd, h->log_end)) wrong = DAMAGED;
    if (!wrong && (sum_file(g->log.fd, 0, h->log_summed, &g->log_sum) || g->log_sum != h->log_sum)) wrong = DAMAGED;
    g->log_summed = h->log_summed;
    if (wrong) {
        close(s.fd);
        free(h);
        return wrong == EIO ? DAMAGED : wrong;
    }
    read_runs(g, &s, h->runs);
    read_chunks(&s, &g->now, h->now);
    read_chunks(&s, &g->next, h->next);
    while (!s.error && g->table.log2 < h->table_log2 && g->table.log2 < g->table.max_log2) g->table.log2++;
    table_set_limit(&g->table);
    if (h->entries > g->table.limit + (g->table.limit >> 3)) s.error = ENOMEM;
    for (U i = 0; i < h->entries && !s.error; i++) {
        U fp;
        stream_read(&s, &fp, sizeof fp);
        if (!s.error) g->table.count += (U)table_insert(&g->table, fp, 0);
    }
    if (g->runs && !s.error && !(g->old = calloc(table_slots(&g->table) / 8 + 1, 1))) s.error = ENOMEM;
    if (!s.error && ftruncate(g->log.fd, (off_t)(h->log_end * sizeof(U)))) s.error = errno;
    g->log.end = h->log_end;
    read_header(g, h);
    read_probes(g, &s);
    close(s.fd);
    free(h);
    return s.error == EIO ? DAMAGED : s.error;
}

#endif
#endif
