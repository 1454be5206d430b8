// Performs single rows by system calls. Most are made by number: glibc 2.28 lacks some wrappers, and others prepare for the end of
// the thread each time.
#define _GNU_SOURCE
#include "lanes.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/stat.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/** Never follow links, and never block on a pipe that somebody put there. */
enum { SAFE = O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, MODE = 0666, SECTOR = 512 };

#define LAST_ERROR (-(int64_t)errno)

/** Returns -errno if it fails. Tests replace `syscall`. */
static inline int64_t call_once(long number, long a, long b, long c, long d, long e) {
#if defined(__x86_64__) && !defined(TESTS)
  register long fourth __asm__("r10") = d, fifth __asm__("r8") = e;
  __asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c), "r"(fourth), "r"(fifth) : "rcx", "r11", "memory");
  return number;
#else
  int64_t result = syscall(number, a, b, c, d, e);
  return result < 0 ? LAST_ERROR : result;
#endif
}

/** Repeats a call that was only interrupted. */
static inline int64_t call(long number, long a, long b, long c, long d, long e) {
  for (int tries = 0;;) {
    int64_t result = call_once(number, a, b, c, d, e);
    if (result != -EINTR && (result != -EAGAIN || ++tries > PATIENCE)) return result;
  }
}

static int open_in(int folder, const char *name, int flags) { return call(SYS_openat, folder, (long)name, flags | SAFE, MODE, 0); }

/** The file is closed even if a signal interrupted this. */
static int64_t close_file(int fd) {
  int64_t failed = call_once(SYS_close, fd, 0, 0, 0, 0);
  return failed == -EINTR ? 0 : failed;
}

static uint64_t up(uint64_t bytes, uint64_t unit) { return (bytes + unit - 1) / unit * unit; }

static bool is_stopped(const Queue *q) { return atomic_load_explicit(&q->marks->stop, memory_order_relaxed) != 0; }

/** `name` null: the open file `fd` itself. */
static int64_t look(int fd, const char *name, unsigned mask, struct statx *into) {
  return call(SYS_statx, fd, (long)(name ? name : ""), name ? AT_SYMLINK_NOFOLLOW : AT_EMPTY_PATH, mask, (long)into);
}

/** Block devices have a size too, but statx reports 0 for them. */
__attribute__((noinline)) static int64_t device_size(const struct statx *s) {
  char place[64], text[32] = "";
  snprintf(place, sizeof place, "/sys/dev/block/%u:%u/size", s->stx_rdev_major, s->stx_rdev_minor);
  int fd = open(place, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return LAST_ERROR;
  int64_t sectors = 0, got = read(fd, text, sizeof text - 1);
  close(fd);
  for (char *c = text; got > 0 && *c >= '0' && *c <= '9'; c++) sectors = sectors * 10 + *c - '0';
  return sectors * SECTOR;
}

static int64_t size_of(int fd, const char *name) {
  struct statx s;
  int64_t failed = look(fd, name, STATX_TYPE | STATX_SIZE, &s);
  return failed ? failed : s.stx_size == 0 && S_ISBLK(s.stx_mode) ? device_size(&s) : (int64_t)s.stx_size;
}

#ifndef STATX_DIOALIGN // Linux 6.1
#define STATX_DIOALIGN 0x2000U
#endif

int known_unit(int fd) {
  struct statx s;
  uint32_t unit;
  memset(&s, 0, sizeof s);
  if (look(fd, 0, STATX_DIOALIGN, &s) || !(s.stx_mask & STATX_DIOALIGN)) return -1;
  memcpy(&unit, (const char *)&s + 156, sizeof unit); // stx_dio_offset_align
  return unit;
}

static int unit_of(int fd) {
  int unit = known_unit(fd);
  return unit > 0 ? unit : PAGE;
}

static int open_to_read(Queue *q, const Row *r) {
  return open_in(r->folder, q->names[r - q->rows], O_RDONLY | (r->flags & DIRECT ? O_DIRECT : 0));
}

static Contents contents_of(const Row *r) {
  return (Contents){r->name, r->place, r->copies, r->flags & FILL ? r->filled : 0};
}

/** Compares what was read at `offset`. The time that this takes isn't part of the row's. */
static bool is_right(Queue *q, Row *r, int64_t length, uint64_t offset) {
  if (!(r->flags & VERIFY) || length <= 0) return true;
  double from = clock_of(q);
  int64_t wrong = find_wrong(q->buffer, length, offset, contents_of(r));
  if (wrong >= 0) r->detail = wrong;
  q->apart += clock_of(q) - from;
  return wrong < 0;
}

/** Reads stop at the planned size, so only this finds a file that has grown. Returns 0 or the failure. */
static int64_t check_size(Queue *q, Row *r, int fd) {
  if (!(r->flags & VERIFY) || r->size < 0) return 0;
  double from = clock_of(q);
  int64_t size = size_of(fd, 0);
  q->apart += clock_of(q) - from;
  if (size <= r->size) return size < 0 ? size : 0;
  r->detail = size;
  return TOO_LONG;
}

/** How much to ask for in one call. */
static uint64_t wanted(const Queue *q, uint64_t left, int unit) { return left > q->buffer_bytes ? q->buffer_bytes : unit ? up(left, unit) : left; }

/** Reads `length` bytes at `offset`, or up to the end of the file. read(2) may return less than there is at any time. */
static int64_t read_all(Queue *q, Row *r, int fd, int unit, uint64_t offset, uint64_t length) {
  uint64_t total = 0;
  while (total < length) {
    if (total > 0 && is_stopped(q)) return CANCELLED;
    uint64_t left = length - total;
    int64_t got = call(SYS_pread64, fd, (long)q->buffer, wanted(q, left, unit), offset + total, 0);
    if (got < 0) return got;
    if ((uint64_t)got > left) got = left;
    if (!is_right(q, r, got, offset + total)) return CORRUPT;
    total += got;
    if (got == 0 || (unit && total % unit != 0)) break;
  }
  return total;
}

static int64_t get(Queue *q, Row *r) {
  int fd = open_to_read(q, r);
  if (fd < 0) return fd;
  bool direct = r->flags & DIRECT;
  int64_t size = r->size, done = 0;
  // After the end of a file, direct reads may fail instead of returning nothing.
  if (direct && size < 0 && (size = size_of(fd, 0)) < 0) done = size;
  else done = read_all(q, r, fd, direct ? unit_of(fd) : 0, 0, size < 0 ? UINT64_MAX : (uint64_t)size);
  int64_t wrong = done < 0 ? 0 : check_size(q, r, fd);
  close_file(fd);
  if (wrong) return wrong;
  if (done < 0 || size < 0 || done >= size) return done;
  r->detail = done;
  return TRUNCATED;
}

static int choose_range(Row *r, File *f) {
  if (r->size < 0) {
    if (f->size < 0) f->size = size_of(f->fd, 0);
    if (f->size <= 0) return f->size < 0 ? f->size : EMPTY;
    double places = (uint64_t)f->size / (uint64_t)r->length;
    r->offset = places > 1 ? (uint64_t)(r->pick * places) * r->length : 0;
    if (r->length > f->size) r->length = f->size;
  }
  if (f->unit == 0 || (uint64_t)r->offset % f->unit == 0) return 0;
  // Some file systems would quietly go through the page cache instead.
  r->detail = f->unit;
  return MISALIGNED;
}

static void close_own(const Row *r, File *f) {
  if (r->file >= 0 || f->fd < 0) return;
  close(f->fd);
  f->fd = -1;
}

File *open_range(Queue *q, Row *r) {
  File *f = &q->files[r->file < 0 ? (int32_t)q->file_count : r->file];
  if (r->file < 0 || r->flags & OPEN) {
    if (f->fd >= 0) close(f->fd);
    *f = (File){.fd = open_to_read(q, r), .size = -1, .number = r->count ? r->number : (uint32_t)NO_NUMBER};
    if (r->flags & DIRECT && f->fd >= 0) f->unit = unit_of(f->fd);
  }
  // A file that couldn't be opened keeps its error for the rows that follow.
  int64_t failed = f->fd < 0 ? f->fd : choose_range(r, f);
  if (!failed) return f;
  r->result = failed;
  return close_own(r, f), (File *)0;
}

/** The first call that reads the range. */
static int64_t read_first(const Queue *q, const Row *r, const File *f) {
  return call(SYS_pread64, f->fd, (long)q->buffer, wanted(q, r->length, f->unit), r->offset, 0);
}

double end_range(Queue *q, Row *r, File *f, int64_t got) {
  if (got == -EAGAIN || got == -EINTR) got = read_first(q, r, f);
  int64_t done = got > r->length ? r->length : got;
  if (!is_right(q, r, done, r->offset)) done = CORRUPT;
  if (done > 0 && done < r->length) {
    int64_t rest = f->unit && done % f->unit ? 0 : read_all(q, r, f->fd, f->unit, r->offset + done, r->length - done);
    done = rest < 0 ? rest : done + rest;
  }
  if (done >= 0 && done < r->length && r->size >= 0) {
    r->detail = r->offset + done;
    done = TRUNCATED;
  }
  int64_t wrong = done < 0 ? 0 : check_size(q, r, f->fd);
  if (wrong) done = wrong;
  close_own(r, f);
  return done;
}

static double range(Queue *q, Row *r) {
  File *f = open_range(q, r);
  return f ? end_range(q, r, f, read_first(q, r, f)) : r->result;
}

/** Empties a file. Refuses files with several hard links, and anything that isn't a file, such as a disk. */
static int64_t empty(Queue *q, int fd) {
  struct statx s;
  int64_t done = look(fd, 0, STATX_TYPE | STATX_NLINK | STATX_SIZE, &s);
  if (done) return done;
  if (!S_ISREG(s.stx_mode)) return NOT_A_FILE;
  if (s.stx_nlink > 1) return OTHER_LINKS;
  q->expects_new = s.stx_size == 0;
  return s.stx_size > 0 ? call(SYS_ftruncate, fd, 0, 0, 0, 0) : 0;
}

/** Creates the file, or empties the one that is there. Tries first what was right for the last file. */
static int64_t open_to_write(Queue *q, const Row *r) {
  const char *name = q->names[r - q->rows];
  int fd, flags = O_WRONLY | O_CREAT | (r->flags & DIRECT ? O_DIRECT : 0);
  if (q->expects_new && (fd = open_in(r->folder, name, flags | O_EXCL)) != -EEXIST) return fd;
  if ((fd = open_in(r->folder, name, flags)) < 0) return fd;
  int64_t failed = empty(q, fd);
  if (failed) close(fd);
  return failed ? failed : fd;
}

static int64_t write_all(int fd, const char *data, uint64_t length, uint64_t offset) {
  for (uint64_t done = 0; done < length;) {
    int64_t wrote = call(SYS_pwrite64, fd, (long)(data + done), length - done, offset + done, 0);
    if (wrote < 0) return wrote;
    done += wrote;
  }
  return 0;
}

/** Direct I/O writes whole pages only. The contents of the first chunk are in the buffer. */
static int64_t write_file(Queue *q, const Row *r, int fd) {
  uint64_t size = r->size;
  int64_t failed = 0;
  for (uint64_t at = 0; at < size && !failed; at += q->buffer_bytes) {
    uint64_t left = size - at, length = left < q->buffer_bytes ? left : q->buffer_bytes;
    if (at > 0) {
      if (is_stopped(q)) return CANCELLED;
      double from = clock_of(q);
      fill_pages(q->buffer, contents_of(r), at / PAGE, up(length, PAGE) / PAGE);
      q->apart += clock_of(q) - from;
    }
    failed = write_all(fd, q->buffer, r->flags & DIRECT ? up(length, PAGE) : length, at);
  }
  if (!failed && r->flags & DIRECT && size % PAGE != 0) failed = call(SYS_ftruncate, fd, size, 0, 0, 0);
  if (!failed && r->flags & SYNC && fsync(fd) != 0) return LAST_ERROR;
  return failed;
}

static int64_t put(Queue *q, Row *r) {
  int64_t fd = open_to_write(q, r);
  if (fd < 0) return fd;
  int64_t failed = write_file(q, r, fd);
  // Network file systems may report write errors only now.
  int64_t closed = close_file(fd);
  if (!failed) failed = closed;
  // An incomplete file would be read as a good one later.
  if (failed) unlinkat(r->folder, q->names[r - q->rows], 0);
  return failed ? failed : (int64_t)r->size;
}

__attribute__((noinline)) static int64_t count_files(int parent, const char *name) {
  int fd = open_in(parent, name, O_RDONLY | O_DIRECTORY);
  if (fd < 0) return fd;
  DIR *folder = fdopendir(fd);
  if (!folder) return close(fd), -ENOMEM;
  int64_t files = 0;
  for (struct dirent *entry; errno = 0, (entry = readdir(folder)) != 0;) {
    const char *own = entry->d_name;
    if (own[0] == '.' && (own[1] == 0 || (own[1] == '.' && own[2] == 0))) continue;
    int type = entry->d_type;
    struct statx s;
    // Some file systems don't say.
    if (type == DT_UNKNOWN && look(fd, own, STATX_TYPE, &s) == 0)
      type = S_ISREG(s.stx_mode) ? DT_REG : S_ISDIR(s.stx_mode) ? DT_DIR : DT_LNK;
    int64_t found = type == DT_REG ? 1 : type == DT_DIR ? count_files(fd, own) : 0;
    if (found < 0) return closedir(folder), found;
    files += found;
  }
  int64_t failed = LAST_ERROR;
  closedir(folder);
  return failed ? failed : files;
}

static int64_t remove_entry(Queue *q, const Row *r, int flags) {
  return call(SYS_unlinkat, r->folder, (long)q->names[r - q->rows], flags, 0, 0);
}

bool make_ready(Queue *q, Row *r) {
  if (r->flags & KEEP && size_of(r->folder, q->names[r - q->rows]) == r->size) return false;
  uint64_t length = r->size < q->buffer_bytes ? r->size : q->buffer_bytes;
  if (length > 0) fill_pages(q->buffer, contents_of(r), 0, up(length, PAGE) / PAGE);
  return true;
}

/** `null:` only makes the contents, which is all that its latencies show. */
static int64_t make_all(Queue *q, const Row *r) {
  for (uint64_t at = 0; at < r->size; at += q->buffer_bytes) {
    uint64_t left = r->size - at;
    if (is_stopped(q)) return CANCELLED;
    fill_pages(q->buffer, contents_of(r), at / PAGE, up(left < q->buffer_bytes ? left : q->buffer_bytes, PAGE) / PAGE);
  }
  return r->length;
}

double perform(Queue *q, Row *r) {
  switch ((enum Kind)r->kind) {
    case NOTHING: return make_all(q, r);
    case RANGE: return range(q, r);
    case GET: return get(q, r);
    case PUT: return put(q, r);
    case STAT: return size_of(r->folder, q->names[r - q->rows]);
    case REMOVE: return remove_entry(q, r, 0);
    case LIST: return count_files(r->folder, ".");
    case RMDIR: return remove_entry(q, r, AT_REMOVEDIR);
    case REFUSED: break;
  }
  return -EINVAL;
}
