/** Statistics of all size buckets of an operation together. */

import type { OpStats } from '../../work/results/result-schema.ts'
import { mergeStats, summarize } from '../../work/results/stats.ts'
import { memo } from '../reports/memo.ts'

/** Merges the statistics of all size buckets and named parts into one entry for each operation. */
export const byOp: (stats: readonly OpStats[]) => readonly OpStats[] = memo((stats) =>
  [...Map.groupBy(stats, ({ op }) => op).values()].flatMap((own) => mergeIgnoringBucket(own) ?? []),
)

export const summaryOfOp: typeof summarize = memo(summarize, (_, seconds) => seconds)

/**
 * Merges the statistics of all these operations and size buckets into one entry, which has the labels of the first. Undefined for an empty
 * list.
 */
export function mergeIgnoringBucket(stats: readonly OpStats[]): OpStats | undefined {
  const [first] = stats
  if (first === undefined) return undefined
  const { op, bucket, bucketIndex } = first
  return mergeStats([stats.map((one) => ({ ...unnamed(one), op, bucket, bucketIndex }))])[0]
}

function unnamed({ job: _job, load: _load, ...stats }: OpStats): OpStats {
  return stats
}

/** Adds up the statistics of all jobs (named parts of a stage) and loads, and returns one entry for each operation and size bucket. */
export function withoutJobs(stats: readonly OpStats[]): readonly OpStats[] {
  if (stats.every(({ job, load }) => job === undefined && load === undefined)) return stats
  return mergeStats([stats.map(unnamed)])
}

export interface JobStats {
  readonly name: string
  readonly stats: readonly OpStats[]
}

/**
 * Groups statistics by the named parts of their stage, such as workload entries with a name, in the order of the names. It leaves out work
 * without a name.
 */
export function jobsIn(stats: readonly OpStats[]): JobStats[] {
  const names = [...new Set(stats.flatMap(({ job }) => job ?? []))].sort()
  return names.map((name) => {
    const own = stats.filter(({ job }) => job === name)
    return { name, stats: withoutJobs(own) }
  })
}
