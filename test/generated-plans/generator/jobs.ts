/** Gives some stages of blocks their jobs. */

import { type Case, type Entry, isBucket, type Stage } from '../case.ts'

/** The seed decides, so that the other draws of a plan stay as they are. */
export function jobsOf({ seed, site }: Case, stage: Stage, workload: readonly Entry[]): Partial<Stage> {
  const takesJobs = workload.every(
    ({ op, concurrency }) => (op === 'read' || op === 'write') && concurrency === undefined,
  )
  if (!takesJobs || isBucket(site)) return {}

  const hasLanes = (stage.concurrency ?? stage.steps?.concurrency) !== undefined
  const choices: Partial<Stage>[] = [{}, { jobs: 'auto' }, { jobs: 1 }, { depth: 2, ...(!hasLanes && { jobs: 2 }) }]
  return choices[Math.floor(seed / 7) % choices.length] ?? {}
}
