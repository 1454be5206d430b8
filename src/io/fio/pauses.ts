/**
 * Finds pauses in fio's reports. fio doesn't say what is waiting, and reports nothing while a job hangs. So a pause shows afterwards: an
 * operation took very long, and hardly any others ended meanwhile. Pure.
 */

import { PAUSE_MS_MIN, PAUSES_MAX, type Pause, USUAL_SHARE, USUAL_TIMES } from '../shared/pauses.ts'
import { opsOf } from './figures.ts'
import type { FioDocument } from './output.ts'

/** fio reports once a second, so the edges of a pause are this inexact. */
const SLACK_MS = 1000
/** Operations may end this many times faster than usual in the time around a pause. */
const RATE_SLACK = 1.5

interface Reading {
  readonly atMs: number
  readonly stalledMs: number
  readonly count: number
  readonly maxMs: number
  /** Operations by latency, ms. */
  readonly bins: ReadonlyMap<number, number>
}

interface Suspect extends Pause {
  /** Operations that ended in the interval, and the part of it that the slow operation doesn't cover. */
  readonly count: number
  readonly restMs: number
}

const NOTHING: Reading = { atMs: 0, stalledMs: 0, count: 0, maxMs: 0, bins: new Map() }

export class FioPauses {
  /** By operation: the last report in which some had ended. */
  readonly #last = new Map<string, Reading>()
  readonly #suspects: Suspect[] = []

  /** `atMs`: since the start. `stalledMs`: how long this agent has stood still so far. */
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
      this.#compare(op, before, now)
    }
  }

  #compare(op: string, before: Reading, now: Reading): void {
    // Bins end at 17 s; the maximum doesn't.
    const fresh = [...now.bins].flatMap(([ms, count]) => (count > (before.bins.get(ms) ?? 0) ? ms : []))
    const slowest = now.maxMs > before.maxMs ? now.maxMs : Math.max(0, ...fresh)
    const interval = now.atMs - before.atMs
    const ms = Math.round(Math.min(slowest, interval + SLACK_MS) - (now.stalledMs - before.stalledMs))
    if (ms <= PAUSE_MS_MIN || interval < slowest / 2) return
    const fromMs = Math.round(Math.max(0, now.atMs - ms))
    this.#suspects.push({ op, fromMs, ms, count: now.count - before.count, restMs: Math.max(0, interval - ms) })
  }

  pauses(): Pause[] {
    const pauses = this.#suspects.filter(({ op, ms, count, restMs }) => {
      const last = this.#last.get(op) ?? NOTHING
      const pausedMs = this.#suspects.reduce((sum, one) => sum + (one.op === op ? one.ms : 0), 0)
      const perMs = last.count / Math.max(SLACK_MS, last.atMs - pausedMs)
      return ms > USUAL_TIMES * usualMs(last) && count <= RATE_SLACK * perMs * (restMs + SLACK_MS / 2)
    })
    return pauses.slice(0, PAUSES_MAX).map(({ op, fromMs, ms }) => ({ op, fromMs, ms }))
  }
}

function usualMs({ bins, count }: Reading): number {
  let seen = 0
  for (const [ms, times] of [...bins].sort(([a], [b]) => a - b)) {
    seen += times
    if (seen >= count * USUAL_SHARE) return ms
  }
  return 0
}
