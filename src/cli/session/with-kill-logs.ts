/** Brings the comparison of the decision logs into the end of a run with `--kill`. */

import { exitOf } from '../../criteria/mod.ts'
import { writeReport } from '../../report/mod.ts'
import { rebuildWithDisagreement, withDisagreement } from '../../results/mod.ts'
import type { KillLogs } from './kill-logs.ts'
import type { SessionEnd } from './session-end.ts'

/** Returns the end with what the agents' logs say about the kills of `--kill`. Decision logs that differ fail the run, also in its folder. */
export async function withKillLogs(end: SessionEnd, killLogs: KillLogs | undefined): Promise<SessionEnd> {
  const { results, summary: given, isWhole } = end
  if (killLogs === undefined || results === null || given === null) return end

  const { disagreement } = killLogs.decisions
  if (disagreement === null) return { ...end, killLogs }

  const { dir } = results
  const summary = isWhole ? await rebuildWithDisagreement(dir, disagreement) : withDisagreement(given, disagreement)
  if (isWhole) await writeReport(dir)
  const exit = end.status === 'completed' ? exitOf(end.status, summary.verdict) : end.exit
  return { ...end, killLogs, summary, exit }
}
