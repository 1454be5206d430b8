/** Exit codes, unless an error has its own. */

/** For `node --once`, `run` and `submit`, by the status of the plan. */
export const EXIT_OF_STATUS = { completed: 0, aborted: 1, quorum_lost: 3, excluded: 5 } as const

/** No peer was found that could take the plan, or another plan is running. */
export const EXIT_UNAVAILABLE = 4

/** The agents of a plan can't be reached any more. It may still be running. */
export const EXIT_OUT_OF_REACH = 6

/** The run is good, and an expectation isn't met, or a comparison found a change for the worse. */
export const EXIT_EXPECTATION_NOT_MET = 7

/** The storage has lost or corrupted data that it had acknowledged. */
export const EXIT_DATA_LOST = 8

/** A comparison couldn't tell whether the storage got worse, for example because the client was stalled. */
export const EXIT_NOT_MEASURED = 9

/** What shells report for SIGINT and SIGTERM. */
export const EXIT_INTERRUPTED = 130
export const EXIT_TERMINATED = 143
