/** Result formats 5 and 6 count some figures differently. That alone is no change of the storage. Pure. */

import { metricOf, readingIn } from '../../criteria/mod.ts'
import { PAUSE_MS_MIN } from '../../work/results/spans.ts'
import type { MeasuredStep } from './table/steps.ts'

export interface Recounted {
  /** What the newer format does, to follow "only A". */
  readonly how: string
  /** The figure of the older format may look better by up to this factor; below 1, it surely looks worse. Null if the results don't show by how much. */
  readonly factor: number | null
  /** It may also look worse, by any factor. */
  readonly mayLookWorse?: boolean
}

type Rule = (older: MeasuredStep, newer: MeasuredStep, metric: string, op: string | null) => Recounted | null

const ANY = Number.POSITIVE_INFINITY
/** The factors are estimates from rounded times. One that is within this share of 1 shows no other way of counting. */
const ROUNDING = 0.03
/** The starts of equal sections differ by less than this, ms. */
const SAME_START_MS = 500

/** Each with the format that introduced it. */
const RULES: readonly (readonly [number, Rule])[] = [
  [5, waitingCounts],
  [6, oneSchedule],
  [6, dueCounts],
  [6, timeoutsCount],
  [6, wholeTime],
  [6, feltPause],
  [6, lostWorkCounts],
  [6, lastAnswer],
  [6, workingFolder],
  [6, commonDelays],
]

/**
 * Returns the ways in which two runs may have counted this figure differently, because their result formats differ. `op`: null for all
 * operations.
 */
export function countingDifferences(a: MeasuredStep, b: MeasuredStep, metric: string, op: string | null): Recounted[] {
  const older = a.counting.format < b.counting.format ? a : b
  const newer = older === a ? b : a
  const between = RULES.filter(([format]) => older.counting.format < format && format <= newer.counting.format)
  return between.flatMap(([, rule]) => rule(older, newer, metric, op) ?? [])
}

/**
 * Returns the factor by which different result formats alone may make `base` look better than `other`: 1 for no effect, null if unknown.
 */
export function factorOfFormats(
  base: MeasuredStep | undefined,
  other: MeasuredStep | undefined,
  metric: string,
  op: string | null,
): number | null {
  if (base === undefined || other === undefined) return 1

  const rules = countingDifferences(base, other, metric, op)
  if (base.counting.format > other.counting.format) return rules.some(({ mayLookWorse }) => mayLookWorse) ? null : 1

  const factors = rules.flatMap(({ factor }) => factor ?? [])
  return factors.length < rules.length ? null : factors.reduce((product, factor) => product * factor, 1)
}

const isRate = (metric: string): boolean => metric === 'ops' || metric === 'throughput'
const isLatency = (metric: string): boolean => metricOf(metric)?.unit === 'us'

/** With a schedule for each lane, operations waited for their own lane while others were free. That also lowered what a search found. */
function oneSchedule(older: MeasuredStep, _: MeasuredStep, metric: string): Recounted | null {
  const wasHeldBack = older.counting.isSearch || older.counting.missedRate
  if (!older.counting.isPaced || !(isLatency(metric) || (isRate(metric) && wasHeldBack))) return null
  return { how: 'gives each operation of a fixed rate to the next free lane', factor: 1, mayLookWorse: true }
}

function dueCounts(older: MeasuredStep, newer: MeasuredStep, metric: string, op: string | null): Recounted | null {
  if (!newer.counting.isPaced || !isLatency(metric)) return null

  // An older run that kept its rate had no such operations to leave out.
  const leftOut = older.counting.missedRate && has(newer, 'unanswered', op)
  // Failover tests at a fixed rate measured from the actual start of each operation.
  if (!leftOut && older.counting.isPaced) return null
  return { how: 'counts the wait of every operation that was due, also if it was never sent', factor: null }
}

/** For a time that is made from several operations, such as the load of a prefix. */
function timeoutsCount(older: MeasuredStep, _: MeasuredStep, metric: string): Recounted | null {
  const { ofOp, tail, title } = metricOf(metric) ?? {}
  if (ofOp !== undefined || tail === undefined || !has(older, 'unanswered', null)) return null
  return { how: `has operations without an answer in its ${title}`, factor: null }
}

/** Lanes that began late shortened the older run's time. Its true time was no longer than its agents worked. */
function wholeTime(older: MeasuredStep, newer: MeasuredStep, metric: string): Recounted | null {
  const newerSeconds = Math.max(0, ...newer.counting.times.map(({ seconds }) => seconds))
  const factors = older.counting.times.map(({ seconds, worked }) =>
    seconds === 0 ? 1 : Math.min(newerSeconds, worked) / seconds,
  )

  const factor = isRate(metric) ? Math.max(1, ...factors) : 1
  return factor > 1 + ROUNDING ? { how: "divides its work by the stage's whole time", factor } : null
}

/** By the newer rule, the older run's pause would be at least as long as its slowest operation. */
function feltPause(older: MeasuredStep, newer: MeasuredStep, metric: string, op: string | null): Recounted | null {
  const pauseOf = ({ measurements }: MeasuredStep): number => readingIn(measurements, 'pause', op)?.value ?? 0
  if (metric !== 'pause' || pauseOf(older) + pauseOf(newer) === 0) return null

  const slowest = older.counting.slowestSeconds
  const factor = 1000 * slowest > PAUSE_MS_MIN ? Math.max(1, slowest / pauseOf(older)) : 1
  return { how: 'measures a pause as a client felt it', factor: factor < ANY ? factor : null, mayLookWorse: true }
}

function lostWorkCounts(older: MeasuredStep, _: MeasuredStep, metric: string): Recounted | null {
  const { lacksWork, hadWholeTime } = older.counting
  if (!lacksWork) return null

  // Missing work lowered a rate, unless all agents were restarted: that shortened the time too.
  const factor = isRate(metric) && hadWholeTime ? 1 : null
  return { how: 'keeps the work of lost processes in its figures', factor, mayLookWorse: true }
}

function lastAnswer(older: MeasuredStep, _: MeasuredStep, metric: string): Recounted | null {
  const factor = older.counting.withoutLastAnswer
  if (!isRate(metric) || factor >= 1 - ROUNDING) return null

  return { how: 'keeps the wait for a slow last answer out of its rates', factor, mayLookWorse: true }
}

/** Results don't have the folder of a job, only the type of its file system. */
function workingFolder(older: MeasuredStep, newer: MeasuredStep): Recounted | null {
  const typesIn = (run: MeasuredStep): string[] => [...(run.counting.job?.fileSystems ?? [])]
  const newerTypes = typesIn(newer)
  if (newerTypes.length === 0 || typesIn(older).every((type) => newerTypes.includes(type))) return null

  const how = 'begins the relative paths of a fio job in the current folder, and used another file system'
  return { how, factor: null, mayLookWorse: true }
}

/** A `startdelay` after a `stonewall` counted from that, so the storage could rest for longer. */
function commonDelays(older: MeasuredStep, newer: MeasuredStep): Recounted | null {
  const before = older.counting.job
  const after = newer.counting.job
  if (before === null || after === null || before.lastStartMs < after.lastStartMs + SAME_START_MS) return null

  return { how: "counts fio's startdelay from the start of the whole job", factor: null, mayLookWorse: true }
}

/** `op` may have two names: "get/read". */
function has({ counting }: MeasuredStep, key: 'errors' | 'unanswered', op: string | null): boolean {
  return counting[key].some((one) => op === null || op.split('/').includes(one))
}

function waitingCounts(older: MeasuredStep, newer: MeasuredStep, metric: string, op: string | null): Recounted | null {
  const { ofOp, takesWorst, tail } = metricOf(metric) ?? {}
  if (tail !== undefined && has(newer, 'unanswered', op)) {
    // Without failures, the older run had no such operations to leave out.
    const factor = has(older, 'errors', op) ? ANY : 1
    return { how: 'has operations without an answer in its latencies', factor }
  }
  if (ofOp !== undefined && takesWorst) {
    const varies = newer.measurements.some(({ name, worstIn }) => name === metric && worstIn !== undefined)
    return varies ? { how: `takes the worst run for ${metric}`, factor: ANY } : null
  }
  const factor = isRate(metric) ? older.counting.overstated : 1
  return factor > 1 + ROUNDING ? { how: 'keeps operations that ended after the stage out of its rates', factor } : null
}
