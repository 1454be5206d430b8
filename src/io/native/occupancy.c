#include "occupancy.h"
#include "system.h"

enum {
  QUIET_MS = 20,     // as QUIET_AFTER_START_MS in work/limits.ts
  GAP_MS_MIN = 200,
  GAPS = 8,          // a reading takes 10 µs, and there may be thousands of threads: the gaps grow to this part of the time so far
};

Occupancy new_occupancy(const Marks *m) { return (Occupancy){.next = (m->measured_from > m->start ? m->measured_from : m->start) + QUIET_MS}; }

void read_occupancy(Occupancy *o, Marks *m, double t, double spun_ns) {
  double ns = occupied_ns() - spun_ns;
  if (o->from > 0) {
    SET(m->occupied, (ns - o->ns) * 1e-6 / (t - o->from));
  } else {
    o->from = t;
    o->ns = ns;
  }

  double gap = (t - o->from) / GAPS;
  o->next = t + (gap > GAP_MS_MIN ? gap : GAP_MS_MIN);
}
