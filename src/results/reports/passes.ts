/** Joins what one process has done before and in a make-up. The wait between the two is in no figure. Pure. */

import { PERF_SAMPLES_MAX } from '../../work/limits.ts'
import { withCauses } from '../../work/results/causes.ts'
import { joinSamplePairs } from '../../work/results/measuring.ts'
import { FAILURES_MAX } from '../../work/results/result-schema.ts'
import type { StageResult } from '../../work/types.ts'
import { amountsOf, evidenceOf, measuringOf } from './processes.ts'

/**
 * Joins two results of one process in one stage: that of its own share, and that of a later pass in which it finishes a lost agent's share.
 * The samples and spans of `later` must count from the start of `earlier`. `later` may be an edition (partial results).
 */
export function joinPasses(earlier: StageResult, later: StageResult): StageResult {
  const both = [earlier, later]
  const { madeUp: _, ...first } = earlier
  const { status, reason, code, soFar, madeUp } = later
  const { errorSamples = [], ...amounts } = amountsOf(both)
  const objects = (key: keyof StageResult['objects']): number => earlier.objects[key] + later.objects[key]

  const sampledUntil = earlier.perf.at(-1)?.second ?? 0
  let perf = [...earlier.perf, ...later.perf.filter(({ second }) => second > sampledUntil)]
  while (perf.length > PERF_SAMPLES_MAX) perf = joinSamplePairs(perf)

  const joined: StageResult = {
    ...first,
    ...amounts,
    ...evidenceOf(both, earlier),
    ...(soFar && { soFar }),
    ...(madeUp && { madeUp }),
    status,
    reason,
    code,
    endedAt: Math.max(earlier.endedAt, later.endedAt),
    measuring: measuringOf(both, earlier),
    perf,
    objects: {
      created: objects('created'),
      existed: objects('existed'),
      deleted: objects('deleted'),
      missing: objects('missing'),
    },
    repeated: earlier.repeated + later.repeated,
    errorSamples: errorSamples.slice(0, FAILURES_MAX),
    failures: [...earlier.failures, ...later.failures].slice(0, FAILURES_MAX),
  }
  return withCauses(
    joined,
    both.flatMap((result) => result.diagnostics ?? []),
  )
}
