#define _GNU_SOURCE
#include "calls.h"
#include "contents.h"
#include "progress.h"
#include "system.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { LIST_BYTES = 32768, MODE = 0755 };

/** A link can't lead anywhere else, whatever the program's own did. */
static const char LINK_TARGET[] = "-";

Handles *new_handles(uint32_t count) {
  Handles *handles = calloc(1, sizeof *handles + count * sizeof *handles->above);
  if (!handles) return 0;
  handles->owners = 1;
  handles->count = count;
  return handles;
}

Handles *share_handles(Handles *handles) {
  if (handles) atomic_fetch_add(&handles->owners, 1);
  return handles;
}

void leave_handles(Handles *handles) {
  if (!handles || atomic_fetch_sub(&handles->owners, 1) != 1) return;
  for (uint32_t at = 0; at < handles->count; at++) {
    if (handles->above[at] > 0) close_file(handles->above[at] - 1);
  }
  free(handles);
}

/** What one system call transfers of the bytes that are left. */
static uint64_t piece_of(const Files *io, uint64_t left) {
  uint64_t room = io->buffer_bytes - PAGE;
  return left < room ? left : room;
}

/** The contents begin at `offset` % PAGE in the buffer. */
static void fill_piece(Files *io, const Request *r, uint64_t offset, uint64_t length) {
  Contents contents = contents_of(r, r->form);
  fill_pages(io->buffer, contents, offset / PAGE, (offset % PAGE + length + PAGE - 1) / PAGE);
}

int64_t ready_call(Files *io, const Request *r) {
  if (r->entry != CALL_WRITE) return 0;
  fill_piece(io, r, r->offset, piece_of(io, r->length));
  return 1;
}

/** Only a transfer that is larger than the buffer, or a write that the system cuts short, takes more than one call. */
static int64_t transfer(Files *io, const Request *r, int fd) {
  bool writes = r->entry == CALL_WRITE;
  uint64_t done = 0, length = r->length;
  do {
    uint64_t offset = (uint64_t)r->offset + done, piece = piece_of(io, length - done);
    if (done > 0) {
      note_bytes(io->marks, io->origin, done);
      if (GET_NOW(io->marks->stop)) return CANCELLED;
      if (writes) fill_piece(io, r, offset, piece);
    }
    int64_t moved = call_on(io, piece > CHUNK, writes ? SYS_pwrite64 : SYS_pread64, fd, (long)(io->buffer + offset % PAGE), piece, offset);
    if (moved < 0) return moved;
    done += moved;
    if (moved == 0 || (!writes && (uint64_t)moved < piece)) break;
  } while (done < length);
  return done;
}

static int flags_of(int how) {
  int flags = !(how & HOW_WRITE) ? O_RDONLY : how & HOW_READ ? O_RDWR : O_WRONLY;
  if (how & HOW_CREATE) flags |= O_CREAT;
  if (how & HOW_NEW) flags |= O_EXCL;
  if (how & HOW_TRUNCATE) flags |= O_TRUNC;
  if (how & HOW_DIRECT) flags |= O_DIRECT;
  if (how & HOW_SYNC) flags |= how & HOW_DATA ? O_DSYNC : O_SYNC;
  if (how & HOW_FOLDER) flags |= O_DIRECTORY;
  if (how & HOW_PATH_ONLY) flags |= O_PATH;
  if (how & HOW_UNNAMED) flags |= O_TMPFILE;
  return flags;
}

static int64_t sync_file(Files *io, const Request *r, int fd, int how) {
  if (!(how & HOW_RANGE)) return call_on(io, true, how & HOW_DATA ? SYS_fdatasync : SYS_fsync, fd, 0, 0, 0);
  int waits = how & HOW_WAIT ? SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WAIT_AFTER : 0;
  return call_on(io, true, SYS_sync_file_range, fd, r->offset, r->length, SYNC_FILE_RANGE_WRITE | waits);
}

/** Programs go on if a file system can't reserve space, and so does this. The file still gets its size. */
static int64_t allocate(Files *io, const Request *r, int fd, int how) {
  int64_t failed = call_on(io, true, SYS_fallocate, fd, how & HOW_KEEP_SIZE ? FALLOC_FL_KEEP_SIZE : 0, r->offset, r->length);
  if (failed != -EOPNOTSUPP) return failed;
  int64_t end = r->offset + r->length;
  return how & HOW_KEEP_SIZE || size_of(fd) >= end ? 0 : call(SYS_ftruncate, fd, end, 0, 0, 0);
}

/** All lanes are one process, so their locks never wait for each other. A lock of flock(2) may need more than the file was opened for. */
static int64_t lock(const Request *r, int fd, int how) {
  struct flock range = {.l_type = how & HOW_WRITE ? F_WRLCK : how & HOW_READ ? F_RDLCK : F_UNLCK, .l_start = r->offset, .l_len = r->length};
  int64_t failed = call(SYS_fcntl, fd, F_SETLK, (long)&range, 0, 0);
  return failed == -EBADF && fd >= 0 ? 0 : failed;
}

/** A folder that was removed while it is open has no names, as for readdir(3). */
static int64_t count_names(Files *io, int fd) {
  int64_t bytes = call(SYS_getdents64, fd, (long)io->buffer, LIST_BYTES, 0, 0), names = 0;
  for (int64_t at = 0; at < bytes; at += ((struct dirent64 *)(io->buffer + at))->d_reclen) names++;
  return bytes < 0 && bytes != -ENOENT ? bytes : names;
}

static int64_t truncate_by_name(Files *io, const Request *r, const char *name) {
  int fd = open_in(r->folder, name, O_WRONLY);
  if (fd < 0) return fd;
  int64_t failed = call_on(io, true, SYS_ftruncate, fd, r->length, 0, 0), closed = close_file(fd);
  return failed ? failed : closed;
}

/** Many file systems have no owners or modes, and programs go on then. */
static int64_t unless_unsupported(int64_t failed) { return failed == -ENOSYS || failed == -EOPNOTSUPP || failed == -EPERM ? 0 : failed; }

static int64_t by_handle(Files *io, const Request *r, const char *name, int how) {
  if (!io->handles || (uint32_t)r->part >= io->handles->count) return -EBADF;
  _Atomic int *place = &io->handles->above[r->part];
  int fd = *place - 1;
  struct statx s;

  switch ((enum Call)r->entry) {
    case CALL_OPEN:
      fd = open_in(r->folder, name, flags_of(how));
      *place = fd < 0 ? 0 : fd + 1;
      return fd < 0 ? fd : 0;
    case CALL_CLOSE:
      *place = 0;
      return finish_file(io, true, fd);
    case CALL_READ:
    case CALL_WRITE: return transfer(io, r, fd);
    case CALL_SYNC: return sync_file(io, r, fd, how);
    case CALL_TRUNCATE: return call_on(io, true, SYS_ftruncate, fd, r->length, 0, 0);
    case CALL_ALLOCATE: return allocate(io, r, fd, how);
    case CALL_LOCK: return lock(r, fd, how);
    case CALL_STAT: return look(fd, 0, STATX_BASIC_STATS, &s);
    case CALL_LIST: return count_names(io, fd);
    case CALL_CHMOD: return unless_unsupported(call(SYS_fchmod, fd, MODE, 0, 0, 0));
    case CALL_CHOWN: return unless_unsupported(call(SYS_fchown, fd, geteuid(), -1, 0, 0));
    case CALL_TOUCH: return unless_unsupported(call(SYS_utimensat, fd, 0, 0, 0, 0));
    default: return -EINVAL;
  }
}

static int64_t by_name(Files *io, const Request *r, const char *name, int how) {
  int root = r->folder;
  long path = (long)name, other = (long)(name + strlen(name) + 1);
  struct statx s;

  switch ((enum Call)r->entry) {
    case CALL_STAT: {
      int64_t failed = look(root, name, STATX_BASIC_STATS, &s);
      return how & HOW_MAY_FAIL && (failed == -ENOENT || failed == -ENOTDIR || failed == -ELOOP) ? 0 : failed;
    }
    case CALL_TRUNCATE: return truncate_by_name(io, r, name);
    case CALL_MKDIR: return call(SYS_mkdirat, root, path, MODE, 0, 0);
    case CALL_RMDIR: return call(SYS_unlinkat, root, path, AT_REMOVEDIR, 0, 0);
    case CALL_DELETE: return call_on(io, true, SYS_unlinkat, root, path, 0, 0);
    case CALL_RENAME: return call(SYS_renameat2, root, path, root, other, 0);
    case CALL_LINK: return call(SYS_linkat, root, path, root, other, 0);
    case CALL_SYMLINK: return call(SYS_symlinkat, (long)LINK_TARGET, root, path, 0, 0);
    case CALL_CHMOD: return unless_unsupported(call(SYS_fchmodat, root, path, MODE, 0, 0));
    case CALL_CHOWN: return unless_unsupported(call(SYS_fchownat, root, path, geteuid(), -1, AT_SYMLINK_NOFOLLOW));
    case CALL_TOUCH: return unless_unsupported(call(SYS_utimensat, root, path, 0, AT_SYMLINK_NOFOLLOW, 0));
    default: return -EINVAL;
  }
}

__attribute__((noinline)) int64_t perform_call(Files *io, const Request *r, const char *name) {
  return r->part < 0 ? by_name(io, r, name, r->number) : by_handle(io, r, name, r->number);
}
