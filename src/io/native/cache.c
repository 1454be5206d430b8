// Drops the cached pages of files, so that the next reads come from the storage. Only pages that are written can be dropped, and writing may
// take minutes, so a thread of its own does it.
#define _GNU_SOURCE
#include "cache.h"
#include "system.h"
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/** Lists that aren't finished. */
static _Atomic uint32_t lists;

/** `list`: paths, each with a zero at its end, and another zero. Files that can't be opened are left out: reading them fails too. */
static void *drop(void *list) {
  // The first turn only begins to write, so that the second one finds most files written.
  for (int waits = 0; waits < 2; waits++) {
    for (const char *path = list; *path; path += strlen(path) + 1) {
      int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
      if (fd < 0) continue;
      // sync_file_range would be cheaper, but does nothing on an overlay.
      if (waits) fdatasync(fd);
      posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
      close(fd);
    }
  }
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
