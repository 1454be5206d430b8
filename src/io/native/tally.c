#include "tally.h"
#include <stdlib.h>

enum { HALF_BITS = 10, GROUP = 32, GROUPS = COUNTERS / GROUP + 1 };
static const uint64_t NS_MAX = 3600000000000;

/** Only the pages with counters in use take memory. */
struct Tally {
  _Atomic uint64_t count, bytes, ns;
  uint64_t seen_count, seen_bytes, seen_ns;
  uint32_t key;
  _Atomic bool has_changed[GROUPS];
  _Atomic uint32_t counters[GROUPS * GROUP];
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
  for (uint64_t bound = 8192; bytes > bound && bucket < SIZE_BUCKETS - 1; bound *= 8) bucket++;
  return bucket;
}

__attribute__((noinline)) static Tally *add_tally(Tallies *t, uint32_t key) {
  Tally *tally = t->by_key[key] = calloc(1, sizeof(Tally));
  if (!tally) return 0;
  tally->key = key;
  t->all[t->count] = tally;
  atomic_fetch_add(&t->count, 1);
  return tally;
}

bool count(Tallies *t, uint32_t key, uint64_t bytes, uint64_t ns) {
  Tally *tally = t->by_key[key];
  if (!tally && !(tally = add_tally(t, key))) return false;
  uint64_t value = ns < NS_MAX ? ns : NS_MAX;
  int shift = 63 - HALF_BITS - __builtin_clzll(value | 1);
  uint32_t index = shift <= 0 ? value : ((uint64_t)shift << HALF_BITS) + (value >> shift);
  atomic_fetch_add_explicit(&tally->counters[index], 1, memory_order_relaxed);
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

int64_t collect(Tallies *t, uint32_t position, double *into) {
  if (position >= atomic_load(&t->count)) return -1;
  Tally *tally = t->all[position];
  uint64_t all = atomic_load(&tally->count), bytes = GET_NOW(tally->bytes);
  if (all == tally->seen_count) return 0;
  double *at = into;
  *at++ = tally->key;
  *at++ = increase(all, &tally->seen_count);
  *at++ = increase(bytes, &tally->seen_bytes);
  *at++ = increase(GET_NOW(tally->ns), &tally->seen_ns);
  for (uint32_t group = 0; group < GROUPS; group++) {
    if (!GET_NOW(tally->has_changed[group]) || !atomic_exchange(&tally->has_changed[group], false)) continue;
    for (uint32_t i = group * GROUP; i < (group + 1) * GROUP; i++) {
      if (GET_NOW(tally->counters[i]) == 0) continue;
      *at++ = i;
      *at++ = atomic_exchange_explicit(&tally->counters[i], 0, memory_order_relaxed);
    }
  }
  return at - into;
}
