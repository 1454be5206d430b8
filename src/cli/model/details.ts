/** What some metrics say beyond their value. Reports add it to the answers that have the metric; most metrics need none. Pure. */

import { formatShare, plural } from '../shared/format.ts'
import { type MetricName, metricOf } from './metrics.ts'
import type { StageSummary } from './summary-schema.ts'

export interface Details {
  /** `counted`: the iterations that the answer is made from. `all`: every iteration of that part of the stage. */
  sentences?(counted: readonly StageSummary[], all: readonly StageSummary[]): string[]
  /** More cells for an iteration's row, by the title of their column. */
  cells?(stage: StageSummary): Record<string, string>
}

const DETAILS: Partial<Record<MetricName, Details>> = {
  accelerators: { sentences: ofAccelerators },
  busy: {
    sentences: ([first]) => {
      const all = first?.accelerators
      return all === undefined
        ? []
        : [`${plural(all.count, 'accelerator')}, which must be busy ${formatShare(all.needed)} of the time`]
    },
  },
}

export function detailsOf(metric: string): Details {
  return (Object.hasOwn(DETAILS, metric) ? DETAILS[metric as MetricName] : metricOf(metric)) ?? {}
}

function ofAccelerators(_: readonly StageSummary[], stages: readonly StageSummary[]): string[] {
  const known = stages.flatMap(({ accelerators }) => (accelerators?.busy == null ? [] : accelerators))
  if (new Set(known.map(({ count }) => count)).size < 2 && known.every(({ isFed }) => isFed)) return []
  const starved = Math.min(...known.filter(({ isFed }) => !isFed).map(({ count }) => count))
  const fed = Math.max(0, ...known.map(({ count }) => count).filter((count) => count < starved))
  if (fed === 0) return [`the storage can't feed ${plural(starved, 'accelerator')}`]
  return [
    `the storage feeds ${plural(fed, 'accelerator')}, ${Number.isFinite(starved) ? `but not ${starved}` : 'and maybe more'}`,
  ]
}
