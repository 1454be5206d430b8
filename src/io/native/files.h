// Performs single requests by system calls.
#ifndef FILES_H
#define FILES_H

#include "held-files.h"

/** What a request would write first. It has no pages if the request writes nothing, or if that depends on a file that isn't open. */
Piece first_piece(Files *io, Request *r);
/** Gives the buffer its memory for direct blocks of this size. Otherwise the first request waits for that. */
void touch_buffer(Files *io, uint64_t block);
/** Does what isn't part of a request's latency, such as making contents. Returns 0, 1 if that took time, KEPT, or a failure. */
int64_t make_ready(Files *io, Request *r, const char *name);
/** Performs a request that is ready, and blocks the thread meanwhile. */
double perform(Files *io, Request *r, const char *name);

/** The first system call of a RANGE or WRITE request, for a ring. */
typedef struct { int fd; char *data; uint64_t length; } Transfer;
/** Opens the file of a request that is ready. Returns 0 or the failure. */
int64_t begin_block(Files *io, Request *r, const char *name, Transfer *first);
/** Whether `end_block` would have to wait for the storage. */
static inline bool has_more_to_do(const Request *r, int64_t got) {
  return got < r->length || r->flags & SYNC || (r->flags & SYNC_END && r->owner == 0);
}
/** Ends the request after its first call has transferred `got` bytes, or has failed. */
double end_block(Files *io, Request *r, int64_t got);

#endif
