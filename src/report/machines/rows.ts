/** Works out what the machines did for each measured row of a run, from a stream of their readings. Pure. */

import {
  checksOf,
  LANES,
  type Outline,
  type RunSummary,
  readingIn,
  resultOf,
  type StageSummary,
} from '../../criteria/mod.ts'
import { isBelowRate } from '../../results/figures/step-load.ts'
import { sum } from '../../shared/numbers.ts'
import type { MachineRow } from '../../work/machines/sample.ts'
import { countsInTotals, transferOf } from '../../work/operations.ts'
import { neighbourInBrief, partInWords } from '../study/load-words.ts'
import { hasSeveralLoads } from '../study/loads-apart.ts'
import { type LoadedPoint, loadedPoints } from '../study/points.ts'
import { inOrder, varyingParts } from '../study/varying.ts'
import type { TimedStage } from '../window/run-times.ts'
import { limitsOf, type ServerLimit } from './limits.ts'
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
  readonly reads: boolean
  readonly writes: boolean
  readonly figures: RowFigures
  readonly limits: readonly ServerLimit[]
  /** What else may explain its rate: it was fixed and reached, or a client was at a limit of its own. */
  readonly otherCause: 'rate' | 'client' | null
  /** Null unless the row reads, and all of the servers' disks are known for all of its time. */
  readonly delivery: Delivery | null
}

/** How much of the data that the clients got came from the servers' disks. */
export interface Delivery {
  readonly share: number
  /** The share if the readings at both ends of the row's time had been all its own. */
  readonly shareAtMost: number
  /** `reducible`: the data compresses, deduplicates or has holes. `unknown`: Paceline hasn't written it. */
  readonly data: 'random' | 'reducible' | 'unknown'
}

/** Takes the readings of a run, in any order, and keeps only sums. */
export class MeasuredMachines {
  readonly #rows: readonly { readonly point: LoadedPoint; readonly name: string; readonly tally: MachineTally }[]
  readonly #tallies: MachineTallies

  constructor(summary: RunSummary, stages: readonly TimedStage[]) {
    const times = ownTimesOf(stages)
    const points = loadedPoints(summary).filter(
      ({ answer, results }) =>
        answer !== null &&
        results.some(({ ops }) => ops.length > 0) &&
        results.some(({ sequence }) => times.has(sequence)),
    )

    this.#rows = namedInOrder(points, summary.outline).map(({ point, name }) => {
      const tally = new MachineTally(point.results.flatMap(({ sequence }) => times.get(sequence) ?? []))
      return { point, name, tally }
    })
    this.#tallies = new MachineTallies(this.#rows.map(({ tally }) => tally))
  }

  add(side: Side, row: MachineRow): void {
    this.#tallies.add(side, row)
  }

  /** `servers`: all that `--servers` named, also those without a reading. */
  rows(servers: readonly string[]): MeasuredRow[] {
    return this.#rows.map(({ point, name, tally }) => measuredRowOf(point, name, tally, servers))
  }
}

/** The order is that of the table of results. */
function namedInOrder(points: readonly LoadedPoint[], outline: Outline): { point: LoadedPoint; name: string }[] {
  return [...Map.groupBy(points, ({ phase }) => phase)].flatMap(([phase, own]) => {
    const stepped = own.flatMap(({ steps }) => steps.map(({ setting }) => setting))
    const varying = varyingParts([own], [...new Set(stepped)])
    const told = varying.filter((part) => part === 'jobs' || ![...LANES, 'beside'].includes(part)).toReversed()

    return inOrder(own, varying).map((point) => {
      const words = told.flatMap((part) => (part in point.load ? wordsOf(part, point) : []))
      const name = [phase, ...words].join(' ')
      if (point.neighbour !== null)
        return { point, name: `${name} beside ${neighbourInBrief(point.neighbour, outline)}` }
      return { point, name: hasSeveralLoads(point) ? `${name}, all loads` : name }
    })
  })
}

/** The steps of a search only have numbers in the plan, and their results have the rates. */
function wordsOf(part: string, { load, results }: LoadedPoint): string {
  const value = (part === 'io_rate' ? results[0]?.ioRate : undefined) ?? load[part]
  if (part === 'io_rate') return `@${value}`
  return part.endsWith('size') ? `${value}` : partInWords(part, `${value}`)
}

function measuredRowOf(point: LoadedPoint, name: string, tally: MachineTally, servers: readonly string[]): MeasuredRow {
  const { results } = point
  const load = loadDoneIn(results)
  const figures = rowFiguresOf(tally, load, servers)
  const { read, written } = bytesIn(results)

  return {
    sequences: point.counted,
    name,
    depth: depthOf(point),
    mibPerSecond: throughputOf(point, read + written),
    reads: read > 0,
    writes: written > 0,
    figures,
    limits: limitsOf(tally.machinesOf('servers')),
    otherCause: otherCauseOf(point),
    delivery: load?.bytes == null || read === 0 ? null : deliveryOf(point, tally, figures, read),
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

/** The metrics of a row with a neighbour are those of its main load, but the machines have worked for both. */
function throughputOf({ neighbour, metrics, results }: LoadedPoint, bytes: number): number | null {
  if (neighbour === null) return readingIn(metrics, 'throughput')?.value ?? null
  return bytes === 0 ? null : bytes / 2 ** 20 / sum(results, ({ seconds }) => seconds)
}

/** The limits of entries may leave lanes idle. */
function depthOf({ results, depths }: LoadedPoint): string {
  const planned = depths === undefined ? Number.POSITIVE_INFINITY : sum(depths, ({ ops }) => ops)
  const all = results.flatMap(({ agents }) => agents.flatMap((agent) => agent.lanes || []))
  const lanes = [...new Set(all.map((own) => Math.min(own, planned)))]
  return lanes.length < 2 ? lanes.join() : `${Math.min(...lanes)}-${Math.max(...lanes)}`
}

function otherCauseOf({ load, results }: LoadedPoint): MeasuredRow['otherCause'] {
  const causes = results.flatMap((result) => result.causes)
  if (load.io_rate !== undefined && !isBelowRate(causes)) return 'rate'

  const isOfClient = causes.some((cause) => checksOf(cause).includes('client_had_room') && resultOf(cause) === 'broken')
  return isOfClient ? 'client' : null
}

function deliveryOf(point: LoadedPoint, tally: MachineTally, { servers }: RowFigures, read: number): Delivery | null {
  if (servers?.diskReadBytesPerSecond == null || servers.missing.length > 0) return null

  const fromDisks = servers.diskReadBytesPerSecond * tally.seconds
  const atEdges = sum([...tally.sums.servers.values()], ({ readBytesAtEdges }) => readBytesAtEdges)
  return { share: fromDisks / read, shareAtMost: (fromDisks + atEdges) / read, data: dataOf(point) }
}

/** A plan only knows the size of the data if it has written that data. */
function dataOf({ stage, counted, results }: LoadedPoint): Delivery['data'] {
  const planned = stage?.iterations.find(({ sequence }) => sequence === counted[0])?.load ?? {}
  const hasHoles = results.some(({ agents }) => agents.some(({ reach }) => reach?.hollowFile != null))
  if (hasHoles || ['fill', 'dedup_factor', 'compress_factor'].some((part) => part in planned)) return 'reducible'
  return planned.size === undefined ? 'unknown' : 'random'
}
