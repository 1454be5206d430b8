/** The latencies of all agents over time, as a page draws them. Pure. */

import type { StageTotal } from '../../results/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { BIN_BOUNDS_NS } from '../../work/results/latency-bins.ts'
import { rowsBetween } from '../../work/results/row-cuts.ts'
import { binsOf } from '../../work/results/rows.ts'
import type { HeatMap, StageSeries } from '../types.ts'
import { edgesFor, stepFor } from './series.ts'

/** The first bin begins at 0, and the last one has no end. On a logarithmic axis, both are as high as their neighbours. */
const EDGES_NS = [(BIN_BOUNDS_NS[0] ?? 0) * 0.75, ...BIN_BOUNDS_NS, (BIN_BOUNDS_NS.at(-1) ?? 0) * 1.5]

/** A page has room for about this many columns. */
const COLUMNS_MAX = 900

/**
 * Returns the heat map of all agents' latencies over time. `series` say when the load of each stage began. Undefined if no row has
 * latencies.
 */
export function heatMapOf(totals: readonly StageTotal[], series: readonly StageSeries[]): HeatMap | undefined {
  const bySequence = new Map(totals.map(({ sequence, rows }) => [sequence, rows]))
  const secondsMin = sum(series, ({ from, to }) => to - from) / COLUMNS_MAX
  const stages = series.flatMap(({ sequence, from }) => {
    const rows = bySequence.get(sequence) ?? []
    if (rows.every((row) => binsOf(row) === undefined)) return []

    const edges = edgesFor(rows, stepFor(rows, secondsMin))
    const columns = rowsBetween(edges, [{ start: 0, samples: rows }])
    return {
      sequence,
      edges: edges.map((second) => (second === 0 ? from : Number((from + second).toFixed(4)))),
      maxUs: columns.map(({ maxNs }) => (maxNs === undefined ? null : Number((maxNs / 1000).toPrecision(4)))),
      bins: columns.map((row) => binsOf(row) ?? null),
    }
  })
  return stages.length === 0 ? undefined : { edgesUs: EDGES_NS.map((ns) => ns / 1000), stages }
}
