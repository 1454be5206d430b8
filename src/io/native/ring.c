#define _GNU_SOURCE
#include "ring.h"
#include "deputy.h"
#include <linux/io_uring.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PINNED = 2 * PAGE }; // the part of a buffer that a block of up to a page can use

/** What a lane has in progress, and who has it. */
typedef struct { Row *row; enum { NOBODY, KERNEL, DEPUTY } with; } Running;

struct Ring {
  int fd, doorbell;
  uint32_t lanes, mask, cq_mask, unsent;
  bool has_pinned, is_listening;
  Deputy *deputies;
  struct { double from, ns, last; } watch; // see watch_thread
  _Atomic uint32_t *sq_tail, *cq_head, *cq_tail;
  struct io_uring_sqe *sqes;
  struct io_uring_cqe *cqes;
  char *memory; size_t bytes, sqe_bytes;
  Running running[];
};

void close_ring(Ring *ring) {
  for (uint32_t i = 0; ring->deputies && i < ring->lanes; i++) dismiss_deputy(&ring->deputies[i]);
  free(ring->deputies);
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

/** Threads of the kernel perform the requests that would block. By default there are only four for each core. */
static void allow_workers(const Ring *ring) {
  enum { MAX_WORKERS = 19 }; // IORING_REGISTER_IOWQ_MAX_WORKERS, Linux 5.15
  uint32_t limits[] = {ring->lanes, 0};
  syscall(SYS_io_uring_register, ring->fd, MAX_WORKERS, limits, 2);
}

Ring *open_ring(Lane **all, uint32_t lanes, int doorbell) {
  Ring *ring = calloc(1, sizeof *ring + lanes * sizeof(Running));
  if (!ring) return 0;
  ring->lanes = lanes;
  ring->doorbell = doorbell;
  ring->deputies = calloc(lanes, sizeof(Deputy));
  // These flags need Linux 6.1. Without them, completions interrupt the thread.
  struct io_uring_params p = {.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN};
  if ((ring->fd = syscall(SYS_io_uring_setup, lanes + 1, &p)) < 0) {
    p = (struct io_uring_params){0};
    ring->fd = syscall(SYS_io_uring_setup, lanes + 1, &p);
  }
  // This feature came with Linux 5.6, as did IORING_OP_READ and IORING_OP_WRITE.
  if (ring->fd < 0 || !(p.features & IORING_FEAT_RW_CUR_POS)) return close_ring(ring), (Ring *)0;
  size_t cqes = p.cq_off.cqes + p.cq_entries * sizeof *ring->cqes, sqs = p.sq_off.array + p.sq_entries * sizeof(uint32_t);
  ring->bytes = cqes > sqs ? cqes : sqs;
  ring->sqe_bytes = p.sq_entries * sizeof *ring->sqes;
  char *m = ring->memory = map(ring->fd, ring->bytes, IORING_OFF_SQ_RING);
  ring->sqes = map(ring->fd, ring->sqe_bytes, IORING_OFF_SQES);
  if (!m || !ring->sqes || !ring->deputies) return close_ring(ring), (Ring *)0;
  ring->sq_tail = (void *)(m + p.sq_off.tail);
  ring->cq_head = (void *)(m + p.cq_off.head), ring->cq_tail = (void *)(m + p.cq_off.tail);
  ring->cqes = (void *)(m + p.cq_off.cqes);
  ring->mask = p.sq_entries - 1, ring->cq_mask = p.cq_entries - 1;
  uint32_t *array = (void *)(m + p.sq_off.array);
  for (uint32_t i = 0; i < p.sq_entries; i++) array[i] = i;
  ring->has_pinned = has_small_blocks(all[0]->load) && pin_buffers(ring, all);
  allow_workers(ring);
  for (uint32_t i = 0; i < lanes; i++) appoint_deputy(&ring->deputies[i], all[i], doorbell);
  return ring;
}

static void submit(Ring *ring, struct io_uring_sqe request) {
  uint32_t at = GET_NOW(*ring->sq_tail);
  ring->sqes[at & ring->mask] = request;
  atomic_store_explicit(ring->sq_tail, at + 1, memory_order_release);
  ring->unsent++;
}

__attribute__((noinline, cold)) static void hand_over(Ring *ring, uint32_t number, enum Errand errand, Row *r, int32_t got) {
  ring->running[number].with = DEPUTY;
  send_deputy(&ring->deputies[number], errand, r, got);
}

/** Gives the next row of a lane to the kernel or to its deputy, if it has one. */
static void begin_next(Ring *ring, Lane *l, uint32_t number, double *t) {
  for (Row *r; has_work(l); end_row(l, r)) {
    if (RARELY(l->marks->resume > *t)) return hand_over(ring, number, NEXT_ROW, 0, 0);
    if (RARELY((r = next_row(l, t)) == 0)) return;
    bool is_block = r->kind == RANGE || r->kind == WRITE;
    if (RARELY(!is_block || r->result != 0 || r->start > *t || lacks_lease(l, *t))) return hand_over(ring, number, WHOLE_ROW, r, 0);
    if (RARELY(!begin_row(l, r, *t, *t))) continue;
    Transfer first;
    r->result = begin_block(&l->io, r, name_of(l, r), &first);
    if (RARELY(r->result != 0)) return hand_over(ring, number, WHOLE_ROW, r, 0);
    bool is_pinned = ring->has_pinned && first.data + first.length <= l->io.buffer + PINNED;
    uint8_t write = is_pinned ? IORING_OP_WRITE_FIXED : IORING_OP_WRITE, read = is_pinned ? IORING_OP_READ_FIXED : IORING_OP_READ;
    submit(ring, (struct io_uring_sqe){.opcode = r->kind == WRITE ? write : read, .fd = first.fd, .off = r->offset,
      .len = first.length, .addr = (uintptr_t)first.data, .buf_index = is_pinned ? number : 0, .user_data = number});
    ring->running[number] = (Running){r, KERNEL};
    return;
  }
  SET(l->marks->busy, 0);
}

/** `t`: when the kernel reported the result. `now`: the time, which is read again after anything slow. */
static void complete(Lane *l, Row *r, int32_t got, double t, double *now) {
  r->ended = t;
  r->result = end_block(&l->io, r, got);
  if (r->flags & VERIFY) *now = clock_of(l);
  end_row(l, r);
}

/** A thread that never sleeps is the limit, even if it gets only a part of a CPU. JavaScript rings the doorbell often enough for this. */
__attribute__((noinline, cold)) static void watch_thread(Ring *ring, Marks *m, double t) {
  enum { EVERY_MS = 50 };
  if (t < m->measured_from || t < ring->watch.last + EVERY_MS || !GET_NOW(m->loading)) return;
  ring->watch.last = t;
  double ns = occupied_ns();
  if (ring->watch.from > 0) return SET(m->occupied, (ns - ring->watch.ns) * 1e-6 / (t - ring->watch.from));
  ring->watch.from = t;
  ring->watch.ns = ns;
}

/** Returns how many lanes have come back from their deputies. */
__attribute__((noinline, cold)) static uint32_t answer_doorbell(Ring *ring) {
  uint64_t rings;
  call_once(SYS_read, ring->doorbell, (long)&rings, sizeof rings, 0, 0);
  ring->is_listening = false;
  uint32_t back = 0;
  for (uint32_t i = 0; i < ring->lanes; i++) {
    if (ring->running[i].with != DEPUTY || !is_back(&ring->deputies[i])) continue;
    ring->running[i].with = NOBODY;
    back++;
  }
  return back;
}

/** Hands requests to the kernel, and waits for `results`. A signal may interrupt it before it has taken all. */
static void enter(Ring *ring, uint32_t results) {
  int64_t taken = syscall(SYS_io_uring_enter, ring->fd, ring->unsent, results, results > 0 ? IORING_ENTER_GETEVENTS : 0, 0, 0);
  if (taken > 0) ring->unsent -= taken;
}

void perform_together(Ring *ring, Lane **lanes) {
  uint32_t away = 0;
  for (double now = clock_of(lanes[0]);;) {
    if (RARELY(!ring->is_listening)) {
      submit(ring, (struct io_uring_sqe){.opcode = IORING_OP_POLL_ADD, .fd = ring->doorbell, .poll_events = POLLIN, .user_data = ring->lanes});
      ring->is_listening = true;
    }
    for (uint32_t i = 0; i < ring->lanes; i++) {
      if (ring->running[i].with != NOBODY) continue;
      // One request at a time: the kernel would hold a batch back until it has prepared all of it, while the device is idle.
      if (ring->unsent > 0) enter(ring, 0), now = clock_of(lanes[i]);
      begin_next(ring, lanes[i], i, &now);
      if (RARELY(ring->running[i].with == DEPUTY)) now = clock_of(lanes[i]);
      away += ring->running[i].with != NOBODY;
    }
    if (away == 0) return;
    enter(ring, 1);
    double t = now = clock_of(lanes[0]);
    uint32_t from = GET_NOW(*ring->cq_head), to = atomic_load_explicit(ring->cq_tail, memory_order_acquire);
    for (; from != to; from++) {
      const struct io_uring_cqe *c = &ring->cqes[from & ring->cq_mask];
      uint32_t number = c->user_data;
      if (RARELY(number == ring->lanes)) {
        away -= answer_doorbell(ring);
        watch_thread(ring, lanes[0]->marks, clock_of(lanes[0]));
        // A deputy may have ended its row only just now.
        now = clock_of(lanes[0]);
      } else if (RARELY(has_more_to_do(ring->running[number].row, c->res))) {
        hand_over(ring, number, REST_OF_ROW, ring->running[number].row, c->res);
      } else {
        complete(lanes[number], ring->running[number].row, c->res, t, &now);
        ring->running[number].with = NOBODY;
        away--;
      }
    }
    atomic_store_explicit(ring->cq_head, from, memory_order_release);
  }
}
