/** Says why a run can't be resumed, and what to do instead. Pure. */

import type { RunSummary } from '../../../criteria/mod.ts'
import { kinds } from '../../../plan/kinds/mod.ts'
import type { Plan } from '../../../plan/mod.ts'
import { inputError, PacelineError } from '../../../shared/errors.ts'
import { EXIT_UNAVAILABLE } from '../../../shared/exit-codes.ts'
import type { IoErrorCode } from '../../../shared/io-errors.ts'
import { shellWord } from '../../../shared/width.ts'
import { damagesOf, interruptedIn } from './restoring.ts'

/** Returns the error NOT_RESUMABLE for the result folder `dir`. */
export function cannotResume(dir: string, why: string): PacelineError {
  return inputError('NOT_RESUMABLE', `Cannot resume ${dir}: ${why}`)
}

/**
 * Returns the error STILL_RUNNING for the resume of a run that hasn't ended. `sign`: what shows that. `abort`: the command that stops the
 * run.
 */
export function stillRunning(
  dir: string,
  runId: string,
  sign: string,
  abort = `paceline abort --run-id ${shellWord(runId)}`,
): PacelineError {
  const advice = `Wait for its end, or stop it with "${abort}"`
  return new PacelineError('STILL_RUNNING', `Cannot resume ${dir}: the run is still running (${sign}). ${advice}`, {
    exitCode: EXIT_UNAVAILABLE,
  })
}

/** With these codes, agents refuse a resume as the command itself does: with exit code 2. */
export const REFUSALS: readonly string[] = ['OTHER_STORAGE', 'NOT_RESTORABLE'] satisfies IoErrorCode[]

/** Returns why a run can't be resumed, and what to do instead. Null if the interrupted iterations can run again as they did at first. */
export function whyNotResumable(plan: Plan, run: RunSummary, dir: string): string | null {
  for (const sequence of interruptedIn(run)) {
    const why = whyNotRepeatable(plan, sequence, dir)
    if (why !== null) return why
  }

  const [loss] = damagesOf(plan, run).flatMap(({ losses }) => losses)
  if (loss === undefined) return null

  const cleanup = `--cleanup-run ${shellWord(run.run)}`
  const advice = `Run the plan from its start. To delete its prepared objects and the puts of this run first, run it once with "${cleanup}"`
  return `the interrupted stage ${loss}. Nothing can restore those, so the results would differ. ${advice}`
}

function whyNotRepeatable({ stages }: Plan, sequence: number, dir: string): string | null {
  const stage = stages[sequence - 1]
  if (stage === undefined) {
    return `its plan has finished, so nothing is left to do. "paceline report ${shellWord(dir)}" shows the results`
  }
  if (kinds[stage.type].isUnrepeatable !== true) return null

  const advice = `"paceline verify ${shellWord(dir)}" checks what it had written. To test again, run the plan from its start`
  return `it ended in the ${stage.type} stage "${stage.name}", and a repetition could hide lost data. ${advice}`
}
