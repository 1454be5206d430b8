// Chooses the operations of one lane from its load: the entry by weight, then the file and the offset.
#ifndef CHOOSE_H
#define CHOOSE_H

#include "load.h"
#include "request.h"

typedef struct {
  Load *load;
  Progress *progress;
  Int weights;
  uint64_t random;
  bool only_peeks; // it leaves the cursors of all lanes as they are
} Chooser;

Chooser new_chooser(Load *load, Int lane);
/**
 * Sets `entry`, `part`, `number`, `size`, `offset` and `pick` of the request. For a rename, `offset` is its item, and `pick` is 1 on the way
 * back. If lanes share a stretch, `pick` counts the blocks that they have taken before. False if the lane has nothing left to do.
 */
bool choose(Chooser *c, Request *r);
/** What `choose` would give now, without taking it. Another lane may take it first. False if that isn't known. */
bool peek(const Chooser *c, Request *r);

#endif
