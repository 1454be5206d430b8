/** The results of a stage, added up over the agents whose work they contain. */

import type { Yielder } from '../../shared/system/yielding.ts'
import type { OpStats } from '../../work/results/result-schema.ts'
import { mergeStats } from '../../work/results/stats.ts'
import { figuredAgents, type StageRecord } from '../reports/plan-record.ts'
import { byOp, summaryOfOp } from './by-op.ts'

/**
 * The merged statistics of each record, at its `version`. Merging histograms is costly, and the stage's table and the summary need the
 * same.
 */
const known = new WeakMap<StageRecord, { readonly version: number; readonly merged: readonly OpStats[] }>()

/** Returns the statistics of an iteration, added up over the agents whose work counts. The result is cached until the record changes. */
export function mergedStats(stage: StageRecord): readonly OpStats[] {
  const kept = known.get(stage)
  if (kept?.version === stage.version) return kept.merged
  const merged = mergeStats(figuredAgents(stage).map(({ result }) => result.stats))
  known.set(stage, { version: stage.version, merged })
  return merged
}

/**
 * Merges the histograms of an iteration ahead of its summary, and caches the results. It takes small steps, so that other work can run in
 * between.
 */
export async function mergeAhead(stage: StageRecord, yielder: Yielder): Promise<void> {
  for (const { result } of stage.agents) {
    for (const stats of byOp(result.stats)) {
      summaryOfOp(stats, result.seconds)
      await yielder.yieldIfDue()
    }
  }
  const all = figuredAgents(stage).flatMap(({ result }) => result.stats)
  const merged: OpStats[] = []
  for (const group of Map.groupBy(all, ({ op, bucketIndex }) => `${op} ${bucketIndex}`).values()) {
    merged.push(...mergeStats([group]))
    await yielder.yieldIfDue()
  }
  known.set(stage, { version: stage.version, merged: mergeStats([merged]) })
}
