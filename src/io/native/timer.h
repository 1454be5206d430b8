// A thread wakes up some time after its timer has expired. So before a request is due, it sleeps a little less, and then reads the clock
// until the time has come. That costs CPU time, so each thread learns how late it wakes up on this host.
#ifndef TIMER_H
#define TIMER_H

enum { SPIN_NS_MIN = 2000, SPIN_NS_FIRST = 20000, SPIN_NS_MAX = 60000 };

/** `spin_ns`: the last part of a wait, which is spent reading the clock. `spun_ns`: all such time so far. */
typedef struct { double spin_ns, spun_ns; } Timer;

static inline Timer new_timer(void) { return (Timer){.spin_ns = SPIN_NS_FIRST}; }

/** Before each wait for a request. One late sleep undoes 5 of these steps, so `spin_ns` settles where a timer makes 1 request in 5 a little late. */
static inline void begin_wait(Timer *timer) {
  if (timer->spin_ns > SPIN_NS_MIN) timer->spin_ns *= 0.99;
}

/** After a sleep that its timer has ended. If the thread then had to wait long for a CPU, no spinning would have helped. */
static inline void note_sleep(Timer *timer, double asked_ns, double slept_ns) {
  double late_ns = slept_ns - asked_ns;
  if (late_ns > timer->spin_ns && late_ns < SPIN_NS_MAX) timer->spin_ns *= 1.05;
}

#endif
