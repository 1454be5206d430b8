// The schedule of a fixed rate, which all of its lanes share. io/system/schedule.ts explains it, and computes the same times.
#ifndef SCHEDULE_H
#define SCHEDULE_H

#include "load.h"
#include <stdbool.h>

static inline bool is_in_bytes(const Schedule *s) { return atomic_load(&s->guess) > 0; }

/** When the first operation that no lane has taken is due, ms after the start of the stage. */
double next_due(const Schedule *s);
/** Takes that operation, and returns the same time. Only a lane that is free may call it. `bytes`: what it will move. */
double take_due(Schedule *s, Int bytes);
/** With a rate in bytes: later operations make up for one that has moved other bytes than it has taken. */
void settle_bytes(Schedule *s, Int taken, Int moved);

#endif
