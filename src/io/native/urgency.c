// Lets a thread wake up on time for a common start, even if others keep the CPU busy. With CAP_SYS_NICE or RLIMIT_RTPRIO it gets
// real-time priority. Otherwise it asks for short time slices (Linux 6.12), which are scheduled sooner without taking more time in
// total: see SCHED_FIFO in sched(7), and `sched_runtime` of SCHED_OTHER in sched_setattr(2).
#define _GNU_SOURCE
#include "urgency.h"
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { SHORTEST_NS = 100000, RESET_ON_FORK = 1 };

/** `struct sched_attr`, which older headers don't have. */
typedef struct {
  uint32_t size, policy;
  uint64_t flags;
  int32_t nice;
  uint32_t priority;
  uint64_t runtime, deadline, period;
  uint32_t util_min, util_max;
} Attributes;

static _Thread_local Attributes usual;
static _Thread_local enum { USUAL, SHORT, FIRST } now_is;

static bool ask(Attributes a) { return syscall(SYS_sched_setattr, 0, &a, 0) == 0; }

static bool ask_short(void) {
  Attributes a = usual;
  a.runtime = SHORTEST_NS;
  return ask(a);
}

void be_urgent(void) {
  // If somebody chose another policy for this process, keep it.
  if (now_is != USUAL || syscall(SYS_sched_getattr, 0, &usual, sizeof usual, 0) != 0 || usual.policy != SCHED_OTHER) return;
  usual.runtime = 0;
  Attributes first = usual;
  first.policy = SCHED_FIFO, first.flags = RESET_ON_FORK, first.nice = 0, first.priority = 1;
  if (ask(first)) {
    now_is = FIRST;
    // Without CAP_SYS_NICE, the kernel refuses every request that would clear this flag.
    usual.flags |= RESET_ON_FORK;
  } else if (ask_short()) now_is = SHORT;
}

void use_short_slices(void) {
  if (now_is == FIRST && !ask_short()) be_usual();
}

void be_usual(void) {
  if (now_is != USUAL) ask(usual);
  now_is = USUAL;
}
