#include "schedule.h"
#include "contents.h"
#include "maths.h"

/** In ticks. */
static Int gap_before(const Schedule *s, uint32_t number, double mean) {
  if (s->arrivals == FIXED) return mean + 0.5;

  double fraction = mix(mix(number) ^ s->seed) * 0x1p-32;
  double gaps = s->arrivals == UNIFORM ? 2 * fraction : -logarithm(1 - fraction);
  return gaps * mean + 0.5;
}

static double time_of(const Schedule *s, Int ticks) { return s->first_ms + ticks * (1000. / TICKS_PER_GAP) / s->per_second; }

double next_due(const Schedule *s) { return time_of(s, GET_NOW(s->ticks)); }

static Int take_bytes(Schedule *s, Int bytes) {
  Int number = atomic_fetch_add(&s->drawn, 1) + 1;
  Int own = gap_before(s, number, bytes);
  Int total = atomic_fetch_add(&s->bytes, own) + own;
  Int least_gap = total > 0 ? gap_before(s, number, (double)total / number / 2) : 0;

  for (;;) {
    Int due = atomic_load(&s->ticks);
    Int next = total > due + least_gap ? total : due + least_gap;
    if (atomic_compare_exchange_strong(&s->ticks, &due, next)) return due;
  }
}

double take_due(Schedule *s, Int bytes) {
  if (is_in_bytes(s)) return time_of(s, take_bytes(s, bytes));

  Int number = s->arrivals == FIXED ? 0 : atomic_fetch_add(&s->drawn, 1) + 1;
  return time_of(s, atomic_fetch_add(&s->ticks, gap_before(s, number, TICKS_PER_GAP)));
}

void settle_bytes(Schedule *s, Int taken, Int moved) {
  if (moved == taken) return;
  atomic_fetch_add(&s->bytes, moved - taken);
  // Rounded up, so that it never becomes 0.
  SET(s->guess, (7 * GET_NOW(s->guess) + moved + 7) / 8);
}
