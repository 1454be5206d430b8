// Tests lanes without JavaScript, so that sanitizers see everything. test/io/native-lanes.test.ts builds this program and runs it in an
// empty folder. The linker replaces some functions by those below: transfers are cut short, or fail for a moment.
#define _GNU_SOURCE
#include "lanes.h"
#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { LANES = 64, ROWS = 16, BUFFER = 64 << 10, HANGS_AT = 12345, SLOW_AT = 15 * BUFFER, SLOW_MS = 20 };
static const double ENDLESS = (double)((int64_t)1 << 40);

#define CHECK(what) \
  if (!(what)) { \
    fprintf(stderr, "%s:%d: this isn't true: %s\n", __FILE__, __LINE__, #what); \
    _exit(1); \
  }

static int folder, silent_pipe[2];
static _Atomic uint32_t transfers;
static _Atomic bool hangs;

ssize_t __real_pread(int fd, void *into, size_t length, off_t offset);
ssize_t __real_pwrite(int fd, const void *from, size_t length, off_t offset);
double __real_end_range(Queue *q, Row *r, File *f, int64_t got);
long __real_syscall(long number, ...);

static bool refuses_ring;

ssize_t __wrap_pread(int fd, void *into, size_t length, off_t offset);
ssize_t __wrap_pwrite(int fd, const void *from, size_t length, off_t offset);

/** Most containers don't permit io_uring. Reads more arguments than some calls have. */
__attribute__((no_sanitize_address)) long __wrap_syscall(long number, ...) {
  long a[6];
  va_list rest;
  va_start(rest, number);
  for (int i = 0; i < 6; i++) a[i] = va_arg(rest, long);
  va_end(rest);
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

/** Gets what io_uring has read. */
double __wrap_end_range(Queue *q, Row *r, File *f, int64_t got) {
  size_t part = got > 0 ? part_of(got) : 0;
  return __real_end_range(q, r, f, got <= 0 ? got : part > 0 ? (int64_t)part : -errno);
}

typedef struct { Lanes *threads[LANES]; Queue *queues[LANES]; uint32_t thread_count, lane_count, seen; } Group;

static Group open_group(uint32_t threads, uint32_t lanes_each) {
  Group g = {.thread_count = threads};
  Sizes sizes = {.rows = ROWS, .files = 4, .buffer_bytes = BUFFER, .origin = now_ns()};
  for (uint32_t i = 0; i < threads; i++) {
    g.threads[i] = open_lanes(lanes_each, sizes);
    CHECK(g.threads[i]);
    for (uint32_t n = 0; n < lanes_each; n++) g.queues[g.lane_count++] = g.threads[i]->queues[n];
  }
  for (uint32_t n = 0; n < g.lane_count; n++) g.queues[n]->marks->deadline = INFINITY;
  return g;
}

static void close_group(Group *g) {
  for (uint32_t i = 0; i < g->thread_count; i++) close_lanes(g->threads[i]);
}

static void turn(Group *g) { g->seen = take_turns(g->threads, g->thread_count, g->seen, 10); }

static Row row(enum Kind kind, double size, int flags) {
  return (Row){.kind = kind, .size = size, .flags = flags | FILL, .file = -1, .folder = folder,
    .name = 1, .place = 2, .copies = 1, .filled = 2048};
}

static Row range(double offset, double length, int flags) {
  Row r = row(RANGE, ENDLESS, flags);
  r.offset = offset, r.length = length;
  return r;
}

static Row *put_at(Queue *q, uint32_t slot, Row r, const char *name) {
  snprintf(q->names[slot], NAME, "%s", name);
  q->rows[slot] = r;
  return &q->rows[slot];
}

static Row *add(Queue *q, Row r, const char *name) {
  uint32_t head = atomic_load(&q->marks->head);
  Row *added = put_at(q, head & q->mask, r, name);
  atomic_store(&q->marks->head, head + 1);
  return added;
}

static void resume(Queue *q, enum Halt how) { atomic_store(&q->marks->halt, how); }
static uint32_t done(Queue *q) { return atomic_load(&q->marks->tail); }

/** Waits until `count` rows have ended since the beginning. */
static void await_done(Group *g, Queue *q, uint32_t count) { while (done(q) < count) turn(g); }

static void finish(Group *g, Queue *q) {
  resume(q, RUNS);
  await_done(g, q, atomic_load(&q->marks->head));
}

static double result_of(Group *g, Queue *q, Row r, const char *name) {
  Row *added = add(q, r, name);
  finish(g, q);
  return added->result;
}

/** Performs the extra row of a lane that has halted. */
static Row *repeat(Group *g, Queue *q, Row r, const char *name) {
  Row *extra = put_at(q, ROWS, r, name);
  resume(q, AGAIN);
  while (atomic_load(&q->marks->halt) != HALTED) turn(g);
  return extra;
}

static bool exists(const char *name) { return faccessat(folder, name, F_OK, 0) == 0; }

static void make_large(const char *name) {
  int fd = openat(folder, name, O_CREAT | O_WRONLY, 0600);
  CHECK(fd >= 0 && ftruncate(fd, ENDLESS) == 0 && close(fd) == 0);
}

/** Each lane writes, reads and removes files of its own. */
static void test_files(int direct) {
  static const double sizes[] = {0, 1, 4095, 4096, 100000, 300001};
  Group g = open_group(LANES, 1);
  for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
    double size = sizes[i];
    Row *first[LANES];
    for (int n = 0; n < LANES; n++) {
      Queue *q = g.queues[n];
      char name[NAME];
      snprintf(name, sizeof name, "file-%d", n);
      // Each round has eight rows, so they are side by side.
      first[n] = add(q, row(PUT, size, direct | (n % 8 == 0 ? SYNC : 0)), name);
      add(q, row(PUT, size, direct | KEEP), name);
      add(q, row(STAT, 0, 0), name);
      add(q, row(GET, size, direct | VERIFY), name);
      add(q, row(GET, -1, direct | VERIFY), name);
      Row part = row(RANGE, -1, direct | VERIFY);
      part.length = 4096, part.pick = n / (double)LANES;
      add(q, size > 0 ? part : row(STAT, 0, 0), name);
      add(q, row(REMOVE, 0, 0), name);
      add(q, row(NOTHING, size, 0), name);
      resume(q, RUNS);
    }
    for (int n = 0; n < LANES; n++) {
      finish(&g, g.queues[n]);
      const double results[] = {size, KEPT, size, size, size, size < 4096 ? size : 4096, 0, 0};
      for (int k = 0; k < 8; k++) CHECK(first[n][k].result == results[k]);
    }
  }
  CHECK(result_of(&g, g.queues[0], row(LIST, 0, 0), "") == 0);
  close_group(&g);
}

/** A row for the files item-00 to item-49. */
static Row series(enum Kind kind, double size, int flags, uint32_t count, uint32_t choices) {
  Row r = row(kind, size, flags);
  r.count = count, r.stride = 1, r.choices = choices, r.seed = 7, r.digits_at = 5, r.digits = 2;
  return r;
}

/** One row does the same with many files, until something is special. If it took its time, another one goes on. Returns the last one. */
static Row finish_series(Group *g, Queue *q, Row r) {
  Row last;
  for (uint32_t done = 0, kept = 0;; r.first += r.choices ? 0 : r.stride * (last.done + last.kept)) {
    uint32_t slot = atomic_load(&q->marks->head) & q->mask;
    result_of(g, q, r, "item-00");
    last = q->rows[slot];
    done += last.done, kept += last.kept, r.count -= last.done + last.kept;
    if (last.result == REST) continue;
    last.done = done, last.kept = kept;
    return last;
  }
}

static void test_series(int direct) {
  enum { FILES = 50, SIZE = 5000 };
  Group g = open_group(1, 1);
  Queue *q = g.queues[0];
  Row last = finish_series(&g, q, series(PUT, SIZE, direct, FILES, 0));
  CHECK(last.done == FILES && last.ended >= last.begun && last.begun >= last.start && exists("item-00") && exists("item-49"));
  last = finish_series(&g, q, series(PUT, SIZE, direct | KEEP, FILES, 0));
  CHECK(last.done == 0 && last.kept == FILES);
  CHECK(finish_series(&g, q, series(GET, SIZE, direct | VERIFY, 200, FILES)).done == 200);
  Row part = series(RANGE, SIZE, direct | VERIFY, 200, FILES);
  part.length = 4096;
  last = finish_series(&g, q, part);
  CHECK(last.done == 200 && last.result == 4096);
  Row odd = series(STAT, 0, 0, FILES / 2, 0);
  odd.first = 1, odd.stride = 2;
  CHECK(unlinkat(folder, "item-17", 0) == 0);
  last = finish_series(&g, q, odd);
  CHECK(last.result == -ENOENT && last.done == 8 && last.number == 17);
  int fd = openat(folder, "item-03", O_RDWR);
  CHECK(ftruncate(fd, SIZE - 1) == 0 && close(fd) == 0);
  last = finish_series(&g, q, series(GET, SIZE, 0, FILES, 0));
  CHECK(last.result == TRUNCATED && last.done == 3 && last.number == 3);
  last = finish_series(&g, q, series(REMOVE, 0, 0, FILES, 0));
  CHECK(last.result == -ENOENT && last.done == 17);
  Row rest = series(REMOVE, 0, 0, FILES - 18, 0);
  rest.first = 18;
  CHECK(finish_series(&g, q, rest).done == FILES - 18 && result_of(&g, q, row(LIST, 0, 0), "") == 0);
  close_group(&g);
}

/** A series doesn't take long, so that its progress is known. */
static void test_slow_series(void) {
  Group g = open_group(1, 1);
  Row slow = series(RANGE, 1 << 20, 0, 1000, 1);
  slow.length = 1 << 20, slow.digits = 0;
  CHECK(result_of(&g, g.queues[0], slow, "there") == REST);
  CHECK(g.queues[0]->rows[0].done == 1);
  close_group(&g);
}

static void test_damage(void) {
  Group g = open_group(1, 1);
  Queue *q = g.queues[0];
  CHECK(result_of(&g, q, row(PUT, 200000, 0), "damaged") == 200000);
  int fd = openat(folder, "damaged", O_RDWR);
  CHECK(__real_pwrite(fd, "?", 1, 123456) == 1);
  CHECK(result_of(&g, q, row(GET, 200000, VERIFY), "damaged") == CORRUPT && q->rows[1].detail == 123456);
  CHECK(ftruncate(fd, 100000) == 0 && close(fd) == 0);
  CHECK(result_of(&g, q, row(GET, 200000, VERIFY), "damaged") == TRUNCATED && q->rows[2].detail == 100000);
  CHECK(linkat(folder, "damaged", folder, "hard link", 0) == 0 && symlinkat("damaged", folder, "symbolic link") == 0);
  CHECK(result_of(&g, q, row(PUT, 5, 0), "hard link") == OTHER_LINKS);
  CHECK(result_of(&g, q, row(GET, -1, 0), "symbolic link") == -ELOOP);
  CHECK(result_of(&g, q, row(STAT, 0, 0), "damaged") == 100000);
  const char *names[] = {"damaged", "hard link", "symbolic link"};
  for (int i = 0; i < 3; i++) CHECK(result_of(&g, q, row(REMOVE, 0, 0), names[i]) == 0);
  close_group(&g);
}

/** After a failure, a lane waits until it is told to repeat the row or to go on, and when. */
static void test_failures(Group g, Row bad, Row good) {
  Queue *q = g.queues[0];
  Row *failed = add(q, bad, "missing"), *next = add(q, good, "there");
  resume(q, RUNS);
  await_done(&g, q, 1);
  CHECK(failed->result == -ENOENT && atomic_load(&q->marks->halt) == HALTED);
  for (int i = 0; i < 3; i++) turn(&g);
  CHECK(done(q) == 1);
  q->marks->resume = clock_of(q) + 20;
  Row *again = repeat(&g, q, bad, "missing");
  CHECK(again->result == -ENOENT && again->begun >= q->marks->resume);
  bad.start = clock_of(q) + 20;
  again = repeat(&g, q, bad, "missing");
  CHECK(again->result == -ENOENT && again->begun >= bad.start);
  CHECK(repeat(&g, q, good, "there")->result == 4096 && done(q) == 1);
  finish(&g, q);
  CHECK(next->result == 4096);
  // A stop ends the longest pause.
  q->marks->resume = clock_of(q) + 1e9;
  next = add(q, good, "there");
  resume(q, RUNS);
  turn(&g);
  atomic_store(&q->marks->stop, 1);
  finish(&g, q);
  CHECK(next->result == NOT_DONE);
  close_group(&g);
}

/** Rows are written while others are performed. `r` must give 4096. */
static void test_stream(Group g, Row r) {
  enum { ALL = 300 };
  uint32_t seen[LANES] = {0}, left = g.lane_count * ALL;
  double last[LANES] = {0};
  for (uint32_t n = 0; n < g.lane_count; n++) resume(g.queues[n], RUNS);
  for (; left > 0; turn(&g)) {
    for (uint32_t n = 0; n < g.lane_count; n++) {
      Queue *q = g.queues[n];
      for (uint32_t to = done(q); seen[n] != to; seen[n]++, left--) {
        const Row *ended = &q->rows[seen[n] & q->mask];
        CHECK(ended->result == 4096 && ended->begun >= last[n] && ended->ended >= ended->begun);
        last[n] = ended->ended;
      }
      while (atomic_load(&q->marks->head) < ALL && atomic_load(&q->marks->head) - seen[n] < ROWS) add(q, r, "there");
    }
  }
  close_group(&g);
}

/** Rows with a start time wait for it. After the deadline, none begins. */
static void test_pace(void) {
  enum { ON_TIME = 5, ALL = 10 };
  Group g = open_group(LANES, 1);
  double from = clock_of(g.queues[0]) + 20, deadline = from + 10 * ON_TIME - 5;
  for (int n = 0; n < LANES; n++) {
    g.queues[n]->marks->start = from, g.queues[n]->marks->deadline = deadline;
    for (int i = 0; i < ALL; i++) {
      Row paced = row(NOTHING, 4096, 0);
      paced.start = from + 10 * i, paced.length = 7;
      add(g.queues[n], paced, "");
    }
    resume(g.queues[n], RUNS);
  }
  for (int n = 0; n < LANES; n++) {
    finish(&g, g.queues[n]);
    for (int i = 0; i < ALL; i++) {
      const Row *r = &g.queues[n]->rows[i];
      // A busy machine may be late.
      CHECK(r->result == NOT_DONE || (i < ON_TIME && r->result == 7 && r->begun >= r->start && r->begun < deadline));
    }
  }
  close_group(&g);
}

/** A stop ends long transfers. Nothing is left of an incomplete file. */
static void test_stop(enum Kind kind) {
  Group g = open_group(LANES, 1);
  uint32_t from = atomic_load(&transfers), cancelled = 0;
  for (int n = 0; n < LANES; n++) {
    char name[NAME] = "large";
    if (kind == PUT) snprintf(name, sizeof name, "stopped-%d", n);
    add(g.queues[n], row(kind, ENDLESS, 0), name);
    add(g.queues[n], row(PUT, 1, 0), "never");
    resume(g.queues[n], RUNS);
  }
  while (atomic_load(&transfers) - from < 10 * LANES) turn(&g);
  for (int n = 0; n < LANES; n++) atomic_store(&g.queues[n]->marks->stop, 1);
  for (int n = 0; n < LANES; n++) {
    await_done(&g, g.queues[n], 1);
    finish(&g, g.queues[n]);
    const Row *rows = g.queues[n]->rows;
    CHECK(rows[0].result == CANCELLED || rows[0].result == NOT_DONE);
    CHECK(rows[1].result == NOT_DONE);
    cancelled += rows[0].result == CANCELLED;
  }
  CHECK(cancelled > 0 && !exists("never") && !exists("stopped-0") && !exists("stopped-63"));
  close_group(&g);
}

/** Lanes that share a thread read ranges, each its own. */
static void test_ring(int direct) {
  enum { EACH = 16 };
  Group g = open_group(2, EACH);
  // Not all lanes need to have something to do.
  CHECK(result_of(&g, g.queues[1], range(0, 4096, direct), "there") == 4096);
  // A long row takes several reads, which all count.
  Row *slow = add(g.queues[0], range(SLOW_AT - BUFFER, 2 * BUFFER, direct | VERIFY), "there");
  Row *next = add(g.queues[0], range(0, 4096, direct), "there");
  finish(&g, g.queues[0]);
  CHECK(slow->result == 2 * BUFFER && slow->ended - slow->begun >= SLOW_MS && next->begun >= slow->ended);
  for (int round = 0; round < 10; round++) {
    Row *rows[2 * EACH][8];
    for (uint32_t n = 0; n < g.lane_count; n++) {
      for (int i = 0; i < 8; i++) rows[n][i] = add(g.queues[n], range(4096 * ((7 * n + i + round) % 60), 4096 << i % 4, direct | VERIFY), "there");
      resume(g.queues[n], RUNS);
    }
    for (uint32_t n = 0; n < g.lane_count; n++) {
      finish(&g, g.queues[n]);
      for (int i = 0; i < 8; i++) CHECK(rows[n][i]->result == 4096 << i % 4 && (i == 0 || rows[n][i]->begun >= rows[n][i - 1]->ended));
    }
  }
  close_group(&g);
}

/** A lane that hangs in the kernel is given up. The process must still end. */
static void test_hang(void) {
  Group g = open_group(1, 1);
  add(g.queues[0], range(HANGS_AT, 1, 0), "there");
  resume(g.queues[0], RUNS);
  while (!atomic_load(&hangs)) turn(&g);
  close_group(&g);
}

int main(void) {
  folder = open(".", O_RDONLY | O_DIRECTORY);
  CHECK(folder >= 0 && pipe(silent_pipe) == 0);
  for (uint32_t i = 0; i < PAGE / 4; i++) base_page[i] = (i + 1) * 2654435761u;
  int fd = open("there", O_CREAT | O_RDWR | O_DIRECT, 0600), direct = fd >= 0 ? DIRECT : 0;
  if (!direct) puts("This file system has no direct I/O.");
  close(fd);
  unlink("there");

  test_files(0);
  test_files(direct);
  test_series(0);
  test_series(direct);
  test_damage();
  test_pace();
  test_stop(PUT);
  make_large("large");
  test_stop(GET);

  Group g = open_group(1, 1);
  CHECK(result_of(&g, g.queues[0], row(PUT, 1 << 20, 0), "there") == 1 << 20);
  close_group(&g);
  test_slow_series();
  test_failures(open_group(1, 1), row(GET, -1, 0), range(0, 4096, VERIFY));
  test_stream(open_group(LANES, 1), range(8192, 4096, VERIFY));
  if (has_ring()) {
    test_ring(direct);
    test_stream(open_group(4, LANES / 4), range(8192, 4096, direct));
    test_failures(open_group(1, 2), range(0, 4096, direct), range(0, 4096, direct | VERIFY));
  } else puts("This system doesn't permit io_uring.");
  refuses_ring = true;
  CHECK(!has_ring());
  test_stream(open_group(4, LANES / 4), range(8192, 4096, direct));
  test_hang();
  return 0;
}
