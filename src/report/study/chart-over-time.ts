/** The rate of a load over time, as a sweep whose only axis is the time. Pure. */

import type { Row } from '../../work/results/rows.ts'
import { TIME } from '../page/charts/sweep-view.ts'
import { stageSeries, stepFor } from '../timeline/series.ts'
import type { Sweep } from './types.ts'

/** What all agents did in each interval. A comparison keeps one for each step of each run, so it is small. */
export interface RateOverTime {
  /** Seconds since the load began. */
  readonly ends: readonly number[]
  readonly ops: readonly number[]
  readonly throughput: readonly number[]
}

const INTERVALS_MAX = 150

/** Returns the rate and the throughput in each interval of an iteration, from the rows of its total. Null if it has fewer than two intervals. */
export function rateOverTime(rows: readonly Row[]): RateOverTime | null {
  if (rows.length < 2) return null

  const step = stepFor(rows, (rows.at(-1)?.second ?? 0) / INTERVALS_MAX)
  const { ends, total } = stageSeries({ sequence: 0, from: 0, step, rows, agents: [] })
  if (ends.length < 2) return null

  // Several runs share one axis, so the jitter of their timers is rounded away.
  const onAxis = ends.map((end, at) => Number((at === ends.length - 1 ? end : (at + 1) * step).toFixed(2)))
  return { ends: onAxis, ops: total.opsPerSecond, throughput: total.mibPerSecond }
}

/** Turns the rates over time of several groups into a sweep whose only axis is the time, so that it can be drawn like any other. */
export function sweepOverTime(
  about: Pick<Sweep, 'phase' | 'load' | 'headline'>,
  lines: readonly { readonly group: string; readonly rate: RateOverTime }[],
): Sweep {
  const ends = [...new Set(lines.flatMap(({ rate }) => rate.ends))].sort((a, b) => a - b)
  const indexes = new Map(ends.map((end, at) => [end, at]))
  const values = ends.map((amount) => ({ text: `${amount} s`, words: `${amount} s`, amount }))

  const points = lines.flatMap(({ group, rate }) =>
    rate.ends.map((end, at) => ({
      group,
      at: [indexes.get(end) ?? 0],
      figures: { ops: rate.ops[at] ?? 0, throughput: rate.throughput[at] ?? 0 },
    })),
  )
  const headline = about.headline === 'throughput' ? 'throughput' : 'ops'
  return { ...about, headline, axes: [{ key: TIME, title: 'time since the load began', values }], points }
}
