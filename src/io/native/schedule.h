// The schedule of a fixed rate, which all of its lanes share. shared/schedule.ts explains it, and computes the same times.
#ifndef SCHEDULE_H
#define SCHEDULE_H

#include "load.h"

/** When the first operation that no lane has taken is due, ms after the start of the stage. */
double next_due(const Schedule *s);
/** Takes that operation, and returns the same time. Only a lane that is free may call it. */
double take_due(Schedule *s);

#endif
