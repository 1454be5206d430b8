/** Brings the comparison of the decision logs into the end of a run that had a planned fault, a loss or a takeover. */

import { exitOf, plannedFaultsIn } from '../../criteria/mod.ts'
import { hadMeshTrouble, writeReport } from '../../report/mod.ts'
import { type LogComparison, rebuildWithDisagreement, withDisagreement, writeLogComparison } from '../../results/mod.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { say } from '../terminal/say.ts'
import type { KillLogs } from './kill-logs.ts'
import type { SessionEnd } from './session-end.ts'

/** Tells whether the agents' decision logs are worth fetching and comparing. They may be large, so a calm run does without. */
export function wantsDecisionLogs(end: SessionEnd | null): boolean {
  return end?.summary != null && hadMeshTrouble(end.summary)
}

/** Tells whether any agent had a flag for a fault. */
export function hasPlannedFaults({ summary }: SessionEnd): boolean {
  return summary !== null && plannedFaultsIn(summary).length > 0
}

/** Returns the end with what the agents' logs say about planned faults, for the last screen. It also does what `withComparedLogs` does. */
export async function withKillLogs(end: SessionEnd, killLogs: KillLogs | undefined): Promise<SessionEnd> {
  return killLogs === undefined ? end : { ...(await withComparedLogs(end, killLogs)), killLogs }
}

/** Puts the comparison of the decision logs on the report page. Logs that differ fail the run, also in its folder. */
export async function withComparedLogs(end: SessionEnd, comparison: LogComparison | undefined): Promise<SessionEnd> {
  const { results, summary: given, isWhole } = end
  if (comparison === undefined || results === null || given === null) return end

  const { dir } = results
  const { disagreement } = comparison.decisions
  if (disagreement === null) {
    if (isWhole) await showOnPage(dir, comparison)
    return end
  }

  const summary = isWhole ? await rebuildWithDisagreement(dir, disagreement) : withDisagreement(given, disagreement)
  if (isWhole) await showOnPage(dir, comparison)
  const exit = end.status === 'completed' ? exitOf(end.status, summary.verdict) : end.exit
  return { ...end, summary, exit }
}

/** The results are whole already, so a failure must not cost the last screen. */
async function showOnPage(dir: string, comparison: LogComparison): Promise<void> {
  try {
    await writeLogComparison(dir, comparison)
    await writeReport(dir)
  } catch (error) {
    say(`warning: report.html lacks the comparison of the decision logs: ${describeFailure(error).message}`)
  }
}
