#include "progress.h"
#include "system.h"

static double later(double a, double b) { return a > b ? a : b; }

__attribute__((noinline)) void note_progress(Marks *m, double origin) {
  double t = ms_since(origin);
  double since = later(GET_NOW(m->busy), GET_NOW(m->moved));

  m->silence = later(m->silence, t - since);
  SET(m->moved, t);
}

__attribute__((noinline)) void note_bytes(Marks *m, double origin, uint64_t total) {
  if (total < GET_NOW(m->unfinished) + PROGRESS_BYTES) return;

  SET(m->unfinished, total);
  note_progress(m, origin);
}

__attribute__((noinline)) void begin_long_call(Marks *m, double origin) {
  note_progress(m, origin);
  SET(m->long_call, 1);
}

__attribute__((noinline)) void end_long_call(Marks *m, double origin) {
  SET(m->moved, ms_since(origin));
  SET(m->long_call, 0);
}

__attribute__((noinline)) double moving_ms(const Marks *m, const Request *r, double apart) {
  double moved = GET_NOW(m->moved);
  if (moved <= r->begun) return 0;

  double silence = later(m->silence, r->ended + apart - moved);
  return later(0, r->ended - r->begun - silence);
}
