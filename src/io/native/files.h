// Performs single rows by system calls.
#ifndef FILES_H
#define FILES_H

#include "filler.h"
#include "job-files.h"
#include "row.h"

/** What one lane needs for its system calls. */
typedef struct {
  Marks *marks;
  double origin; // see ms_since
  char *buffer; size_t buffer_bytes; // aligned to a large page
  File *held; uint32_t held_count;   // a power of two; one more is for files that don't stay open
  JobFiles *job;                     // null without jobs. Otherwise the held files are borrowed from it
  File *current;                     // of the RANGE or WRITE row in progress
  /** The forms that the current row may find when it verifies; null: only its own. */
  const int64_t *forms; uint32_t form_count;
  uint64_t refuted; // a bit for each of them that the data doesn't have
  bool keeps_pages; // the buffer has asked for large pages, or must not
  bool is_on_fuse;  // some of its files are. A mounted bucket may ignore ftruncate
  bool needs_padding; // a direct write of less than a page was refused there
  bool is_in_ring;
  bool at_once;     // the ring's thread makes the calls: opening or closing a file fails with -EAGAIN if it would have to wait
  bool expects_new; // whether the last file that was put was new
  bool was_missing; // whether the last file that a prepare looked for wasn't there
  double apart;     // time that the current row has spent on contents, ms
  Filler *filler;   // null if the lane makes all contents itself
  Piece upcoming;   // what the row after this one will probably write first
} Files;

/** What offsets of direct I/O must be multiples of; 0 if it isn't supported, -1 if the system doesn't say. */
int known_unit(int fd);
/** The open file of a RANGE or WRITE row; null if it isn't open. */
File *held_file(Files *io, const Row *r);
/** The same, but it also borrows a file that the lane's job has open. It never waits for the storage. */
File *find_file(Files *io, const Row *r);
/** What a row would write first. It has no pages if the row writes nothing, or if that depends on a file that isn't open. */
Piece first_piece(Files *io, Row *r);
/** Gives the buffer its memory for direct blocks of this size. Otherwise the first row waits for that. */
void touch_buffer(Files *io, uint64_t block);
/** Does what isn't part of a row's latency, such as making contents. Returns 0, 1 if that took time, KEPT, or a failure. */
int64_t make_ready(Files *io, Row *r, const char *name);
/** Performs a row that is ready, and blocks the thread meanwhile. */
double perform(Files *io, Row *r, const char *name);

/** The first system call of a RANGE or WRITE row, for a ring. */
typedef struct { int fd; char *data; uint64_t length; } Transfer;
/** Opens the file of a row that is ready. Returns 0 or the failure. */
int64_t begin_block(Files *io, Row *r, const char *name, Transfer *first);
/** Whether `end_block` would have to wait for the storage. */
static inline bool has_more_to_do(const Row *r, int64_t got) {
  return got < r->length || r->flags & SYNC || (r->flags & SYNC_END && r->owner == 0);
}
/** Ends the row after its first call has transferred `got` bytes, or has failed. */
double end_block(Files *io, Row *r, int64_t got);

/** Closes the files that the lane and its job hold, unless another lane still uses them. Returns 0 or the first failure. */
int64_t close_held(Files *io);

#endif
