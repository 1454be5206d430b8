#define _GNU_SOURCE
#include "file-calls.h"
#include "progress.h"
#include "system.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { MODE = 0666 };

int open_in(int folder, const char *name, int flags) { return call(SYS_openat, folder, (long)name, flags | OPENS_SAFELY, MODE, 0); }

void note_opening(Files *io, double from) {
  Marks *m = io->marks;
  if (from >= m->measured_from) SET(m->opening_ms, GET_NOW(m->opening_ms) + ms_since(io->origin) - from);
}

int64_t close_file(int fd) {
  int64_t failed = call_once(SYS_close, fd, 0, 0, 0, 0);
  return failed == -EINTR ? 0 : failed;
}

int64_t call_on(Files *io, bool is_long, long number, long a, long b, long c, long d) {
  if (RARELY(is_long)) begin_long_call(io->marks, io->origin);
  int64_t result = call(number, a, b, c, d, 0);
  if (RARELY(is_long)) end_long_call(io->marks, io->origin);
  return result;
}

int64_t finish_file(Files *io, bool is_long, int fd) {
  if (is_long) begin_long_call(io->marks, io->origin);
  int64_t failed = close_file(fd);
  if (is_long) end_long_call(io->marks, io->origin);
  return failed;
}

int64_t look(int fd, const char *name, unsigned mask, struct statx *into) {
  return call(SYS_statx, fd, (long)(name ? name : ""), name ? AT_SYMLINK_NOFOLLOW : AT_EMPTY_PATH, mask, (long)into);
}

__attribute__((noinline)) int64_t device_size(const struct statx *s) {
  char place[64], text[32] = "";
  snprintf(place, sizeof place, "/sys/dev/block/%u:%u/size", s->stx_rdev_major, s->stx_rdev_minor);
  int fd = open(place, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return LAST_ERROR;
  int64_t sectors = 0, got = read(fd, text, sizeof text - 1);
  close(fd);
  for (char *c = text; got > 0 && *c >= '0' && *c <= '9'; c++) sectors = sectors * 10 + *c - '0';
  return sectors * SECTOR;
}

int64_t size_in(const struct statx *s) { return s->stx_size == 0 && S_ISBLK(s->stx_mode) ? device_size(s) : (int64_t)s->stx_size; }

int64_t size_of(int fd) {
  struct statx s;
  int64_t failed = look(fd, 0, STATX_TYPE | STATX_SIZE, &s);
  return failed ? failed : size_in(&s);
}

#ifndef STATX_DIOALIGN // Linux 6.1
#define STATX_DIOALIGN 0x2000U
#endif

int known_unit(int fd) {
  struct statx s;
  uint32_t unit;
  memset(&s, 0, sizeof s);
  // The client knows the alignment. Without DONT_SYNC, a network file system may still ask its server for the other attributes.
  int64_t failed = call(SYS_statx, fd, (long)"", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_DIOALIGN, (long)&s);
  if (failed || !(s.stx_mask & STATX_DIOALIGN)) return -1;
  memcpy(&unit, (const char *)&s + 156, sizeof unit); // stx_dio_offset_align
  return unit;
}

int64_t writable_size(int fd) {
  struct statx s;
  int64_t failed = look(fd, 0, STATX_TYPE | STATX_NLINK | STATX_SIZE, &s);
  return failed ? failed : !S_ISREG(s.stx_mode) ? NOT_A_FILE : s.stx_nlink > 1 ? OTHER_LINKS : (int64_t)s.stx_size;
}
