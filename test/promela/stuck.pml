/*
 * The wait for a stuck message, in whole ticks: src/barrier/leadership/stuck.ts. A barrier needs a message of each of two members.
 * In each tick a piece of either may arrive, and either may be heard, by a ping or a new connection. A member that isn't heard for WAIT
 * ticks is the case of silence.pml, so here it always is. All times are ages, which stop growing at OLD, so the search is complete.
 */

#define WAIT 6
#define GAP 2
#define PIECES 2
/* A member that is heard only once in WAIT ticks must be heard this often until it is lost. */
#define BOUND (WAIT * (WAIT / GAP + 1))
#define OLD (BOUND + 1)

/* What the leader knows: the age of `movedAt`, and for each member `overdue` (whether there is one, its `forMs`) and `stuck`. */
byte moved = OLD;
bit isOverdue[2], isLost[2];
byte stuckFor[2];

/* The truth: the pieces that are missing, and the ages of the last piece of any message, and of each member's last sign of life. */
byte missing[2] = PIECES;
byte progress, heard[2];
/* How often each member was heard since its own last piece. */
byte signs[2];

#define older(age) age = (age < OLD -> age + 1 : age)
#define least(a, b) (a < b -> a : b)
#define isAwaited(m) (missing[m] > 0 && !isLost[m])

inline noteMoved(m) {
  missing[m]--;
  progress = 0; signs[m] = 0;
#ifndef LIE_QUEUE_COUNTS
  moved = 0;
#endif
  isOverdue[m] = 0; isLost[m] = 0; stuckFor[m] = 0
}

inline watchProgress(m) {
  if
  :: isAwaited(m) && isOverdue[m] ->
#if defined(LIE_PING_EXTENDS)
    stuckFor[m] = 0
#elif defined(LIE_PAUSE_COUNTS)
    stuckFor[m] = least(moved, stuckFor[m] + heard[m])
#else
    stuckFor[m] = least(moved, stuckFor[m] + least(heard[m], GAP))
#endif
  :: else
  fi;
  isOverdue[m] = missing[m] > 0;
  heard[m] = 0;
  signs[m] = least(signs[m] + 1, WAIT / GAP + 1);
  if
  :: isAwaited(m) && stuckFor[m] >= WAIT ->
    isLost[m] = 1;
    /* Nobody is lost while any message makes progress. */
    assert(progress >= WAIT);
    /* One outage or pause loses nobody: the member has had several chances. */
    assert(signs[m] > WAIT / GAP)
  :: else
  fi
}

inline member(m) {
  if :: missing[m] > 0 -> noteMoved(m) :: skip fi;
  if :: watchProgress(m) :: heard[m] < WAIT fi;
  /* The barrier ends in bounded time after the last progress. */
  assert(!isAwaited(m) || progress <= BOUND)
}

active proctype world() {
  do
  :: atomic {
    older(moved); older(progress); heard[0]++; heard[1]++;
    member(0);
    member(1)
  }
  od
}
