// Chooses some items more often than others. work/objects/skew.ts explains how, and computes the fields of a Skew.
#ifndef SKEW_H
#define SKEW_H

#include "load.h"

/** From 1 to the count. `random`: the state of the lane's random numbers. */
Int draw_rank(const Skew *s, uint64_t *random);
/** The item of a rank. */
Int scatter(const Skew *s, Int rank);

#endif
