/** Says why a run can't be resumed, and what to do instead. Pure. */

import { kinds } from '../../kinds/mod.ts'
import { isReleased, type RunSummary } from '../../model/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { shellWord } from '../../shared/width.ts'

export function cannotResume(dir: string, why: string): PacelineError {
  return new PacelineError('NOT_RESUMABLE', `Cannot resume ${dir}: ${why}`, { exitCode: 2 })
}

/** `sign`: what shows it. */
export function stillRunning(dir: string, runId: string, sign: string): PacelineError {
  const advice = `Wait for its end, or stop it with "paceline abort --run-id ${shellWord(runId)}"`
  return new PacelineError('STILL_RUNNING', `Cannot resume ${dir}: the run is still running (${sign}). ${advice}`, {
    exitCode: 4,
  })
}

/** The sequence of the first iteration without a release. */
export function firstUnreleased({ stages }: RunSummary): number {
  return 1 + (stages.findLast(isReleased)?.sequence ?? 0)
}

/** Null if the plan allows going on with this iteration. */
export function whyNotRepeatable({ stages }: Plan, sequence: number, dir: string): string | null {
  const stage = stages[sequence - 1]
  if (stage === undefined) {
    return `its plan has finished, so nothing is left to do. "paceline report ${shellWord(dir)}" shows the results`
  }
  if (kinds[stage.type].isUnrepeatable !== true) return null

  const advice = `"paceline verify ${shellWord(dir)}" checks what it had written. To test again, run the plan from its start`
  return `it ended in the ${stage.type} stage "${stage.name}", and a repetition could hide lost data. ${advice}`
}
