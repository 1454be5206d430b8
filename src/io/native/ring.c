#define _GNU_SOURCE
#include "ring.h"
#include "deputy.h"
#include "kernel-queue.h"
#include "progress.h"
#include <stdlib.h>
#include <sys/syscall.h>

/** After a request that took this long to prepare and send, the thread looks for completions. Otherwise their latencies would grow. */
static const double SLOW_SEND_MS = 0.1;

/**
 * One system call may send several requests. The kernel prepares all of them before the device gets the first, at about 2 µs each, and
 * that wait is in their latencies. So a batch has one request for each 64 µs that the fastest of the last ones took, which adds 3 %.
 */
static const double BATCH_MS_EACH = 0.064;
enum { BATCH_MAX = 32, BATCHED_BLOCK_MAX = 16 << 10 };

/** What a lane has in progress, and who has it. A lane with NOBODY waits for JavaScript. */
typedef struct {
  Request *request;
  enum { NOBODY, FREE_LIST, CLOCK, KERNEL, DEPUTY } with;
  uint32_t next_free;
} Running;

struct Ring {
  KernelQueue *queue;
  Lane **lanes;
  uint32_t count;
  int doorbell;
  Deputy *deputies;
  Completion *completions;
  /** The time. It is read again after anything slow. */
  double now;
  /** Lanes that are with the kernel or their deputies. */
  uint32_t away;
  /** Those with the kernel. */
  uint32_t in_kernel;
  /** `size`: requests that the queue holds back, at `offsets`. `most`: see BATCH_MS_EACH. */
  struct { bool is_allowed; uint32_t size; double most, offsets[BATCH_MAX]; } batch;
  /** All time so far that the thread has spent reading the clock: see SPIN_NS. */
  double spun_ns;
  /** Lanes that can begin a request. The one that has been free for longest goes first. */
  struct { uint32_t first, last, count; } free;
  /** At a fixed rate, one lane waits for the CLOCK, and the free ones wait behind it. So requests begin in order. `at` 0: none waits. */
  struct { uint32_t number; double at; } due;
  Occupancy occupancy;
  Running running[];
};

void close_ring(Ring *ring) {
  for (uint32_t i = 0; ring->deputies && i < ring->count; i++) dismiss_deputy(&ring->deputies[i]);
  if (ring->queue) ring->queue->close(ring->queue);
  free(ring->deputies);
  free(ring->completions);
  free(ring);
}

/** Blocks in order are neighbours, which can't share a batch. And the kernel needs longer for a large block. */
static bool allows_batches(const Load *load) {
  if (!load || !has_only_blocks_up_to(load, BATCHED_BLOCK_MAX)) return false;
  for (Int i = 0; i < load->entry_count; i++) {
    const Entry *e = AT(Entry, load, load->entries) + i;
    if (e->order == STRETCH && e->shuffle < 0) return false;
  }
  return true;
}

Ring *open_ring(Lane **lanes, uint32_t count, enum Interface interface, int doorbell) {
  Ring *ring = calloc(1, sizeof *ring + count * sizeof(Running));
  if (!ring) return 0;
  ring->lanes = lanes;
  ring->count = count;
  ring->doorbell = doorbell;
  ring->batch.is_allowed = allows_batches(lanes[0]->load);
  ring->deputies = calloc(count, sizeof(Deputy));
  ring->completions = calloc(count + 1, sizeof(Completion));
  ring->queue = interface == AIO ? open_aio(count, doorbell) : open_uring(lanes, count, doorbell);
  if (!ring->deputies || !ring->completions || !ring->queue) {
    close_ring(ring);
    return 0;
  }

  bool is_one_job = lanes[0]->io.job && lanes[0]->io.job == lanes[count - 1]->io.job;
  Histograms *histograms = &lanes[0]->tallies.of_ring;
  for (uint32_t i = 0; i < count; i++) appoint_deputy(&ring->deputies[i], lanes[i], histograms, doorbell, !is_one_job);

  // After the start, the lanes would get their pages one after another, which can take 200 ms for 64 of them.
  for (uint32_t i = 0; i < count && lanes[i]->io.job; i++) touch_buffer(&lanes[i]->io, largest_block(lanes[i]->load));
  return ring;
}

static double read_clock(Ring *ring) {
  ring->now = clock_of(ring->lanes[0]);
  return ring->now;
}

static void add_free(Ring *ring, uint32_t number) {
  SET(ring->lanes[number]->marks->busy, 0);
  ring->running[number].with = FREE_LIST;
  if (ring->free.count == 0) ring->free.first = number;
  else ring->running[ring->free.last].next_free = number;
  ring->free.last = number;
  ring->free.count++;
}

static uint32_t take_free(Ring *ring) {
  uint32_t number = ring->free.first;
  ring->free.first = ring->running[number].next_free;
  ring->free.count--;
  return number;
}

__attribute__((noinline, cold)) static void hand_over(Ring *ring, uint32_t number, enum Errand errand, Request *r, int32_t got) {
  Deputy *deputy = &ring->deputies[number];
  bool ends_job = r && r->kind == CLOSE && !deputy->opens_files && ring->away == 0 && ring->due.at == 0;

  // These errands hold no other lane up, so they need no thread.
  if (ring->count == 1 || ends_job) {
    run_errand(deputy, errand, r, got);
    add_free(ring, number);
  } else {
    ring->running[number].with = DEPUTY;
    ring->away++;
    send_deputy(deputy, errand, r, got);
  }
  read_clock(ring);
}

/**
 * While other lanes of the job are with the kernel, a CLOSE request leaves the job's files to them. Otherwise each lane of a deep job would
 * start a deputy at the end. False if the request has more to do.
 */
__attribute__((noinline, cold)) static bool leave_job(Ring *ring, uint32_t number, Request *r) {
  Lane *l = ring->lanes[number];
  if (ring->deputies[number].opens_files || ring->in_kernel == 0 || !return_borrowed(&l->io)) return false;

  begin_request(l, r, ring->now, ring->now);
  end_request(l, r);
  add_free(ring, number);
  return true;
}

/** `t`: when the kernel reported the result. */
static void complete(Ring *ring, uint32_t number, int32_t got, double t) {
  Lane *l = ring->lanes[number];
  Request *r = ring->running[number].request;
  ring->away--;
  ring->in_kernel--;
  if (RARELY(r->length > CHUNK)) end_long_call(l->marks, l->io.origin);
  if (RARELY(has_more_to_do(r, got))) return hand_over(ring, number, REST_OF_REQUEST, r, got);

  r->ended = t;
  r->result = end_block(&l->io, r, got);
  if (r->flags & VERIFY) read_clock(ring);
  end_request(l, r);
  add_free(ring, number);
}

/** The kernel would merge it with such a neighbour, and the storage would get one request for two operations. */
static bool is_near_batch(const Ring *ring, double offset) {
  for (uint32_t i = 0; i < ring->batch.size; i++) {
    if (__builtin_fabs(ring->batch.offsets[i] - offset) <= BATCHED_BLOCK_MAX) return true;
  }
  return false;
}

/** Whether the newest request may wait for others. A batch is never larger than what the device has already, so the device stays busy. */
static bool joins_batch(Ring *ring, const Request *r) {
  if (RARELY(ring->batch.size == BATCH_MAX || is_near_batch(ring, r->offset))) {
    ring->queue->flush(ring->queue);
    ring->batch.size = 0;
  }

  ring->batch.offsets[ring->batch.size] = r->offset;
  uint32_t size = ring->batch.size + 1;
  bool may_grow = size + 1 <= ring->batch.most && size < BATCH_MAX && 2 * size < ring->in_kernel;
  // After the last free lane, `collect` follows at once.
  bool waits = may_grow || ring->free.count == 0;
  ring->batch.size = waits ? size : 0;
  return waits;
}

/** Gives a request to the kernel, or else to the lane's deputy. `ready_at`: see `begin_request`. */
static void send_request(Ring *ring, uint32_t number, Request *r, double ready_at) {
  Lane *l = ring->lanes[number];
  bool is_block = r->kind == RANGE || r->kind == WRITE;
  if (RARELY(r->kind == CLOSE) && leave_job(ring, number, r)) return;
  if (RARELY(!is_block || r->result != 0 || lacks_lease(l, ring->now))) return hand_over(ring, number, WHOLE_REQUEST, r, 0);
  if (RARELY(!begin_request(l, r, ready_at, ring->now))) {
    end_request(l, r);
    return add_free(ring, number);
  }

  Transfer first;
  r->result = begin_block(&l->io, r, name_of(l, r), &first);
  if (RARELY(r->result != 0)) return hand_over(ring, number, WHOLE_REQUEST, r, 0);

  if (RARELY(r->length > CHUNK)) begin_long_call(l->marks, l->io.origin);
  ring->running[number] = (Running){.request = r, .with = KERNEL};
  ring->away++;
  ring->in_kernel++;
  int32_t failed = ring->queue->send(ring->queue, number, r, first, joins_batch(ring, r));
  if (RARELY(failed)) complete(ring, number, failed, ring->now);
}

/** `r`: null if the lane only waits for its deadline. */
static void await_clock(Ring *ring, uint32_t number, Request *r) {
  Marks *m = ring->lanes[number]->marks;
  SET(m->busy, 0);
  ring->running[number] = (Running){.request = r, .with = CLOCK};
  ring->due.number = number;
  ring->due.at = r && r->start < m->deadline ? r->start : m->deadline;
}

static void begin_next(Ring *ring, uint32_t number) {
  Lane *l = ring->lanes[number];
  ring->running[number].with = NOBODY;
  if (RARELY(!has_work(l))) return;
  if (RARELY(l->marks->resume > ring->now)) return hand_over(ring, number, NEXT_REQUEST, 0, 0);

  Request *r = next_request(l, &ring->now);
  if (RARELY(!r)) {
    if (l->schedule && GET_NOW(l->marks->loading)) await_clock(ring, number, 0);
  } else if (MOSTLY(r->start <= ring->now)) {
    send_request(ring, number, r, ring->now);
  } else if (r == &l->own) {
    await_clock(ring, number, r);
  } else {
    hand_over(ring, number, WHOLE_REQUEST, r, 0);
  }
}

/** Lets the lane that waits for the clock go on. False if it is too early. */
static bool begin_due(Ring *ring) {
  uint32_t number = ring->due.number;
  double ready_at = ring->due.at;
  if (ring->now < ready_at && !GET_NOW(ring->lanes[number]->marks->stop)) return false;

  ring->due.at = 0;
  if (ring->running[number].request) send_request(ring, number, ring->running[number].request, ready_at);
  else begin_next(ring, number);
  return true;
}

/** Begins the requests that are due. Returns how long the thread may then wait for completions: see `collect` in kernel-queue.h. */
static double begin_requests(Ring *ring) {
  while (ring->free.count > 0 || ring->due.at > 0) {
    double from = ring->now;

    if (MOSTLY(ring->due.at == 0)) {
      begin_next(ring, take_free(ring));
    } else if (!begin_due(ring)) {
      double ns = (ring->due.at - ring->now) * 1e6 - SPIN_NS;
      return ns < 0 ? 0 : ns < NAP_NS ? ns : NAP_NS;
    }
    if (ring->free.count > 0 && read_clock(ring) - from > SLOW_SEND_MS) return 0;
  }
  return -1;
}

/** Looks for lanes that JavaScript or their deputies have given back. */
static void gather(Ring *ring) {
  for (uint32_t i = 0; i < ring->count; i++) {
    const Lane *l = ring->lanes[i];
    if (ring->running[i].with == DEPUTY && is_back(&ring->deputies[i])) {
      ring->running[i].with = NOBODY;
      ring->away--;
      SET(l->marks->busy, 0);
    }
    if (ring->running[i].with != NOBODY || !has_work(l)) continue;

    // A retry has its own time, so it doesn't wait behind the schedule.
    if (l->schedule && atomic_load(&l->marks->halt) == AGAIN) hand_over(ring, i, NEXT_REQUEST, 0, 0);
    else add_free(ring, i);
  }
  // A deputy may have ended its request only just now.
  read_clock(ring);
}

__attribute__((noinline, cold)) static void answer_doorbell(Ring *ring) {
  uint64_t rings;
  call_once(SYS_read, ring->doorbell, (long)&rings, sizeof rings, 0, 0);
  ring->queue->listen(ring->queue);

  // JavaScript rings the doorbell at least ten times a second.
  Marks *m = ring->lanes[0]->marks;
  if (read_clock(ring) >= ring->occupancy.next && GET_NOW(m->loading)) read_occupancy(&ring->occupancy, m, ring->now, ring->spun_ns);
  gather(ring);
}

/** After `count` completions were collected at `t`. */
static void plan_batches(Ring *ring, uint32_t count, double t) {
  ring->batch.size = 0;
  if (!ring->batch.is_allowed) return;

  double newest = 0;
  for (uint32_t i = 0; i < count; i++) {
    uint32_t number = ring->completions[i].number;
    if (number < ring->count && ring->running[number].request->begun > newest) newest = ring->running[number].request->begun;
  }
  if (newest > 0) ring->batch.most = (t - newest) / BATCH_MS_EACH;
}

void perform_together(Ring *ring) {
  if (ring->occupancy.next == 0) ring->occupancy = new_occupancy(ring->lanes[0]->marks);
  gather(ring);
  for (;;) {
    double ns = begin_requests(ring);
    if (ns < 0 && ring->away == 0) return;

    double before = ring->now;
    uint32_t count = ring->queue->collect(ring->queue, ring->completions, ns);
    double t = read_clock(ring);
    // Shortly before a request is due, the thread reads the clock instead of sleeping.
    if (RARELY(ring->due.at > before) && ns == 0) ring->spun_ns += (t - before) * 1e6;
    plan_batches(ring, count, t);

    for (uint32_t i = 0; i < count; i++) {
      Completion c = ring->completions[i];
      if (RARELY(c.number == ring->count)) answer_doorbell(ring);
      else complete(ring, c.number, c.got, t);
    }
  }
}
