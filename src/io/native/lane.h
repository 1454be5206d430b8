// One lane: where its next request comes from, and what becomes of a finished one.
#ifndef LANE_H
#define LANE_H

#include "choose.h"
#include "files.h"
#include "names.h"
#include "occupancy.h"
#include "system.h"
#include "tally.h"

enum {
  NAP_NS = 100000000, // a lane that waits notices a stop within this time
  SPIN_NS = 60000,    // timers are about this late, so the last part of a wait is spent reading the clock
};

/** How lanes send their requests. As INTERFACES in system/native.ts. */
enum Interface { BLOCKING, URING, AIO };

typedef struct {
  uint32_t queue_length;     // a power of two
  uint32_t files;        // that stay open, a power of two
  uint32_t buffer_bytes; // a multiple of the page size: the largest transfer, and one more page
  double origin;         // see ms_since
  bool has_filler;       // see filler.h
  enum Interface interface;
  bool keeps_pages, is_on_fuse; // see Files
  struct Handles *handles;
} Sizes;

typedef struct {
  /** What JavaScript sees, in this order: Marks, `queue_length` + 1 requests, and as many names. */
  Marks *marks;
  Request *requests;
  char (*names)[NAME];
  size_t shared_bytes, mapped_bytes;
  uint32_t mask;
  Files io;

  /** Null for a lane that only gets scripted requests. */
  Load *load;
  Chooser chooser;
  Folders folders;
  Tallies tallies;
  Request own; char own_name[NAME]; // the current request of the load
  Int endpoint;
  Schedule *schedule; // null without a fixed rate
  Int taken_bytes;    // what the current request has taken of it
  double free_at;     // see lanes/counters/lane-waits.ts
  double called_at;   // when its last CALL has ended; 0 before the first
  Entry *entered;     // whose limit of concurrency this lane counts against
  Allowance *allowance; // null without a limit of operations
  bool is_warm;       // with an allowance: the current request belongs to the warm-up, so it doesn't count
  bool must_not_wait; // the thread of a ring chooses its requests, and does the waiting for a fixed rate
  double spun_ns;     // all time so far that it has spent reading the clock: see SPIN_NS
  Occupancy occupancy; // only if the lane has a thread to itself
  Filler filler;
} Lane;

/** `index`: among the lanes of the load. Null if there is no memory. */
Lane *new_lane(Sizes sizes, Load *load, Int index);
void free_lane(Lane *l);

/** A lane has a tally for each entry and size bucket, and for the warm-up. */
static inline size_t entry_keys_of(const Load *load) { return load->entry_count * (SIZE_BUCKETS + 1); }
/** After these, one for each endpoint has its times without the wait for a lane. */
static inline size_t keys_of(const Load *load) { return entry_keys_of(load) + load->endpoints; }
static inline double clock_of(const Lane *l) { return ms_since(l->io.origin); }
static inline bool lacks_lease(const Lane *l, double t) { return t >= GET_NOW(l->marks->lease); }
static inline const char *name_of(const Lane *l, const Request *r) { return r == &l->own ? l->own_name : l->names[r - l->requests]; }

/** Whether `next_request` has something to do. Any thread may ask. */
bool has_work(const Lane *l);
/** Waits for the common start. Returns the time. */
double await_start(Lane *l);
/**
 * The next request, ready to be performed; null if there is none at the moment. Its `result` is 0, or it is already known. `t`: the time,
 * which is read again after anything slow.
 */
Request *next_request(Lane *l, double *t);
/**
 * Begins a request at `t`. False if its result is known without performing it. `ready_at`: when it was due and the lane was free. If that was
 * before the deadline, a late timer doesn't cancel the request.
 */
bool begin_request(Lane *l, Request *r, double ready_at, double t);
/** Counts a request, or leaves it to JavaScript. */
void end_request(Lane *l, Request *r);
/** Performs requests by blocking system calls until there are none, or only one. `t`: the time. Returns it again. */
double perform_requests(Lane *l, double t, bool only_one);
/** The same for a request from `next_request`. If its folder or file couldn't be opened at once, this tries again. */
void finish_request(Lane *l, Request *r);

/** Changes whenever a lane needs JavaScript. */
extern _Atomic uint32_t bell;
void ring_bell(void);

#endif
