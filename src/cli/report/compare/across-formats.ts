/** Result formats 5 and 6 count some figures differently. That alone is no change of the storage. Pure. */

import { PAUSE_MS_MIN } from '../../../io/mod.ts'
import { FINDINGS, metricOf, readingIn, type StageSummary } from '../../model/mod.ts'
import { isBelowRate } from '../../results/figures/step-load.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { SAME_SHARE } from './changes.ts'
import type { Subject } from './subjects.ts'

export interface Recounted {
  /** What the newer format does, to follow "only A". */
  readonly how: string
  /** The figure of the older format may look better by up to this factor; below 1, it surely looks worse. Null if the results don't show by how much. */
  readonly factor: number | null
  /** It may also look worse, by any factor. */
  readonly mayLookWorse?: boolean
}

type Rule = (older: Subject, newer: Subject, metric: string, op: string | null) => Recounted | null

const ANY = Number.POSITIVE_INFINITY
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

/** The rules by which two runs may have counted this figure differently. `op`: null for all operations. */
export function recounted(a: Subject, b: Subject, metric: string, op: string | null): Recounted[] {
  const older = a.format < b.format ? a : b
  const newer = older === a ? b : a
  const between = RULES.filter(([format]) => older.format < format && format <= newer.format)
  return between.flatMap(([, rule]) => rule(older, newer, metric, op) ?? [])
}

/** By how much these rules alone may make `base` look better than `other`. Null if that is unknown. */
export function factorOfFormats(
  base: Subject | undefined,
  other: Subject | undefined,
  metric: string,
  op: string | null,
): number | null {
  if (base === undefined || other === undefined) return 1

  const rules = recounted(base, other, metric, op)
  if (base.format > other.format) return rules.some(({ mayLookWorse }) => mayLookWorse) ? null : 1

  const factors = rules.flatMap(({ factor }) => factor ?? [])
  return factors.length < rules.length ? null : factors.reduce((product, factor) => product * factor, 1)
}

const isRate = (metric: string): boolean => metric === 'ops' || metric === 'throughput'
const isLatency = (metric: string): boolean => metricOf(metric)?.unit === 'us'

function isPaced({ results }: Subject): boolean {
  return results.some(({ agents }) => agents.some(({ latencyFrom }) => latencyFrom === 'intended_start'))
}

/** With a schedule for each lane, operations waited for their own lane while others were free. That also lowered what a search found. */
function oneSchedule(older: Subject, _: Subject, metric: string): Recounted | null {
  const wasHeldBack = older.results.some((one) => one.ioRate !== undefined || isBelowRate(one.causes))
  if (!isPaced(older) || !(isLatency(metric) || (isRate(metric) && wasHeldBack))) return null
  return { how: 'gives each operation of a fixed rate to the next free lane', factor: 1, mayLookWorse: true }
}

function dueCounts(older: Subject, newer: Subject, metric: string, op: string | null): Recounted | null {
  if (!isPaced(newer) || !isLatency(metric)) return null

  // An older run that kept its rate had no such operations to leave out.
  const leftOut = older.results.some(({ causes }) => isBelowRate(causes)) && has(newer, 'unanswered', op)
  // Failover tests at a fixed rate measured from the actual start of each operation.
  if (!leftOut && isPaced(older)) return null
  return { how: 'counts the wait of every operation that was due, also if it was never sent', factor: null }
}

/** For a time that is made from several operations, such as the load of a prefix. */
function timeoutsCount(older: Subject, _: Subject, metric: string): Recounted | null {
  const { ofOp, tail, title } = metricOf(metric) ?? {}
  if (ofOp !== undefined || tail === undefined || !has(older, 'unanswered', null)) return null
  return { how: `has operations without an answer in its ${title}`, factor: null }
}

/** Lanes that began late shortened the older run's time. Its true time was no longer than its agents worked. */
function wholeTime(older: Subject, newer: Subject, metric: string): Recounted | null {
  const newerSeconds = Math.max(0, ...newer.results.map(({ seconds }) => seconds))
  const factors = older.results.map(({ seconds, agents }) => {
    const worked = Math.max(0, ...agents.map(({ startedAt, endedAt }) => (endedAt - startedAt) / 1000))
    return seconds === 0 ? 1 : Math.min(newerSeconds, worked) / seconds
  })
  const factor = isRate(metric) ? Math.max(1, ...factors) : 1
  return factor > 1 + SAME_SHARE ? { how: "divides its work by the stage's whole time", factor } : null
}

/** By the newer rule, the older run's pause would be at least as long as its slowest operation. */
function feltPause(older: Subject, newer: Subject, metric: string, op: string | null): Recounted | null {
  const pauseOf = ({ metrics }: Subject): number => readingIn(metrics, 'pause', op)?.value ?? 0
  if (metric !== 'pause' || pauseOf(older) + pauseOf(newer) === 0) return null

  const slowest = Math.max(0, ...older.results.flatMap(({ ops }) => ops.map(({ maxUs }) => maxUs / 1e6)))
  const factor = 1000 * slowest > PAUSE_MS_MIN ? Math.max(1, slowest / pauseOf(older)) : 1
  return { how: 'measures a pause as a client felt it', factor: factor < ANY ? factor : null, mayLookWorse: true }
}

function lostWorkCounts(older: Subject, _: Subject, metric: string): Recounted | null {
  const lacksWork = older.results.some(({ excluded, counted }) => excluded.some(({ name }) => !counted.includes(name)))
  if (!lacksWork) return null

  // Missing work lowered a rate, unless all agents were restarted: that shortened the time too.
  const hadWholeTime = older.results.every(({ counted }) => counted.length > 0)
  const factor = isRate(metric) && hadWholeTime ? 1 : null
  return { how: 'keeps the work of lost processes in its figures', factor, mayLookWorse: true }
}

/** Each lane ended at most one operation after the duration. With 4 lanes and 1,000 operations, a load of 10 s now has up to 10.04 s. */
function lastAnswer({ results, expectedSeconds }: Subject, _: Subject, metric: string): Recounted | null {
  const waited = results.filter((one) => FINDINGS.some((kind) => kind.waitedForLastAnswer?.(one)))
  if (!isRate(metric) || expectedSeconds === null || waited.length === 0) return null

  const factors = waited.map(({ agents, ops, seconds }) => {
    const lateShare = sum(agents, ({ lanes }) => lanes ?? 0) / sum(ops, ({ count }) => count)
    return lateShare < 1 ? expectedSeconds / (1 - lateShare) / seconds : 1
  })
  const factor = medianOf(factors)
  if (factor >= 1 - SAME_SHARE) return null
  return { how: 'keeps the wait for a slow last answer out of its rates', factor, mayLookWorse: true }
}

/** Only the agents of a fio job have `parts`. */
function agentsOfJob({ results }: Subject): StageSummary['agents'] {
  return results.flatMap(({ agents }) => agents.filter(({ parts }) => parts !== undefined))
}

/** Results don't have the folder of a job, only the type of its file system. */
function workingFolder(older: Subject, newer: Subject): Recounted | null {
  const typesIn = (run: Subject): string[] => agentsOfJob(run).flatMap(({ reach }) => reach?.fileSystems ?? [])
  const newerTypes = typesIn(newer)
  if (newerTypes.length === 0 || typesIn(older).every((type) => newerTypes.includes(type))) return null

  const how = 'begins the relative paths of a fio job in the current folder, and used another file system'
  return { how, factor: null, mayLookWorse: true }
}

/** A `startdelay` after a `stonewall` counted from that, so the storage could rest for longer. */
function commonDelays(older: Subject, newer: Subject): Recounted | null {
  const startsIn = (run: Subject): number[] =>
    agentsOfJob(run).map(({ parts = [] }) => Math.max(0, ...parts.map(({ afterMs }) => afterMs)))
  const olderStarts = startsIn(older)
  const newerStarts = startsIn(newer)
  if (olderStarts.length === 0 || newerStarts.length === 0) return null
  if (medianOf(olderStarts) < medianOf(newerStarts) + SAME_START_MS) return null

  return { how: "counts fio's startdelay from the start of the whole job", factor: null, mayLookWorse: true }
}

function has({ results }: Subject, key: 'errors' | 'unanswered', op: string | null): boolean {
  return results.some(({ ops }) => ops.some((one) => (op ?? one.op) === one.op && (one[key] ?? 0) > 0))
}

function waitingCounts(older: Subject, newer: Subject, metric: string, op: string | null): Recounted | null {
  const { ofOp, takesWorst, tail } = metricOf(metric) ?? {}
  if (tail !== undefined && has(newer, 'unanswered', op)) {
    // Without failures, the older run had no such operations to leave out.
    const factor = has(older, 'errors', op) ? ANY : 1
    return { how: 'has operations without an answer in its latencies', factor }
  }
  if (ofOp !== undefined && takesWorst) {
    const varies = newer.metrics.some(({ name, worstIn }) => name === metric && worstIn !== undefined)
    return varies ? { how: `takes the worst run for ${metric}`, factor: ANY } : null
  }
  const factor = isRate(metric) ? Math.max(1, ...older.results.map(overstated)) : 1
  return factor > 1 + SAME_SHARE
    ? { how: 'keeps operations that ended after the stage out of its rates', factor }
    : null
}

/** Each lane may have ended one operation after the stage's time, and all were done when the last lane ended. */
function overstated({ agents, seconds, ops }: StageSummary): number {
  const [count, lanes] = [sum(ops, (one) => one.count), sum(agents, (one) => one.lanes ?? 0)]
  const untilLast = Math.max(0, ...agents.map(({ lastDone }) => lastDone?.seconds ?? 0))
  return Math.min(untilLast / seconds, count / Math.max(0, count - lanes)) || 1
}
