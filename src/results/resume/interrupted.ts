/** What the summary of a run says about its interruption. Pure. */

import { isReleased, type RunSummary } from '../../criteria/mod.ts'
import { traitsOf } from '../../work/operations.ts'
import type { Removals } from '../../work/types.ts'

/** The sequence of the first iteration without a release. */
export function firstUnreleased({ stages }: RunSummary): number {
  return 1 + (stages.findLast(isReleased)?.sequence ?? 0)
}

/** Tells whether a run was aborted in good order: all agents agreed on it, and none of its last iteration died or was cut off. */
export function hasEndedCleanly({ status, unilateral, stages, mayStillWork = [] }: RunSummary): boolean {
  const losses = stages.at(-1)?.excluded.filter(({ reason }) => reason !== 'failed' && reason !== 'left') ?? []
  const isCutOff = stages.at(-1)?.agents.some(({ processes }) => processes?.at(-1)?.isFinal === false)
  return status === 'aborted' && !unilateral && losses.length + mayStillWork.length === 0 && !isCutOff
}

/**
 * Says whether the interrupted iterations of a run have removed objects, as deletes do: `some`, `none`, or `unknown` if the reports can't
 * rule it out.
 */
export function removalsSeen(run: RunSummary): Removals['seen'] {
  const first = firstUnreleased(run)
  const interrupted = run.stages.filter(({ sequence }) => sequence >= first)
  const agents = interrupted.flatMap((stage) => stage.agents)
  const removes = ({ op }: { readonly op: string }): boolean => traitsOf(op)?.maker !== undefined
  if (agents.some(({ ops }) => ops.filter(removes).some(({ count }) => count > 0))) return 'some'

  // A warm-up doesn't tell its operations apart, and a delete that timed out may have happened.
  const failures = interrupted.flatMap((stage) => stage.failures).filter(removes)
  const isUnseen =
    agents.some(({ warmup }) => warmup !== undefined && warmup.ops + warmup.errors > 0) ||
    failures.some(({ classes }) => classes.some((one) => one !== 'denied'))
  return hasEndedCleanly(run) && !isUnseen ? 'none' : 'unknown'
}
