/*
 * Members get a value from each other: part of agreement.pml if SPREAD is set, for three members and one barrier.
 * Any member that has accepted may pass the value on to any other at any time, which covers every tree and every repair.
 */

byte copy[(BALLOTS + 1) * N]; /* propose(b) or relay(b) to p: the value in it; 0: not sent */

#define valueOf(p, b, s) (owner(b) == (p) -> proposed[at(b, s)] : copy[from(b, p)])

#ifdef LIE_ACCEPTS_THE_NAME
#define mayAccept(p, b) true
#else
#define mayAccept(p, b) (copy[from(b, p)] != 0)
#endif

/* A majority holds the value itself, so it survives the loss of any minority. */
#define holds(p, b, s) (has(accepts[at(b, s)], p) && valueOf(p, b, s) == proposed[at(b, s)])
#define survives(b, s) (holds(0, b, s) + holds(1, b, s) + holds(2, b, s) >= 2)

/* A member passes on only the value that it has accepted at this ballot. */
#ifdef LIE_ANY_VALUE_PASSED
#define onPassFits(p, b) (proposed[at(b, LAST)] != 0 && accepted[p] != 0)
#else
#define onPassFits(p, b) (accepted[p] == (b))
#endif

#define onPass(p, b, to) \
  :: d_step { onPassFits(p, b) && (to) != owner(b) && copy[from(b, to)] == 0 -> copy[from(b, to)] = valueOf(p, accepted[p], LAST) }

#define PASSES(p, b) onPass(p, b, 0) onPass(p, b, 1) onPass(p, b, 2)
