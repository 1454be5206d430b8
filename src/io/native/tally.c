#include "tally.h"
#include <stdlib.h>

enum { HALF_BITS = 10 };
static const uint64_t NS_MAX = 3600000000000;

/** Only the lane writes the counters, and only JavaScript what it has seen of them: neither needs a locked instruction for each. */
typedef struct { _Atomic uint32_t counters[GROUP]; uint32_t seen[GROUP]; } Group;

/** Only the pages with counters in use take memory. */
struct Histogram {
  Histogram *next;
  uint32_t key;
  _Atomic bool has_changed[GROUPS];
  Group groups[GROUPS];
};

struct Tally {
  _Atomic uint64_t count, bytes, ns;
  Histogram *histogram; // in which it has counted last
  const Histograms *found_in;
  uint64_t seen_count, seen_bytes, seen_ns;
  uint32_t key;
  Tally *next;
};

bool open_tallies(Tallies *t, size_t keys) {
  t->by_key = calloc(keys, sizeof(Tally *));
  return t->by_key;
}

static void free_histograms(Histograms *all) {
  for (Histogram *h = all->first, *next; h; h = next) {
    next = h->next;
    free(h);
  }
}

void close_tallies(Tallies *t) {
  for (Tally *tally = t->first, *next; tally; tally = next) {
    next = tally->next;
    free(tally);
  }
  free_histograms(&t->own);
  free_histograms(&t->of_ring);
  free(t->by_key);
}

uint32_t bucket_of(uint64_t bytes) {
  uint32_t bucket = bytes > 0;
  for (uint64_t bound = 8192; RARELY(bytes > bound) && bucket < SIZE_BUCKETS - 1; bound *= 8) bucket++;
  return bucket;
}

static Histogram *find_histogram(Histograms *all, uint32_t key) {
  Histogram *h = atomic_load(&all->first);
  while (h && h->key != key) h = h->next;
  return h;
}

/** The tally of a key, ready to count in `all`. Null if there is no memory. */
__attribute__((noinline, cold)) static Tally *prepare_tally(Tallies *t, Histograms *all, uint32_t key) {
  Histogram *h = find_histogram(all, key);
  if (!h) {
    h = calloc(1, sizeof *h);
    if (!h) return 0;
    h->key = key;
    h->next = all->first;
    atomic_store(&all->first, h);
  }

  Tally *tally = t->by_key[key];
  if (!tally) {
    tally = calloc(1, sizeof *tally);
    if (!tally) return 0;
    tally->key = key;
    tally->next = t->first;
    t->by_key[key] = tally;
    atomic_store(&t->first, tally);
  }
  tally->histogram = h;
  tally->found_in = all;
  return tally;
}

bool count(Tallies *t, uint32_t key, uint64_t bytes, uint64_t ns) {
  Histograms *all = t->shared ? t->shared : &t->own;
  Tally *tally = t->by_key[key];
  if (RARELY(!tally || tally->found_in != all)) tally = prepare_tally(t, all, key);
  if (RARELY(!tally)) return false;

  Histogram *h = tally->histogram;
  uint64_t value = ns < NS_MAX ? ns : NS_MAX;
  int shift = 63 - HALF_BITS - __builtin_clzll(value | 1);
  uint32_t index = shift <= 0 ? value : ((uint64_t)shift << HALF_BITS) + (value >> shift);
  _Atomic uint32_t *counter = &h->groups[index / GROUP].counters[index % GROUP];
  SET(*counter, GET_NOW(*counter) + 1);
  atomic_store_explicit(&h->has_changed[index / GROUP], true, memory_order_release);
  SET(tally->bytes, GET_NOW(tally->bytes) + bytes);
  SET(tally->ns, GET_NOW(tally->ns) + ns);
  atomic_store_explicit(&tally->count, GET_NOW(tally->count) + 1, memory_order_release);
  return true;
}

static double increase(uint64_t now, uint64_t *seen) {
  uint64_t before = *seen;
  return (*seen = now) - before;
}

uint32_t collect_sums(Tallies *t, double *into) {
  double *at = into;
  for (Tally *tally = atomic_load(&t->first); tally; tally = tally->next) {
    uint64_t all = atomic_load(&tally->count);
    if (all == tally->seen_count) continue;
    *at++ = tally->key;
    *at++ = increase(all, &tally->seen_count);
    *at++ = increase(GET_NOW(tally->bytes), &tally->seen_bytes);
    *at++ = increase(GET_NOW(tally->ns), &tally->seen_ns);
  }
  return at - into;
}

/** `h` may be null. */
static void collect_histogram(Histogram *h, Increases *into) {
  for (uint32_t n = 0; h && n < GROUPS; n++) {
    if (!GET_NOW(h->has_changed[n]) || !atomic_exchange(&h->has_changed[n], false)) continue;
    Group *group = &h->groups[n];
    into->has_changed[n] = true;
    for (uint32_t at = 0; at < GROUP; at++) {
      uint32_t now = GET_NOW(group->counters[at]);
      into->counters[n][at] += now - group->seen[at];
      group->seen[at] = now;
    }
  }
}

void collect_counters(Tallies *t, uint32_t key, Increases *into) {
  collect_histogram(find_histogram(&t->own, key), into);
  collect_histogram(find_histogram(&t->of_ring, key), into);
}

uint32_t take_increases(Increases *all, double *into) {
  double *at = into;
  for (uint32_t n = 0; n < GROUPS; n++) {
    for (uint32_t i = 0; all->has_changed[n] && i < GROUP; i++) {
      if (all->counters[n][i] > 0) *at++ = n * GROUP + i, *at++ = all->counters[n][i];
      all->counters[n][i] = 0;
    }
    all->has_changed[n] = false;
  }
  return at - into;
}
