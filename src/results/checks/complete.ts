/** The check `complete`: every agent's work is in the result, and the result folder is whole. Pure. */

import { type Cause, type Check, causeOf, causesOfCheck, type RunSummary, rowOf } from '../../criteria/mod.ts'
import type { Checked } from './iteration.ts'
import { missingLoad } from './missing-load.ts'

const CHECK = 'complete'

/**
 * Returns the causes of the check `complete` for one iteration: whose work is counted, whether load was missing, and why the iteration
 * isn't complete. They come on top of the causes that the iteration has already, such as AGENT_LOST.
 */
export function completenessCauses(iteration: Checked): Cause[] {
  return [countedWork(iteration), ...missingLoad(iteration), ...heldLoad(iteration), ...causesOfOutcome(iteration)]
}

/** The wait for a lease only matters if the figures are shown as results. */
function heldLoad({ result, isMeasured }: Checked): Cause[] {
  const hasWaited = result.causes.some(({ code }) => code === 'WAITED_FOR_LEASE')
  return isMeasured && hasWaited ? [causeOf('LOAD_WITHOUT_LEASE', {})] : []
}

/** Says whose work is in the figures, and names the agents whose absence the user asked for. */
function countedWork({ result, killed, excused }: Checked): Cause {
  const withoutWork = excused.filter((name) => !result.counted.includes(name) && !result.partial.includes(name))
  const inPart = excused.filter((name) => result.partial.includes(name))

  // The first process is missing in older formats, and if it died before its first edition.
  const hasFirstProcess = (name: string): boolean =>
    result.agents.find((row) => row.name === name)?.processes?.[0]?.fromMs === 0
  const away = inPart.filter(hasFirstProcess)
  const resumed = inPart.filter((name) => !hasFirstProcess(name))

  return causeOf('WORK_COUNTED', {
    count: result.counted.length + inPart.length,
    killed: withoutWork.filter((name) => killed.includes(name)).join(', '),
    back: withoutWork.filter((name) => !killed.includes(name)).join(', '),
    ...(resumed.length > 0 && { resumed: resumed.join(', ') }),
    ...(away.length > 0 && { away: away.join(', ') }),
  })
}

/** An iteration that isn't complete must have a cause that says so. */
function causesOfOutcome({ result: { outcome, causes, agents, excluded } }: Checked): Cause[] {
  if (outcome === 'complete') return []

  if (outcome === 'aborted') {
    // If no agent caused an abort, a person asked for it.
    const isFault = excluded.length > 0 || agents.some(({ status, partial }) => status === 'failed' && !partial)
    return [causeOf(isFault ? 'STAGE_ABORTED' : 'STAGE_STOPPED', {})]
  }

  const isExplained = causes.some(({ code }) => rowOf(code)?.effect === outcome)
  if (isExplained) return []
  if (outcome === 'failed') return [causeOf('STAGE_FAILED', {})]

  // Formats 1 and 2 only have sentences.
  const note = causes.find(({ code }) => code === 'OTHER_NOTE')
  return [note ? { ...note, check: CHECK } : causeOf('STAGE_DEGRADED', {})]
}

/** Returns the cause NOT_RUN for the name of an iteration that the plan has, and the results don't. */
export function notRun(iteration: string): Cause {
  return causeOf('NOT_RUN', { iteration })
}

/**
 * Returns the causes of the check `complete` for the whole run: those of its incomplete stages, whether an agent went on alone, and whether
 * the plan completed. `ofStages`: the checks of its stages.
 */
export function runCompletenessCauses(
  { status, unilateral, stages }: Pick<RunSummary, 'status' | 'unilateral' | 'stages'>,
  ofStages: readonly Check[],
): Cause[] {
  return [
    ...ofStages.filter(({ name, result }) => name === CHECK && result !== 'held').flatMap(causesOfCheck),
    // An agent that has only stopped alone has released nothing.
    ...(unilateral && (status !== 'aborted' || stages.some((one) => one.unilateral))
      ? [causeOf('CONTINUED_ALONE', {})]
      : []),
    status === 'completed' ? causeOf('PLAN_COMPLETED', { count: stages.length }) : causeOf('PLAN_NOT_COMPLETED', {}),
  ]
}
