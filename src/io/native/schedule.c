#include "schedule.h"
#include "contents.h"

/** For 0 < x <= 1, to 14 digits. The C library's would need glibc 2.29. */
static double logarithm(double x) {
  int halvings = 0;
  for (; x < 0.7; x *= 2) halvings++;

  double y = (x - 1) / (x + 1);
  double z = y * y;
  double tail = 1. / 9 + z * (1. / 11 + z * (1. / 13 + z * (1. / 15 + z * (1. / 17))));
  double series = 1 + z * (1. / 3 + z * (1. / 5 + z * (1. / 7 + z * tail)));
  return 2 * y * series - halvings * 0.6931471805599453;
}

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
