#define _GNU_SOURCE
#include "lane.h"
#include "calls.h"
#include "progress.h"
#include "schedule.h"
#include "urgency.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { LARGE_PAGE = 2 << 20 };

_Atomic uint32_t bell;

void ring_bell(void) {
  atomic_fetch_add(&bell, 1);
  futex_wake(&bell, INT32_MAX);
}

static bool join_load(Lane *l, Load *load, Int index) {
  atomic_fetch_add(&load->owners, 1);
  l->load = load;
  l->marks->loading = 1;
  l->chooser = new_chooser(load, index);
  const LaneAssignment *assignment = AT(LaneAssignment, load, load->assignments) + index;
  l->schedule = assignment->schedule ? AT(Schedule, load, assignment->schedule) : 0;
  l->allowance = assignment->allowance ? AT(Allowance, load, assignment->allowance) : 0;
  l->io.job = assignment->job_files ? AT(JobFiles, load, assignment->job_files) : 0;
  l->folders = (Folders){.load = load, .lane = index, .held = calloc(load->held_folders, sizeof(Folder))};
  return l->folders.held && open_tallies(&l->tallies, keys_of(load));
}

Lane *new_lane(Sizes s, Load *load, Int index) {
  size_t shared = sizeof(Marks) + (s.queue_length + 1) * (sizeof(Request) + NAME);
  // Blocks of one page gain nothing from large pages. Room for those would cost 8 KiB of page tables for each lane.
  bool is_small = load && has_only_blocks_up_to(load, PAGE);
  size_t alignment = is_small ? (size_t)getpagesize() : LARGE_PAGE;
  size_t buffer_room = (s.buffer_bytes + alignment - 1) / alignment * alignment;
  size_t mapped = shared + alignment + (s.has_filler ? 2 : 1) * buffer_room;
  Lane *l = calloc(1, sizeof(Lane) + (s.files + 1) * sizeof(File));
  if (!l) return 0;
  // One mapping for the requests and the buffer: lanes start sooner than with two.
  char *m = mmap(0, mapped, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (m == MAP_FAILED) return free(l), (Lane *)0;
  // If large pages are the default, each lane would take 2 MiB for its first byte.
  madvise(m, mapped, MADV_NOHUGEPAGE);
  // After a fork, older kernels give this process a copy of a page, while the device still uses the original.
  madvise(m, mapped, MADV_DONTFORK);
  l->occupancy.next = __builtin_inf();
  l->marks = (Marks *)m;
  l->marks->lease = __builtin_inf();
  l->requests = (Request *)(l->marks + 1);
  l->names = (void *)(l->requests + s.queue_length + 1);
  l->shared_bytes = shared, l->mapped_bytes = mapped, l->mask = s.queue_length - 1;
  l->io = (Files){.marks = l->marks, .origin = s.origin, .buffer = m + shared + -(uintptr_t)(m + shared) % alignment,
    .buffer_bytes = s.buffer_bytes, .held = (File *)(l + 1), .held_count = s.files, .expects_new = true,
    .keeps_pages = s.keeps_pages || is_small, .is_on_fuse = s.is_on_fuse, .handles = share_handles(s.handles)};
  for (uint32_t i = 0; i <= s.files; i++) l->io.held[i].fd = -1;
  if (load && !join_load(l, load, index)) return free_lane(l), (Lane *)0;
  if (s.has_filler && start_filler(&l->filler, l->io.buffer + buffer_room)) l->io.filler = &l->filler;
  return l;
}

void free_lane(Lane *l) {
  if (l->io.filler) dismiss_filler(l->io.filler);
  close_held(&l->io);
  leave_handles(l->io.handles);
  close_folders(&l->folders, true);
  close_tallies(&l->tallies);
  free(l->folders.held);
  if (l->load) leave_load(l->load);
  munmap(l->marks, l->mapped_bytes);
  free(l);
}

static bool is_over(const Lane *l, double at) { return RARELY(at >= l->marks->deadline) || RARELY(GET_NOW(l->marks->stop) != 0); }

/** Sleeps most of the way. A stop ends the wait. Returns the time. */
__attribute__((noinline, cold)) static double wait_until(Lane *l, double start) {
  SET(l->marks->busy, 0);
  double t = clock_of(l);
  while (t < start && !atomic_load(&l->marks->stop)) {
    double before = t;
    double ns = (start - t) * 1e6 - SPIN_NS;
    if (ns > NAP_NS) ns = NAP_NS;
    if (ns > 0) sleep_ns(ns);

    t = clock_of(l);
    if (ns <= 0) l->spun_ns += (t - before) * 1e6;
  }
  return t;
}

/** Waits until the lease is renewed, or the time is up. Returns the time. */
__attribute__((noinline, cold)) static double await_lease(const Lane *l, double t) {
  SET(l->marks->busy, 0);
  for (; lacks_lease(l, t) && !is_over(l, t); t = clock_of(l)) sleep_ns(NAP_NS / 5);
  return t;
}

double await_start(Lane *l) {
  be_urgent();
  double t = wait_until(l, l->marks->start);
  use_short_slices();
  return l->marks->begun = t;
}

/** When the request may begin, or when the time is up. */
static double start_of(const Lane *l, const Request *r) {
  const Marks *m = l->marks;
  double start = r->start > m->resume ? r->start : m->resume;
  return r->kind == CLOSE || r->result == KEPT ? 0 : start < m->deadline ? start : m->deadline;
}

static bool has_room(const Lane *l) { return GET_NOW(l->marks->told) - atomic_load(&l->marks->heard) <= l->mask; }

bool has_work(const Lane *l) {
  const Marks *m = l->marks;
  uint32_t halt = atomic_load(&m->halt);
  if (halt != RUNS) return halt == AGAIN;
  return atomic_load(&m->loading) ? has_room(l) : atomic_load(&m->head) != GET_NOW(m->tail);
}

static void leave_entry(Lane *l) {
  if (MOSTLY(!l->entered)) return;
  atomic_fetch_sub(&l->entered->in_use, 1);
  futex_wake(&l->entered->in_use, 1);
  l->entered = 0;
}

/** Waits until fewer lanes than its limit perform the entry, or the time is up. Returns the time. */
__attribute__((noinline, cold)) static double enter(Lane *l, Entry *e, double t) {
  SET(l->marks->busy, 0);
  bool was_held = false;
  for (; !l->entered && !is_over(l, t); t = clock_of(l)) {
    uint32_t used = atomic_load(&e->in_use);
    was_held |= used >= e->limit;
    if (used >= e->limit) futex_wait(&e->in_use, used, NAP_NS / 10);
    else if (atomic_compare_exchange_strong(&e->in_use, &used, used + 1)) l->entered = e;
  }
  if (was_held) l->free_at = t;
  return t;
}

__attribute__((noinline, cold)) static Request *end_load(Lane *l, double t) {
  leave_entry(l);
  close_folders(&l->folders, true);
  l->io.forms = 0;
  l->marks->ended = t;
  SET(l->marks->busy, 0);
  atomic_store(&l->marks->loading, 0);
  ring_bell();
  return 0;
}

/** null:// only makes the contents, and answers as a file would. */
static void pretend(Request *r) {
  bool is_block = r->kind == RANGE || r->kind == WRITE, has_answer = r->kind == GET || r->kind == STAT || r->kind == PUT;
  if (!is_block) r->length = has_answer && r->size > 0 ? r->size : 0;
  if (r->kind == PUT || r->kind == WRITE) r->size = r->flags & SPARSE ? 0 : r->length;
  else r->size = 0;
  r->kind = NOTHING;
}

/** Gives a request that was chosen what its entry and its part say. */
static void describe_request(const Load *load, const Entry *e, const Part *p, const Base *b, Request *r) {
  r->kind = e->kind;
  r->flags = e->flags | b->flags | p->flags;
  r->op = e->op;
  r->owner = -1 - 2 * r->part - (e->kind == WRITE);
  r->length = e->kind == PUT || (r->size >= 0 && r->size < e->block) ? r->size : e->block;
  if (RARELY(r->flags & IN_BLOCKS) && r->size != 0) r->length = e->call_bytes;
  r->offset += p->origin;
  r->form = AT(Int, load, p->forms)[0];
}

/** What the lane will probably write first after its current request. */
__attribute__((noinline)) static Piece foresee(Lane *l) {
  Request next = {0};
  if (!peek(&l->chooser, &next)) return (Piece){0};

  const Part *p = AT(Part, l->load, l->load->parts) + next.part;
  describe_request(l->load, AT(Entry, l->load, l->load->entries) + next.entry, p, base_of(&l->folders, p, next.number), &next);
  if (next.kind != PUT && next.kind != WRITE) return (Piece){0};

  const File *f = next.kind == WRITE ? held_file(&l->io, &next) : 0;
  if (f) {
    next.name = f->name;
    next.place = f->place;
  } else if (!name_ahead(&l->folders, p, &next)) return (Piece){0};
  return first_piece(&l->io, &next);
}

/** Completes the request that was chosen. Returns 0, 1 if that took time, or a failure. */
static int64_t aim(Lane *l, const Entry *e, Request *r) {
  const Part *p = AT(Part, l->load, l->load->parts) + r->part;
  const Base *b = base_of(&l->folders, p, r->number);
  describe_request(l->load, e, p, b, r);
  if (RARELY(r->flags & EXACT) && r->flags & VERIFY) r->variant = p->variant;
  l->endpoint = b->endpoint;
  l->io.forms = AT(Int, l->load, p->forms), l->io.form_count = p->form_count;
  if (RARELY(!b->path)) {
    pretend(r);
    if (r->size == 0) return 0;
  }
  const File *f = r->kind == RANGE || r->kind == WRITE ? find_file(&l->io, r) : 0;
  if (MOSTLY(f)) return r->name = f->name, r->place = f->place, 0;
  int64_t found = locate(&l->folders, p, r, l->own_name);
  if (found >= 0 && r->kind == RENAME) name_rename(AT(char, l->load, e->tag), r, r->offset, r->pick, l->own_name);
  return found;
}

static bool has_more_due(const Lane *l) { return l->marks->start + next_due(l->schedule) < l->marks->deadline; }

/** Waits until the lane may take from its schedule: after its pause, and never if nothing more is due in time. Returns the time. */
__attribute__((noinline)) static double await_due_time(Lane *l, double t) {
  const Marks *m = l->marks;
  if (m->resume > t) t = wait_until(l, m->resume);
  return has_more_due(l) ? t : wait_until(l, m->deadline);
}

static bool moves_data(enum Kind kind) { return kind == RANGE || kind == GET || kind == PUT || kind == WRITE; }

/** As `#bytesOf` in kinds/execute/lane-pace.ts. */
static Int bytes_of(const Lane *l, const Entry *e, const Request *r) {
  if (!moves_data(e->kind)) return 0;
  if (r->size < 0) return e->block > 0 ? e->block : GET_NOW(l->schedule->guess);
  return e->block > 0 && e->block < r->size ? e->block : (Int)r->size;
}

/** Returns when the request that was just chosen is due. */
__attribute__((noinline)) static double take_time(Lane *l, const Entry *e, const Request *r) {
  l->taken_bytes = bytes_of(l, e, r);
  return l->marks->start + take_due(l->schedule, l->taken_bytes);
}

/** For a request that is due at `due`, or 0 without a fixed rate. As `#isInWarmup` in kinds/execute/lane.ts. */
static bool is_in_warmup(const Marks *m, double due, double begun) {
  if (due > 0) return due < m->measured_from && begun < m->warm_until;
  return begun < m->measured_from;
}

/** Chooses a request and its time. False if the lane has no file left. */
static bool choose_request(Lane *l, Request *r) {
  if (RARELY(!choose(&l->chooser, r))) return false;
  // The time comes after the file: a lane that has no file left would take a time with it.
  r->start = RARELY(l->schedule) ? take_time(l, AT(Entry, l->load, l->load->entries) + r->entry, r) : 0;
  return true;
}

/** Counts the lane's next request against its allowance, unless it belongs to the warm-up. False if no more requests are allowed. */
static bool admit(Lane *l, double due, double t) {
  l->is_warm = is_in_warmup(l->marks, due, t);
  if (l->is_warm) return true;
  if (atomic_fetch_add(&l->allowance->taken, 1) < l->allowance->most) return true;
  atomic_fetch_sub(&l->allowance->taken, 1);
  return false;
}

/** Undoes `admit` for a request that isn't performed. */
static void give_back(Lane *l) {
  if (!l->is_warm) atomic_fetch_sub(&l->allowance->taken, 1);
}

/** As `choose_request`, for a lane with an allowance. */
__attribute__((noinline)) static bool choose_counted(Lane *l, Request *r, double t) {
  double due = l->schedule ? l->marks->start + next_due(l->schedule) : 0;
  if (!admit(l, due, t)) return false;
  if (!choose_request(l, r)) {
    give_back(l);
    return false;
  }
  // Another lane may have taken the last time of the warm-up meanwhile.
  return !l->is_warm || admit(l, r->start, t);
}

/** Chooses nothing that would start too late: another lane or stage may need the file. */
static Request *next_of_load(Lane *l, double *t, int64_t *state) {
  Marks *m = l->marks;
  Load *load = l->load;
  Request *r = &l->own;
  leave_entry(l);
  if (RARELY(!has_room(l))) return 0;
  if (RARELY(m->resume >= m->deadline)) *t = wait_until(l, m->deadline);
  else if (RARELY(l->schedule) && !l->must_not_wait) *t = await_due_time(l, *t);
  if (is_over(l, *t)) return end_load(l, *t);
  if (RARELY(l->schedule) && l->must_not_wait && !has_more_due(l)) return 0;
  bool is_chosen = MOSTLY(!l->allowance) ? choose_request(l, r) : choose_counted(l, r, *t);
  if (RARELY(!is_chosen)) return end_load(l, *t);
  Entry *e = AT(Entry, load, load->entries) + r->entry;
  if (RARELY(e->limit > 0)) *t = enter(l, e, wait_until(l, r->start < m->deadline ? r->start : m->deadline));
  // Opening a folder may hang too.
  SET(m->due, r->start), SET(m->busy_op, e->op), SET(m->busy, *t);
  *state = aim(l, e, r);
  return r;
}

/** For a request of the load. Direct I/O and null:// have no cached pages. */
__attribute__((noinline)) static int64_t drop_pages(Lane *l, const Request *r) {
  if (r->flags & DIRECT || r->kind == NOTHING) return 0;
  bool has_stretch = AT(Entry, l->load, l->load->entries)[r->entry].order == STRETCH;
  return drop_before_pass(&l->io, r, l->own_name, has_stretch ? l->chooser.progress[r->entry].count : 0);
}

/** `state`: what `aim` has returned. */
static void ready_request(Lane *l, Request *r, int64_t state, double *t) {
  if (MOSTLY(state >= 0 && !is_over(l, *t))) {
    if (RARELY(l->io.filler)) l->io.upcoming = r == &l->own ? foresee(l) : (Piece){0};
    int64_t ready = make_ready(&l->io, r, name_of(l, r));
    if (ready != 0) state = ready;
    if (RARELY(r->flags & DROPS) && r == &l->own && state >= 0 && (ready = drop_pages(l, r)) != 0) state = ready;
  }
  if (RARELY(state != 0)) *t = clock_of(l);
  r->result = state < 0 ? state : 0;
}

/** Gives a call its start: the time that the program has needed before it is in `pick`. */
__attribute__((noinline)) static void add_pause(const Lane *l, Request *r, double t) {
  if (r->pick > 0) r->start = r->pick + (r->flags & FOLLOWS ? t : l->called_at > 0 ? l->called_at : l->marks->start);
}

Request *next_request(Lane *l, double *t) {
  Marks *m = l->marks;
  uint32_t halt = atomic_load_explicit(&m->halt, memory_order_acquire), tail = GET_NOW(m->tail);
  int64_t state = 0;
  Request *r = 0;
  if (RARELY(halt == AGAIN)) r = &l->requests[l->mask + 1], l->io.forms = 0;
  else if (MOSTLY(halt == RUNS && GET_NOW(m->loading))) r = next_of_load(l, t, &state);
  else if (halt == RUNS && atomic_load(&m->head) != tail) r = &l->requests[tail & l->mask];
  if (RARELY(!r)) return SET(m->busy, 0), r;
  if (RARELY(r->kind == CALL)) add_pause(l, r, *t);
  if (RARELY(r != &l->own)) SET(m->due, r->start), SET(m->busy_op, r->op), SET(m->busy, *t);
  ready_request(l, r, state, t);
  return r;
}

bool begin_request(Lane *l, Request *r, double ready_at, double t) {
  r->begun = r->ended = t;
  l->io.apart = 0;
  l->marks->silence = 0;
  SET(l->marks->unfinished, 0);
  if (is_over(l, ready_at) && r->result != KEPT && r->kind != CLOSE) r->result = NOT_DONE;
  SET(l->marks->busy, t);
  return r->result == 0;
}

/** The storage may come back as another mount, which the open files and folders don't belong to. */
__attribute__((noinline, cold)) static void forget_handles(Lane *l, double failure) {
  if (failure <= NO_FOLDER) return;
  bool is_about_one_name = failure == -ENOENT || failure == -EEXIST || failure == -ENOTEMPTY;
  if (l->load) close_folders(&l->folders, !is_about_one_name);
  if (!is_about_one_name) close_held(&l->io);
}

/** As `isWithin` in work/objects/sizes.ts. JavaScript makes the error. */
__attribute__((noinline)) static bool has_possible_size(const Load *load, const Request *r) {
  const Part *p = &AT(Part, load, load->parts)[r->part];
  const Int *ranges = AT(Int, load, p->size_ranges);

  for (Int at = 0; at < p->size_range_count; at++) {
    if (ranges[2 * at] <= r->result && r->result <= ranges[2 * at + 1]) return true;
  }
  return p->size_range_count == 0;
}

/** As `EndpointCounts` in lanes/counters/details.ts. */
__attribute__((noinline)) static void count_for_endpoint(Lane *l, const Request *r, int64_t bytes) {
  int64_t ns = (r->ended - r->begun) * 1e6;
  count(&l->tallies, entry_keys_of(l->load) + l->endpoint, r->kind == LIST ? 0 : bytes, ns > 0 ? ns : 0);
}

/** Counts a success of the load. False if JavaScript must look at it. */
static bool count_plain(Lane *l, const Request *r) {
  Marks *m = l->marks;
  bool is_paced = r->start > 0;
  if (RARELY(r->result < 0 || l->load->tells_all || r->ended - r->begun > l->load->slow_ms || r->ended > m->deadline)) return false;
  bool is_warm = MOSTLY(!l->allowance) ? is_in_warmup(m, r->start, r->begun) : l->is_warm;
  // This one decides when the lane's measured time begins.
  if (RARELY(is_warm && r->ended >= m->measured_from)) return false;
  enum Kind kind = AT(Entry, l->load, l->load->entries)[r->entry].kind;
  if (RARELY(r->size < 0) && kind == GET && !has_possible_size(l->load, r)) return false;
  // The names of a listing take the place of bytes: see lanes/load/running-load.ts.
  int64_t bytes = moves_data(kind) || kind == LIST ? (int64_t)r->result : 0;
  uint32_t key = r->entry * (SIZE_BUCKETS + 1) + (is_warm ? WARM_BUCKET : bucket_of(bytes));
  int64_t ns = (r->ended - (is_paced ? r->start : r->begun)) * 1e6;
  if (!count(&l->tallies, key, bytes, ns > 0 ? ns : 0)) return false;
  if (RARELY(l->load->endpoints > 1) && !is_warm) count_for_endpoint(l, r, bytes);
  return true;
}

__attribute__((noinline, cold)) static void tell(Lane *l, const Request *r) {
  Marks *m = l->marks;
  uint32_t told = GET_NOW(m->told);
  bool failed = has_failed(r->result);
  l->requests[told & l->mask] = *r;
  if (l->is_warm) l->requests[told & l->mask].flags |= WARM;
  if (failed) atomic_store(&m->halt, HALTED);
  atomic_store(&m->told, ++told);
  if (failed || told - atomic_load(&m->heard) == (l->mask + 1) / 2) ring_bell();
}

/** Counts how long a request of the schedule has waited for this lane. As `LaneWaits` in lanes/counters/lane-waits.ts. */
__attribute__((noinline)) static void note_wait(Lane *l, const Request *r) {
  Marks *m = l->marks;
  if (r->result == NOT_DONE) return;
  if (r != &l->own) {
    // A retry and the pause before it have kept the lane busy.
    l->free_at = r->ended;
    return;
  }

  double ready_at = l->free_at > r->start ? l->free_at : r->start;
  l->free_at = ready_at + r->ended - r->begun;
  if (r->begun - r->start > GET_NOW(m->lag)) SET(m->lag, r->begun - r->start);
  if (r->start < m->measured_from) return;

  SET(m->planned, GET_NOW(m->planned) + 1);
  if (ready_at <= r->start) return;
  SET(m->queued, GET_NOW(m->queued) + 1);
  SET(m->queued_ms, GET_NOW(m->queued_ms) + ready_at - r->start);
}

/** A request that has failed keeps its bytes. Otherwise errors would speed up the load. */
__attribute__((noinline)) static void settle_request(Lane *l, const Request *r) {
  if (r != &l->own || r->result < 0 || !is_in_bytes(l->schedule)) return;
  if (moves_data(AT(Entry, l->load, l->load->entries)[r->entry].kind)) settle_bytes(l->schedule, l->taken_bytes, r->result);
}

/** The time was up before a request of the load could begin. JavaScript counts its wait if it was due, and the gap in its job's writes. */
__attribute__((noinline, cold)) static void drop_request(Lane *l, const Request *r) {
  if (l->allowance) give_back(l);
  if (l->schedule || l->chooser.progress[r->entry].cursor) tell(l, r);
}

static void count_kept(Lane *l, const Request *r) {
  Part *p = AT(Part, l->load, l->load->parts) + r->part;
  atomic_fetch_add(&p->kept, 1);
  SET(l->marks->kept, GET_NOW(l->marks->kept) + 1);
}

void end_request(Lane *l, Request *r) {
  Marks *m = l->marks;
  if (RARELY(l->schedule)) {
    note_wait(l, r);
    settle_request(l, r);
  }
  if (MOSTLY(r == &l->own && count_plain(l, r))) return;
  r->moving = moving_ms(m, r, l->io.apart);
  l->called_at = r->ended;
  bool is_again = r == &l->requests[l->mask + 1], failed = has_failed(r->result);
  if (failed) forget_handles(l, r->result);
  if (r != &l->own) {
    if (failed || is_again) atomic_store(&m->halt, HALTED);
    if (!is_again) atomic_fetch_add(&m->tail, 1);
    if (failed || is_again) ring_bell();
  } else if (r->result == KEPT) count_kept(l, r);
  else if (r->result != NOT_DONE) tell(l, r);
  else drop_request(l, r);
}

/**
 * The lane's own handles may be from before a remount, while the storage works again: tries once more with new ones. A write isn't
 * repeated, because earlier writes through that handle may be lost.
 */
__attribute__((noinline, cold)) static double perform_anew(Lane *l, Request *r) {
  if (r != &l->own || r->kind == WRITE) return r->result;
  forget_handles(l, r->result);
  if (aim(l, AT(Entry, l->load, l->load->entries) + r->entry, r) < 0) return r->result;
  int64_t ready = make_ready(&l->io, r, l->own_name);
  return ready < 0 ? ready : perform(&l->io, r, l->own_name);
}

static double perform_request(Lane *l, Request *r, double t) {
  double ready_at = t;
  if (RARELY(r->start > t || l->marks->resume > t)) {
    double start = start_of(l, r);
    if (start > t) ready_at = start;
    t = wait_until(l, start);
  }
  if (RARELY(lacks_lease(l, t))) {
    t = await_lease(l, t);
    ready_at = t;
  }
  if (MOSTLY(begin_request(l, r, ready_at, t))) {
    r->result = perform(&l->io, r, name_of(l, r));
    if (RARELY(r->result < 0) && (r->result == -ESTALE || r->result == -ENOTCONN)) r->result = perform_anew(l, r);
    t = clock_of(l);
    r->ended = t - l->io.apart;
  }
  end_request(l, r);
  return t;
}

/** All calls are inlined, because the CPU mispredicts each return after a system call. */
__attribute__((flatten)) double perform_requests(Lane *l, double t, bool only_one) {
  for (Request *r; (r = next_request(l, &t)) != 0;) {
    t = perform_request(l, r, t);
    if (RARELY(t >= l->occupancy.next)) {
      read_occupancy(&l->occupancy, l->marks, t, l->spun_ns);
      t = clock_of(l);
    }
    if (RARELY(only_one)) break;
  }
  return t;
}

void finish_request(Lane *l, Request *r) {
  double t = clock_of(l);
  if (r->result == -EAGAIN || r->result == NO_FOLDER) {
    int64_t state = r == &l->own ? aim(l, AT(Entry, l->load, l->load->entries) + r->entry, r) : 0;
    ready_request(l, r, state, &t);
  }
  perform_request(l, r, t);
}
