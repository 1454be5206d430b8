// A part of lanes.c. Does what JavaScript does in the product: opens groups of lanes, gives them requests, and waits for the results.
#ifndef GROUPS_H
#define GROUPS_H

#include "threads.h"
#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <unistd.h>

enum { LANES = 64, REQUESTS = 16, BUFFER = 64 << 10, FORM = 1 | 2048 << 16 };
static const double ENDLESS = (double)((int64_t)1 << 40);

#define CHECK(what) \
  if (!(what)) { \
    fprintf(stderr, "%s:%d: this isn't true: %s\n", __FILE__, __LINE__, #what); \
    _exit(1); \
  }

static int folder;
/** Of the lanes that share a thread. */
static enum Interface interface = URING;

typedef struct { Thread *threads[LANES]; Lane *queues[LANES]; uint32_t thread_count, lane_count, seen; } Group;

static Group open_with(uint32_t threads, uint32_t lanes_each, Load *load) {
  Group g = {.thread_count = threads};
  Sizes sizes = {.queue_length = REQUESTS, .files = 4, .buffer_bytes = BUFFER + PAGE, .origin = now_ns() - 1e9};
  sizes.interface = lanes_each > 1 ? interface : BLOCKING;
  for (uint32_t i = 0; i < threads; i++) {
    g.threads[i] = open_thread(lanes_each, sizes, load, g.lane_count);
    CHECK(g.threads[i]);
    for (uint32_t n = 0; n < lanes_each; n++) g.queues[g.lane_count++] = g.threads[i]->lanes[n];
  }
  for (uint32_t n = 0; n < g.lane_count; n++) g.queues[n]->marks->deadline = INFINITY, g.queues[n]->marks->start = 1;
  return g;
}

static Group open_group(uint32_t threads, uint32_t lanes_each) { return open_with(threads, lanes_each, 0); }

static bool has_ring(void) {
  Thread *thread = open_thread(2, (Sizes){.queue_length = REQUESTS, .files = 1, .buffer_bytes = BUFFER, .interface = interface}, 0, 0);
  if (thread) close_thread(thread);
  CHECK(thread || errno == ENOSYS);
  return thread;
}

static void close_group(Group *g) {
  for (uint32_t i = 0; i < g->thread_count; i++) close_thread(g->threads[i]);
}

static void poll_group(Group *g) { g->seen = poll_threads(g->threads, g->thread_count, g->seen, 10); }

static Request request(enum Kind kind, double size, int flags) {
  return (Request){.kind = kind, .size = size, .flags = flags, .folder = folder,
    .name = 1, .place = 2, .form = FORM};
}

static Request range(double offset, double length, int flags) {
  Request r = request(RANGE, ENDLESS, flags);
  r.offset = offset, r.length = length;
  return r;
}

static Request *put_at(Lane *q, uint32_t slot, Request r, const char *name) {
  snprintf(q->names[slot], NAME, "%s", name);
  q->requests[slot] = r;
  return &q->requests[slot];
}

static Request *add(Lane *q, Request r, const char *name) {
  uint32_t head = atomic_load(&q->marks->head);
  Request *added = put_at(q, head & q->mask, r, name);
  atomic_store(&q->marks->head, head + 1);
  return added;
}

static void resume(Lane *q, enum Halt how) { atomic_store(&q->marks->halt, how); }
static uint32_t done(Lane *q) { return atomic_load(&q->marks->tail); }

/** Waits until `count` requests have ended since the beginning. */
static void await_done(Group *g, Lane *q, uint32_t count) { while (done(q) < count) poll_group(g); }

static void finish(Group *g, Lane *q) {
  resume(q, RUNS);
  await_done(g, q, atomic_load(&q->marks->head));
}

static double result_of(Group *g, Lane *q, Request r, const char *name) {
  Request *added = add(q, r, name);
  finish(g, q);
  return added->result;
}

/** Performs the extra request of a lane that has halted. */
static Request *repeat(Group *g, Lane *q, Request r, const char *name) {
  Request *extra = put_at(q, REQUESTS, r, name);
  resume(q, AGAIN);
  while (atomic_load(&q->marks->halt) != HALTED) poll_group(g);
  return extra;
}

static bool exists(const char *name) { return faccessat(folder, name, F_OK, 0) == 0; }

static void make_large(const char *name) {
  int fd = openat(folder, name, O_CREAT | O_WRONLY, 0600);
  CHECK(fd >= 0 && ftruncate(fd, ENDLESS) == 0 && close(fd) == 0);
}

#endif
