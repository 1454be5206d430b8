#include "schedule.h"
#include "contents.h"
#include "maths.h"

/** In ticks. */
static Int draw_gap(Schedule *s) {
  if (s->arrivals == FIXED) return TICKS_PER_GAP;

  uint32_t number = atomic_fetch_add(&s->drawn, 1) + 1;
  double fraction = mix(mix(number) ^ s->seed) * 0x1p-32;
  double gaps = s->arrivals == UNIFORM ? 2 * fraction : -logarithm(1 - fraction);
  return gaps * TICKS_PER_GAP + 0.5;
}

static double time_of(const Schedule *s, Int ticks) { return s->first_ms + ticks * (1000. / TICKS_PER_GAP) / s->per_second; }

double next_due(const Schedule *s) { return time_of(s, GET_NOW(s->ticks)); }

double take_due(Schedule *s) { return time_of(s, atomic_fetch_add(&s->ticks, draw_gap(s))); }
