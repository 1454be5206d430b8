/** Which rows of the performance log belong to which stage. Pure. */

import type { PerfRow, StageSummary } from '../../results/mod.ts'

/** One agent's samples of one stage. */
export interface Samples {
  readonly sequence: number
  readonly agent: string
  readonly rows: readonly PerfRow[]
}

/**
 * Splits the performance log into the rows of each stage and agent. It matches them by their times, because two stages can have the same
 * name.
 */
export function samplesOf(stages: readonly StageSummary[], perf: readonly PerfRow[]): Samples[] {
  const byAgent = Map.groupBy(perf, ({ agent, stage }) => `${agent}\n${stage}`)
  return stages.flatMap(({ sequence, name: stage, agents }) =>
    agents.flatMap(({ name: agent, startedAt, offsetMs }) => {
      const rows = (byAgent.get(`${agent}\n${stage}`) ?? []).filter(
        ({ at, second }) => Math.abs(at - second * 1000 - startedAt - offsetMs) < 2,
      )
      return rows.length === 0 ? [] : [{ sequence, agent, rows }]
    }),
  )
}
