/*
 * Restarts in a plan with `rejoin`, for two slots. Any one peer forgets everything at any moment, up to RESTARTS times. The new
 * process has the same peer ID, which is the harder case. The messages of the former one still arrive, as if it were only cut off.
 * The first slot may be a change that admits the newest process in the place of the former one; the second is decided with its vote.
 */

byte restarts;
byte birth[N];                /* the restart that made the peer's process; 0: it is the first one */
byte born[RESTARTS + 1];      /* the peer of each restart */
byte teller[(BALLOTS + 1) * N]; /* the birth of the process that gave a promise */
byte admitted[BALLOTS + 1];   /* the birth of the process that a value of the first slot admits; 0: none */

#define returnedBy(b, s) (((s) == FIRST && admitted[b] != 0) * bit(born[admitted[b]]))
#define hasAnswered(b, p) (has(promises[b], p) && teller[from(b, p)] == birth[p])

/* The birth of member q of the sequence that is open for p. */
#define memberBirth(p, q) ((open[p] > FIRST && born[admitted[chosen[FIRST]]] == (q)) * admitted[chosen[FIRST]])
#define isMembersPromise(p, b, q) (teller[from(b, q)] == memberBirth(p, q))

/* Nothing follows the last slot, so one value for each ballot shows every disagreement there: the abort. */
#define isWorthTrying(p) (open[p] < LAST)

/* No change could admit a second peer, so its restart would only be a crash. */
#define restartFits(p) (restarts == 0 || (restarts < RESTARTS && born[1] == (p)))

inline restart(p) {
  restarts++;
  born[restarts] = p;
  birth[p] = restarts;
  bound = bound & ~bit(p);
  ended = ended & ~bit(p);
  open[p] = FIRST;
  promised[p] = 0;
  accepted[p] = 0;
  members[p] = 0;
  campaign[p] = 0;
  lead[p] = 0;
  granted[p] = 0
}

/* A change waits for no ready. */
#define admitFits(p) (restarts > 0 && open[p] == FIRST && proposeFits(p))

/* It has no effect if the leader must carry another value over, because that value keeps the name of its own ballot. */
inline admit(p) {
  admitted[lead[p]] = restarts
}

#define enterFits(p) (!has(bound, p) && has(decisions, FIRST) && admitted[chosen[FIRST]] == birth[p])
