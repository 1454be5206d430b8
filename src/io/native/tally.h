// The histograms and sums of one lane. The lane counts without waiting for anybody, and JavaScript collects what is new at any time.
#ifndef TALLY_H
#define TALLY_H

#include "request.h"

enum {
  SIZE_BUCKETS = 9,  // as in work/objects/sizes.ts
  WARM_BUCKET = 9,   // for the warm-up
  COUNTERS = 33421,  // as in work/results/histogram.ts
  GROUP = 32,        // counters that are collected together
  GROUPS = COUNTERS / GROUP + 1,
  SUMS = 4,          // numbers that `collect_sums` writes for each key
};

typedef struct Tally Tally;
typedef struct Histogram Histogram;
/** Those that one thread counts in, one for each key that it has met. */
typedef struct { Histogram *_Atomic first; } Histograms;

/** A histogram takes up to 100 KB, so the thread of a ring has only one set for all its lanes. Their deputies use the lanes' own. */
typedef struct {
  Tally **by_key;
  Tally *_Atomic first;
  Histograms own;
  Histograms of_ring; // only in the first lane of a ring
  Histograms *shared; // where the lane counts instead of `own`; null: there
} Tallies;

/** What is new in the histograms of several lanes. They are added up here, so that JavaScript reads each counter once. */
typedef struct { bool has_changed[GROUPS]; uint64_t counters[GROUPS][GROUP]; } Increases;

bool open_tallies(Tallies *t, size_t keys);
void close_tallies(Tallies *t);
uint32_t bucket_of(uint64_t bytes);
/** False if there is no memory for a new key. */
bool count(Tallies *t, uint32_t key, uint64_t bytes, uint64_t ns);
/** Writes the key and the new operations, bytes and ns of each tally that has some. Returns how many numbers that are. */
uint32_t collect_sums(Tallies *t, double *into);
/** Adds what is new in the histograms that this lane has. Those of a ring also count its other lanes. */
void collect_counters(Tallies *t, uint32_t key, Increases *into);
/** Writes pairs of a counter and its increase, and empties `all`. Returns how many numbers that are. */
uint32_t take_increases(Increases *all, double *into);

#endif
