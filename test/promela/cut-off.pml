/*
 * A member that is only cut off, in a plan with `rejoin`, for three slots. It may give up at any moment: it then forgets what it has
 * accepted, and keeps its promise. The first slot may exclude it, and the second may be a change that admits it again. The third is
 * decided with its vote. It is the same process as before, so its earlier promises still count.
 */

#define AWAY 1
#define OTHERS (EVERYBODY & ~bit(AWAY))
#define CHANGE (FIRST + 1)

bit hasGivenUp;

#define returnedBy(b, s) (((s) == CHANGE && made[at(b, s)] == OTHERS) * bit(AWAY))
#define hasAnswered(b, p) has(promises[b], p)
#define isMembersPromise(p, b, q) true

/* The exclusion and the change are the only values but the abort. */
#define isWorthTrying(p) false
#define withoutAwayFits(p) (proposeFits(p) && open[p] < LAST && (p) != AWAY)

#define giveUpFits(p) ((p) == AWAY && !hasGivenUp && active(p) && open[p] == FIRST)

inline giveUp(p) {
  hasGivenUp = 1;
  ended = ended | bit(p);
  accepted[p] = 0;
  campaign[p] = 0;
  lead[p] = 0;
  granted[p] = 0
}

#define comeBackFits(p) ((p) == AWAY && has(ended, p) && open[p] <= CHANGE && has(decisions, CHANGE) && returnedBy(chosen[CHANGE], CHANGE))

inline comeBack(p) {
#ifdef LIE_CUT_OFF_FORGETS_PROMISE
  promised[p] = 0;
#endif
  ended = ended & ~bit(p);
  applyDecision(p, CHANGE, chosen[CHANGE])
}
