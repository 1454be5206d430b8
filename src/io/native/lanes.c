// The threads of the lanes. A thread takes the rows of its queue in order, one at a time. With io_uring, one thread serves many
// queues: it has one row of each under way.
#define _GNU_SOURCE
#include "lanes.h"
#include <errno.h>
#include <linux/futex.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum {
  STACK = 128 << 10,
  LARGE_PAGE = 2 << 20,
  SPIN_NS = 60000,        // timers are about this late, so the last part of a wait is spent reading the clock
  OTHERS_BEGIN_NS = 500000, // after its first operation, a lane lets the other lanes and agents of its host begin
  NAP_NS = 100000000,
  SERIES_MS = 10,         // progress is at most this old
  LONG_NS = 2000000000,   // JavaScript looks at operations that took longer
};

#ifndef TESTS
// Versions that glibc 2.28 has too. Newer ones have moved these functions to another library.
#ifdef __x86_64__
#define OLD "GLIBC_2.2.5"
#else
#define OLD "GLIBC_2.17"
#endif
__asm__(".symver pthread_create,pthread_create@" OLD);
__asm__(".symver pthread_attr_setstacksize,pthread_attr_setstacksize@" OLD);
#endif

/** Changes whenever a lane needs JavaScript. */
static _Atomic uint32_t bell;

double now_ns(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1e9 + t.tv_nsec;
}

static void futex_wait(_Atomic uint32_t *word, uint32_t seen, double ns) {
  struct timespec t = {ns / 1e9, (int64_t)ns % 1000000000};
  syscall(SYS_futex, word, FUTEX_WAIT_PRIVATE, seen, &t, 0, 0);
}

static void futex_wake(_Atomic uint32_t *word) { syscall(SYS_futex, word, FUTEX_WAKE_PRIVATE, INT32_MAX, 0, 0, 0); }

static void ring_bell(void) {
  atomic_fetch_add(&bell, 1);
  futex_wake(&bell);
}

static void sleep_ns(double ns) {
  struct timespec t = {ns / 1e9, (int64_t)ns % 1000000000};
  nanosleep(&t, 0);
}

/** Null if there is no memory. */
static Queue *new_queue(Sizes s) {
  size_t files = (s.files + 1) * sizeof(File);
  size_t rows = sizeof(Marks) + (s.rows + 1) * (sizeof(Row) + NAME), shared = rows + s.rows * ROW_LATENCIES * sizeof(uint32_t);
  size_t bytes = sizeof(Queue) + files;
  Queue *q = calloc(1, bytes);
  if (!q) return 0;
  // One mapping for the rows and the buffer, which is aligned to a large page: lanes start sooner than with two.
  char *m = mmap(0, shared + 2 * LARGE_PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (m == MAP_FAILED) return free(q), (Queue *)0;
  char *b = m + shared + -(uintptr_t)(m + shared) % LARGE_PAGE;
  // Where large pages are the default, each lane would take 2 MiB for its first byte.
  madvise(m, shared + 2 * LARGE_PAGE, MADV_NOHUGEPAGE);
  *q = (Queue){.marks = (void *)m, .rows = (void *)(m + sizeof(Marks)), .names = (void *)(m + sizeof(Marks) + (s.rows + 1) * sizeof(Row)),
    .latencies = (void *)(m + rows), .mask = s.rows - 1, .bytes = shared, .buffer = b, .buffer_bytes = s.buffer_bytes, .files = (File *)(q + 1), .file_count = s.files,
    .origin = s.origin, .expects_new = true};
  for (uint32_t i = 0; i <= s.files; i++) q->files[i].fd = -1;
  return q;
}

static void free_queue(Queue *q) {
  for (uint32_t i = 0; i <= q->file_count; i++) if (q->files[i].fd >= 0) close(q->files[i].fd);
  munmap(q->marks, q->bytes + 2 * LARGE_PAGE);
  free(q);
}

void prefer_large_pages(Queue *q, const Row *r) {
  double bytes = r->kind == RANGE ? r->length : r->size;
  if (q->has_large_pages || !(r->flags & DIRECT) || (bytes >= 0 && bytes <= PAGE)) return;
  q->has_large_pages = true;
  madvise(q->buffer, LARGE_PAGE, MADV_HUGEPAGE);
}

Row *next_row(const Queue *q) {
  const Marks *m = q->marks;
  uint32_t halt = atomic_load(&m->halt);
  if (halt == AGAIN) return &q->rows[q->mask + 1];
  uint32_t tail = atomic_load_explicit(&m->tail, memory_order_relaxed);
  return halt == HALTED || atomic_load(&m->head) == tail ? 0 : &q->rows[tail & q->mask];
}

void end_row(Queue *q, Row *r) {
  Marks *m = q->marks;
  bool is_again = r == &q->rows[q->mask + 1], failed = has_failed(r->result);
  uint32_t tail = atomic_load_explicit(&m->tail, memory_order_relaxed) + !is_again;
  if (failed || is_again) atomic_store(&m->halt, HALTED);
  atomic_store(&m->tail, tail);
  if (failed || is_again) ring_bell();
}

bool is_over(const Queue *q, double at) {
  return at >= q->marks->deadline || atomic_load_explicit(&q->marks->stop, memory_order_relaxed) != 0;
}

/** Sleeps most of the way. A stop ends the wait. Returns the time. */
static double wait_until(const Queue *q, double start) {
  double t = clock_of(q);
  for (double left; (left = (start - t) * 1e6) > 0 && !atomic_load(&q->marks->stop); t = clock_of(q)) {
    if (left > SPIN_NS) sleep_ns(left - SPIN_NS < NAP_NS ? left - SPIN_NS : NAP_NS);
  }
  return t;
}

double begin(Queue *q) {
  be_urgent();
  double t = wait_until(q, q->marks->start);
  take_short_turns();
  q->marks->begun = t;
  return t;
}

void let_others_begin(void) {
  sleep_ns(OTHERS_BEGIN_NS);
  be_usual();
}

static void wake(Lanes *lanes) {
  atomic_fetch_add(&lanes->calls, 1);
  futex_wake(&lanes->calls);
}

bool has_rows(const Lanes *lanes) {
  for (uint32_t i = 0; i < lanes->count; i++) if (next_row(lanes->queues[i])) return true;
  return false;
}

bool await_rows(Lanes *lanes) {
  uint32_t seen = atomic_load(&lanes->calls);
  atomic_store(&lanes->sleeps, 1);
  ring_bell();
  bool is_open = !atomic_load(&lanes->closed);
  if (is_open && !has_rows(lanes)) futex_wait(&lanes->calls, seen, NAP_NS);
  atomic_store(&lanes->sleeps, 0);
  return is_open;
}

uint32_t take_turns(Lanes **all, uint32_t count, uint32_t seen, double ms) {
  for (uint32_t i = 0; i < count; i++) if (atomic_load(&all[i]->sleeps) && has_rows(all[i])) wake(all[i]);
  if (atomic_load(&bell) == seen && ms > 0) futex_wait(&bell, seen, ms * 1e6);
  return atomic_load(&bell);
}

/** Performs a row. `t`: when the last one ended; returns when this one did. */
static double perform_next(Queue *q, Row *r, double t) {
  Marks *m = q->marks;
  q->apart = 0;
  r->result = NOT_DONE;
  prefer_large_pages(q, r);
  if (r->kind == PUT && !is_over(q, t)) {
    if (!make_ready(q, r)) r->result = KEPT;
    t = clock_of(q);
  }
  double start = r->start > m->resume ? r->start : m->resume;
  if (start > t && r->result == NOT_DONE) t = wait_until(q, start < m->deadline ? start : m->deadline);
  r->begun = r->ended = t;
  if (r->result == KEPT || is_over(q, t)) return t;
  r->result = perform(q, r);
  t = clock_of(q);
  r->ended = t - q->apart;
  return t;
}

static uint32_t random_of(Row *r) { return mix(r->seed += 0x9e3779b9); }

static uint32_t below(Row *r, uint32_t n) { return (uint64_t)random_of(r) * n >> 32; }

/** FNV-1a with a final mix, as `hashText` in random.ts. */
static uint32_t hash_of(const char *text) {
  uint32_t h = 0x811c9dc5;
  for (; *text; text++) h = (h ^ (uint8_t)*text) * 0x01000193;
  return mix(h);
}

/** Returns whether the file is open already. */
static bool choose_range(const Queue *q, Row *r) {
  // `pick`: how many ranges the files have, 0 if they are empty. Dividing each time would take longer than the rest.
  if (r->done == 0) r->pick = r->length >= 1 ? (uint64_t)r->size / (uint64_t)r->length : 0;
  r->offset = r->pick > 1 ? (uint64_t)(random_of(r) * 0x1p-32 * r->pick) * r->length : 0;
  r->file = r->number & (q->file_count - 1);
  const File *f = &q->files[r->file];
  bool is_open = f->fd >= 0 && f->number == r->number;
  r->flags = is_open ? r->flags & ~OPEN : r->flags | OPEN;
  return is_open && !(r->flags & VERIFY);
}

/** Points a series to its next file. `folder`: what `place` was at first. */
static void choose_next(Queue *q, Row *r, uint32_t folder) {
  char *name = q->names[r - q->rows];
  uint32_t rest = r->number = r->first + r->stride * (r->choices ? below(r, r->choices) : r->done + r->kept);
  if (r->kind == RANGE && choose_range(q, r)) return;
  for (int at = r->digits_at + r->digits; at-- > r->digits_at; rest /= 10) name[at] = '0' + rest % 10;
  if (r->flags & (FILL | VERIFY)) {
    r->name = hash_of(name);
    r->place = mix(r->name ^ folder);
  }
}

static bool is_expected(const Row *r) {
  if (r->kind == RANGE) return r->result == r->length;
  return r->kind == GET || r->kind == PUT ? r->result == r->size : r->result >= 0;
}

/** Counts the last operation of a series. False if the series has ended. */
static bool note_in_series(Queue *q, Row *r) {
  double ns = (r->ended - r->begun) * 1e6;
  if (r->result == KEPT) r->kept++;
  else if (!is_expected(r) || ns >= LONG_NS) return false;
  else {
    q->latencies[q->noted++ & ((q->mask + 1) * ROW_LATENCIES - 1)] = ns;
    r->done++;
  }
  if (r->done + r->kept == r->count) return false;
  if (r->ended - r->start < SERIES_MS) return true;
  r->result = REST;
  return false;
}

/**
 * One row for many numbered files: JavaScript has next to nothing to do for each of them. All calls are inlined, because the CPU
 * mispredicts each return after a system call.
 */
__attribute__((flatten)) static double perform_series(Queue *q, Row *r, double t) {
  uint32_t folder = r->place;
  r->done = r->kept = r->start = 0;
  do {
    choose_next(q, r, folder);
    t = perform_next(q, r, t);
    if (r->start == 0) r->start = r->begun;
  } while (note_in_series(q, r));
  return t;
}

/** The next lane that has a row, if any: there are several if io_uring doesn't work after all. */
static Queue *next_lane(const Lanes *lanes, uint32_t *turn) {
  for (uint32_t i = 0; i < lanes->count; i++) {
    Queue *q = lanes->queues[(*turn)++ % lanes->count];
    if (!next_row(q)) continue;
    if (q->marks->begun == 0) q->marks->begun = clock_of(q);
    return q;
  }
  return lanes->queues[0];
}

static void work_alone(Lanes *lanes) {
  Queue *q = lanes->queues[0];
  double last = 0;
  uint32_t turn = 0;
  for (bool is_first = true;;) {
    if (lanes->count > 1) q = next_lane(lanes, &turn);
    Row *r = next_row(q);
    if (!r) {
      if (!await_rows(lanes)) return;
      if (is_first) continue;
      double t = clock_of(q);
      q->marks->waited += t - last;
      last = t;
      continue;
    }
    if (is_first) last = begin(q);
    bool is_paced = r->start > 0;
    last = r->count ? perform_series(q, r, last) : perform_next(q, r, last);
    end_row(q, r);
    if (!is_first) continue;
    is_first = false;
    if (is_paced) be_usual();
    else let_others_begin();
    last = clock_of(q);
  }
}

static void leave(Lanes *lanes) {
  if (atomic_fetch_sub(&lanes->owners, 1) == 1) free(lanes);
}

static void *work(void *arg) {
  Lanes *lanes = arg;
  // Changes nothing, but gives the thread its own copy of the credentials. Each open and close counts their users.
  prctl(PR_SET_KEEPCAPS, prctl(PR_GET_KEEPCAPS, 0, 0, 0, 0), 0, 0, 0);
  if (lanes->count == 1 || !work_together(lanes)) work_alone(lanes);
  for (uint32_t i = 0; i < lanes->count; i++) free_queue(lanes->queues[i]);
  leave(lanes);
  return 0;
}

Lanes *open_lanes(uint32_t count, Sizes sizes) {
  Lanes *lanes = calloc(1, sizeof *lanes + count * sizeof(Queue *));
  if (!lanes) return 0;
  atomic_store(&lanes->owners, 2);
  while (lanes->count < count && (lanes->queues[lanes->count] = new_queue(sizes)) != 0) lanes->count++;
  pthread_t thread;
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, STACK);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  int failed = lanes->count < count ? ENOMEM : pthread_create(&thread, &attributes, work, lanes);
  if (!failed) return lanes;
  while (lanes->count > 0) free_queue(lanes->queues[--lanes->count]);
  free(lanes);
  errno = failed;
  return 0;
}

void close_lanes(Lanes *lanes) {
  for (uint32_t i = 0; i < lanes->count; i++) atomic_store(&lanes->queues[i]->marks->stop, 1);
  atomic_store(&lanes->closed, 1);
  wake(lanes);
  leave(lanes);
}
