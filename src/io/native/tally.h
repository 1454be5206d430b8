// The histograms and sums of one lane. The lane counts without waiting for anybody, and JavaScript collects what is new at any time.
#ifndef TALLY_H
#define TALLY_H

#include "row.h"

enum {
  SIZE_BUCKETS = 9,  // as in shared/sizes.ts
  WARM_BUCKET = 9,   // for the warm-up
  COUNTERS = 33421,  // as in shared/histogram.ts
  /** `collect` writes the key, operations, bytes and ns, then pairs of a counter and its increase. */
  COLLECTED_HEAD = 4,
};

typedef struct Tally Tally;
typedef struct { Tally **by_key, **all; _Atomic uint32_t count; } Tallies;

bool open_tallies(Tallies *t, size_t keys);
void close_tallies(Tallies *t);
uint32_t bucket_of(uint64_t bytes);
/** False if there is no memory for a new key. */
bool count(Tallies *t, uint32_t key, uint64_t bytes, uint64_t ns);
/** Writes what is new in a tally. Returns how many numbers that are: 0 if nothing is new, -1 after the last tally. */
int64_t collect(Tallies *t, uint32_t position, double *into);

#endif
