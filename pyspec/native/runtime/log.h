/* The append-only log of states: every distinct state with the position of its parent, in breadth-first order.
 *
 * A record is one header word (parent position << 16 | number of words) and the packed state. Positions count words. The
 * frontier is a part of the log, so the search itself holds only the table and a few buffers. The first few megabytes live
 * in memory; past them the log is a file in a temporary folder, unlinked as soon as it is open. */
#ifndef PYSPEC_LOG_H
#define PYSPEC_LOG_H

#define LOG_MEMORY ((U)1 << 18) /* words kept in memory */
#define NO_PARENT (((U)1 << 48) - 1)

typedef struct { U at, n; } Chunk;
typedef struct { Chunk *item; U n, room; } Chunks;

typedef struct {
    U *memory;
    U end; /* words, reserved atomically */
    int fd;
    int all_in_file; /* with checkpoints: the file holds everything and has a name */
    char path[1024];
} Log;

/* common/log.c */
int chunks_add(Chunks *c, Chunk k);
int log_open(Log *l, const char *folder, int keep);
int file_write(int fd, const void *from, size_t bytes, off_t at);
int file_read(int fd, void *to, size_t bytes, off_t at);
U sum_words(U sum, const U *p, U n);
int sum_file(int fd, U from, U to, U *sum);
int log_read(const Log *l, U *to, U at, U n);

#endif
