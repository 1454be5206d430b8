/** The rate of a load over time, as a sweep whose only axis is the time. Pure. */

import type { StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { TIME } from '../page/charts/sweep-view.ts'
import { stageSeries, stepOf } from '../timeline/series.ts'
import type { Samples } from '../timeline/stage-samples.ts'
import type { Sweep } from './types.ts'

/** What all agents did in each interval. A comparison keeps one for each step of each run, so it is small. */
export interface RateOverTime {
  /** Seconds since the load began. */
  readonly ends: readonly number[]
  readonly ops: readonly number[]
  readonly throughput: readonly number[]
}

const INTERVALS_MAX = 150

/**
 * Returns the total rate and throughput of all agents in each interval of an iteration. `samples`: those of this iteration. Null if it has
 * fewer than two intervals.
 */
export function rateOverTime(stage: StageSummary | undefined, samples: readonly Samples[]): RateOverTime | null {
  const startsMs = new Map(stage?.agents.map(({ name, startedAt, offsetMs }) => [name, startedAt + offsetMs]))
  const firstMs = Math.min(...samples.map(({ agent }) => startsMs.get(agent) ?? 0))
  const all = samples.map(({ agent, rows }) => ({
    name: agent,
    start: ((startsMs.get(agent) ?? 0) - firstMs) / 1000,
    rows,
  }))

  const seconds = Math.max(0, ...all.map(({ start, rows }) => start + (rows.at(-1)?.second ?? 0)))
  const { to, step, agents } = stageSeries(0, 0, all, stepOf(samples, seconds, INTERVALS_MAX))
  const intervals = [...(agents[0]?.opsPerSecond.keys() ?? [])]
  if (intervals.length < 2) return null

  const total = (key: 'opsPerSecond' | 'mibPerSecond'): number[] =>
    intervals.map((at) => Number(sum(agents, (agent) => agent[key][at] ?? 0).toPrecision(5)))
  return {
    ends: intervals.map((at) => Number((at === intervals.length - 1 ? to : (at + 1) * step).toFixed(2))),
    ops: total('opsPerSecond'),
    throughput: total('mibPerSecond'),
  }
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
