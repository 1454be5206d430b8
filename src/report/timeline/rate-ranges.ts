/** The slowest, the median and the fastest second of the measured rows. Pure. */

import type { StageSummary } from '../../criteria/mod.ts'
import type { StageTotal } from '../../results/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { transferOf } from '../../work/operations.ts'
import { RANKS, type Ranked, type RateRange } from '../../work/results/rate-range.ts'
import type { ShownRange } from './series-types.ts'

type RangeColumn = readonly [title: string, valueIn: (range: RateRange | null) => number | null]

function columnOf(title: string, valueIn: (range: RateRange) => number): RangeColumn {
  return [title, (range) => range && Number(valueIn(range).toFixed(3))]
}

/** The columns of a range in CSV files. */
export const RANGE_COLUMNS: readonly RangeColumn[] = [
  ...RANKS.map((rank) => columnOf(`${rank}_ops_per_second`, ({ opsPerSecond }) => opsPerSecond[rank])),
  ...RANKS.map((rank) => columnOf(`${rank}_bytes_per_second`, ({ mibPerSecond }) => mibPerSecond[rank] * 2 ** 20)),
  columnOf('row_seconds', ({ rowSeconds }) => rowSeconds),
]

/** Returns a row for all operations of each of these iterations, and one for each of its loads and kinds of operations. */
export function shownRanges(totals: readonly StageTotal[]): ShownRange[] {
  return totals.flatMap(({ sequence, range, lines }) =>
    [{ name: '', range }, ...lines].flatMap(({ name, range }) => (range === null ? [] : { sequence, name, ...range })),
  )
}

/**
 * Returns the range of `count` operations named `op`, in these repeats of a stage together. Rows over time only tell loads and kinds apart.
 * So it is null unless these operations are all that one of those has done.
 */
export function rangeOfOperation(
  op: string,
  count: number,
  iterations: readonly StageSummary[],
  totals: readonly StageTotal[],
): RateRange | null {
  const isOnly = (all: readonly StageSummary['ops'][number][]): boolean =>
    all.every((one) => one.op === op) && sum(all, (one) => one.count) === count
  const all = iterations.flatMap(({ ops }) => ops)
  if (isOnly(all)) return joined(totals.map(({ range }) => range))

  const kind = transferOf(op) ?? 'meta'
  const ofKind = (ops: typeof all): typeof all => ops.filter((one) => (transferOf(one.op) ?? 'meta') === kind)
  const loads = Map.groupBy(
    iterations.flatMap(({ loads = [] }) => loads),
    ({ name }) => name,
  )
  const opsOfLoads = [...loads].map(([name, own]) => ({ name, ops: own.flatMap(({ ops }) => ops) }))
  const [load, other] = (loads.size === 0 ? [{ name: '', ops: all }] : opsOfLoads).filter(({ ops }) =>
    isOnly(ofKind(ops)),
  )
  if (load === undefined || other !== undefined) return null

  const wanted = isOnly(load.ops) ? undefined : kind
  return joined(
    totals.map(({ lines }) => lines.find((line) => line.load === load.name && line.kind === wanted)?.range ?? null),
  )
}

/** Like their other figures, the median of repeats is that of their medians. Null if one has no range. */
function joined(all: readonly (RateRange | null)[]): RateRange | null {
  const ranges = all.filter((range) => range !== null)
  if (ranges.length === 0 || ranges.length < all.length) return null

  const rankedOf = (own: readonly Ranked[]): Ranked => ({
    slowest: Math.min(...own.map(({ slowest }) => slowest)),
    median: medianOf(own.map(({ median }) => median)),
    fastest: Math.max(...own.map(({ fastest }) => fastest)),
  })
  return {
    opsPerSecond: rankedOf(ranges.map(({ opsPerSecond }) => opsPerSecond)),
    mibPerSecond: rankedOf(ranges.map(({ mibPerSecond }) => mibPerSecond)),
    rowSeconds: Math.max(...ranges.map(({ rowSeconds }) => rowSeconds)),
  }
}
