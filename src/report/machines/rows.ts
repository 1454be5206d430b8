/** Works out what the machines did for each measured row of a run, from a stream of their readings. Pure. */

import { LANES, type RunSummary, readingIn, type StageSummary } from '../../criteria/mod.ts'
import { type Delivery, isSamePart, type ServerEvidence, type ServerLimit } from '../../results/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { MachineRow } from '../../work/machines/sample.ts'
import { countsInTotals, transferOf } from '../../work/operations.ts'
import { REACHED_MIN } from '../../work/results/evidence.ts'
import { partInWords } from '../study/load-words.ts'
import { hasSeveralLoads } from '../study/loads-apart.ts'
import { type LoadedPoint, loadedPoints } from '../study/points.ts'
import { type PointRow, pointRows } from '../study/rows.ts'
import type { TimedStage } from '../window/run-times.ts'
import { limitsOf } from './limits.ts'
import { ownTimesOf } from './own-times.ts'
import { type LoadDone, rowFiguresOf } from './row-figures.ts'
import { MachineTallies, MachineTally } from './tally.ts'
import type { RowFigures, Side } from './types.ts'

/** A stage, or one of its steps, with all its repeats. */
export interface MeasuredRow {
  /** The iterations that its figures come from. */
  readonly sequences: readonly number[]
  /** Its phase, with the settings that tell it from the other rows: "get 4KiB". The machines work for all its loads together. */
  readonly name: string
  /** What one agent can have in flight. Empty if that is unknown. */
  readonly depth: string
  /** Of all its loads together. Null if it moves no data. */
  readonly mibPerSecond: number | null
  readonly figures: RowFigures
  /** What the findings need. Null in a run without `--servers`. */
  readonly evidence: ServerEvidence | null
}

/** The readings of this time before the first stage show what the servers do without the load, ms. */
const IDLE_MS = 10_000

/** Takes the readings of a run, in any order, and keeps only sums. */
export class MeasuredMachines {
  readonly #rows: readonly { readonly point: LoadedPoint; readonly name: string; readonly tally: MachineTally }[]
  readonly #idle: MachineTally
  readonly #tallies: MachineTallies

  constructor(summary: RunSummary, stages: readonly TimedStage[]) {
    const times = ownTimesOf(stages)
    const points = loadedPoints(summary).filter(
      ({ answer, results }) =>
        answer !== null &&
        results.some(({ ops }) => ops.length > 0) &&
        results.some(({ sequence }) => times.has(sequence)),
    )

    this.#rows = pointRows(points, summary.outline).map((row) => {
      const { point } = row
      const tally = new MachineTally(point.results.flatMap(({ sequence }) => times.get(sequence) ?? []))
      return { point, name: nameOf(row), tally }
    })
    const start = stages[0]?.from ?? 0
    const idle = { from: start - IDLE_MS, until: start }
    this.#idle = new MachineTally([{ ...idle, clear: idle }])
    this.#tallies = new MachineTallies([this.#idle, ...this.#rows.map(({ tally }) => tally)])
  }

  add(side: Side, row: MachineRow): void {
    this.#tallies.add(side, row)
  }

  /** `servers`: all that `--servers` named, also those without a reading. */
  rows(servers: readonly string[]): MeasuredRow[] {
    // A core that polls is always full.
    const always = limitsOf(this.#idle.machinesOf('servers')).filter(({ code }) => code !== 'server_disk')
    return this.#rows.map(({ point, name, tally }) => measuredRowOf(point, name, tally, servers, always))
  }
}

/** The depth has a column of its own. */
function nameOf({ point, parts }: PointRow): string {
  const words = parts.filter((part) => part === 'jobs' || !LANES.includes(part)).map((part) => wordsOf(part, point))
  return [point.phase, ...words].join(' ') + (hasSeveralLoads(point) ? ', all loads' : '')
}

/** The steps of a search only have numbers in the plan, and their results have the rates. */
function wordsOf(part: string, { load, results }: LoadedPoint): string {
  const value = (part === 'io_rate' ? results[0]?.ioRate : undefined) ?? load[part]
  if (part === 'io_rate') return `@${value}`
  return part.endsWith('size') ? `${value}` : partInWords(part, `${value}`)
}

/** `always`: the parts that were already full before the run. */
function measuredRowOf(
  point: LoadedPoint,
  name: string,
  tally: MachineTally,
  servers: readonly string[],
  always: readonly ServerLimit[],
): MeasuredRow {
  const { results } = point
  const load = loadDoneIn(results)
  const figures = rowFiguresOf(tally, load, servers)
  const { read, written } = bytesIn(results)
  const evidence = {
    sequences: point.counted,
    parts: limitsOf(tally.machinesOf('servers')).filter((part) => !always.some((one) => isSamePart(one, part))),
    delivery: load?.bytes == null || read === 0 ? null : deliveryOf(point, tally, figures, read),
    hasDiskTraffic: isOnDisks(figures, tally, read, written),
  }

  return {
    sequences: point.counted,
    name,
    depth: depthOf(point),
    mibPerSecond: throughputOf(point, read + written),
    figures,
    evidence: servers.length === 0 ? null : evidence,
  }
}

/** Returns what these iterations did together. Null if the work of an agent is missing, because the servers have done that too. */
export function loadDoneIn(results: readonly StageSummary[]): LoadDone | null {
  if (results.some(({ missing }) => missing.length > 0)) return null

  const all = results.flatMap(({ ops }) => ops).filter(({ op }) => countsInTotals(op))
  const hasCopies = all.some(({ op, count }) => op === 'copy' && count > 0)
  return { ops: sum(all, ({ count }) => count), bytes: hasCopies ? null : bytesIn(results) }
}

function bytesIn(results: readonly StageSummary[]): NonNullable<LoadDone['bytes']> {
  const all = results.flatMap(({ ops }) => ops)
  const bytesOf = (transfer: 'get' | 'put'): number =>
    sum(all, ({ op, bytes }) => (transferOf(op) === transfer ? bytes : 0))
  return { read: bytesOf('get'), written: bytesOf('put') }
}

/** The machines have worked for all loads of a row, and its metrics may leave one out. */
function throughputOf(point: LoadedPoint, bytes: number): number | null {
  if (!hasSeveralLoads(point)) return readingIn(point.metrics, 'throughput')?.value ?? null
  return bytes === 0 ? null : bytes / 2 ** 20 / sum(point.results, ({ seconds }) => seconds)
}

/** The limits of entries may leave lanes idle. */
function depthOf({ results, depths }: LoadedPoint): string {
  const planned = depths === undefined ? Number.POSITIVE_INFINITY : sum(depths, ({ ops }) => ops)
  const all = results.flatMap(({ agents }) => agents.flatMap((agent) => agent.lanes || []))
  const lanes = [...new Set(all.map((own) => Math.min(own, planned)))]
  return lanes.length < 2 ? lanes.join() : `${Math.min(...lanes)}-${Math.max(...lanes)}`
}

/** Tells whether the servers' disks have read and written about as much as the load, or more. */
function isOnDisks({ servers }: RowFigures, { seconds }: MachineTally, read: number, written: number): boolean {
  const covers = (rate: number | null | undefined, bytes: number): boolean =>
    (rate ?? 0) * seconds >= REACHED_MIN * bytes
  return (
    read + written > 0 &&
    covers(servers?.diskReadBytesPerSecond, read) &&
    covers(servers?.diskWrittenBytesPerSecond, written)
  )
}

function deliveryOf(point: LoadedPoint, tally: MachineTally, { servers }: RowFigures, read: number): Delivery | null {
  if (servers?.diskReadBytesPerSecond == null || servers.missing.length > 0) return null

  const fromDisks = servers.diskReadBytesPerSecond * tally.seconds
  const atEdges = sum([...tally.sums.servers.values()], ({ readBytesAtEdges }) => readBytesAtEdges)
  return { share: fromDisks / read, shareAtMost: (fromDisks + atEdges) / read, data: dataOf(point) }
}

/** A plan only knows the size of the data if it has written that data. */
function dataOf({ planned, results }: LoadedPoint): Delivery['data'] {
  const load = planned?.load ?? {}
  const hasHoles = results.some(({ agents }) => agents.some(({ reach }) => reach?.hollowFile != null))
  if (hasHoles || ['fill', 'dedup_factor', 'compress_factor'].some((part) => part in load)) return 'reducible'
  return load.size === undefined ? 'unknown' : 'random'
}
