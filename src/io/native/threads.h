// The threads of the lanes.
#ifndef THREADS_H
#define THREADS_H

#include "lane.h"

/** The lanes of one thread. The last of its two owners, the thread and JavaScript, frees it. */
typedef struct {
  _Atomic uint32_t owners;
  _Atomic uint32_t calls;  // the thread sleeps until this changes
  _Atomic uint32_t sleeps;
  _Atomic uint32_t closed;
  _Atomic uint32_t ring;   // whether the thread could open its ring
  int doorbell;            // of its ring, or -1
  enum Interface interface;
  uint32_t count;
  Lane *lanes[];
} Thread;

/**
 * Starts a thread for the lanes `first` and following of a load, which may be null. With BLOCKING calls, `count` must be 1. Null with
 * `errno` if it can't, which is ENOSYS if only the ring is missing.
 */
Thread *open_thread(uint32_t count, Sizes sizes, Load *load, Int first);
/** Ends the thread as soon as its operation ends. Don't touch its lanes any more. */
void close_thread(Thread *thread);
/** Wakes threads that have something to do, then waits until one needs JavaScript, at most `ms`. Returns what to pass next time. */
uint32_t poll_threads(Thread **all, uint32_t count, uint32_t seen, double ms);

#endif
