// A lane that shares its thread has a deputy: a thread of its own for all that may block. It starts when the lane first needs it.
#ifndef DEPUTY_H
#define DEPUTY_H

#include "lane.h"

enum Errand {
  NO_ERRAND,
  NEXT_REQUEST,     // pauses after a failure, and performs the next request
  WHOLE_REQUEST,    // performs `request`
  REST_OF_REQUEST,  // ends `request`, whose first transfer has answered with `got`
  DISMISSED,
};

typedef struct {
  Lane *lane;
  Histograms *of_ring;
  int doorbell; // an eventfd, which it rings after each errand
  bool opens_files; // otherwise the ring's thread waits for opens, so that the blocks of its job stay in order
  Request *request;
  int32_t got;
  _Atomic uint32_t errand, is_alive;
} Deputy;

/** From now on, the lane's calls don't wait for the storage unless the deputy makes them. */
void appoint_deputy(Deputy *d, Lane *l, Histograms *of_ring, int doorbell, bool opens_files);
/** Does an errand in the calling thread. */
void run_errand(Deputy *d, enum Errand errand, Request *r, int32_t got);
/** Don't touch the lane until `is_back`. */
void send_deputy(Deputy *d, enum Errand errand, Request *r, int32_t got);
static inline bool is_back(const Deputy *d) { return atomic_load(&d->errand) == NO_ERRAND; }
/** Ends the thread of a deputy that is back. */
void dismiss_deputy(Deputy *d);
void ring_doorbell(int doorbell);

#endif
