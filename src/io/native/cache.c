// Drops the cached pages of files, so that the next reads come from the storage. Only pages that are written can be dropped, and writing may
// take minutes, so a thread of its own does it.
#define _GNU_SOURCE
#include "cache.h"
#include "system.h"
#include <fcntl.h>
#include <linux/stat.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/** Lists that aren't finished. */
static _Atomic uint32_t lists;

/** Files that are written at the same time. Each holds a descriptor. */
enum { TOGETHER = 32 };

static void finish_dropping(const int *fds, int count) {
  for (int i = 0; i < count; i++) {
    // sync_file_range would be cheaper, but does nothing on an overlay.
    fdatasync(fds[i]);
    posix_fadvise(fds[i], 0, 0, POSIX_FADV_DONTNEED);
    close(fds[i]);
  }
}

/** The size that this host knows is enough: it has no pages beyond that. */
static bool is_empty(const char *path) {
  struct statx s;
  int64_t failed = call(SYS_statx, AT_FDCWD, (long)path, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, STATX_TYPE | STATX_SIZE, (long)&s);
  return !failed && s.stx_mask & STATX_SIZE && S_ISREG(s.stx_mode) && s.stx_size == 0;
}

/** `list`: paths, each with a zero at its end, and another zero. Files that can't be opened are left out: reading them fails too. */
static void *drop(void *list) {
  enum { FLAGS = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC };
  int fds[TOGETHER], count = 0;
  for (const char *path = list; *path; path += strlen(path) + 1) {
    if (is_empty(path)) continue;

    int fd = count < TOGETHER ? open(path, FLAGS) : -1;
    // An open may also have failed because the files before it hold the last descriptors.
    if (fd < 0 && count > 0) {
      finish_dropping(fds, count);
      count = 0;
      fd = open(path, FLAGS);
    }
    if (fd < 0) continue;

    // This begins to write the file, so that its sync has less to wait for.
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    fds[count++] = fd;
  }
  finish_dropping(fds, count);
  free(list);
  atomic_fetch_sub(&lists, 1);
  return 0;
}

bool drop_cached(const char *paths, size_t length) {
  char *list = calloc(length + 1, 1);
  if (!list) return false;
  memcpy(list, paths, length);
  atomic_fetch_add(&lists, 1);
  if (start_thread(drop, list) == 0) return true;
  atomic_fetch_sub(&lists, 1);
  free(list);
  return false;
}

uint32_t lists_to_drop(void) { return atomic_load(&lists); }
