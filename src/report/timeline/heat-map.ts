/** The latencies of all agents over time, as a page draws them. Pure. */

import type { LatencyRow } from '../../results/tables/latency-rows.ts'
import { BIN_BOUNDS_NS } from '../../work/results/latency-bins.ts'
import type { HeatMap, StageSeries } from '../types.ts'

/** The first bin begins at 0, and the last one has no end. On a logarithmic axis, both are as high as their neighbours. */
const EDGES_NS = [(BIN_BOUNDS_NS[0] ?? 0) * 0.75, ...BIN_BOUNDS_NS, (BIN_BOUNDS_NS.at(-1) ?? 0) * 1.5]

/**
 * Returns the heat map of all agents' latencies over time. `series` say when the load of each stage began. Undefined if no row has
 * latencies.
 */
export function heatMapOf(rows: readonly LatencyRow[], series: readonly StageSeries[]): HeatMap | undefined {
  const bySequence = Map.groupBy(rows, ({ sequence }) => sequence)
  const stages = series.flatMap(({ sequence, from }) => {
    const own = bySequence.get(sequence) ?? []
    if (own.every(({ bins }) => bins === undefined)) return []

    // Agents end their warm-ups a moment apart, so a row may begin before the last one has ended.
    const edges = [own[0]?.from ?? 0]
    for (const { second } of own) edges.push(Math.max(edges.at(-1) ?? 0, second))
    return {
      sequence,
      edges: edges.map((second) => (second === 0 ? from : Number((from + second).toFixed(4)))),
      maxUs: own.map(({ maxUs }) => (maxUs === 0 ? null : Number(maxUs.toPrecision(4)))),
      bins: own.map(({ bins }) => bins ?? null),
    }
  })
  return stages.length === 0 ? undefined : { edgesUs: EDGES_NS.map((ns) => ns / 1000), stages }
}
