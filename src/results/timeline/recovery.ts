/** Finds how long the load took to get back to its level after each command of `during`. Pure. */

import type { Disturbance, StageSummary } from '../../criteria/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { rowsBetween, totalRows } from '../../work/results/row-cuts.ts'
import type { Row } from '../../work/results/rows.ts'
import type { StageResult } from '../../work/types.ts'

export type Recovery = NonNullable<StageSummary['recoveries']>[number]
type Samples = StageResult['perf']

/** The times in which an agent was there; undefined if it always was. */
type Presence = readonly { readonly fromMs: number; readonly untilMs: number }[] | undefined

/** The load of all agents in one interval. */
interface Tick {
  readonly fromMs: number
  readonly untilMs: number
  readonly rate: number
  readonly errorShare: number
  /** Of the slowest agent, ns. */
  readonly p50: number
  readonly p99: number
}

/** The usual load, and the limits of its noise. */
interface Level {
  readonly rate: number
  readonly rateMin: number
  readonly errorShareMax: number
  readonly p50Max: number
  readonly p99Max: number
}

/** Shorter samples are too noisy, so they are joined. */
const TICK_MS_MIN = 1000
/** An interval is still before a command if it ends this little after it: both are planned for whole seconds, ms. */
const SLACK_MS = 50
/** Noise reaches this many standard deviations. */
const DEVIATIONS = 4
/** Fewer intervals say little about the noise, so their limits are wider. */
const FEW_TICKS = 5
/** By which share the rate may fall, and by which factor latencies may rise, however calm or noisy the level was. */
const FALL = { least: 0.2, ofFew: 0.35, most: 0.75 }
const RISE = { least: 2, ofFew: 3, most: 8 }
/** The scheduler of a healthy host adds this much to a p99, ns. */
const JITTER_NS = 1e6
const ERROR_SHARE_MIN = 0.02
/** The load is disturbed if this many intervals of a window are off their level. Fewer are noise. */
const OFF_MIN = 3
const WINDOW = 5
/** One interval is enough if its rate is below this share of the level. */
const STANDSTILL_SHARE = 0.1
/** It is also enough in the first intervals after a command, if the rate or the median is beyond its limit by this factor. */
const FIRST_TICKS = 2
const FAR_FACTOR = 2
/** The load has stayed at its level if it is there for this many intervals. */
const STAYS_TICKS = 2

/**
 * Returns how long the load took to get back to its usual rate and latency after each command, the earliest first. `ms` is null if that is
 * unknown. `agents`: the samples of each. `isPaced`: the load has a fixed rate. `presences`: when each agent was there.
 */
export function recoveriesOf(
  commands: readonly { readonly name: string; readonly atMs: number }[],
  agents: readonly Samples[],
  isPaced = false,
  presences: readonly Presence[] = [],
): Recovery[] {
  const ticks = ticksOf(agents, presences, Math.min(...commands.map(({ atMs }) => atMs)))
  // Samples get longer with the stage and the number of agents: 128 s for an hour of 1,000 agents. A short slowdown hides in them.
  const sampleMs = 1000 * Math.round(medianOf(ticks.map(({ fromMs, untilMs }) => untilMs - fromMs)) / 1000)
  const sorted = commands.toSorted((a, b) => a.atMs - b.atMs)
  const indexOf = (atMs: number): number => ticks.filter(({ untilMs }) => untilMs <= atMs + SLACK_MS).length
  const starts = sorted.map(({ atMs }) => indexOf(atMs))
  let level: Level | null = null
  /** The first interval since which the load is at its level. */
  let calm = 0
  return sorted.map(({ name, atMs: fromMs }, at): Recovery => {
    const start = starts[at] ?? 0
    // A command that ends a fault is measured against the level before that fault.
    if (level === null || start - calm >= FEW_TICKS) level = levelOf(ticks.slice(calm, start), isPaced)
    if (level === null || start === ticks.length) return { name, fromMs, ms: null, isOpen: false }
    const disturbed = disturbedIn(
      ticks.slice(start),
      level,
      starts.map((one) => one - start),
    )
    // What happens after a later command is its own recovery, if the load was back before it.
    const isBack = (end: number): boolean => !disturbed.slice(Math.max(0, end - STAYS_TICKS), end).includes(true)
    const ends = starts.map((one) => one - start).filter((end) => end >= STAYS_TICKS)
    const end = ends.find(isBack) ?? disturbed.length
    const length = disturbed.slice(0, end).lastIndexOf(true) + 1
    calm = Math.max(calm, length === 0 ? 0 : start + length)
    const ms = length === 0 ? 0 : Math.round((ticks[start + length - 1]?.untilMs ?? 0) - fromMs)
    return { name, fromMs, ms, isOpen: !isBack(end), ...(sampleMs > TICK_MS_MIN && { sampleMs }) }
  })
}

/**
 * Returns the time of a recovery as one disturbance of the kind `slow`. Empty if the command didn't disturb the load, or if that is
 * unknown.
 */
export function slowLoadOf({ name, fromMs, ms, isOpen }: Recovery, { counted, partial }: StageSummary): Disturbance[] {
  return ms ? [{ kind: 'slow', agents: [...counted, ...partial], op: null, fromMs, ms, isOpen, fault: name }] : []
}

/** Null if nothing succeeded. */
function levelOf(ticks: readonly Tick[], isPaced: boolean): Level | null {
  const working = ticks.filter(({ rate }) => rate > 0)
  const [first] = working
  if (first === undefined) return null
  const least = working.length < FEW_TICKS ? 'ofFew' : 'least'
  const within = (limits: typeof FALL, value: number): number => Math.min(limits.most, Math.max(limits[least], value))
  const highest = (values: readonly number[]): number => {
    const noise = deviationOf(values.map((ns) => Math.log(Math.max(1, ns))))
    return medianOf(values) * within(RISE, Math.exp(DEVIATIONS * noise))
  }
  const rates = working.map(({ rate }) => rate)
  const rate = medianOf(rates)
  // If operations arrive at random, their number in an interval varies by its square root. Lanes that never pause vary less.
  const counting = 1 / Math.sqrt((rate * (first.untilMs - first.fromMs)) / 1000)
  const fall = DEVIATIONS * Math.max(deviationOf(rates) / rate, isPaced ? counting : counting / 2)
  return {
    rate,
    rateMin: rate * (1 - within(FALL, fall)),
    errorShareMax: ERROR_SHARE_MIN + RISE.least * Math.max(...working.map(({ errorShare }) => errorShare)),
    p50Max: highest(working.map(({ p50 }) => p50)),
    p99Max: highest(working.map(({ p99 }) => p99)) + JITTER_NS,
  }
}

/** An estimate of the standard deviation that single outliers don't change. */
function deviationOf(values: readonly number[]): number {
  const median = medianOf(values)
  return 1.48 * medianOf(values.map((value) => Math.abs(value - median)))
}

/** Whether each interval is off the level by more than noise. `commands`: the intervals in which they began. */
function disturbedIn(ticks: readonly Tick[], level: Level, commands: readonly number[]): boolean[] {
  const { rateMin, errorShareMax, p50Max, p99Max } = level
  // The median shows a slowdown that a noisy p99 would hide.
  const off = ticks.map(
    ({ rate, errorShare, p50, p99 }) => rate < rateMin || errorShare > errorShareMax || p50 > p50Max || p99 > p99Max,
  )
  const isCrowded = off.map((_, at) => off.slice(at, at + WINDOW).filter(Boolean).length >= OFF_MIN)
  const sure = ticks.map(({ rate, errorShare, p50 }, at) => {
    if (!off[at]) return false
    const isFar = rate < rateMin / FAR_FACTOR || p50 > p50Max * FAR_FACTOR || errorShare > errorShareMax * FAR_FACTOR
    if (isFar && commands.some((start) => at >= start && at < start + FIRST_TICKS)) return true
    // At a few operations per second, an interval without any is usual.
    const standsStill = rate < STANDSTILL_SHARE * level.rate && STANDSTILL_SHARE * level.rate >= 1
    return standsStill || isCrowded.slice(Math.max(0, at - WINDOW + 1), at + 1).includes(true)
  })
  return off.map((isOff, at) => isOff && (sure[at] === true || sure[at - 1] === true))
}

/** What one agent did in one interval. Its rates are for the time in which it was there. */
interface AgentLoad {
  readonly isPresent: boolean
  readonly rate: number
  readonly errors: number
  readonly p50: number
  readonly p99: number
}

/** Returns the seconds at which the intervals after the warm-up begin and end. They follow the finest rows, but aren't shorter than a tick. */
function edgesOf(agents: readonly Samples[], presences: readonly Presence[]): number[] {
  // If no agent was there all the time, only the rows of all together cover the stage.
  const stayed = agents.filter((_, agent) => presences[agent] === undefined)
  const finest = stayed.sort((a, b) => b.length - a.length).slice(0, 1)
  const tracks = (finest.length > 0 ? finest : agents).map((samples) => ({ start: 0, samples }))

  const edges: number[] = []
  for (const { from, second } of totalRows(tracks).filter(({ warm }) => !warm)) {
    if (edges.length === 0) edges.push(from)
    if (1000 * (second - (edges.at(-1) ?? 0)) >= 0.9 * TICK_MS_MIN) edges.push(second)
  }
  return edges
}

/** An absence says nothing about the storage. An agent that was away for most of an interval doesn't count in it. */
function loadOf({ from, second, ops, errors, p50Ns, p99Ns }: Row, presence: Presence): AgentLoad {
  const overlapMs = ({ fromMs, untilMs }: NonNullable<Presence>[number]): number =>
    Math.max(0, Math.min(untilMs, 1000 * second) - Math.max(fromMs, 1000 * from))
  const seconds = Math.min(second - from, presence === undefined ? second - from : sum(presence, overlapMs) / 1000)
  if (seconds < (second - from) / 2) return { isPresent: false, rate: 0, errors: 0, p50: 0, p99: 0 }
  return { isPresent: true, rate: ops / seconds, errors: errors / seconds, p50: p50Ns, p99: p99Ns }
}

/** Returns the load in each interval in which an agent was there. `calmUntilMs`: the first command. */
function ticksOf(agents: readonly Samples[], presences: readonly Presence[], calmUntilMs: number): Tick[] {
  const edges = edgesOf(agents, presences)
  const rows = agents.map((samples) => rowsBetween(edges, [{ start: 0, samples }]))
  const intervals = edges.slice(1).map((second, at) => ({
    fromMs: 1000 * (edges[at] ?? 0),
    untilMs: 1000 * second,
    loads: rows.map((own, agent) => loadOf(own[at] as Row, presences[agent])),
  }))

  const calm = intervals.filter(({ untilMs }) => untilMs <= calmUntilMs + SLACK_MS).map(({ loads }) => loads)
  const weights = weightsOf(calm, agents.length)
  return intervals.flatMap(({ fromMs, untilMs, loads }): Tick | [] => {
    if (!loads.some(({ isPresent }) => isPresent)) return []

    const [successes, errors] = [sum(loads, (one) => one.rate), sum(loads, (one) => one.errors)]
    // An absence isn't a slow storage. If the agents that are there usually do two thirds of the work, their rate counts 1.5 times.
    const present = [...loads.keys()].filter(
      (agent) => loads[agent]?.isPresent && (presences[agent] === undefined || weights[agent] !== 0),
    )
    const share = sum(present, (agent) => weights[agent] ?? 0) / sum(weights)
    const rate = share > 0 ? sum(present, (agent) => loads[agent]?.rate ?? 0) / share : successes
    const [p50, p99] = [Math.max(...loads.map((one) => one.p50)), Math.max(...loads.map((one) => one.p99))]
    return { fromMs, untilMs, rate, errorShare: errors / (successes + errors) || 0, p50, p99 }
  })
}

/** How much each agent does, compared with the mean of those that were there at the same time. 0 if it never was. */
function weightsOf(intervals: readonly (readonly AgentLoad[])[], agents: number): number[] {
  const means = intervals.map((loads) => {
    const present = loads.filter(({ isPresent }) => isPresent)
    return sum(present, ({ rate }) => rate) / present.length
  })
  return Array.from({ length: agents }, (_, agent) => {
    const own = [...intervals.entries()].filter(([, loads]) => loads[agent]?.isPresent)
    return sum(own, ([, loads]) => loads[agent]?.rate ?? 0) / sum(own, ([at]) => means[at] ?? 0) || 0
  })
}
