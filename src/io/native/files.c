#define _GNU_SOURCE
#include "files.h"
#include "calls.h"
#include "contents.h"
#include "progress.h"
#include "system.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { LARGE_PAGE = 2 << 20 };

static uint64_t up(uint64_t bytes, uint64_t unit) { return (bytes + unit - 1) / unit * unit; }

static double clock_of(const Files *io) { return ms_since(io->origin); }

/** Between the chunks of a long request, of which `total` bytes are done. Also tells JavaScript that the storage still answers. */
static bool is_stopped(Files *io, uint64_t total) {
  note_bytes(io->marks, io->origin, total);
  return GET_NOW(io->marks->stop) != 0;
}

/** Direct I/O bypasses the client's cache of attributes too: network file systems then ask their server. */
static int64_t stat_file(const Request *r, const char *name) {
  struct statx s;
  int flags = AT_SYMLINK_NOFOLLOW | (r->flags & DIRECT ? AT_STATX_FORCE_SYNC : 0);
  int64_t failed = call(SYS_statx, r->folder, (long)name, flags, STATX_TYPE | STATX_SIZE, (long)&s);
  return failed ? failed : size_in(&s);
}

static int unit_of(int fd) {
  int unit = known_unit(fd);
  return unit > 0 ? unit : PAGE;
}

static int open_as(const Request *r, const char *name, int flags) { return open_in(r->folder, name, flags | DIRECT_FLAG(r)); }

/** Compares what was read at `offset` with each form that the file may still have. The time for this isn't part of the request's. */
__attribute__((noinline)) static bool compare(Files *io, Request *r, int64_t length, uint64_t offset) {
  double from = clock_of(io);
  bool is_right = false;
  r->detail = offset;
  for (uint32_t i = 0; i < (io->forms ? io->form_count : 1); i++) {
    if (io->refuted >> i & 1) continue;
    int64_t wrong = find_wrong(io->buffer, length, offset, contents_of(r, io->forms ? io->forms[i] : r->form), r->size);
    if (wrong < 0) is_right = true;
    else io->refuted |= (uint64_t)1 << i;
    if (wrong > r->detail) r->detail = wrong;
  }
  io->apart += clock_of(io) - from;
  return is_right;
}

static bool is_right(Files *io, Request *r, int64_t length, uint64_t offset) {
  return !(r->flags & VERIFY) || length <= 0 || compare(io, r, length, offset);
}

/** Reads stop at the planned size, so only this finds a file that has grown. Returns 0 or the failure. */
static int64_t check_size(Files *io, Request *r, int fd) {
  if ((r->flags & (VERIFY | DEVICE)) != VERIFY || r->size < 0) return 0;
  double from = clock_of(io);
  // A job has asked when it opened the file. A request for each block would hold up its thread.
  int64_t size = io->job && r->kind == RANGE ? io->current->size : size_of(fd);
  io->apart += clock_of(io) - from;
  if (size <= r->size) return size < 0 ? size : 0;
  r->detail = size;
  return TOO_LONG;
}

/** The most that one call transfers: a whole block if the buffer holds it, with the rest of its first and last page. */
static uint64_t chunk_of(const Files *io, const Request *r) {
  uint64_t room = io->buffer_bytes - PAGE;
  if (RARELY(r->flags & IN_BLOCKS)) return r->length < room ? (uint64_t)r->length : room;
  return r->kind == RANGE || r->kind == WRITE || room < CHUNK ? room : CHUNK;
}

/** How much to ask for in one call. */
static uint64_t wanted(const Files *io, const Request *r, uint64_t left, int unit) {
  uint64_t most = chunk_of(io, r);
  return RARELY(left >= most) ? most : RARELY(unit) ? up(left, unit) : left;
}

/** Reads `length` bytes at `offset`, or up to the end of the file. read(2) may return less than there is at any time. */
static int64_t read_all(Files *io, Request *r, int fd, int unit, uint64_t offset, uint64_t length) {
  uint64_t total = 0;
  while (total < length) {
    if (total > 0 && is_stopped(io, total)) return CANCELLED;
    uint64_t left = length - total;
    uint64_t asked = wanted(io, r, left, unit);
    int64_t got = call_on(io, asked > CHUNK, SYS_pread64, fd, (long)io->buffer, asked, offset + total);
    if (got < 0) return got;
    if ((uint64_t)got > left) got = left;
    if (!is_right(io, r, got, offset + total)) return CORRUPT;
    total += got;
    if (got == 0 || (unit && (uint64_t)got < asked && total % unit != 0)) break;
  }
  return total;
}

static int64_t get(Files *io, Request *r, const char *name) {
  int fd = open_as(r, name, O_RDONLY);
  note_opening(io, r->begun);
  if (fd < 0) return fd;
  bool direct = r->flags & DIRECT;
  int64_t size = r->size, done = 0;
  // After the end of a file, direct reads may fail instead of returning nothing.
  if (direct && size < 0 && (size = size_of(fd)) < 0) done = size;
  else done = read_all(io, r, fd, direct ? unit_of(fd) : 0, 0, size < 0 ? UINT64_MAX : (uint64_t)size);
  int64_t wrong = done < 0 ? 0 : check_size(io, r, fd);
  close_file(fd);
  if (wrong) return wrong;
  if (done < 0 || size < 0 || done >= size) return done;
  r->detail = done;
  return TRUNCATED;
}

/** The pages of up to one chunk at `offset`. `f`: the open file of a WRITE request, if the request doesn't know its size. */
static Piece piece_at(const Files *io, const Request *r, const File *f, uint64_t offset, uint64_t left) {
  Contents c = contents_of(r, r->form);
  int64_t size = r->kind == WRITE && r->size < 0 ? f->size : r->size;
  c.halvings = halvings_for(size, c.copies);
  c.variant = r->variant;
  if (size < PLACE_BYTES) c.place = ANY_PLACE;
  return (Piece){c, offset / PAGE, up(offset % PAGE + wanted(io, r, left, 0), PAGE) / PAGE};
}

/** Orders what follows the chunk at `offset`: the next one of the request, or the first one of the next request. */
__attribute__((noinline)) static void order_next(Files *io, const Request *r, uint64_t offset, uint64_t left) {
  uint64_t length = wanted(io, r, left, 0);
  order_piece(io->filler, length < left ? piece_at(io, r, io->current, offset + length, left - length) : io->upcoming);
}

/** Makes the contents of up to one chunk at `offset`. They begin at `offset` % PAGE in the buffer. */
static void fill(Files *io, const Request *r, uint64_t offset, uint64_t left) {
  if (left == 0) return;
  Piece piece = piece_at(io, r, io->current, offset, left);

  bool is_made = RARELY(io->filler) && take_piece(io->filler, piece, &io->buffer);
  if (RARELY(io->filler)) order_next(io, r, offset, left);
  if (!is_made) fill_pages(io->buffer, piece.contents, piece.first, piece.pages);
}

/** The contents of the first chunk are in the buffer, and `done` bytes of it are written. */
static int64_t write_all(Files *io, const Request *r, int fd, uint64_t offset, uint64_t length, uint64_t done) {
  for (uint64_t chunk = chunk_of(io, r), at = 0; at < length; at += chunk) {
    if (at > 0) {
      double from = clock_of(io);
      if (is_stopped(io, at)) return CANCELLED;
      fill(io, r, offset + at, length - at);
      io->apart += clock_of(io) - from;
    }
    for (uint64_t end = length - at < chunk ? length : at + chunk; done < end;) {
      int64_t wrote = call_on(io, end - done > CHUNK, SYS_pwrite64, fd, (long)(io->buffer + (offset + at) % PAGE + done - at), end - done, offset + done);
      if (wrote < 0) return wrote;
      done += wrote;
      if (RARELY(done < end)) note_bytes(io->marks, io->origin, done);
    }
  }
  return 0;
}

/** Reads are rounded up to the unit, but writes can't be. */
static bool is_aligned(const File *f, const Request *r) {
  int64_t ends = (int64_t)r->offset | (r->kind == WRITE ? (int64_t)r->length : 0);
  return (ends & (f->unit - 1)) == 0;
}

enum { GPFS_SUPER_MAGIC = 0x47504653 };

/** The transfer will show whether the smallest sector fits. But some file systems would use a cache instead: see shared/file-systems.ts. */
static void guess_unit(File *f) {
  struct statfs s;
  uint32_t type = fstatfs(f->fd, &s) == 0 ? s.f_type : 0;
  bool would_hide = type == BTRFS_SUPER_MAGIC || type == F2FS_SUPER_MAGIC || type == GPFS_SUPER_MAGIC;
  f->unit = would_hide ? PAGE : SECTOR;
  f->unit_is = would_hide ? IS_KNOWN : IS_GUESSED;
}

/** For a block that doesn't begin and end at multiples of the unit. Returns 0 or the failure. */
__attribute__((noinline)) static int64_t check_odd_block(Files *io, File *f, Request *r) {
  bool reads_all = r->kind == RANGE && r->length == (r->size < 0 ? f->size : r->size);
  if (f->unit_is == IS_UNTRIED && !reads_all) guess_unit(f);
  if (is_aligned(f, r)) return 0;
  // Some file systems would quietly go through the page cache instead.
  r->detail = f->unit;
  release_file(io, f);
  return MISALIGNED;
}

/** For a request that doesn't know the size of its file. */
static void pick_block(Request *r, const File *f) {
  if (r->length > f->size) r->length = f->size;
  r->offset = (uint64_t)(r->pick * (uint64_t)(f->size / r->length)) * r->length;
}

Piece first_piece(Files *io, Request *r) {
  if (r->kind == PUT && !(r->flags & SPARSE)) return piece_at(io, r, 0, 0, r->size);
  if (r->kind != WRITE) return (Piece){0};

  const File *f = held_file(io, r);
  if (r->size < 0 && (!f || f->size == 0)) return (Piece){0};
  if (r->size < 0) pick_block(r, f);
  return piece_at(io, r, f, r->offset, r->length);
}

/** Opens the file of a RANGE or WRITE request unless it is open, and chooses the range if the request doesn't know the size. */
static int64_t open_block(Files *io, Request *r, const char *name) {
  int64_t failed = hold_file(io, r, name);
  if (failed) return failed;
  File *f = io->current;
  if (RARELY(r->size < 0)) {
    if (f->size == 0) return release_file(io, f), EMPTY;
    pick_block(r, f);
  }
  int64_t ends = (int64_t)r->offset | (int64_t)r->length;
  return MOSTLY(f->unit == 0 || (ends & (f->unit - 1)) == 0) ? 0 : check_odd_block(io, f, r);
}

int64_t begin_block(Files *io, Request *r, const char *name, Transfer *first) {
  // A write has opened its file to make its contents.
  int64_t failed = r->kind == RANGE ? open_block(io, r, name) : 0;
  if (failed) return failed;
  const File *f = io->current;
  *first = (Transfer){f->fd, io->buffer + (r->kind == WRITE ? (int64_t)r->offset % PAGE : 0), wanted(io, r, (int64_t)r->length, f->unit)};
  return 0;
}

static int64_t end_read(Files *io, Request *r, const File *f, int64_t got) {
  int64_t done = got > r->length ? r->length : got;
  if (!is_right(io, r, done, r->offset)) return CORRUPT;
  if (done > 0 && done < r->length) {
    int64_t rest = f->unit && done % f->unit ? 0 : read_all(io, r, f->fd, f->unit, r->offset + done, r->length - done);
    done = rest < 0 ? rest : done + rest;
  }
  if (done >= 0 && done < r->length && r->size >= 0) return r->detail = r->offset + done, TRUNCATED;
  int64_t wrong = done < 0 ? 0 : check_size(io, r, f->fd);
  return wrong ? wrong : done;
}

static int64_t end_write(Files *io, Request *r, File *f, int64_t got) {
  int64_t failed = got < 0 ? got : got < r->length ? write_all(io, r, f->fd, r->offset, r->length, got) : 0;
  // The first sync of a file also writes what an earlier stage has left in the cache.
  bool is_much = r->length > PROGRESS_BYTES || !f->is_written;
  if (!failed && r->flags & SYNC) failed = call_on(io, is_much, SYS_fdatasync, f->fd, 0, 0, 0);
  f->is_written = true;
  if (r->flags & SYNC_END) f->needs_sync = true;
  return failed ? failed : (int64_t)r->length;
}

double end_block(Files *io, Request *r, int64_t got) {
  File *f = io->current;
  bool is_whole = got == (int64_t)r->length && !(r->flags & (VERIFY | SYNC | SYNC_END)) && r->owner != 0;
  if (MOSTLY(is_whole)) return r->length;
  bool is_repeated = got == -EAGAIN || got == -EINTR;
  if (got == -EINVAL && f->unit_is == IS_GUESSED) {
    // The disk has large sectors.
    f->unit_is = IS_KNOWN;
    f->unit = PAGE;
    r->detail = PAGE;
    is_repeated = is_aligned(f, r);
    if (!is_repeated) got = MISALIGNED;
  }
  if (is_repeated && r->kind == RANGE) got = call(SYS_pread64, f->fd, (long)io->buffer, wanted(io, r, r->length, f->unit), r->offset, 0);
  int64_t done = r->kind == RANGE ? end_read(io, r, f, got) : end_write(io, r, f, is_repeated ? 0 : got);
  int64_t closed = r->owner == 0 || done < 0 ? release_file(io, f) : 0;
  return done >= 0 && closed ? closed : done;
}

__attribute__((noinline)) static double transfer_large_block(Files *io, Request *r, long number, Transfer first) {
  return end_block(io, r, call_on(io, true, number, first.fd, (long)first.data, first.length, r->offset));
}

static double transfer_block(Files *io, Request *r, const char *name) {
  Transfer first;
  int64_t failed = begin_block(io, r, name, &first);
  if (failed) return failed;
  long number = r->kind == WRITE ? SYS_pwrite64 : SYS_pread64;
  if (RARELY(first.length > CHUNK)) return transfer_large_block(io, r, number, first);
  return end_block(io, r, call_once(number, first.fd, (long)first.data, first.length, r->offset, 0));
}

/** Not all file systems report holes, so this also looks at some pages. Random contents never begin a page with zeros. */
__attribute__((noinline)) static bool has_holes(const Request *r, const char *name) {
  enum { PROBES = 64 };
  int fd = open_in(r->folder, name, O_RDONLY);
  if (fd < 0) return true;
  int64_t hole = call(SYS_lseek, fd, 0, SEEK_HOLE, 0, 0), pages = up(r->size, PAGE) / PAGE, probes = pages < PROBES ? pages : PROBES;
  bool found = hole >= 0 && hole < r->size;
  for (int64_t i = 0; i < probes && !found; i++) {
    uint64_t start = 0;
    call(SYS_pread64, fd, (long)&start, sizeof start, i * (pages - 1) / (probes > 1 ? probes - 1 : 1) * PAGE, 0);
    found = start == 0;
  }
  close_file(fd);
  return found;
}

/** Random contents never begin a page with zeros. The read is direct if possible, so that it leaves nothing in the cache. */
static bool ends_with_zeros(const Request *r, const char *name) {
  _Alignas(PAGE) uint64_t page[PAGE / 8];
  int64_t got = -EINVAL, last = ((int64_t)r->size - (int64_t)sizeof *page) / PAGE * PAGE;
  for (int is_direct = 1; is_direct >= 0 && got == -EINVAL; is_direct--) {
    int fd = open_in(r->folder, name, O_RDONLY | (is_direct ? O_DIRECT : 0));
    got = fd < 0 ? fd : call(SYS_pread64, fd, (long)page, PAGE, last, 0);
    if (fd >= 0) close_file(fd);
  }
  // Fewer bytes can be zero by chance.
  return got >= (int64_t)sizeof *page && page[0] == 0;
}

/**
 * Blocks that were only reserved count as space, but as a hole too. NFSv3 and most FUSE programs report no holes, and cached pages hide
 * them, so the contents decide as well.
 */
__attribute__((noinline)) static bool has_unwritten_blocks(const Files *io, const Request *r, const char *name) {
  if (contents_of(r, r->form).filled > 0) {
    if (ends_with_zeros(r, name)) return true;
    if (io->is_on_fuse) return false;
  }
  int fd = open_in(r->folder, name, O_RDONLY);
  if (fd < 0) return false;
  int64_t hole = call(SYS_lseek, fd, 0, SEEK_HOLE, 0, 0);
  close_file(fd);
  return hole >= 0 && hole < r->size;
}

/** Whether a prepare can keep the file. One that takes less space than its size is compressed, or was made with `fill: none`. */
static bool is_there(Files *io, const Request *r, const char *name) {
  struct statx s;
  int64_t failed = look(r->folder, name, STATX_TYPE | STATX_SIZE | STATX_BLOCKS, &s);
  io->was_missing = failed == -ENOENT;
  if (failed) return false;
  if (S_ISBLK(s.stx_mode)) return device_size(&s) == r->size;
  if (s.stx_size != r->size) return false;
  if ((r->flags & (SPARSE | RESERVE)) == SPARSE) return true;
  if (s.stx_blocks * SECTOR < s.stx_size) return !has_holes(r, name);

  // The first piece of a large file reserves less than its size, and is followed by contents.
  if (r->flags & SPARSE && r->length == r->size) return true;
  return r->size == 0 || !has_unwritten_blocks(io, r, name);
}

/** A mounted bucket only replaces a file if the open empties it. That leaves no time to check the open file, so this checks its name. */
__attribute__((noinline, cold)) static int64_t open_to_replace(const Request *r, const char *name) {
  struct statx s;
  bool is_plain = look(r->folder, name, STATX_TYPE | STATX_NLINK, &s) == 0 && S_ISREG(s.stx_mode) && s.stx_nlink <= 1;
  return is_plain ? open_as(r, name, O_WRONLY | O_TRUNC) : -EPERM;
}

/** Creates the file, or empties the one that is there. Tries first what was right for the last file. */
static int64_t open_to_put(Files *io, const Request *r, const char *name) {
  int fd;
  if (r->flags & KEEP && io->was_missing) {
    if ((fd = open_as(r, name, O_WRONLY | O_CREAT | O_EXCL)) >= 0) return fd;
    if (is_there(io, r, name)) return KEPT;
  }
  if (io->expects_new && (fd = open_as(r, name, O_WRONLY | O_CREAT | O_EXCL)) != -EEXIST) return fd;
  fd = open_as(r, name, O_WRONLY | O_CREAT);
  if (fd < 0) return fd == -EPERM && io->is_on_fuse ? open_to_replace(r, name) : fd;
  int64_t size = writable_size(fd), failed = size > 0 ? call_on(io, size > CHUNK, SYS_ftruncate, fd, 0, 0, 0) : size;
  io->expects_new = size == 0;
  return failed ? (close_file(fd), failed) : fd;
}

/** A mounted bucket may report success, and keep the old size. */
static int64_t make_sparse(Files *io, int fd, int64_t size) {
  int64_t failed = call_on(io, size > CHUNK, SYS_ftruncate, fd, size, 0, 0);
  if (failed || !io->is_on_fuse) return failed;
  int64_t found = size_of(fd);
  return found < 0 ? found : found >= size ? 0 : -ENOTSUP;
}

static int64_t write_file(Files *io, const Request *r, int fd) {
  if (r->flags & SPARSE) {
    if (r->flags & RESERVE && call_on(io, r->length > CHUNK, SYS_fallocate, fd, 0, 0, r->length) == 0) return 0;
    return make_sparse(io, fd, r->length);
  }
  // Direct I/O writes whole pages, or whole blocks of the plan.
  uint64_t size = r->size;
  bool has_whole_blocks = r->flags & IN_BLOCKS && size > 0 && size % (uint64_t)r->length == 0;
  uint64_t length = r->flags & DIRECT && !has_whole_blocks ? up(size, PAGE) : size;
  // FUSE takes any length, unless its program passes direct I/O on to a disk.
  if (length != size && io->is_on_fuse && !io->needs_padding) {
    int64_t refused = write_all(io, r, fd, 0, size, 0);
    if (refused != -EINVAL) return refused;
    io->needs_padding = true;
    fill(io, r, 0, size);
  }
  int64_t failed = write_all(io, r, fd, 0, length, 0);
  return !failed && length != size ? call(SYS_ftruncate, fd, size, 0, 0, 0) : failed;
}

/** Waits for a lease, which isn't part of the request's time. False if the stage is stopped without one. */
__attribute__((noinline, cold)) static bool gets_lease(Files *io) {
  enum { LOOK_NS = 20000000 };
  while (clock_of(io) >= GET_NOW(io->marks->lease)) {
    if (GET_NOW(io->marks->stop)) return false;
    double from = clock_of(io);
    sleep_ns(LOOK_NS);
    note_progress(io->marks, io->origin);
    io->apart += clock_of(io) - from;
  }
  return true;
}

static int64_t put(Files *io, Request *r, const char *name) {
  int64_t fd = open_to_put(io, r, name);
  note_opening(io, r->begun);
  if (fd < 0) return fd;
  int64_t failed = write_file(io, r, fd);
  bool is_much = r->size > PROGRESS_BYTES;
  if (!failed && r->flags & SYNC) failed = call_on(io, is_much, SYS_fsync, fd, 0, 0, 0);
  int64_t closed = finish_file(io, is_much, fd);
  if (!failed) failed = closed;
  // An incomplete file would be read as a good one later. But while this agent stood still, the others may have taken over its share.
  bool is_made_up = failed == CANCELLED && is_there(io, r, name);
  if (failed && !is_made_up && gets_lease(io)) unlinkat(r->folder, name, 0);
  return failed ? failed : r->flags & SPARSE ? 0 : (int64_t)r->size;
}

/** Whether a folder was removed, or replaced by a file or a link. If another host has done that, network file systems answer ESTALE. */
static bool is_gone(int64_t failure) { return failure == -ENOENT || failure == -ESTALE || failure == -ENOTDIR || failure == -ELOOP; }

__attribute__((noinline)) static int64_t count_files(Files *io, int parent, const char *name) {
  enum { NAMES_PER_NOTE = 64 };
  int fd = open_in(parent, name, O_RDONLY | O_DIRECTORY);
  if (fd < 0) return fd;
  DIR *folder = fdopendir(fd);
  if (!folder) return close(fd), -ENOMEM;
  int64_t files = 0;
  uint32_t names = 0;
  for (struct dirent *entry; errno = 0, (entry = readdir(folder)) != 0;) {
    if (names++ % NAMES_PER_NOTE == 0) note_progress(io->marks, io->origin);
    const char *own = entry->d_name;
    if (own[0] == '.' && (own[1] == 0 || (own[1] == '.' && own[2] == 0))) continue;
    int type = entry->d_type;
    struct statx s;
    // Some file systems don't say.
    if (type == DT_UNKNOWN && look(fd, own, STATX_TYPE, &s) == 0)
      type = S_ISREG(s.stx_mode) ? DT_REG : S_ISDIR(s.stx_mode) ? DT_DIR : DT_LNK;
    // Paceline's own lock files and probes aren't objects.
    if (type == DT_REG && strncmp(own, ".paceline-", strlen(".paceline-")) == 0) continue;
    int64_t found = type == DT_REG ? 1 : type == DT_DIR ? count_files(io, fd, own) : 0;
    if (is_gone(found)) continue;
    if (found < 0) return closedir(folder), found;
    files += found;
  }
  int64_t failed = LAST_ERROR;
  closedir(folder);
  return failed ? failed : files;
}

/** A folder that was removed while it is open reads like an empty one. */
static int64_t list(Files *io, int folder) {
  int64_t files = count_files(io, folder, ".");
  struct statx s;
  bool is_removed = files == 0 && look(folder, 0, STATX_NLINK, &s) == 0 && s.stx_mask & STATX_NLINK && s.stx_nlink == 0;
  return is_removed ? -ENOENT : files;
}

/**
 * A device reads and writes the buffer in one piece if it is in one large page. That doubles the rate of direct I/O. Other requests gain
 * nothing, and would take 2 MiB for each lane.
 */
static void prefer_large_pages(Files *io, const Request *r) {
  double bytes = r->kind == RANGE || r->kind == WRITE ? r->length : r->kind == GET || r->kind == PUT ? r->size : 0;
  if (bytes >= 0 && bytes <= PAGE) return;
  // Results only mention large pages from this size on (lanes/huge-pages.ts). Below it, a job must have the pages of fio.
  enum { LARGE_BLOCK = 64 << 10 };
  if (io->job && bytes < LARGE_BLOCK) return;
  io->keeps_pages = true;
  // The page after a block is only used by unaligned writes.
  size_t length = up(io->buffer_bytes - PAGE, LARGE_PAGE);
  madvise(io->buffer, length, MADV_HUGEPAGE);
  if (io->filler) madvise(io->filler->spare, length, MADV_HUGEPAGE);
}

void touch_buffer(Files *io, uint64_t block) {
  Request r = {.kind = RANGE, .length = block};
  if (!io->keeps_pages) prefer_large_pages(io, &r);
  for (uint64_t at = 0; at < wanted(io, &r, block, 0); at += PAGE) io->buffer[at] = 0;
}

int64_t make_ready(Files *io, Request *r, const char *name) {
  io->refuted = 0;
  if (RARELY(r->flags & DIRECT && !io->keeps_pages)) prefer_large_pages(io, r);
  if (r->kind == WRITE) {
    int64_t failed = open_block(io, r, name);
    if (failed) return failed;
    fill(io, r, r->offset, r->length);
  } else if (r->kind == PUT) {
    // While files are missing, creating them shows that too. Looking first would take the folder's lock twice, and halve the rate.
    if (r->flags & KEEP && !io->was_missing && is_there(io, r, name)) return KEPT;
    if (!(r->flags & SPARSE)) fill(io, r, 0, r->size);
  } else if (RARELY(r->kind == CALL)) {
    return ready_call(io, r);
  } else if (RARELY(io->filler)) {
    order_piece(io->filler, io->upcoming);
  } else return 0;
  return 1;
}

/** null:// only makes the contents, which is all that its latencies show. */
static int64_t make_all(Files *io, const Request *r) {
  for (uint64_t at = 0; at < r->size; at += chunk_of(io, r)) {
    if (at > 0 && is_stopped(io, at)) return CANCELLED;
    fill(io, r, at, r->size - at);
  }
  return r->length;
}

double perform(Files *io, Request *r, const char *name) {
  if (MOSTLY(r->kind == RANGE || r->kind == WRITE)) return transfer_block(io, r, name);
  switch ((enum Kind)r->kind) {
    case NOTHING: return make_all(io, r);
    case GET: return get(io, r, name);
    case PUT: return put(io, r, name);
    case STAT: return stat_file(r, name);
    case REMOVE: return call_on(io, r->size < 0 || r->size > CHUNK, SYS_unlinkat, r->folder, (long)name, 0, 0);
    case LIST: return list(io, r->folder);
    case MKDIR: return call(SYS_mkdirat, r->folder, (long)name, 0777, 0, 0);
    case RMDIR: return call(SYS_unlinkat, r->folder, (long)name, AT_REMOVEDIR, 0, 0);
    case RENAME: return call(SYS_renameat2, r->folder, (long)name, r->folder, (long)(name + strlen(name) + 1), 0);
    case SETATTR: return call(SYS_utimensat, r->folder, (long)name, 0, AT_SYMLINK_NOFOLLOW, 0);
    case CLOSE: return close_held(io);
    case CALL: return perform_call(io, r, name);
    case RANGE:
    case WRITE:
    case REFUSED: break;
  }
  return -EINVAL;
}
