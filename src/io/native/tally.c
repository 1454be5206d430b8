#include "tally.h"
#include <stdlib.h>

enum { HALF_BITS = 10 };
static const uint64_t NS_MAX = 3600000000000;

/** Only the lane writes the counters, and only JavaScript what it has seen of them: neither needs a locked instruction for each. */
typedef struct { _Atomic uint32_t counters[GROUP]; uint32_t seen[GROUP]; } Group;

/** Only the pages with counters in use take memory. */
struct Tally {
  _Atomic uint64_t count, bytes, ns;
  uint64_t seen_count, seen_bytes, seen_ns;
  uint32_t key;
  _Atomic bool has_changed[GROUPS];
  Group groups[GROUPS];
};

bool open_tallies(Tallies *t, size_t keys) {
  t->by_key = calloc(2 * keys, sizeof(Tally *));
  t->all = t->by_key ? t->by_key + keys : 0;
  return t->by_key;
}

void close_tallies(Tallies *t) {
  for (uint32_t i = 0; i < t->count; i++) free(t->all[i]);
  free(t->by_key);
}

uint32_t bucket_of(uint64_t bytes) {
  uint32_t bucket = bytes > 0;
  for (uint64_t bound = 8192; RARELY(bytes > bound) && bucket < SIZE_BUCKETS - 1; bound *= 8) bucket++;
  return bucket;
}

__attribute__((noinline, cold)) static Tally *add_tally(Tallies *t, uint32_t key) {
  Tally *tally = t->by_key[key] = calloc(1, sizeof(Tally));
  if (!tally) return 0;
  tally->key = key;
  t->all[t->count] = tally;
  atomic_fetch_add(&t->count, 1);
  return tally;
}

bool count(Tallies *t, uint32_t key, uint64_t bytes, uint64_t ns) {
  Tally *tally = t->by_key[key];
  if (RARELY(!tally && !(tally = add_tally(t, key)))) return false;
  uint64_t value = ns < NS_MAX ? ns : NS_MAX;
  int shift = 63 - HALF_BITS - __builtin_clzll(value | 1);
  uint32_t index = shift <= 0 ? value : ((uint64_t)shift << HALF_BITS) + (value >> shift);
  _Atomic uint32_t *counter = &tally->groups[index / GROUP].counters[index % GROUP];
  SET(*counter, GET_NOW(*counter) + 1);
  atomic_store_explicit(&tally->has_changed[index / GROUP], true, memory_order_release);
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
  for (uint32_t i = 0, count = atomic_load(&t->count); i < count; i++) {
    Tally *tally = t->all[i];
    uint64_t all = atomic_load(&tally->count);
    if (all == tally->seen_count) continue;
    *at++ = tally->key;
    *at++ = increase(all, &tally->seen_count);
    *at++ = increase(GET_NOW(tally->bytes), &tally->seen_bytes);
    *at++ = increase(GET_NOW(tally->ns), &tally->seen_ns);
  }
  return at - into;
}

void collect_counters(Tallies *t, uint32_t key, Increases *into) {
  for (uint32_t i = 0, count = atomic_load(&t->count); i < count; i++) {
    Tally *tally = t->all[i];
    for (uint32_t n = 0; tally->key == key && n < GROUPS; n++) {
      if (!GET_NOW(tally->has_changed[n]) || !atomic_exchange(&tally->has_changed[n], false)) continue;
      Group *group = &tally->groups[n];
      into->has_changed[n] = true;
      for (uint32_t at = 0; at < GROUP; at++) {
        uint32_t now = GET_NOW(group->counters[at]);
        into->counters[n][at] += now - group->seen[at];
        group->seen[at] = now;
      }
    }
  }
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
