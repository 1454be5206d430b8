/** The checks of a run with `--kill`: each kill took place, and the agents agreed on each decision. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { type Cause, causeOf, type RunSummary } from '../../criteria/mod.ts'

/**
 * Returns a cause for each `--kill` that didn't take place, and one if the agents' decisions differ. They belong to the whole run, so they
 * count whichever step a stage takes its answer from.
 */
export function chaosCauses({ kills = [], outline }: Pick<RunSummary, 'kills' | 'outline'>): Cause[] {
  const iterations = outline.stages.flatMap((stage) => stage.iterations)
  const missed = Map.groupBy(
    kills.filter(({ outcome }) => outcome === 'missed'),
    ({ flag }) => flag,
  )

  const causes = [...missed].map(([kill, own]) => {
    const names = iterations.filter((one) => own.some(({ sequence }) => sequence === one.sequence))
    if (names.length > 0) return causeOf('KILL_MISSED', { kill, after: someOf(names.map(({ name }) => name)) })
    return causeOf('KILL_WITHOUT_STAGE', { kill, stages: someOf(outline.stages.map(({ name }) => name)) })
  })
  const { disagreement } = outline
  return disagreement === undefined ? causes : [...causes, causeOf('DECISIONS_DIFFER', disagreement)]
}
