/** Checks the steps of a stage with `answer: peak`. */

import type { Reading, WrittenRepeats } from '../kinds/mod.ts'

/**
 * Reports a problem unless a stage with `answer: peak` sweeps over a growing concurrency, without `p99_above` or a pace. Only growing
 * depths can show what limits a peak. `axis`: the setting that changes along the curve.
 */
export function checkPeakSteps(
  { stop_when: rule, pace }: WrittenRepeats,
  axis: { readonly setting: string; readonly values: readonly string[] } | undefined,
  { source, keys }: Reading,
): void {
  const path = [...keys, 'answer']
  const depths = axis?.setting === 'concurrency' ? axis.values.map(Number) : []

  if (depths.length === 0 || depths.some((depth, at) => depth < (depths[at - 1] ?? 0))) {
    source.problem(
      path,
      ': peak needs a curve over a growing concurrency, such as steps: { concurrency: [16, 64, 256] }',
    )
  } else if (rule?.p99_above !== undefined) {
    source.problem(path, ': with p99_above, the answer is the highest rate within that limit. Remove one of the two')
  } else if (pace !== undefined) {
    source.problem(path, ": peak can't be combined with a pace, which limits the rate")
  }
}
