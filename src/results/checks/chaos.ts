/** The checks of a run with planned faults, such as `--kill`: each took place, and the agents agreed on each decision. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { type Cause, causeOf, type PlannedFault, plannedFaultsIn, type RunSummary } from '../../criteria/mod.ts'

/**
 * Returns a cause for each planned fault that didn't take place, and one if the agents' decisions differ. They belong to the whole run, so
 * they count whichever step a stage takes its answer from.
 */
export function chaosCauses(run: Pick<RunSummary, 'kills' | 'delays' | 'outline'>): Cause[] {
  const { stages, disagreement } = run.outline
  const iterations = stages.flatMap((stage) => stage.iterations)
  const missed = plannedFaultsIn(run).filter(({ outcome }) => outcome === 'missed')

  const causes = [...Map.groupBy(missed, ({ kind, flag }) => `${kind} ${flag}`).values()].map((own) => {
    const { kind, flag } = own[0] as PlannedFault
    const fault = { kill: flag, ...(kind !== 'kill' && { kind }) }
    const names = iterations.filter((one) => own.some(({ sequence }) => sequence === one.sequence))
    if (names.length > 0) return causeOf('KILL_MISSED', { ...fault, after: someOf(names.map(({ name }) => name)) })
    return causeOf('KILL_WITHOUT_STAGE', { ...fault, stages: someOf(stages.map(({ name }) => name)) })
  })
  return disagreement === undefined ? causes : [...causes, causeOf('DECISIONS_DIFFER', disagreement)]
}
