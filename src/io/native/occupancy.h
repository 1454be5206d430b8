// A thread that never sleeps is the limit of its load, even if it gets only a part of a CPU, and however many other CPUs are idle.
// One that waits for the storage sleeps.
#ifndef OCCUPANCY_H
#define OCCUPANCY_H

#include "request.h"

/** Times are ms. `next`: when to read again. `from`: of the first reading, 0 before it. `ns`: what that has found. */
typedef struct { double next, from, ns; } Occupancy;

/** When the thread begins its work. */
Occupancy new_occupancy(const Marks *m);
/** Sets `occupied` in the marks. Call it from `next` on. `spun_ns`: all the time in which the thread has only read the clock. */
void read_occupancy(Occupancy *o, Marks *m, double t, double spun_ns);

#endif
