/** Streams the finest rows over time that a result folder has, each with its stage and its time. It writes nothing. */

import type { RunSummary, StageSummary } from '../../criteria/mod.ts'
import type { PerfRow } from '../tables/perf-log.ts'
import { perfRowsIn, sizeOf } from './reader.ts'

/** A row covers the time from `fromAt` to `row.at`. Both are Unix times in ms, on the clock of the leader that started the stage. */
export interface StageRow {
  readonly sequence: number
  readonly fromAt: number
  readonly row: PerfRow
}

const TOTAL_LOG = 'perf_log_all.tsv'

/**
 * Yields the rows of all agents together (`total`), or those of each agent, some at a time and in the order of their file. A folder
 * without a log of the total always gives those of each agent. `onShare` gets the share that has been read, 0..1.
 * Throws ResultsError.
 */
export async function* stageRowsIn(
  dir: string,
  summary: RunSummary,
  of: 'total' | 'agents',
  onShare?: (share: number) => void,
): AsyncGenerator<StageRow[]> {
  const file = of === 'total' && (await sizeOf(dir, TOTAL_LOG)) > 0 ? TOTAL_LOG : 'perf_log.tsv'
  const byName = Map.groupBy(summary.stages, ({ name }) => name)
  const lastOfAgent = new Map<string, StageRow>()

  for await (const rows of perfRowsIn(dir, summary, onShare, file)) {
    yield rows.flatMap((row) => {
      const startAt = Math.round(row.at - 1000 * row.second)
      const stage = nearestStage(byName.get(row.stage) ?? [], startAt)
      if (stage === undefined) return []

      const last = lastOfAgent.get(row.agent)
      const fromAt = last?.sequence === stage.sequence ? Math.min(last.row.at, row.at) : startAt
      const own = { sequence: stage.sequence, fromAt, row }
      lastOfAgent.set(row.agent, own)
      return own
    })
  }
}

/** Two stages can have the same name. A row belongs to the one in which an agent started closest to the row's own start. */
function nearestStage(stages: readonly StageSummary[], startAt: number): StageSummary | undefined {
  if (stages.length < 2) return stages[0]

  const distanceOf = ({ agents }: StageSummary): number =>
    Math.min(...agents.map(({ startedAt, offsetMs }) => Math.abs(startedAt + offsetMs - startAt)))
  return stages.reduce((nearest, stage) => (distanceOf(stage) < distanceOf(nearest) ? stage : nearest))
}
