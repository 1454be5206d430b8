/** The order of the two last steps of a run: leaving its peers, and printing its last screen. */

import { atMost } from '../../shared/system/at-most.ts'
import { withFolderDetails } from '../session/ending.ts'
import { readKillLogs } from '../session/kill-logs.ts'
import { withLeftFiles } from '../session/left-files.ts'
import type { Aftermath, SessionEnd } from '../session/session-end.ts'
import { wantsDecisionLogs, withComparedLogs } from '../session/with-kill-logs.ts'
import { say } from '../terminal/say.ts'
import type { LooseEnds } from './loose-ends.ts'

/** The results of a completed plan wait this long for the peers to be left. It is less than the time after which a wait is announced. */
const HOLD_RESULTS_MS = 4000

interface Leave {
  /** Settles when the peers have been left. */
  readonly left: Promise<void>
  /** Is complete by then. */
  readonly aftermath: Aftermath
  readonly looseEnds: LooseEnds | null
  readonly quit: AbortSignal
}

/**
 * Passes the end to `tell` once the peers are left, because the last screen says what stays on hosts and storage, and needs the work of the
 * agents that have missed the end. A host may be gone, though, so the results of a completed plan don't wait for long. Returns the end that
 * it has told. If leaving fails, it tells the end first, and then rejects.
 */
export async function leaveAndTell(
  end: SessionEnd,
  { left, aftermath, looseEnds, quit }: Leave,
  tell: (end: SessionEnd) => void,
): Promise<SessionEnd> {
  const settled = left.catch(() => {})
  // A generated plan only passes once its own folder is gone.
  const mayBeDoubted = end.left !== undefined || (end.isGenerated === true && end.summary?.verdict === 'passed')
  const isFinal = end.status === 'completed' && !mayBeDoubted
  const isLate = (await (isFinal ? atMost(HOLD_RESULTS_MS, settled) : settled)) === 'late'

  const compared = isLate ? end : await withFetchedLogs(end)
  const whole = (await looseEnds?.complete(compared, quit)) ?? compared
  const told = await withFolderDetails(isLate ? whole : await withLeftFiles({ ...whole, aftermath }))
  tell(told)

  await settled
  if (isLate) sayAftermath(aftermath)
  await left
  return told
}

/** Compares the decision logs that leaving has fetched. With planned faults, the command has waited for them, and compared them already. */
async function withFetchedLogs(end: SessionEnd): Promise<SessionEnd> {
  const { results, summary, killLogs, isWhole } = end
  if (results === null || summary === null || !isWhole || killLogs !== undefined || !wantsDecisionLogs(end)) return end
  return await withComparedLogs(end, await readKillLogs(results.dir, summary.agents))
}

/** Prints what stays on hosts and storage, if no last screen does. */
export function sayAftermath({ steps, data }: Aftermath): void {
  for (const line of [...steps, ...data]) say(line)
}
