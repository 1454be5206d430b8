// What one lane needs for its system calls, and the simple calls that several kinds of requests make. All return -errno if they fail.
#ifndef FILE_CALLS_H
#define FILE_CALLS_H

#include "filler.h"
#include "job-files.h"
#include "request.h"

/** OPENS_SAFELY never follows links, and never blocks on a pipe that somebody put there. */
#define OPENS_SAFELY (O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
#define LAST_ERROR (-(int64_t)errno)
#define DIRECT_FLAG(request) ((request)->flags & DIRECT ? O_DIRECT : 0)

enum { SECTOR = 512 };

struct statx;
struct Handles;

/** What one lane needs for its system calls. */
typedef struct {
  Marks *marks;
  double origin; // see ms_since
  char *buffer; size_t buffer_bytes; // aligned to a large page, if it may get one
  File *held; uint32_t held_count;   // a power of two; one more is for files that don't stay open
  JobFiles *job;                     // null without jobs. Otherwise the held files are borrowed from it
  struct Handles *handles;           // null unless the lane plays a captured log
  File *current;                     // of the RANGE or WRITE request in progress
  /** The forms that the current request may find when it verifies; null: only its own. */
  const int64_t *forms; uint32_t form_count;
  uint64_t refuted; // a bit for each of them that the data doesn't have
  bool keeps_pages; // the buffer has asked for large pages, or must not
  bool is_on_fuse;  // some of its files are. A mounted bucket may ignore ftruncate
  bool needs_padding; // a direct write of less than a page was refused there
  bool is_in_ring;
  bool at_once;     // the ring's thread makes the calls: opening or closing a file fails with -EAGAIN if it would have to wait
  bool expects_new; // whether the last file that was put was new
  bool was_missing; // whether the last file that a prepare looked for wasn't there
  double apart;     // time that the current request has spent on contents, ms
  Filler *filler;   // null if the lane makes all contents itself
  Piece upcoming;   // what the request after this one will probably write first
} Files;

int open_in(int folder, const char *name, int flags);
/** Counts the time since `from` as spent on opening a file, unless that was in the warm-up. */
void note_opening(Files *io, double from);
/** The file is closed even if a signal interrupted this. */
int64_t close_file(int fd);
/** A system call. `is_long`: it works on so much data that it may take minutes. */
int64_t call_on(Files *io, bool is_long, long number, long a, long b, long c, long d);
/** Closes a file. Network file systems send the data only then, and report write errors only then. */
int64_t finish_file(Files *io, bool is_long, int fd);
/** `name` null: the open file `fd` itself. */
int64_t look(int fd, const char *name, unsigned mask, struct statx *into);
/** Block devices have a size too, but statx reports 0 for them. */
int64_t device_size(const struct statx *s);
int64_t size_in(const struct statx *s);
int64_t size_of(int fd);
/** The size of a file that may be written. Refuses files with several hard links, and anything that isn't a file, such as a disk. */
int64_t writable_size(int fd);
/** What offsets of direct I/O must be multiples of; 0 if it isn't supported, -1 if the system doesn't say. */
int known_unit(int fd);

#endif
