/** Statistics of all size buckets of an operation together. */

import type { OpStats } from '../../work/results/result-schema.ts'
import { mergeStats, summarize } from '../../work/results/stats.ts'
import { memo } from '../reports/memo.ts'

/** One for each operation. */
export const byOp: (stats: readonly OpStats[]) => readonly OpStats[] = memo((stats) =>
  [...Map.groupBy(stats, ({ op }) => op).values()].flatMap((own) => mergeIgnoringBucket(own) ?? []),
)

export const summaryOfOp: typeof summarize = memo(summarize, (_, seconds) => seconds)

/** All operations and size buckets together; undefined if there are none. */
export function mergeIgnoringBucket(stats: readonly OpStats[]): OpStats | undefined {
  const [first] = stats
  if (first === undefined) return undefined
  const { op, bucket, bucketIndex } = first
  return mergeStats([stats.map(({ job: _, ...one }) => ({ ...one, op, bucket, bucketIndex }))])[0]
}

/** The results of an operation with all named parts added up. */
export function withoutJobs(stats: readonly OpStats[]): readonly OpStats[] {
  if (stats.every(({ job }) => job === undefined)) return stats
  return mergeStats([stats.map(({ job: _, ...rest }) => rest)])
}

export interface JobStats {
  readonly name: string
  readonly stats: readonly OpStats[]
}

/** The named parts of a stage, such as workload entries with a name, in the order of their names. */
export function jobsIn(stats: readonly OpStats[]): JobStats[] {
  const names = [...new Set(stats.flatMap(({ job }) => job ?? []))].sort()
  return names.map((name) => {
    const own = stats.filter(({ job }) => job === name)
    return { name, stats: withoutJobs(own) }
  })
}
