// Tests lanes without JavaScript, so that sanitizers see everything. test/io/native/native-lanes.long.test.ts builds this program and runs it in an
// empty folder.
#define _GNU_SOURCE
#include "contents.h"
#include "faults.h"
#include "groups.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/** Each lane writes, reads and removes files of its own. */
static void test_files(int direct) {
  static const double sizes[] = {0, 1, 4095, 4096, 100000, 300001};
  Group g = open_group(LANES, 1);
  for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
    double size = sizes[i];
    Request *first[LANES];
    for (int n = 0; n < LANES; n++) {
      Lane *q = g.queues[n];
      char name[NAME];
      snprintf(name, sizeof name, "file-%d", n);
      // Each round has eight requests, so they are side by side.
      first[n] = add(q, request(PUT, size, direct | (n % 8 == 0 ? SYNC : 0)), name);
      add(q, request(PUT, size, direct | KEEP), name);
      add(q, request(STAT, 0, 0), name);
      add(q, request(GET, size, direct | VERIFY), name);
      add(q, request(GET, -1, direct | VERIFY), name);
      Request part = request(RANGE, -1, direct | VERIFY);
      part.length = 4096, part.pick = n / (double)LANES;
      add(q, size > 0 ? part : request(STAT, 0, 0), name);
      add(q, request(REMOVE, 0, 0), name);
      add(q, request(NOTHING, size, 0), name);
      resume(q, RUNS);
    }
    for (int n = 0; n < LANES; n++) {
      finish(&g, g.queues[n]);
      const double results[] = {size, KEPT, size, size, size, size < 4096 ? size : 4096, 0, 0};
      for (int k = 0; k < 8; k++) CHECK(first[n][k].result == results[k]);
    }
  }
  CHECK(result_of(&g, g.queues[0], request(LIST, 0, 0), "") == 0);
  close_group(&g);
}

/** A load with one part of 50 files called item-00 to item-49, and one entry for each kind. */
typedef struct {
  Load load;
  Entry entries[3];
  Part part;
  Base base;
  Schedule schedule;
  Allowance allowance;
  LaneAssignment assignments[LANES];
  Progress progress[LANES][3];
  struct { JobFiles files; void *buckets[4]; Int cursor; } jobs[2];
  Int form, root;
  char prefix[8], nothing[1], slash[2], here[3];
} Example;

enum { FILES = 50, BLOCKS = 8 };
#define PLACE(field) ((At)offsetof(Example, field))

static Example *new_load(uint32_t lanes, int direct, Int ops_max, Int entry_count, const Entry *entries) {
  Example *x = calloc(1, sizeof *x);
  *x = (Example){
    .load = {.owners = 1, .entries = PLACE(entries), .entry_count = entry_count, .parts = PLACE(part), .assignments = PLACE(assignments), .lanes = lanes,
      .allowed = PLACE(root), .allowed_count = 1, .endpoints = 1, .held_folders = 2, .slow_ms = INFINITY},
    .part = {.bases = PLACE(base), .base_count = 1, .suffix = PLACE(nothing), .digits = 2, .padding = '0', .size = BLOCKS * PAGE, .number_step = 1,
      .forms = PLACE(form), .form_count = 1, .items = FILES, .step = 1, .count = FILES, .end = FILES, .run = 1, .foreign = 1, .shuffle = -1},
    .base = {PLACE(here), PLACE(here), PLACE(prefix), direct, 0},
    .allowance = {.most = ops_max}, .form = FORM, .root = PLACE(slash), .prefix = "item-", .slash = "/", .here = "./"};
  for (Int i = 0; i < entry_count; i++) {
    Entry *e = memcpy(&x->entries[i], &entries[i], sizeof(Entry));
    e->part_count = 1, e->items = FILES, e->batch = 4, e->tag = PLACE(prefix);
  }
  for (uint32_t n = 0; n < lanes; n++) {
    x->assignments[n] = (LaneAssignment){.seed = n, .progress = PLACE(progress) + n * sizeof x->progress[0]};
    x->assignments[n].allowance = ops_max < 0 ? 0 : PLACE(allowance);
    for (int i = 0; i < 3; i++) x->progress[n][i] = (Progress){.weight = 1, .first = n, .step = lanes};
  }
  return x;
}

static void set_rate(Example *x, double per_second, enum Arrivals arrivals) {
  x->schedule = (Schedule){.per_second = per_second, .arrivals = arrivals};
  for (Int n = 0; n < x->load.lanes; n++) x->assignments[n].schedule = PLACE(schedule);
}

typedef struct { double counted, bytes, in_histograms, told; } Outcome;

/** Runs a load to its end, and collects its counters meanwhile. Requests that the lanes tell of must have the result `failure`. */
static Outcome run_load(Example *x, uint32_t lanes_each, double failure) {
  static double news[2 * COUNTERS];
  static Increases increases;
  Group g = open_with(x->load.lanes / lanes_each, lanes_each, &x->load);
  leave_load(&x->load);
  Outcome o = {0};
  for (uint32_t n = 0; n < g.lane_count; n++) resume(g.queues[n], RUNS);
  for (bool is_loading = true; is_loading; poll_group(&g)) {
    is_loading = false;
    for (uint32_t n = 0; n < g.lane_count; n++) {
      Lane *q = g.queues[n];
      is_loading |= atomic_load(&q->marks->loading);
      for (double *at = news, *end = news + collect_sums(&q->tallies, news); at < end; at += SUMS) {
        o.counted += at[1], o.bytes += at[2];
        for (uint32_t i = 0; i < g.lane_count; i++) collect_counters(&g.queues[i]->tallies, at[0], &increases);
      }
      for (uint32_t i = 0, length = take_increases(&increases, news); i < length; i += 2) o.in_histograms += news[i + 1];
      for (uint32_t heard; (heard = atomic_load(&q->marks->heard)) != atomic_load(&q->marks->told); o.told++) {
        CHECK(q->requests[heard & q->mask].result == failure);
        atomic_store(&q->marks->heard, heard + 1);
        if (failure < 0) resume(q, RUNS);
      }
    }
  }
  close_group(&g);
  CHECK(o.counted == o.in_histograms);
  return o;
}

/** Two jobs of four lanes go once through half of the blocks each. They keep only `kept_max` of their 25 files open. */
static Example *new_jobs(int direct, Entry entry, Int kept_max) {
  enum { DEPTH = 4, OF_JOB = FILES * BLOCKS / 2 };
  entry.order = STRETCH;
  entry.is_epoch = 1;
  entry.block = PAGE;
  Example *x = new_load(2 * DEPTH, direct, -1, 1, &entry);
  x->part.blocks = BLOCKS;
  x->part.items = FILES * BLOCKS;

  for (int n = 0; n < 2 * DEPTH; n++) {
    int job = n / DEPTH;
    At after_first = job * sizeof x->jobs[0];
    x->jobs[job].files = (JobFiles){.kept_max = kept_max, .buckets = 4};
    x->assignments[n].job_files = PLACE(jobs) + after_first;
    x->progress[n][0] = (Progress){.weight = 1, .first = job * OF_JOB, .step = 1, .count = OF_JOB, .cursor = PLACE(jobs[0].cursor) + after_first};
  }
  return x;
}

/** The reads find the right contents only if the jobs have written every block of the empty files. */
static void test_jobs(int direct, uint32_t lanes_each, Int kept_max) {
  run_load(new_load(1, direct, -1, 1, &(Entry){.kind = PUT, .flags = SPARSE, .order = ONCE, .shuffle = -1}), 1, 0);
  Outcome o = run_load(new_jobs(direct, (Entry){.kind = WRITE, .shuffle = 3}, kept_max), lanes_each, 0);
  CHECK(o.counted == FILES * BLOCKS && o.told == 0);

  Example *x = new_jobs(direct, (Entry){.kind = RANGE, .flags = VERIFY, .shuffle = -1}, kept_max);
  set_rate(x, 5000, EXPONENTIAL);
  x->schedule.first_ms = 1000;
  o = run_load(x, lanes_each, 0);
  CHECK(o.counted == FILES * BLOCKS && o.told == 0);

  // Each block of a missing file fails once, and the job goes on.
  CHECK(unlinkat(folder, "item-17", 0) == 0);
  o = run_load(new_jobs(direct, (Entry){.kind = RANGE, .shuffle = 5}, kept_max), lanes_each, -ENOENT);
  CHECK(o.counted == (FILES - 1) * BLOCKS && o.told == BLOCKS);
}

static void test_loads(int direct, uint32_t lanes_each) {
  enum { ALL = 8, OPS = 2000 };
  Entry put = {.kind = PUT, .flags = SPARSE, .order = ONCE, .shuffle = 7};
  Outcome o = run_load(new_load(ALL, direct, -1, 1, &put), 1, 0);
  CHECK(o.counted == FILES && o.bytes == 0 && o.told == 0 && exists("item-00") && exists("item-49"));

  Example *x = new_load(ALL, direct, -1, 1, &(Entry){.kind = WRITE, .order = STRETCH, .is_epoch = 1, .block = PAGE, .shuffle = 3});
  x->part.blocks = BLOCKS, x->part.items = FILES * BLOCKS;
  for (int n = 0; n < ALL; n++) x->progress[n][0].count = FILES * BLOCKS / ALL;
  o = run_load(x, lanes_each, 0);
  CHECK(o.counted == FILES * BLOCKS && o.bytes == o.counted * PAGE && o.told == 0);

  // Reads find the right contents only if the epoch has written every block.
  Entry mix[] = {{.kind = RANGE, .flags = VERIFY, .block = PAGE}, {.kind = WRITE, .block = PAGE}, {.kind = GET, .flags = VERIFY, .limit = 2}};
  o = run_load(new_load(ALL, direct, OPS, lanes_each > 1 ? 2 : 3, mix), lanes_each, 0);
  CHECK(o.counted == OPS && o.told == 0);

  // Threads that share a schedule take each time once, also through a ring.
  x = new_load(ALL, direct, OPS, 1, mix);
  set_rate(x, 1900, FIXED);
  x->load.owners++;
  o = run_load(x, lanes_each, 0);
  CHECK(o.counted == OPS && x->schedule.ticks == OPS * TICKS_PER_GAP);
  leave_load(&x->load);

  // A rate in bytes ends up with the bytes that were moved, although the sizes weren't known. Stats move none.
  x = new_load(ALL, 0, -1, 2, (Entry[]){{.kind = GET, .order = ONCE, .shuffle = -1}, {.kind = STAT, .order = ONCE, .shuffle = -1}});
  set_rate(x, 100000, FIXED);
  x->schedule.guess = 1;
  x->part.size = -1;
  x->load.owners++;
  o = run_load(x, 1, 0);
  CHECK(o.counted == 2 * FILES && x->schedule.bytes == FILES * BLOCKS * PAGE);
  leave_load(&x->load);

  // With an operation log, JavaScript hears of every request, and the lanes wait for it.
  x = new_load(ALL, direct, OPS, 1, mix);
  x->load.tells_all = 1;
  o = run_load(x, lanes_each, PAGE);
  CHECK(o.counted == 0 && o.told == OPS);

  x = new_load(1, 0, 10, 1, &(Entry){.kind = RENAME, .order = STRETCH, .shuffle = -1});
  x->progress[0][0].count = 3;
  set_rate(x, 10000, EXPONENTIAL);
  o = run_load(x, 1, 0);
  CHECK(o.counted + o.told == 10 && exists("item-00") && exists("item-01") && exists("item-02"));

  CHECK(unlinkat(folder, "item-17", 0) == 0);
  o = run_load(new_load(ALL, 0, -1, 1, &(Entry){.kind = REMOVE, .order = ONCE, .shuffle = -1}), 1, -ENOENT);
  CHECK(o.counted == FILES - 1 && o.told == 1 && !exists("item-49"));
}

enum { LARGE = 512 << 10 };

/** A lane with a filler that the test drives itself. Its three files have a little more than two chunks each. */
static Lane *lane_with_filler(Entry entry, Int ops_max) {
  Example *x = new_load(1, 0, ops_max, 1, &entry);
  strcpy(x->prefix, "large-");
  x->part.size = 2 * LARGE + 100;
  x->part.items = x->part.count = x->part.end = x->entries[0].items = 3;
  x->progress[0][0].period = 1;

  Lane *l = new_lane((Sizes){.queue_length = REQUESTS, .files = 4, .buffer_bytes = LARGE + PAGE, .has_filler = true}, &x->load, 0);
  leave_load(&x->load);
  l->marks->deadline = INFINITY;
  resume(l, RUNS);
  return l;
}

/** The lane foresees each request, and the file has exactly that request's bytes, whether the filler was in time or not. */
static void test_filler(Entry entry, Int requests) {
  static char found[3 * LARGE];
  Lane *l = lane_with_filler(entry, requests);
  Piece foreseen = {0};
  double t = clock_of(l);

  for (Int i = 0; i < requests; i++) {
    Request *r = next_request(l, &t);
    CHECK(r && r->result == 0);
    Piece own = first_piece(&l->io, r);
    if (i > 0 && l->io.filler) {
      CHECK(foreseen.first == own.first && foreseen.pages == own.pages);
      CHECK(memcmp(&foreseen.contents, &own.contents, offsetof(Contents, is_exact)) == 0);
    }
    foreseen = l->io.upcoming;
    CHECK(perform(&l->io, r, l->own_name) == r->length);

    char name[NAME];
    snprintf(name, sizeof name, "large-%02d", (int)r->number);
    int fd = openat(folder, name, O_RDONLY);
    CHECK(__real_pread(fd, found, r->length, r->offset) == r->length && close(fd) == 0);
    own.contents.is_exact = true;
    CHECK(find_wrong(found, r->length, r->offset, own.contents, r->size) == -1);
  }
  free_lane(l);
}

/** A piece that differs from the order in any way must not be taken. */
static void test_wrong_guesses(void) {
  static char buffers[2][LARGE];
  Filler f;
  CHECK(start_filler(&f, buffers[1]));
  Piece ordered = {.contents = {.name = 1, .place = 2, .copies = 1, .filled = PAGE}, .first = 3, .pages = LARGE / PAGE};
  Piece asked;
  Contents *c = &asked.contents;
  uint32_t *changed[] = {&c->name, &c->place, &c->copies, &c->filled, &c->halvings, &c->variant, &asked.first, &asked.pages, 0};
  char *buffer = buffers[0];

  for (size_t i = 0; i < sizeof changed / sizeof *changed; i++) {
    asked = ordered;
    if (changed[i]) ++*changed[i];
    order_piece(&f, ordered);
    while (atomic_load(&f.state) != READY) usleep(100);
    CHECK(take_piece(&f, asked, &buffer) == !changed[i]);
  }
  CHECK(buffer == buffers[1] && find_wrong(buffer, LARGE, 3 * PAGE, ordered.contents, -1) == -1);
  dismiss_filler(&f);
}

static void test_fillers(void) {
  Entry write = {.kind = WRITE, .order = RANDOM, .block = LARGE, .shuffle = -1};
  test_wrong_guesses();
  test_filler((Entry){.kind = PUT, .order = ONCE, .shuffle = -1}, 3);
  test_filler(write, 20);

  atomic_store(&refuses_threads, true);
  test_filler(write, 2);
  atomic_store(&refuses_threads, false);
}

/** Blocks of one file may come through different paths. A wrong bit is still found, wherever it is. */
static void test_two_writers(uint32_t filled) {
  enum { SIZE = 3 * PAGE, FROM = 1001, TO = 5003 };
  static char data[SIZE], other[SIZE];
  Contents c = {1, 2, 1, filled, 0, 0, false};
  fill_pages(data, c, 0, 3);
  fill_pages(other, (Contents){1, 77, 1, filled, 0, 0x9e3779b9, false}, 0, 3);
  memcpy(data + FROM, other + FROM, TO - FROM);
  CHECK(find_wrong(data, SIZE, 0, c, -1) == -1 && find_wrong(data + FROM, 100, FROM, c, -1) == -1);
  for (int at = 0; at < SIZE; at += 101) {
    data[at] ^= 1;
    CHECK(find_wrong(data, SIZE, 0, c, -1) >= 0);
    data[at] ^= 1;
  }
  fill_pages(data + PAGE, (Contents){9, 2, 1, filled, 0, 0, false}, 1, 1);
  CHECK(find_wrong(data, SIZE, 0, c, -1) >= 0);
}

/** If the variant is known, the second value of a byte is wrong too. The pages may still have different writers. */
static void test_known_variant(uint32_t variant) {
  enum { SIZE = 2 * PAGE };
  static char data[SIZE];
  Contents c = {1, 2, 1, PAGE, 0, variant, true};
  fill_pages(data, c, 0, 1);
  fill_pages(data + PAGE, (Contents){1, 77, 1, PAGE, 0, variant, false}, 1, 1);
  CHECK(find_wrong(data, SIZE, 0, c, SIZE) == -1 && find_wrong(data + 4001, 200, 4001, c, SIZE) == -1);
  for (int at = 0; at < SIZE; at++) {
    data[at] ^= 0x6d;
    CHECK(find_wrong(data, SIZE, 0, c, SIZE) >= 0);
    data[at] ^= 0x6d;
  }
}

static void test_damage(void) {
  Group g = open_group(1, 1);
  Lane *q = g.queues[0];
  CHECK(result_of(&g, q, request(PUT, 200000, 0), "damaged") == 200000);
  int fd = openat(folder, "damaged", O_RDWR);
  CHECK(__real_pwrite(fd, "?", 1, 123456) == 1);
  CHECK(result_of(&g, q, request(GET, 200000, VERIFY), "damaged") == CORRUPT && q->requests[1].detail == 123456);
  CHECK(ftruncate(fd, 100000) == 0 && close(fd) == 0);
  CHECK(result_of(&g, q, request(GET, 200000, VERIFY), "damaged") == TRUNCATED && q->requests[2].detail == 100000);
  CHECK(linkat(folder, "damaged", folder, "hard link", 0) == 0 && symlinkat("damaged", folder, "symbolic link") == 0);
  CHECK(result_of(&g, q, request(PUT, 5, 0), "hard link") == OTHER_LINKS);
  CHECK(result_of(&g, q, request(GET, -1, 0), "symbolic link") == -ELOOP);
  CHECK(result_of(&g, q, request(STAT, 0, 0), "damaged") == 100000);
  const char *names[] = {"damaged", "hard link", "symbolic link"};
  for (int i = 0; i < 3; i++) CHECK(result_of(&g, q, request(REMOVE, 0, 0), names[i]) == 0);
  close_group(&g);
}

/** After a failure, a lane waits until it is told to repeat the request or to go on, and when. */
static void test_failures(Group g, Request bad, Request good) {
  Lane *q = g.queues[0];
  Request *failed = add(q, bad, "missing"), *next = add(q, good, "there");
  resume(q, RUNS);
  await_done(&g, q, 1);
  CHECK(failed->result == -ENOENT && atomic_load(&q->marks->halt) == HALTED);
  for (int i = 0; i < 3; i++) poll_group(&g);
  CHECK(done(q) == 1);
  q->marks->resume = clock_of(q) + 20;
  Request *again = repeat(&g, q, bad, "missing");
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
  poll_group(&g);
  atomic_store(&q->marks->stop, 1);
  finish(&g, q);
  CHECK(next->result == NOT_DONE);
  close_group(&g);
}

/** Requests are written while others are performed. `r` must give 4096. */
static void test_stream(Group g, Request r) {
  enum { ALL = 300 };
  uint32_t seen[LANES] = {0}, left = g.lane_count * ALL;
  double last[LANES] = {0};
  for (uint32_t n = 0; n < g.lane_count; n++) resume(g.queues[n], RUNS);
  for (; left > 0; poll_group(&g)) {
    for (uint32_t n = 0; n < g.lane_count; n++) {
      Lane *q = g.queues[n];
      for (uint32_t to = done(q); seen[n] != to; seen[n]++, left--) {
        const Request *ended = &q->requests[seen[n] & q->mask];
        CHECK(ended->result == 4096 && ended->begun >= last[n] && ended->ended >= ended->begun);
        last[n] = ended->ended;
      }
      while (atomic_load(&q->marks->head) < ALL && atomic_load(&q->marks->head) - seen[n] < REQUESTS) add(q, r, "there");
    }
  }
  close_group(&g);
}

/** Requests with a start time wait for it. None begins unless it was due, and its lane was free, before the deadline. */
static void test_pace(void) {
  enum { ON_TIME = 5, ALL = 10 };
  Group g = open_group(LANES, 1);
  double from = clock_of(g.queues[0]) + 20, deadline = from + 10 * ON_TIME - 5;
  for (int n = 0; n < LANES; n++) {
    g.queues[n]->marks->start = from, g.queues[n]->marks->deadline = deadline;
    for (int i = 0; i < ALL; i++) {
      Request paced = request(NOTHING, 4096, 0);
      paced.start = from + 10 * i, paced.length = 7;
      add(g.queues[n], paced, "");
    }
    resume(g.queues[n], RUNS);
  }
  for (int n = 0; n < LANES; n++) {
    finish(&g, g.queues[n]);
    for (int i = 0; i < ALL; i++) {
      const Request *r = &g.queues[n]->requests[i];
      double free_at = i == 0 ? g.queues[n]->marks->begun : r[-1].ended;
      // A busy machine may be late.
      CHECK(r->result == NOT_DONE || (i < ON_TIME && r->result == 7 && r->begun >= r->start && free_at < deadline));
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
    add(g.queues[n], request(kind, ENDLESS, 0), name);
    add(g.queues[n], request(PUT, 1, 0), "never");
    resume(g.queues[n], RUNS);
  }
  while (atomic_load(&transfers) - from < 10 * LANES) poll_group(&g);
  for (int n = 0; n < LANES; n++) atomic_store(&g.queues[n]->marks->stop, 1);
  for (int n = 0; n < LANES; n++) {
    await_done(&g, g.queues[n], 1);
    finish(&g, g.queues[n]);
    const Request *requests = g.queues[n]->requests;
    CHECK(requests[0].result == CANCELLED || requests[0].result == NOT_DONE);
    CHECK(requests[1].result == NOT_DONE);
    cancelled += requests[0].result == CANCELLED;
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
  // A long request takes several reads, which all count.
  Request *slow = add(g.queues[0], range(SLOW_AT - BUFFER, 2 * BUFFER, direct | VERIFY), "there");
  Request *next = add(g.queues[0], range(0, 4096, direct), "there");
  finish(&g, g.queues[0]);
  CHECK(slow->result == 2 * BUFFER && slow->ended - slow->begun >= SLOW_MS && next->begun >= slow->ended);
  for (int round = 0; round < 10; round++) {
    Request *requests[2 * EACH][8];
    for (uint32_t n = 0; n < g.lane_count; n++) {
      for (int i = 0; i < 8; i++) requests[n][i] = add(g.queues[n], range(4096 * ((7 * n + i + round) % 60), 4096 << i % 4, direct | VERIFY), "there");
      resume(g.queues[n], RUNS);
    }
    for (uint32_t n = 0; n < g.lane_count; n++) {
      finish(&g, g.queues[n]);
      for (int i = 0; i < 8; i++) CHECK(requests[n][i]->result == 4096 << i % 4 && (i == 0 || requests[n][i]->begun >= requests[n][i - 1]->ended));
    }
  }
  close_group(&g);
}

/** While the last of `requests` waits in the system call `number`, the other lane of its thread goes on. */
static void test_waiting_neighbour(long number, int count, const Request *requests) {
  Group g = open_group(1, 2);
  Lane *slow = g.queues[0], *other = g.queues[1];
  Request read = range(0, PAGE, 0);
  read.owner = 1;
  CHECK(result_of(&g, other, read, "there") == PAGE);
  for (int i = 0; i < count - 1; i++) CHECK(result_of(&g, slow, requests[i], "there") == requests[i].length);
  atomic_store(&gate, number);
  Request *last = add(slow, requests[count - 1], "there");
  resume(slow, RUNS);
  while (atomic_load(&gate) != SHUT) poll_group(&g);
  for (int i = 0; i < 3; i++) CHECK(result_of(&g, other, read, "there") == PAGE);
  CHECK(done(slow) == (uint32_t)count - 1);
  atomic_store(&gate, NO_GATE);
  finish(&g, slow);
  CHECK(last->result == last->length);
  close_group(&g);
}

static void test_nothing_blocks_ring(int direct) {
  Request write = range(0, PAGE, direct | SYNC_END);
  write.kind = WRITE;
  write.owner = 1;
  Request synced = write, replacing = range(0, PAGE, direct);
  synced.flags = direct | SYNC;
  // Its file takes the place of the written one among the four that stay open.
  replacing.owner = 1;
  replacing.number = 4;
  test_waiting_neighbour(SYS_openat, 1, &replacing);
  test_waiting_neighbour(SYS_openat, 1, &synced);
  test_waiting_neighbour(SYS_pread64, 2, (Request[]){replacing, range(0, 2 * BUFFER, direct)});
  test_waiting_neighbour(SYS_fdatasync, 1, &synced);
  test_waiting_neighbour(SYS_fdatasync, 2, (Request[]){write, replacing});
  test_waiting_neighbour(SYS_fdatasync, 2, (Request[]){write, request(CLOSE, 0, 0)});
}

/** Without a deputy, a request still succeeds, and its lane counts that the others had to wait. */
static void test_no_more_threads(void) {
  Group g = open_group(1, 2);
  atomic_store(&refuses_threads, true);
  CHECK(result_of(&g, g.queues[0], request(STAT, -1, 0), "there") > 0);
  CHECK(g.queues[0]->marks->unaided == 1);
  atomic_store(&refuses_threads, false);
  CHECK(result_of(&g, g.queues[0], request(STAT, -1, 0), "there") > 0);
  CHECK(g.queues[0]->marks->unaided == 1);
  close_group(&g);
}

/** A lane of a load pauses beyond the deadline. The other lane of its thread performs all operations. */
static void test_long_pause(int direct) {
  enum { OPS = 100 };
  make_large("item-00");
  Example *x = new_load(2, direct, OPS, 1, &(Entry){.kind = RANGE, .block = PAGE});
  x->part.count = x->part.end = x->part.items = x->entries[0].items = 1;
  Group g = open_with(1, 2, &x->load);
  leave_load(&x->load);
  Marks *pausing = g.queues[0]->marks, *working = g.queues[1]->marks;
  pausing->deadline = 1e9;
  pausing->resume = 2e9;
  for (int n = 0; n < 2; n++) resume(g.queues[n], RUNS);
  while (atomic_load(&working->loading)) poll_group(&g);
  double sums[SUMS * (SIZE_BUCKETS + 1)];
  CHECK(collect_sums(&g.queues[1]->tallies, sums) == SUMS && sums[1] == OPS && atomic_load(&pausing->loading));
  close_group(&g);
}

/** With O_NONBLOCK, io_uring would refuse the requests for some devices. */
static void test_ring_may_wait(void) {
  Group g = open_group(1, 2);
  Request read = range(0, PAGE, DIRECT);
  read.owner = 1;
  CHECK(result_of(&g, g.queues[0], read, "there") == PAGE);
  CHECK((fcntl(g.queues[0]->io.current->fd, F_GETFL) & (O_NONBLOCK | O_DIRECT)) == O_DIRECT);
  CHECK(mkfifoat(folder, "pipe", 0600) == 0 && result_of(&g, g.queues[1], read, "pipe") == -EINVAL);
  close_group(&g);
}

/** If the system names no alignment, blocks work exactly if the disk takes them. */
static void test_hidden_sector(long sector) {
  atomic_store(&hidden_sector, sector);
  Group g = open_group(1, 1);
  Lane *q = g.queues[0];
  for (int i = 0; i < 4; i++) {
    Request r = range(i < 2 ? 512 : 100, 512, DIRECT);
    r.kind = i % 2 ? WRITE : RANGE;
    double result = result_of(&g, q, r, "there");
    CHECK(i < 2 && sector == 512 ? result == 512 : result == MISALIGNED && q->requests[i].detail == (i < 2 ? sector : 512));
  }
  CHECK(result_of(&g, q, range(PAGE, 1000, DIRECT), "there") == 1000);
  close_group(&g);
  atomic_store(&hidden_sector, 0);
}

/** A lane that hangs in the kernel is given up. The process must still end. */
static void test_hang(void) {
  Group g = open_group(1, 1);
  add(g.queues[0], range(HANGS_AT, 1, 0), "there");
  resume(g.queues[0], RUNS);
  while (!atomic_load(&hangs)) poll_group(&g);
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
  test_loads(0, 1);
  test_loads(direct, has_ring() ? 4 : 1);
  test_fillers();
  test_damage();
  test_two_writers(PAGE);
  test_two_writers(PAGE / 2);
  test_known_variant(0);
  test_known_variant(0x9e3779b9);
  test_pace();
  test_stop(PUT);
  make_large("large");
  test_stop(GET);

  Group g = open_group(1, 1);
  CHECK(result_of(&g, g.queues[0], request(PUT, 1 << 20, 0), "there") == 1 << 20);
  close_group(&g);
  test_failures(open_group(1, 1), request(GET, -1, 0), range(0, 4096, VERIFY));
  test_stream(open_group(LANES, 1), range(8192, 4096, VERIFY));
  test_jobs(direct, 1, FILES);
  test_jobs(0, 1, 2);
  for (interface = URING; interface <= AIO; interface++) {
    if (!has_ring()) {
      printf("This system doesn't permit %s.\n", interface == AIO ? "Linux AIO" : "io_uring");
      continue;
    }
    test_jobs(direct, 4, FILES);
    test_jobs(direct, 4, 2);
    test_ring(direct);
    test_stream(open_group(4, LANES / 4), range(8192, 4096, direct));
    test_failures(open_group(1, 2), range(0, 4096, direct), range(0, 4096, direct | VERIFY));
    test_nothing_blocks_ring(direct);
    test_no_more_threads();
    test_long_pause(direct);
    if (direct && interface == URING) test_ring_may_wait();
  }
  interface = URING;
  if (direct) test_hidden_sector(512);
  if (direct) test_hidden_sector(PAGE);
  refuses_ring = true;
  CHECK(!has_ring());
  test_hang();
  return 0;
}
