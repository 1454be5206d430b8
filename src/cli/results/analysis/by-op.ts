/** Statistics of all size buckets of an operation together. */

import { mergeStats, type OpStats, summarize } from '../../../io/mod.ts'
import { memo } from './memo.ts'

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
