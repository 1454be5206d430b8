/*
 * When one of two members stops waiting for the other, in whole ticks: src/barrier/leadership/proof.ts and plan/giving-up.ts. The other
 * process may end at any moment, and its host may refuse connections, be silent or answer in each tick. Its firewall never rejects for
 * WAIT ticks without an answer or a silence of over GAP ticks in between. All times are ages, which stop growing at OLD.
 */

#define WAIT 6
#define GAP 2
#define OLD (WAIT + GAP + 2)

/* What the waiting member knows: `refusals` (whether there is an entry, and the ages of `since` and `lastAt`) and `proofs`. */
bit isRefused, isProven;
byte since, last;

/* The truth. `rejecting`: the age of the firewall's first reject in a row, plus 1. `refusing`: the ticks in which the dead port has refused. */
bit hasEnded, isTold;
byte rejecting, quiet, refusing;

#define older(age) age = (age < OLD -> age + 1 : age)

inline noteRefusal() {
  if
#ifdef LIE_GAP_COUNTS
  :: !isRefused -> since = 0
#else
  :: !isRefused || last > GAP -> since = 0
#endif
  :: else
  fi;
  isRefused = 1; last = 0;
#ifdef LIE_REFUSAL_PROVES
  isProven = 1
#else
  isProven = isProven || since >= WAIT
#endif
}

inline refute() {
#ifndef LIE_ANSWER_IGNORED
  isRefused = 0
#else
  skip
#endif
}

active proctype world() {
  do
  :: atomic {
    older(since); older(last); older(quiet);
    if :: quiet > GAP -> rejecting = 0 :: quiet <= GAP && rejecting > 0 -> older(rejecting) :: else fi;
    if :: hasEnded = 1 :: skip fi;
    if
    :: !hasEnded -> refute(); rejecting = 0
    :: !hasEnded && rejecting <= WAIT -> rejecting = (rejecting == 0 -> 1 : rejecting); quiet = 0; noteRefusal()
    :: hasEnded -> older(refusing); noteRefusal()
    :: hasEnded ->
      isTold = 1;
#ifndef LIE_LAUNCHER_IGNORED
      isProven = 1
#endif
    :: refusing = 0
    fi;
    /* Nobody who lives is given up early. */
    assert(!isProven || hasEnded);
    /* Nobody waits after the launcher's word, or after refusals that have lasted. */
    assert(isProven || (!isTold && refusing <= WAIT))
  }
  od
}
