/** The check `complete`: every agent's work is in the result, and the result folder is whole. Pure. */

import { type Cause, type Check, causeOf, causesOfCheck, type RunSummary, rowOf } from '../../model/mod.ts'
import type { Checked } from './iteration.ts'

const name = 'complete'

export function complete(iteration: Checked): Cause[] {
  const { result, killed, excused } = iteration
  const lacking = excused.filter((one) => !result.counted.includes(one) && !result.partial.includes(one))
  const inPart = excused.filter((one) => result.partial.includes(one))
  const away = inPart.filter((one) => result.agents.find((row) => row.name === one)?.processes?.[0]?.fromMs === 0)
  const resumed = inPart.filter((one) => !away.includes(one))

  const held = causeOf('WORK_COUNTED', {
    count: result.counted.length + inPart.length,
    killed: lacking.filter((one) => killed.includes(one)).join(', '),
    back: lacking.filter((one) => !killed.includes(one)).join(', '),
    ...(resumed.length > 0 && { resumed: resumed.join(', ') }),
    ...(away.length > 0 && { away: away.join(', ') }),
  })
  return [held, ...ofLostEnd(iteration), ...ofLighterStep(iteration, inPart), ...ofOutcome(iteration)]
}

/** A successor can't continue a replay or an epoch. If all agents were restarted in its first minute, the rest was never done. */
function ofLostEnd({ result: { agents, unseen } }: Checked): Cause[] {
  const isEndLost = unseen !== undefined && agents.length > 0 && agents.every(({ partial }) => partial)
  return isEndLost ? [causeOf('WORK_NOT_FINISHED', {})] : []
}

/** A step may only have been the best one because an agent was away. */
function ofLighterStep({ result, planned, isChosen }: Checked, away: readonly string[]): Cause[] {
  const isLighter = isChosen && planned.steps.length > 0 && result.unseen !== undefined && away.length > 0
  return isLighter ? [causeOf('STEP_WAS_LIGHTER', { away: away.join(', ') })] : []
}

function ofOutcome({ result: { outcome, causes, agents, excluded } }: Checked): Cause[] {
  if (outcome === 'complete') return []
  if (outcome === 'aborted') {
    // If no agent caused an abort, a person asked for it.
    const isFault = excluded.length > 0 || agents.some(({ status, partial }) => status === 'failed' && !partial)
    return [causeOf(isFault ? 'STAGE_ABORTED' : 'STAGE_STOPPED', {})]
  }
  if (causes.some(({ code }) => rowOf(code)?.effect === outcome)) return []
  if (outcome === 'failed') return [causeOf('STAGE_FAILED', {})]
  // Formats 1 and 2 only have sentences.
  const note = causes.find(({ code }) => code === 'OTHER_NOTE')
  return [note ? { ...note, check: name } : causeOf('STAGE_DEGRADED', {})]
}

/** For an iteration that the plan has, and the results don't. */
export function notRun(iteration: string): Cause {
  return causeOf('NOT_RUN', { iteration })
}

/** For the whole run. `ofStages`: the checks of its stages. */
export function completeRun(
  { status, unilateral, stages }: Pick<RunSummary, 'status' | 'unilateral' | 'stages'>,
  ofStages: readonly Check[],
): Cause[] {
  return [
    ...ofStages.filter((one) => one.name === name && one.result !== 'held').flatMap(causesOfCheck),
    ...(unilateral ? [causeOf('CONTINUED_ALONE', {})] : []),
    status === 'completed' ? causeOf('PLAN_COMPLETED', { count: stages.length }) : causeOf('PLAN_NOT_COMPLETED', {}),
  ]
}
