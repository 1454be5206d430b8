// A part of lanes.c. The linker replaces some functions by those below: transfers are cut short, fail for a moment, or block.
#ifndef FAULTS_H
#define FAULTS_H

#include "groups.h"
#include <stdarg.h>
#include <sys/syscall.h>

enum { HANGS_AT = 12345, SLOW_AT = 15 * BUFFER, SLOW_MS = 20 };

static int silent_pipe[2];
static _Atomic uint32_t transfers;
static _Atomic bool hangs;

ssize_t __real_pread(int fd, void *into, size_t length, off_t offset);
ssize_t __real_pwrite(int fd, const void *from, size_t length, off_t offset);
double __real_end_block(Files *io, Request *r, int64_t got);
long __real_syscall(long number, ...);
int __real_start_thread(void *(*run)(void *), void *argument);

static _Atomic bool refuses_threads;

int __wrap_start_thread(void *(*run)(void *), void *argument) {
  return atomic_load(&refuses_threads) ? EAGAIN : __real_start_thread(run, argument);
}

static bool refuses_ring;
/** The next system call with the number `gate` blocks until `gate` changes from SHUT. */
enum { NO_GATE = -1, SHUT = -2, OPENAT2 = 437 };
static _Atomic long gate = NO_GATE;
static _Atomic uint32_t cached_opens;
/** If it isn't 0, the system names no alignment, and refuses blocks that aren't multiples of this. */
static _Atomic long hidden_sector;

ssize_t __wrap_pread(int fd, void *into, size_t length, off_t offset);
ssize_t __wrap_pwrite(int fd, const void *from, size_t length, off_t offset);

/** Most containers don't permit io_uring. Reads more arguments than some calls have. */
__attribute__((no_sanitize_address)) long __wrap_syscall(long number, ...) {
  long a[6];
  va_list rest;
  va_start(rest, number);
  for (int i = 0; i < 6; i++) a[i] = va_arg(rest, long);
  va_end(rest);
  long expected = number;
  if (atomic_compare_exchange_strong(&gate, &expected, SHUT)) while (atomic_load(&gate) == SHUT) usleep(1000);
  long sector = atomic_load(&hidden_sector);
  if (sector && number == SYS_statx && a[3] == 0x2000) return errno = EINVAL, -1;
  if (sector && (number == SYS_pread64 || number == SYS_pwrite64)) {
    errno = EINVAL;
    return (a[2] | a[3]) % sector ? -1 : a[2];
  }
  // The kernel has every other name in its cache, and none while a test waits for an open.
  if (number == OPENAT2) {
    errno = EAGAIN;
    return atomic_load(&gate) == SYS_openat || atomic_fetch_add(&cached_opens, 1) % 2 ? -1 : openat(a[0], (char *)a[1], *(int64_t *)a[2]);
  }
  if (number == SYS_pread64) return __wrap_pread(a[0], (void *)a[1], a[2], a[3]);
  if (number == SYS_pwrite64) return __wrap_pwrite(a[0], (void *)a[1], a[2], a[3]);
  // The thread sanitizer must see these, or it takes a file for an earlier one with the same number.
  if (number == SYS_openat) return openat(a[0], (char *)a[1], a[2], a[3]);
  if (number == SYS_close) return close(a[0]);
  if (number != SYS_io_uring_setup || !refuses_ring) return __real_syscall(number, a[0], a[1], a[2], a[3], a[4], a[5]);
  errno = EPERM;
  return -1;
}

/** How much of a transfer happens; if 0, it fails with `errno`. Direct I/O needs whole pages. */
static size_t part_of(size_t length) {
  uint32_t n = atomic_fetch_add(&transfers, 1);
  errno = n % 2 ? EINTR : EAGAIN;
  if (n % 7 == 3) return 0;
  size_t half = length / 2 / PAGE * PAGE;
  return n % 3 == 1 && half > 0 ? half : length;
}

ssize_t __wrap_pread(int fd, void *into, size_t length, off_t offset) {
  if (offset == HANGS_AT) {
    atomic_store(&hangs, true);
    return read(silent_pipe[0], into, 1);
  }
  size_t part = part_of(length);
  if (offset <= SLOW_AT && SLOW_AT < offset + (off_t)part) usleep(SLOW_MS * 1000);
  return part > 0 ? __real_pread(fd, into, part, offset) : -1;
}

ssize_t __wrap_pwrite(int fd, const void *from, size_t length, off_t offset) {
  size_t part = part_of(length);
  return part > 0 ? __real_pwrite(fd, from, part, offset) : -1;
}

/** Gets what the first call has transferred, also through io_uring. */
double __wrap_end_block(Files *io, Request *r, int64_t got) {
  if (atomic_load(&hidden_sector)) return __real_end_block(io, r, got);
  size_t part = got > 0 ? part_of(got) : 0;
  return __real_end_block(io, r, got <= 0 ? got : part > 0 ? (int64_t)part : -errno);
}

#endif
