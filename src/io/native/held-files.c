#define _GNU_SOURCE
#include "held-files.h"
#include "progress.h"
#include "system.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>

static int64_t check_device(int fd) {
  struct statx s;
  int64_t failed = look(fd, 0, STATX_TYPE, &s);
  return failed ? failed : S_ISBLK(s.stx_mode) ? 0 : NOT_A_FILE;
}

int64_t release_file(Files *io, File *f) {
  if (f->shared) give_file_back(io->job, f, true);
  if (f->fd < 0) return 0;
  if (f->needs_sync && io->at_once) return -EAGAIN;
  int64_t failed = f->needs_sync ? call_on(io, true, SYS_fdatasync, f->fd, 0, 0, 0) : 0;
  int64_t closed = finish_file(io, f->is_written, f->fd);
  f->fd = -1;
  return failed ? failed : closed;
}

int64_t close_held(Files *io) {
  int64_t first = 0;
  for (uint32_t i = 0; i <= io->held_count; i++) {
    if (io->held[i].fd < 0) continue;
    int64_t failed = release_file(io, &io->held[i]);
    if (!first) first = failed;
    note_progress(io->marks, io->origin);
  }

  File f;
  for (Int from = 0; io->job && !io->at_once && borrow_any_file(io->job, &from, &f);) {
    int64_t failed = release_file(io, &f);
    if (!first) first = failed;
    note_progress(io->marks, io->origin);
  }
  return first;
}

bool return_borrowed(Files *io) {
  bool holds_none = true;
  for (uint32_t i = 0; i <= io->held_count; i++) {
    File *f = &io->held[i];
    if (f->shared) give_file_back(io->job, f, false);
    if (f->fd >= 0) holds_none = false;
  }
  return holds_none;
}

/** Files of different owners begin at different places, so that a few of each don't replace one another. */
static File *place_of(Files *io, const Request *r) {
  return &io->held[RARELY(r->owner == 0) ? io->held_count : ((int64_t)r->number + (uint32_t)r->owner * 0x9e3779b1) & (io->held_count - 1)];
}

File *held_file(Files *io, const Request *r) {
  File *f = place_of(io, r);
  return MOSTLY(f->fd >= 0 && f->owner == r->owner && f->number == r->number) ? f : 0;
}

/** Null also if the lane must first close its last file. */
__attribute__((noinline)) static File *borrow_instead(Files *io, File *f, const Request *r) {
  if (f->shared) give_file_back(io->job, f, false);
  return f->fd < 0 && borrow_file(io->job, r, f) ? f : 0;
}

File *find_file(Files *io, const Request *r) {
  File *f = held_file(io, r);
  return MOSTLY(f || !io->job) ? f : borrow_instead(io, place_of(io, r), r);
}

static int64_t open_file(Files *io, File *f, const Request *r, const char *name) {
  int flags = (r->kind == WRITE ? O_WRONLY : O_RDONLY) | DIRECT_FLAG(r);
  int fd = io->at_once ? open_at_once(r->folder, name, flags | OPENS_SAFELY) : open_in(r->folder, name, flags);
  if (fd < 0) return fd;
  bool needs_size = r->size < 0 || (io->job && r->flags & VERIFY);
  int64_t size = r->flags & DEVICE ? check_device(fd) : r->kind == WRITE ? writable_size(fd) : needs_size ? size_of(fd) : 0;
  if (size < 0) return close_file(fd), size;
  *f = (File){.fd = fd, .owner = r->owner, .number = r->number, .size = size, .name = r->name, .place = r->place};
  f->is_written = r->kind == WRITE && !(r->flags & SYNC);
  if (r->flags & AT_RANDOM) posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
  if (r->flags & IN_ORDER) posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
  if (!(r->flags & DIRECT)) return 0;
  int unit = known_unit(fd);
  f->unit = unit > 0 ? unit : PAGE;
  f->unit_is = unit < 0 ? IS_UNTRIED : IS_KNOWN;
  // With O_NONBLOCK, io_uring refuses requests for devices that may wait, such as dm-crypt. No pipe can be opened for direct I/O.
  if (io->is_in_ring) call_once(SYS_fcntl, fd, F_SETFL, O_DIRECT, 0, 0);
  return 0;
}

static int64_t open_for_job(Files *io, File *f, const Request *r, const char *name) {
  int64_t failed = 0;
  lock_word(&io->job->opening);
  if (!borrow_file(io->job, r, f)) {
    failed = open_file(io, f, r, name);
    if (!failed) share_file(io->job, f);
  }
  unlock_word(&io->job->opening);
  return failed;
}

__attribute__((noinline)) static int64_t replace_file(Files *io, File *f, const Request *r, const char *name) {
  if (f->shared) give_file_back(io->job, f, false);
  int64_t failed = release_file(io, f);
  if (failed) return failed;

  double from = ms_since(io->origin);
  failed = !io->job || r->owner == 0 ? open_file(io, f, r, name) : open_for_job(io, f, r, name);
  note_opening(io, from);
  return failed;
}

int64_t hold_file(Files *io, const Request *r, const char *name) {
  io->current = place_of(io, r);
  return MOSTLY(held_file(io, r)) ? 0 : replace_file(io, io->current, r, name);
}

__attribute__((noinline)) int64_t drop_before_pass(Files *io, const Request *r, const char *name, Int stretch) {
  bool is_open = held_file(io, r);
  int64_t failed = hold_file(io, r, name);
  if (failed) return failed;

  const File *f = io->current;
  Int blocks = r->length > 0 ? (r->size < 0 ? f->size : r->size) / r->length : 0;
  bool is_part = stretch > 0 && stretch < blocks;
  Int pass = is_part ? stretch : blocks > 0 ? blocks : 1;
  if (count_block(f) % pass != 0) return !is_open;

  // Other jobs may be reading the rest of the file. Like fio, this begins to write dirty pages, and doesn't wait for them.
  bool is_range = is_part && r->flags & IN_ORDER;
  call_on(io, true, SYS_fadvise64, f->fd, is_range ? r->offset : 0, is_range ? pass * r->length : 0, POSIX_FADV_DONTNEED);
  return 1;
}
