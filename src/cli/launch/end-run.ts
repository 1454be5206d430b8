/** The last steps of a run with any launcher, in their order: it leaves the peers, settles the results, and prints the last screen. */

import { atMost } from '../../shared/system/at-most.ts'
import { readKillLogs } from '../session/kill-logs.ts'
import { type Aftermath, type Heard, newAftermath, type Outcome } from '../session/outcome.ts'
import { addKeptRows, hasPlannedFaults, settle } from '../session/settle.ts'
import { quitFromNow } from '../session/stop.ts'
import { say } from '../terminal/say.ts'
import type { Leaving } from './leave.ts'
import { LooseEnds } from './loose-ends.ts'

/** The results of a completed plan wait this long for the peers to be left. It is less than the time after which a wait is announced. */
const HOLD_RESULTS_MS = 4000

interface Steps extends Pick<Leaving, 'started'> {
  readonly leave: (leaving: Leaving) => Promise<void>
  readonly tell: (outcome: Outcome) => void
}

/**
 * Leaves the peers, passes the outcome to `tell`, and returns it. The last screen waits for the peers, because it says what stays on hosts
 * and storage, and needs the work of the agents that have missed the end. A host may be gone, though, so results that are final don't wait
 * for long. If leaving fails, it tells the outcome first, and then rejects.
 */
export async function endRun(heard: Heard, { started, leave, tell }: Steps): Promise<Outcome> {
  // The Ctrl-C that has ended the wait for a started plan ends these waits too.
  const quit = started === 'yes' && heard.status === 'interrupted' ? AbortSignal.abort() : quitFromNow()
  const aftermath = newAftermath()
  const looseEnds = LooseEnds.of(heard)
  const leaving = leave({ started, end: heard, quit, looseEnds, aftermath })

  const left = leaving.catch(() => {})
  const isLate = (await (isFinal(heard) ? atMost(HOLD_RESULTS_MS, left) : left)) === 'late'
  const learned = isLate ? {} : { aftermath, readLogs: readKillLogs, ...looseEnds?.learned() }
  const outcome = await settle(heard, learned, quit)
  tell(outcome)

  await left
  if (isLate) sayAftermath(aftermath)
  await leaving
  await addKeptRows(outcome, quit)
  return outcome
}

/** Tells whether the last screen can do without what leaving the peers brings. */
function isFinal(end: Outcome): boolean {
  // A generated plan only passes once its own folder is gone.
  const mayBeDoubted = end.locks !== undefined || (end.isGenerated === true && end.summary?.verdict === 'passed')
  // Only the agents' logs say what a planned fault has done.
  return end.status === 'completed' && !mayBeDoubted && !hasPlannedFaults(end)
}

/** Prints what stays on hosts and storage, if no last screen does. */
export function sayAftermath({ steps, data }: Aftermath): void {
  for (const line of [...steps, ...data]) say(line)
}
