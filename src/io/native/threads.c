#define _GNU_SOURCE
#include "threads.h"
#include "deputy.h"
#include "ring.h"
#include "urgency.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { OTHERS_BEGIN_NS = 500000 }; // after its first operation, a lane lets the other lanes and agents of its host begin
enum { RING_UNKNOWN, RING_OPEN, RING_MISSING };

static void wake(Thread *thread) {
  atomic_fetch_add(&thread->calls, 1);
  futex_wake(&thread->calls, 1);
}

static bool any_has_work(const Thread *thread) {
  for (uint32_t i = 0; i < thread->count; i++) if (has_work(thread->lanes[i])) return true;
  return false;
}

/** Sleeps until a lane has something to do. False if the thread was closed. */
static bool await_work(Thread *thread) {
  for (;;) {
    uint32_t seen = atomic_load(&thread->calls);
    if (atomic_load(&thread->closed)) return false;
    if (any_has_work(thread)) return true;
    atomic_store(&thread->sleeps, 1);
    ring_bell();
    if (!any_has_work(thread)) futex_wait(&thread->calls, seen, 10. * NAP_NS);
    atomic_store(&thread->sleeps, 0);
  }
}

uint32_t poll_threads(Thread **all, uint32_t count, uint32_t seen, double ms) {
  for (uint32_t i = 0; i < count; i++) {
    bool sleeps = atomic_load(&all[i]->sleeps);
    if (sleeps && any_has_work(all[i])) wake(all[i]);
    // A ring may be waiting for slow requests of some lanes, while others can go on now.
    if (!sleeps && all[i]->doorbell >= 0) ring_doorbell(all[i]->doorbell);
  }
  if (atomic_load(&bell) == seen && ms > 0) futex_wait(&bell, seen, ms * 1e6);
  return atomic_load(&bell);
}

static void work_alone(Thread *thread) {
  Lane *l = thread->lanes[0];
  if (!await_work(thread)) return;
  bool is_paced = l->load ? l->schedule != 0 : atomic_load(&l->marks->halt) == RUNS && l->requests[0].start > 0;
  perform_requests(l, await_start(l), true);
  SET(l->marks->busy, 0);
  if (!is_paced) sleep_ns(OTHERS_BEGIN_NS);
  be_usual();
  l->occupancy = new_occupancy(l->marks);
  for (double last = clock_of(l); await_work(thread);) {
    double t = clock_of(l);
    SET(l->marks->waited, GET_NOW(l->marks->waited) + t - last);
    last = perform_requests(l, t, false);
  }
}

static void work_together(Thread *thread) {
  Ring *ring = thread->doorbell < 0 ? 0 : open_ring(thread->lanes, thread->count, thread->interface, thread->doorbell);
  atomic_store(&thread->ring, ring ? RING_OPEN : RING_MISSING);
  futex_wake(&thread->ring, 1);
  if (!ring) return;
  if (await_work(thread)) {
    // JavaScript lets the lanes begin one after the other.
    uint32_t first = 0;
    while (!has_work(thread->lanes[first])) first++;
    double t = await_start(thread->lanes[first]);
    be_usual();
    for (uint32_t i = 0; i < thread->count; i++) SET(thread->lanes[i]->marks->begun, t);
    while (await_work(thread)) perform_together(ring);
  }
  close_ring(ring);
}

static void leave(Thread *thread) {
  if (atomic_fetch_sub(&thread->owners, 1) != 1) return;
  if (thread->doorbell >= 0) close(thread->doorbell);
  free(thread);
}

static void *work(void *arg) {
  Thread *thread = arg;
  prctl(PR_SET_NAME, "lane", 0, 0, 0);
  // Changes nothing, but gives the thread its own copy of the credentials. Each open and close counts their users.
  prctl(PR_SET_KEEPCAPS, prctl(PR_GET_KEEPCAPS, 0, 0, 0, 0), 0, 0, 0);
  if (thread->interface == BLOCKING) work_alone(thread);
  else work_together(thread);
  for (uint32_t i = 0; i < thread->count; i++) free_lane(thread->lanes[i]);
  leave(thread);
  return 0;
}

/**
 * Linux doubles a process's table of open files when it is full, and all opens wait meanwhile: 15 ms on an idle host, and far longer on
 * a busy one. That would look like a pause of the storage, so the table gets its size before the start.
 */
static void grow_file_table(void) {
  enum { FILES_MAX = 32768 }; // only random jobs may keep more open: see `keptFiles` in lanes/lane-limit.ts
  struct rlimit limit;
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;

  int files = limit.rlim_cur < FILES_MAX ? limit.rlim_cur : FILES_MAX;
  int64_t last = call_once(SYS_fcntl, STDERR_FILENO, F_DUPFD_CLOEXEC, files - 1, 0, 0);
  if (last >= 0) close(last);
}

Thread *open_thread(uint32_t count, Sizes sizes, Load *load, Int first) {
  if (first == 0) grow_file_table();

  Thread *thread = calloc(1, sizeof *thread + count * sizeof(Lane *));
  if (!thread) return 0;
  atomic_store(&thread->owners, 2);
  bool has_ring = sizes.interface != BLOCKING;
  thread->interface = sizes.interface;
  thread->doorbell = has_ring ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) : -1;
  while (thread->count < count && (thread->lanes[thread->count] = new_lane(sizes, load, first + thread->count)) != 0) thread->count++;
  int failed = thread->count < count ? ENOMEM : start_thread(work, thread);
  if (failed) {
    while (thread->count > 0) free_lane(thread->lanes[--thread->count]);
    atomic_store(&thread->owners, 1);
    leave(thread);
    return errno = failed, (Thread *)0;
  }
  while (has_ring && atomic_load(&thread->ring) == RING_UNKNOWN) futex_wait(&thread->ring, RING_UNKNOWN, NAP_NS);
  if (atomic_load(&thread->ring) != RING_MISSING) return thread;
  leave(thread);
  return errno = ENOSYS, (Thread *)0;
}

void close_thread(Thread *thread) {
  for (uint32_t i = 0; i < thread->count; i++) atomic_store(&thread->lanes[i]->marks->stop, 1);
  atomic_store(&thread->closed, 1);
  wake(thread);
  leave(thread);
}
