/** When the sections of a fio job work, and which part of that time their figures cover. Pure. */

import { isOn, isReported, type JobSection, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { msIn } from '../../../work/kinds/fio/values.ts'
import { transferOf } from '../../../work/operations.ts'
import type { StageResult } from '../../../work/types.ts'
import { measuredOpsOf, runtimeOf } from './figures.ts'
import type { FioDocument, FioJobFigures } from './output.ts'

export interface Delay {
  /** From the common start to the start of a section. */
  readonly ms: number
  /** Its threads start up to this much later, if `startdelay` is a range. */
  readonly spreadMs: number
}

/** Parses the `startdelay` of a fio section. Null if only fio can read it. */
export function delayOf(section: JobSection): Delay | null {
  const ends = (optionOf(section, 'startdelay') ?? '0').split(/[,:-]/).map((end) => msIn(end))
  if (!ends.every((end) => end !== null)) return null
  return { ms: Math.min(...ends), spreadMs: Math.max(...ends) - Math.min(...ends) }
}

/**
 * Returns the `startdelay` of a fio section, if that alone decides its start. Null if the section waits for another one, or only fio can
 * read its delay.
 */
export const fixedDelayOf = (section: JobSection): Delay | null =>
  optionOf(section, 'wait_for') === null ? delayOf(section) : null

const rampOf = (section: JobSection): number | null => msIn(optionOf(section, 'ramp_time') ?? '0')

/** The time from the common start until the first section is measured, ms. */
export function firstMeasuredMs(sections: readonly JobSection[]): number {
  const starts = sections.flatMap((section) => {
    const [delay, ramp] = [fixedDelayOf(section), rampOf(section)]
    return delay === null || ramp === null ? [] : delay.ms + ramp
  })
  return starts.length === 0 ? 0 : Math.min(...starts)
}

/**
 * Returns how long a fio job should take from the common start, in ms: the `startdelay`, `ramp_time` and `runtime` of its longest section,
 * or the sum over all sections if any has `wait_for`. Sections without a `runtime` may need longer.
 */
export function plannedMs(sections: readonly JobSection[]): number {
  const lengths = sections.map((section) => {
    const { ms = 0, spreadMs = 0 } = delayOf(section) ?? {}
    const runtime = optionOf(section, 'runtime') ?? optionOf(section, 'timeout') ?? '0'
    return ms + spreadMs + (rampOf(section) ?? 0) + (msIn(runtime) ?? 0)
  })

  const takeTurns = sections.some((section) => optionOf(section, 'wait_for') !== null)
  return takeTurns ? lengths.reduce((sum, ms) => sum + ms, 0) : Math.max(0, ...lengths)
}

/** The measured time of a section. Times count from the common start. */
export interface Span {
  readonly job: FioJobFigures
  /** As the job says. Threads need some ms to start, which must not change the rates that fio reports. */
  readonly fromMs: number
  /** As observed. */
  readonly beganMs: number
  readonly ms: number
  readonly rampMs: number
}

/**
 * Returns when the measured time of each fio section began, and how long it lasted. Sections without figures are left out. Null if the
 * start of a section with figures is unknown. `departures`: by position of the section, when each of its threads left the gate. `endMs`:
 * when fio ended.
 */
export function spansOf(
  { jobs }: FioDocument,
  sections: readonly JobSection[],
  departures: ReadonlyMap<number, readonly number[]>,
  endMs: number,
): Span[] | null {
  const spans: Span[] = []
  const reported = sections.filter(isReported)
  for (const [at, job] of jobs.entries()) {
    if (measuredOpsOf(job).every(({ count }) => count === 0)) continue
    const section = reported[at]
    const left = section && departures.get(sections.indexOf(section))
    const rampMs = section === undefined ? null : rampOf(section)
    if (section === undefined || left === undefined || rampMs === null) return null
    const first = Math.min(...left)
    const delay = fixedDelayOf(section)
    // fio reports the time of the slowest thread, as if all had started together.
    const ms = runtimeOf(job) + (delayOf(section)?.spreadMs === 0 ? 0 : Math.max(...left) - first)
    const fromMs = (delay?.spreadMs === 0 ? delay.ms : first) + rampMs
    // fio reads the files ahead after the gate, and doesn't say how long that took.
    const readsAhead = sections.length === 1 && isOn(section, 'pre_read')
    spans.push({ job, fromMs, beganMs: readsAhead ? Math.max(0, endMs - ms) : first + rampMs, ms, rampMs })
  }
  return spans
}

/** The time in which at least one section was measured. Sections that take turns add up. */
export function secondsOfSpans(spans: readonly Span[]): number {
  let [total, until] = [0, 0]
  for (const { fromMs, ms } of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    total += Math.max(0, ms - Math.max(0, until - fromMs))
    until = Math.max(until, fromMs + ms)
  }
  return total / 1000
}

type Traffic = NonNullable<StageResult['traffic']>

/**
 * Scales the bytes in `traffic`, which the host has counted since `meteredMs`, to the times in which fio measured its sections (`spans`).
 * It takes off ramp time that the host counted, and adds measured time that it missed, both at the section's measured rate. Undefined if it
 * missed most of a section.
 */
export function trafficOfSpans(traffic: Traffic, spans: readonly Span[], meteredMs: number): Traffic | undefined {
  const bytes = { get: { measured: 0, seen: 0 }, put: { measured: 0, seen: 0 } }
  for (const { job, fromMs, ms, rampMs } of spans) {
    const seenShare = 1 + Math.min(rampMs, fromMs - meteredMs) / Math.max(1, ms)
    if (seenShare < 0.5) return undefined
    for (const figures of measuredOpsOf(job)) {
      const direction = transferOf(figures.op)
      if (direction === undefined) continue
      bytes[direction].measured += figures.bytes
      bytes[direction].seen += figures.bytes * seenShare
    }
  }
  const part = (moved: number, { measured, seen }: typeof bytes.get): number =>
    seen === 0 ? moved : Math.round((moved * measured) / seen)
  return {
    ...traffic,
    devices: traffic.devices.map((one) => ({
      ...one,
      read: part(one.read, bytes.get),
      written: part(one.written, bytes.put),
    })),
    ownRead: traffic.ownRead === null ? null : part(traffic.ownRead, bytes.get),
  }
}
