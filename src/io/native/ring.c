#define _GNU_SOURCE
#include "ring.h"
#include <linux/io_uring.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PAUSE_MS = 100, PINNED = 2 * PAGE }; // PINNED: the part of a buffer that a block of up to a page can use

/** What a lane has in progress. A row that pauses hasn't begun yet. */
typedef struct { Row *row; bool pauses, is_queued; struct __kernel_timespec pause; } Running;

struct Ring {
  int fd;
  uint32_t lanes, mask, cq_mask;
  bool has_pinned;
  _Atomic uint32_t *sq_tail, *cq_head, *cq_tail;
  struct io_uring_sqe *sqes;
  struct io_uring_cqe *cqes;
  char *memory; size_t bytes, sqe_bytes;
  Running running[];
};

void close_ring(Ring *ring) {
  if (ring->memory) munmap(ring->memory, ring->bytes);
  if (ring->sqes) munmap(ring->sqes, ring->sqe_bytes);
  if (ring->fd >= 0) close(ring->fd);
  free(ring);
}

static void *map(int fd, size_t bytes, off_t at) {
  void *memory = mmap(0, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, fd, at);
  return memory == MAP_FAILED ? 0 : memory;
}

/** Larger blocks get large pages instead, which a pinned page would prevent. */
static bool has_small_blocks(const Load *load) {
  for (Int i = 0; load && i < load->entry_count; i++) if (AT(Entry, load, load->entries)[i].block > PAGE) return false;
  return load;
}

/** Saves the kernel from finding and pinning a page for each request. False if it refuses, because of RLIMIT_MEMLOCK for example. */
static bool pin_buffers(const Ring *ring, Lane **lanes) {
  struct iovec *buffers = calloc(ring->lanes, sizeof *buffers);
  for (uint32_t i = 0; buffers && i < ring->lanes; i++) buffers[i] = (struct iovec){lanes[i]->io.buffer, PINNED};
  bool is_pinned = buffers && syscall(SYS_io_uring_register, ring->fd, IORING_REGISTER_BUFFERS, buffers, ring->lanes) == 0;
  free(buffers);
  return is_pinned;
}

Ring *open_ring(Lane **all, uint32_t lanes) {
  Ring *ring = calloc(1, sizeof *ring + lanes * sizeof(Running));
  if (!ring) return 0;
  ring->lanes = lanes;
  // These flags need Linux 6.1. Without them, completions interrupt the thread.
  struct io_uring_params p = {.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN};
  if ((ring->fd = syscall(SYS_io_uring_setup, lanes, &p)) < 0) {
    p = (struct io_uring_params){0};
    ring->fd = syscall(SYS_io_uring_setup, lanes, &p);
  }
  // This feature came with Linux 5.6, as did IORING_OP_READ and IORING_OP_WRITE.
  if (ring->fd < 0 || !(p.features & IORING_FEAT_RW_CUR_POS)) return close_ring(ring), (Ring *)0;
  size_t cqes = p.cq_off.cqes + p.cq_entries * sizeof *ring->cqes, sqs = p.sq_off.array + p.sq_entries * sizeof(uint32_t);
  ring->bytes = cqes > sqs ? cqes : sqs;
  ring->sqe_bytes = p.sq_entries * sizeof *ring->sqes;
  char *m = ring->memory = map(ring->fd, ring->bytes, IORING_OFF_SQ_RING);
  ring->sqes = map(ring->fd, ring->sqe_bytes, IORING_OFF_SQES);
  if (!m || !ring->sqes) return close_ring(ring), (Ring *)0;
  ring->sq_tail = (void *)(m + p.sq_off.tail);
  ring->cq_head = (void *)(m + p.cq_off.head), ring->cq_tail = (void *)(m + p.cq_off.tail);
  ring->cqes = (void *)(m + p.cq_off.cqes);
  ring->mask = p.sq_entries - 1, ring->cq_mask = p.cq_entries - 1;
  uint32_t *array = (void *)(m + p.sq_off.array);
  for (uint32_t i = 0; i < p.sq_entries; i++) array[i] = i;
  ring->has_pinned = has_small_blocks(all[0]->load) && pin_buffers(ring, all);
  return ring;
}

static void submit(Ring *ring, struct io_uring_sqe request) {
  uint32_t at = GET_NOW(*ring->sq_tail);
  ring->sqes[at & ring->mask] = request;
  atomic_store_explicit(ring->sq_tail, at + 1, memory_order_release);
}

/** After a failure a lane may have to pause. Short pauses let it notice a stop. */
static void submit_pause(Ring *ring, uint32_t number, double ms) {
  Running *lane = &ring->running[number];
  lane->pause = (struct __kernel_timespec){.tv_nsec = ms < PAUSE_MS ? ms * 1e6 : PAUSE_MS * 1e6};
  submit(ring, (struct io_uring_sqe){.opcode = IORING_OP_TIMEOUT, .addr = (uintptr_t)&lane->pause, .len = 1, .user_data = number});
}

/** Submits the next row of a lane, or a pause. False if it has none. */
static bool submit_next(Ring *ring, Lane *l, uint32_t number, double *t) {
  Running *lane = &ring->running[number];
  for (Row *r = lane->row; r || (r = next_row(l, t)) != 0; end_row(l, r), r = 0) {
    double start = start_of(l, r);
    lane->row = r;
    if ((lane->pauses = start > *t && !GET_NOW(l->marks->stop))) return SET(l->marks->busy, 0), submit_pause(ring, number, start - *t), true;
    lane->row = 0;
    if (!begin_row(l, r, *t)) continue;
    Transfer first;
    if (r->kind != RANGE && r->kind != WRITE) r->result = perform(&l->io, r, name_of(l, r));
    else if ((r->result = begin_block(&l->io, r, name_of(l, r), &first)) == 0) {
      bool is_pinned = ring->has_pinned && first.data + first.length <= l->io.buffer + PINNED;
      uint8_t write = is_pinned ? IORING_OP_WRITE_FIXED : IORING_OP_WRITE, read = is_pinned ? IORING_OP_READ_FIXED : IORING_OP_READ;
      submit(ring, (struct io_uring_sqe){.opcode = r->kind == WRITE ? write : read, .fd = first.fd, .off = r->offset,
        .len = first.length, .addr = (uintptr_t)first.data, .buf_index = is_pinned ? number : 0, .user_data = number});
      lane->row = r;
      return true;
    }
    r->ended = *t = clock_of(l);
  }
  return false;
}

/** `t`: when the kernel reported the result. `now`: the time, which is read again after anything slow. */
static void complete(Lane *l, Row *r, int32_t got, double t, double *now) {
  r->ended = t;
  r->result = end_block(&l->io, r, got);
  if (got < r->length || r->flags & VERIFY) {
    // It has transferred more, or compared contents. The rows of other lanes contain neither.
    double before = *now;
    *now = clock_of(l);
    r->ended += *now - before - l->io.apart;
  }
  end_row(l, r);
}

/** Hands requests to the kernel, and waits for `results`. Returns how many it hasn't taken: a signal may interrupt it. */
static uint32_t enter(const Ring *ring, uint32_t unsent, uint32_t results) {
  int64_t taken = syscall(SYS_io_uring_enter, ring->fd, unsent, results, results > 0 ? IORING_ENTER_GETEVENTS : 0, 0, 0);
  return taken > 0 ? unsent - taken : unsent;
}

void perform_together(Ring *ring, Lane **lanes) {
  uint32_t queued = 0, unsent = 0;
  for (double now = clock_of(lanes[0]);;) {
    for (uint32_t i = 0; i < ring->lanes; i++) {
      if (ring->running[i].is_queued) continue;
      // One request at a time: the kernel would hold a batch back until it has prepared all of it, while the device is idle.
      if (unsent > 0) unsent = enter(ring, unsent, 0), now = clock_of(lanes[i]);
      if (!submit_next(ring, lanes[i], i, &now)) continue;
      ring->running[i].is_queued = true;
      queued++, unsent++;
    }
    if (queued == 0) return;
    unsent = enter(ring, unsent, 1);
    double t = now = clock_of(lanes[0]);
    uint32_t from = GET_NOW(*ring->cq_head), to = atomic_load_explicit(ring->cq_tail, memory_order_acquire);
    for (; from != to; from++, queued--) {
      const struct io_uring_cqe *c = &ring->cqes[from & ring->cq_mask];
      Running *lane = &ring->running[c->user_data];
      lane->is_queued = false;
      if (lane->pauses) continue;
      complete(lanes[c->user_data], lane->row, c->res, t, &now);
      lane->row = 0;
    }
    atomic_store_explicit(ring->cq_head, from, memory_order_release);
  }
}
