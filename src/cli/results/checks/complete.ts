/** The check `complete`: every agent's work is in the result, and the result folder is whole. Pure. */

import { type Check, type Claim, causeValues, claim, claimsOfCheck, type RunSummary, ruleOf } from '../../model/mod.ts'
import { type Checked, claimsAbout } from './iteration.ts'

const name = 'complete'

export function complete(iteration: Checked): Claim[] {
  const { result, killed, excused } = iteration
  const lacking = excused.filter((one) => !result.counted.includes(one) && !result.partial.includes(one))
  const inPart = excused.filter((one) => result.partial.includes(one))
  const away = inPart.filter((one) => result.agents.find((row) => row.name === one)?.processes?.[0]?.fromMs === 0)
  const resumed = inPart.filter((one) => !away.includes(one))

  const held = claim('WORK_COUNTED', {
    count: result.counted.length + inPart.length,
    killed: lacking.filter((one) => killed.includes(one)).join(', '),
    back: lacking.filter((one) => !killed.includes(one)).join(', '),
    ...(resumed.length > 0 && { resumed: resumed.join(', ') }),
    ...(away.length > 0 && { away: away.join(', ') }),
  })
  return [
    held,
    ...ofLostEnd(iteration),
    ...ofLighterStep(iteration, inPart),
    ...ofOutcome(iteration),
    ...claimsAbout(name, iteration),
  ]
}

/** A successor can't continue a replay or an epoch. If all agents were restarted in its first minute, the rest was never done. */
function ofLostEnd({ result: { agents, unseen } }: Checked): Claim[] {
  const isEndLost = unseen !== undefined && agents.length > 0 && agents.every(({ partial }) => partial)
  return isEndLost ? [claim('WORK_NOT_FINISHED', {})] : []
}

/** A step may only have been the best one because an agent was away. */
function ofLighterStep({ result, planned, isChosen }: Checked, away: readonly string[]): Claim[] {
  const isLighter = isChosen && planned.steps.length > 0 && result.unseen !== undefined && away.length > 0
  return isLighter ? [claim('STEP_WAS_LIGHTER', { away: away.join(', ') })] : []
}

function ofOutcome({ result: { outcome, diagnostics, agents, excluded } }: Checked): Claim[] {
  if (outcome === 'complete') return []
  if (outcome === 'aborted') {
    // If no agent caused an abort, a person asked for it.
    const isFault = excluded.length > 0 || agents.some(({ status, partial }) => status === 'failed' && !partial)
    return [claim(isFault ? 'STAGE_ABORTED' : 'STAGE_STOPPED', {})]
  }
  if (diagnostics.some(({ code }) => ruleOf(code)?.effect === outcome)) return []
  if (outcome === 'failed') return [claim('STAGE_FAILED', {})]
  // Formats 1 and 2 only have sentences.
  const note = diagnostics.find(({ code }) => code === 'OTHER_NOTE')
  return [note ? { name, result: 'broken', code: note.code, values: causeValues(note) } : claim('STAGE_DEGRADED', {})]
}

/** For an iteration that the plan has, and the results don't. */
export function notRun(iteration: string): Claim {
  return claim('NOT_RUN', { iteration })
}

/** For the whole run. `ofStages`: the checks of its stages. */
export function completeRun(
  { status, unilateral, stages }: Pick<RunSummary, 'status' | 'unilateral' | 'stages'>,
  ofStages: readonly Check[],
): Claim[] {
  return [
    ...ofStages.filter((one) => one.name === name && one.result !== 'held').flatMap(claimsOfCheck),
    ...(unilateral ? [claim('CONTINUED_ALONE', {})] : []),
    status === 'completed' ? claim('PLAN_COMPLETED', { count: stages.length }) : claim('PLAN_NOT_COMPLETED', {}),
  ]
}
