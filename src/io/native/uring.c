// io_uring. On local disks, it takes less CPU time than Linux AIO.
#define _GNU_SOURCE
#include "kernel-queue.h"
#include <linux/capability.h>
#include <linux/io_uring.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { PINNED = PAGE }; // the part of a buffer that an aligned block of up to a page uses

typedef struct {
  KernelQueue queue;
  Lane **lanes;
  int fd, doorbell;
  uint32_t count, mask, cq_mask, unsent;
  bool has_pinned;
  _Atomic uint32_t *sq_tail, *cq_head, *cq_tail;
  struct io_uring_sqe *sqes;
  struct io_uring_cqe *cqes;
  char *memory;
  size_t bytes, sqe_bytes;
} Uring;

static void add(Uring *u, struct io_uring_sqe request) {
  uint32_t at = GET_NOW(*u->sq_tail);
  u->sqes[at & u->mask] = request;
  atomic_store_explicit(u->sq_tail, at + 1, memory_order_release);
  u->unsent++;
}

/** Hands requests to the kernel, and waits for `results`. A signal may interrupt it before it has taken all. */
static void enter(Uring *u, uint32_t results, uint32_t flags, const struct io_uring_getevents_arg *limit) {
  int64_t taken = syscall(SYS_io_uring_enter, u->fd, u->unsent, results, flags, limit, limit ? sizeof *limit : 0);
  if (taken > 0) u->unsent -= taken;
}

static void flush(KernelQueue *q) { enter((Uring *)q, 0, 0, 0); }

static int32_t send_request(KernelQueue *q, uint32_t number, const Request *r, Transfer first, bool may_wait) {
  Uring *u = (Uring *)q;
  bool is_pinned = u->has_pinned && first.data + first.length <= u->lanes[number]->io.buffer + PINNED;
  uint8_t write = is_pinned ? IORING_OP_WRITE_FIXED : IORING_OP_WRITE;
  uint8_t read = is_pinned ? IORING_OP_READ_FIXED : IORING_OP_READ;

  add(u, (struct io_uring_sqe){
    .opcode = r->kind == WRITE ? write : read,
    .fd = first.fd,
    .off = r->offset,
    .len = first.length,
    .addr = (uintptr_t)first.data,
    .buf_index = is_pinned ? number : 0,
    .user_data = number,
  });
  if (!may_wait) flush(q);
  return 0;
}

static void listen_to_doorbell(KernelQueue *q) {
  Uring *u = (Uring *)q;
  add(u, (struct io_uring_sqe){.opcode = IORING_OP_POLL_ADD, .fd = u->doorbell, .poll_events = POLLIN, .user_data = u->count});
}

static uint32_t collect(KernelQueue *q, Completion *into, double ns) {
  Uring *u = (Uring *)q;
  if (MOSTLY(ns <= 0)) {
    enter(u, ns < 0, IORING_ENTER_GETEVENTS, 0);
  } else {
    struct timespec limit = {ns / 1e9, (int64_t)ns % 1000000000};
    enter(u, 1, IORING_ENTER_GETEVENTS | IORING_ENTER_EXT_ARG, &(struct io_uring_getevents_arg){.ts = (uintptr_t)&limit});
  }

  uint32_t first = GET_NOW(*u->cq_head);
  uint32_t count = atomic_load_explicit(u->cq_tail, memory_order_acquire) - first;
  for (uint32_t i = 0; i < count; i++) {
    const struct io_uring_cqe *c = &u->cqes[(first + i) & u->cq_mask];
    into[i] = (Completion){c->user_data, c->res};
  }
  atomic_store_explicit(u->cq_head, first + count, memory_order_release);
  return count;
}

static void close_uring(KernelQueue *q) {
  Uring *u = (Uring *)q;
  if (u->memory) munmap(u->memory, u->bytes);
  if (u->sqes) munmap(u->sqes, u->sqe_bytes);
  if (u->fd >= 0) close(u->fd);
  free(u);
}

static bool set_up(Uring *u, struct io_uring_params *p) {
  // These flags need Linux 6.1. Without them, completions interrupt the thread.
  *p = (struct io_uring_params){.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN};
  u->fd = syscall(SYS_io_uring_setup, u->count + 1, p);
  if (u->fd < 0) {
    *p = (struct io_uring_params){0};
    u->fd = syscall(SYS_io_uring_setup, u->count + 1, p);
  }

  // A fixed rate needs the time limits of Linux 5.11. The other feature came with 5.6, as did IORING_OP_READ and IORING_OP_WRITE.
  return u->fd >= 0 && p->features & (u->lanes[0]->schedule ? IORING_FEAT_EXT_ARG : IORING_FEAT_RW_CUR_POS);
}

static void *map(int fd, size_t bytes, off_t at) {
  void *memory = mmap(0, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, fd, at);
  return memory == MAP_FAILED ? 0 : memory;
}

static bool map_queues(Uring *u, const struct io_uring_params *p) {
  size_t completions = p->cq_off.cqes + p->cq_entries * sizeof *u->cqes;
  size_t submissions = p->sq_off.array + p->sq_entries * sizeof(uint32_t);
  u->bytes = completions > submissions ? completions : submissions;
  u->sqe_bytes = p->sq_entries * sizeof *u->sqes;
  u->memory = map(u->fd, u->bytes, IORING_OFF_SQ_RING);
  u->sqes = map(u->fd, u->sqe_bytes, IORING_OFF_SQES);
  if (!u->memory || !u->sqes) return false;

  u->sq_tail = (void *)(u->memory + p->sq_off.tail);
  u->cq_head = (void *)(u->memory + p->cq_off.head);
  u->cq_tail = (void *)(u->memory + p->cq_off.tail);
  u->cqes = (void *)(u->memory + p->cq_off.cqes);
  u->mask = p->sq_entries - 1;
  u->cq_mask = p->cq_entries - 1;

  uint32_t *array = (void *)(u->memory + p->sq_off.array);
  for (uint32_t i = 0; i < p->sq_entries; i++) array[i] = i;
  return true;
}

/** Larger blocks get large pages instead, which a pinned page would prevent. */
static bool has_small_blocks(const Load *load) { return load && largest_block(load) <= PAGE; }

static bool may_lock_any_memory(void) {
  struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
  struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
  return syscall(SYS_capget, &header, sets) == 0 && sets[0].effective & 1u << CAP_IPC_LOCK;
}

/** Pinned buffers count against RLIMIT_MEMLOCK, and so do the queues. The first rings must leave enough for the later ones and other agents. */
static bool may_pin(const Load *load) {
  struct rlimit limit;
  rlim_t bytes = (rlim_t)load->lanes * getpagesize();
  return (getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && bytes <= limit.rlim_cur / 4) || may_lock_any_memory();
}

/** Saves the kernel from finding and pinning a page for each request. False if it refuses, because of RLIMIT_MEMLOCK for example. */
static bool pin_buffers(const Uring *u) {
  struct iovec *buffers = calloc(u->count, sizeof *buffers);
  for (uint32_t i = 0; buffers && i < u->count; i++) buffers[i] = (struct iovec){u->lanes[i]->io.buffer, PINNED};
  bool is_pinned = buffers && syscall(SYS_io_uring_register, u->fd, IORING_REGISTER_BUFFERS, buffers, u->count) == 0;
  free(buffers);
  return is_pinned;
}

/** Threads of the kernel perform the requests that would block. By default there are only four for each core. */
static void allow_workers(const Uring *u) {
  enum { MAX_WORKERS = 19 }; // IORING_REGISTER_IOWQ_MAX_WORKERS, Linux 5.15
  uint32_t limits[] = {u->count, 0};
  syscall(SYS_io_uring_register, u->fd, MAX_WORKERS, limits, 2);
}

KernelQueue *open_uring(Lane **lanes, uint32_t count, int doorbell) {
  Uring *u = calloc(1, sizeof *u);
  if (!u) return 0;
  u->queue = (KernelQueue){send_request, flush, listen_to_doorbell, collect, close_uring};
  u->lanes = lanes;
  u->count = count;
  u->doorbell = doorbell;

  struct io_uring_params p;
  if (!set_up(u, &p) || !map_queues(u, &p)) {
    close_uring(&u->queue);
    return 0;
  }

  u->has_pinned = has_small_blocks(lanes[0]->load) && may_pin(lanes[0]->load) && pin_buffers(u);
  allow_workers(u);
  listen_to_doorbell(&u->queue);
  return &u->queue;
}
