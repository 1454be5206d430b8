/**
 * Finds pauses in fio's reports. fio doesn't say what is waiting, and reports nothing while a job hangs. So a pause shows afterwards: an
 * operation took very long, and hardly any others ended meanwhile. If others did, that operation has hung. Pure.
 */

import { joinHangs, longest, type Outage, overlapMs, PAUSE_MS_MIN, type Pause } from '../../../work/results/spans.ts'
import { USUAL_SHARE, USUAL_TIMES } from '../../../work/results/usual-time.ts'
import { opsOf } from './figures.ts'
import type { FioDocument } from './output.ts'

/** fio reports once a second, so the edges of a pause are this inexact. */
const SLACK_MS = 1000
/** Around a pause, at least this share of the operations that usually fit into it is missing. */
const MISSING_SHARE = 0.6
/** The usual rate is that of the last hour's reports. */
const COUNTS_MAX = 3600

interface Reading {
  readonly atMs: number
  readonly stalledMs: number
  readonly count: number
  readonly maxMs: number
  /** Operations by latency, ms. */
  readonly bins: ReadonlyMap<number, number>
}

type Count = Pick<Reading, 'atMs' | 'count'>

interface Suspect extends Pause {
  /** Operations that ended in a time that contains the slow one, and the length of that time. */
  readonly count: number
  readonly windowMs: number
}

const NOTHING: Reading = { atMs: 0, stalledMs: 0, count: 0, maxMs: 0, bins: new Map() }

/** Finds the times in which the storage stood still, and operations that hung, from fio's successive reports. */
export class FioPauses {
  /** By operation: the last report in which some had ended. */
  readonly #last = new Map<string, Reading>()
  readonly #counts = new Map<string, Count[]>()
  #suspects: Suspect[] = []
  /** The slowest operation of each report, if it took long. */
  #waits: Pause[] = []

  /** Takes fio's next report. `atMs`: since the start. `stalledMs`: how long this agent has stood still so far. */
  read(document: FioDocument, atMs: number, stalledMs: number): void {
    for (const [op, parts] of Map.groupBy(document.jobs.flatMap(opsOf), ({ op }) => op)) {
      const bins = new Map<number, number>()
      for (const [ns, count] of parts.flatMap(({ latency }) => Object.entries(latency.bins))) {
        bins.set(Number(ns) / 1e6, (bins.get(Number(ns) / 1e6) ?? 0) + count)
      }
      const count = parts.reduce((sum, { latency }) => sum + latency.N, 0)
      const now = { atMs, stalledMs, count, bins, maxMs: Math.max(...parts.map(({ latency }) => latency.max / 1e6)) }
      const before = this.#last.get(op) ?? NOTHING
      if (count === before.count) continue
      this.#last.set(op, now)
      const counts = this.#counts.getOrInsert(op, [])
      counts.push({ atMs, count })
      if (counts.length > COUNTS_MAX) counts.shift()
      this.#compare(op, before, now)
    }
  }

  #compare(op: string, before: Reading, now: Reading): void {
    // Bins end at 17 s; the maximum doesn't.
    const fresh = [...now.bins].flatMap(([ms, count]) => (count > (before.bins.get(ms) ?? 0) ? ms : []))
    const slowest = now.maxMs > before.maxMs ? now.maxMs : Math.max(0, ...fresh)
    const interval = now.atMs - before.atMs
    const stalledMs = now.stalledMs - before.stalledMs
    const wait = { op, fromMs: Math.round(Math.max(0, now.atMs - slowest)), ms: Math.round(slowest - stalledMs) }
    if (wait.ms > PAUSE_MS_MIN) this.#waits = longest([...this.#waits, wait])

    const ms = Math.round(Math.min(slowest, interval + SLACK_MS) - stalledMs)
    if (ms <= PAUSE_MS_MIN || interval < slowest / 2) return
    const fromMs = Math.round(Math.max(0, now.atMs - ms))
    const start = this.#counts.get(op)?.findLast(({ atMs }) => atMs <= fromMs - SLACK_MS) ?? NOTHING
    const suspect = { op, fromMs, ms, count: now.count - start.count, windowMs: now.atMs - start.atMs }
    this.#suspects = longest([...this.#suspects, suspect])
  }

  /** Returns the pauses, and the operations that hung while others went on. */
  found(): { pauses: Pause[]; partialOutages: Outage[] } {
    const rates = new Map([...this.#counts].map(([op, counts]) => [op, usualRate(counts)]))
    const limits = new Map([...this.#last].map(([op, reading]) => [op, USUAL_TIMES * usualMs(reading)]))
    const isLong = ({ op, ms }: Pause): boolean => ms > (limits.get(op) ?? 0)
    const isEmpty = ({ op, ms, count, windowMs }: Suspect): boolean =>
      count <= (rates.get(op) ?? 0) * (windowMs - MISSING_SHARE * ms)
    const pauses = this.#suspects
      .filter((one) => isLong(one) && isEmpty(one))
      .map(({ op, fromMs, ms }) => ({ op, fromMs, ms }))

    const isExplained = (wait: Pause): boolean =>
      pauses.some((pause) => pause.op === wait.op && overlapMs(pause, wait) > 0 && pause.ms >= wait.ms)
    const hung = this.#waits.filter((one) => isLong(one) && !isExplained(one))
    const hangs = joinHangs(hung.map((one): Outage => ({ ...one, hasHung: true })))

    return { pauses: pauses.sort(byStart), partialOutages: hangs.sort(byStart) }
  }
}

function byStart(a: Pause, b: Pause): number {
  return a.fromMs - b.fromMs
}

/** The median between two reports, per ms. */
function usualRate(counts: readonly Count[]): number {
  const rates = counts.map(({ atMs, count }, at) => {
    const before = counts[at - 1] ?? NOTHING
    return (count - before.count) / (atMs - before.atMs)
  })
  return rates.sort((a, b) => a - b)[Math.floor(rates.length / 2)] ?? 0
}

function usualMs({ bins, count }: Reading): number {
  let seen = 0
  for (const [ms, times] of [...bins].sort(([a], [b]) => a - b)) {
    seen += times
    if (seen >= count * USUAL_SHARE) return ms
  }
  return 0
}
