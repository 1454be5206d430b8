/** Says in one word what limited the highest rate of a curve with `answer: peak`. Pure. */

import { type Cause, readingIn, rowOf } from '../../criteria/mod.ts'
import type { Measurement } from '../figures/measurement.ts'
import { linesIn } from '../figures/points.ts'
import { findingOf } from '../finding/finding.ts'
import type { Step } from '../finding/types.ts'

/** The causes about hosts and their links, by the sequence of their iteration. */
type HostCauses = ReadonlyMap<number, readonly Cause[]>

/** Sets `limitedBy` in the chosen point of each curve. It sums up the curve's finding, without the servers' counters. */
export function markPeaks(points: readonly Measurement[], hostCauses: HostCauses, hosts: Step['hosts']): void {
  const stepOf = (point: Measurement): Step => ({
    ...point,
    hosts,
    results: point.results.map((one) => ({ ...one, causes: [...one.causes, ...(hostCauses.get(one.sequence) ?? [])] })),
  })

  for (const curve of linesIn(points.filter(({ role }) => role === 'answer'))) {
    const peak = curve.find(({ isChosen }) => isChosen)
    if (peak === undefined || !readingIn(peak.metrics, 'ops')?.value) continue

    const { limits } = findingOf([stepOf(peak), ...curve.filter((point) => point !== peak).map(stepOf)])
    const isCutShort = curve.some(({ results }) =>
      results.some(({ causes }) => causes.some(({ code }) => code === 'VERSIONS_END_LOAD')),
    )
    const [word = 'unknown', ...others] = new Set(limits.map(({ code }) => rowOf(code)?.bottleneck?.peak ?? 'unknown'))
    if (others.length > 0) peak.limitedBy = 'unknown'
    else peak.limitedBy = word === 'unknown' && isCutShort ? 'space' : word
  }
}
