// Chooses the operations of one lane from its load: the entry by weight, then the file and the offset.
#ifndef CHOOSE_H
#define CHOOSE_H

#include "load.h"
#include "row.h"

typedef struct {
  Load *load;
  Progress *progress;
  Int weights;
  uint64_t random;
} Chooser;

Chooser new_chooser(Load *load, Int lane);
/**
 * Sets `entry`, `part`, `number`, `size`, `offset` and `pick` of the row. For a rename, `offset` is its turn, and `pick` is 1 on the way
 * back. False if the lane has nothing left to do.
 */
bool choose(Chooser *c, Row *r);

#endif
