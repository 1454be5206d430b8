/**
 * The row over time, and the one way to add rows up. An operation counts in the row in which it ended. Logs, charts, windows, the live view,
 * events, trends and comparisons all use this file and `row-cuts.ts`, so they agree about any span of whole rows. Pure.
 */

import { joinMachineSamples } from '../machines/join.ts'
import type { MachineSample } from '../machines/sample.ts'
import type { OpGroup } from '../operations.ts'
import { type FineHistogram, percentileOf, sumOfHistograms } from './fine-histogram.ts'
import { type Bins, binsOfHistogram } from './latency-bins.ts'
import { type LoadSample, loadSampleOf } from './load-samples.ts'
import { type SummedWork, sumOfWork, type Work, WorkSum } from './work-sum.ts'

/** Operations of one kind in one interval. */
export interface GroupSample {
  readonly ops: number
  readonly bytes: number
  readonly meanNs: number
  readonly p50Ns: number
  readonly p90Ns: number
  readonly p99Ns: number
}

/** A row in a list, where it begins at the end of the one before it. There is one for each second or `perfLogIntervalMs`, also in a warm-up. */
export interface PerfSample {
  /** End of the interval, in seconds since the start of the stage. */
  readonly second: number
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  /** Within 3.2 % of the percentiles of the interval's operations. Up to format 10, a joined sample has the highest of its parts. */
  readonly p50Ns: number
  readonly p99Ns: number
  /** The highest latency of the operations that succeeded in the interval, up to 0.8 % too high. Missing without latencies, and up to format 9. */
  readonly maxNs?: number | undefined
  /** A histogram of the same latencies. Missing if `maxNs` is, and up to format 10. */
  readonly histogram?: FineHistogram | undefined
  /** Format 10 has this coarse histogram instead: see `BIN_BOUNDS_NS`. */
  readonly bins?: Bins | undefined
  /** What each load did with each kind of operation. They add up to the sample. Missing if the other fields tell that: see `loadsOf`. */
  readonly loads?: readonly LoadSample[] | undefined
  /** Up to format 11, the percentiles of a kind in a joined mix are the highest of its parts. */
  readonly get: GroupSample
  readonly put: GroupSample
  /** Stat, list, delete. */
  readonly meta: GroupSample
  /** True if the interval belongs to the warm-up. A row of a chart may have a part of it. */
  readonly warm: boolean
  /** Shares of the host's CPU time in this interval, 0..1. Null if the system doesn't report them. */
  readonly cpu: { readonly user: number; readonly system: number; readonly iowait: number } | null
  /** What the agent's host did. Missing in a total, for a time without samples, and up to format 10. */
  readonly machine?: MachineSample | undefined
}

/** A row by itself. */
export interface Row extends PerfSample {
  /** The second at which it begins. */
  readonly from: number
}

export const NO_OPERATIONS: GroupSample = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }
const NO_GROUPS = { get: NO_OPERATIONS, put: NO_OPERATIONS, meta: NO_OPERATIONS }

/** A row in which nothing happened. With counts, it stands for a time of which only the totals are known. */
export const EMPTY_SAMPLE: PerfSample = {
  ...{ second: 0, ops: 0, bytes: 0, errors: 0, p50Ns: 0, p99Ns: 0 },
  ...{ ...NO_GROUPS, warm: false, cpu: null },
}

/** Returns all operations of a row together. */
export function workOf(row: PerfSample): SummedWork {
  return sumOfWork(worksOf(row))
}

/** Returns the same in parts, for a caller that adds more to them. */
export function worksOf(row: PerfSample): readonly Work[] {
  return row.loads ?? [timedWorkOf(row), missedWorkOf(row)]
}

/** Only operations with latencies are in the groups of a row. */
function timedWorkOf({ errors, maxNs, histogram, p50Ns, p99Ns, get, put, meta }: PerfSample): Work {
  const [ops, bytes] = [get.ops + put.ops + meta.ops, get.bytes + put.bytes + meta.bytes]
  const meanNs = ops === 0 ? 0 : (get.ops * get.meanNs + put.ops * put.meanNs + meta.ops * meta.meanNs) / ops
  return { ops, bytes, errors, meanNs, maxNs, histogram, p50Ns, p99Ns }
}

/** The operations of samples that a receiver has missed. Only their number is known. */
function missedWorkOf({ ops, bytes, get, put, meta }: PerfSample): Work {
  return { ops: ops - get.ops - put.ops - meta.ops, bytes: bytes - get.bytes - put.bytes - meta.bytes, errors: 0 }
}

/** Returns the kind that all operations of a row have. Undefined for a mix, and without operations. */
function onlyKindOf({ get, put, meta }: PerfSample): OpGroup | undefined {
  if (put.ops + meta.ops === 0) return get.ops > 0 ? 'get' : undefined
  if (get.ops + meta.ops === 0) return 'put'
  return get.ops + put.ops === 0 ? 'meta' : undefined
}

/** A sample this many times as long as the ones before it may be that of a process that stood still. Joined ones only double. */
const STILL_LENGTHS = 2.5

/** Tells whether the operations of a sample of this length have waited for most of it, so that they have all ended at its end. */
export function stoodStill({ maxNs = 0 }: PerfSample, seconds: number, usualSeconds: number): boolean {
  return usualSeconds > 0 && seconds > STILL_LENGTHS * usualSeconds && maxNs / 1e9 > seconds / 2
}

/** Returns a row that is this many seconds later. */
export function movedRow(row: Row, seconds: number): Row {
  return { ...row, from: row.from + seconds, second: row.second + seconds }
}

/** Returns the coarse histogram of a row. Undefined without latencies, and up to format 9. */
export function binsOf({ histogram, bins }: PerfSample): Bins | undefined {
  return histogram === undefined ? bins : binsOfHistogram(histogram)
}

/** The hosts' samples are joined in batches of this many. */
const MACHINES_BATCH = 64

type GroupSum = { -readonly [Key in keyof GroupSample]: number }

interface LoadSum {
  readonly name: string
  readonly kind: OpGroup | undefined
  readonly sum: WorkSum
}

/** Adds up rows of consecutive intervals or of several agents, in constant memory. */
export class RowSum {
  readonly #loads: LoadSum[] = []
  /** Until `sample`, `meanNs` is the sum of all latencies. */
  readonly #groups: Record<OpGroup, GroupSum> = {
    get: { ...NO_OPERATIONS },
    put: { ...NO_OPERATIONS },
    meta: { ...NO_OPERATIONS },
  }
  #bins: Bins | undefined
  /** Null once a row has none. */
  #machines: MachineSample[] | null = []
  #warm = false
  #last: PerfSample = EMPTY_SAMPLE

  add(row: PerfSample): void {
    if (row.loads !== undefined) for (const load of row.loads) this.#sumOf(load.name, load.kind).add(load)
    else {
      this.#addWork(onlyKindOf(row), timedWorkOf(row))
      this.#addWork(undefined, missedWorkOf(row))
    }

    addGroup(this.#groups.get, row.get)
    addGroup(this.#groups.put, row.put)
    addGroup(this.#groups.meta, row.meta)
    if (row.bins !== undefined) this.#bins = sumOfHistograms([this.#bins, row.bins])
    this.#addMachine(row.machine)
    this.#warm ||= row.warm
    this.#last = row
  }

  /** The sum so far. It ends with the last row, and has its `cpu`. It has a `machine` if all rows have one. */
  get sample(): PerfSample {
    const works = this.#loads.map(({ sum }) => sum.work)
    const [only, other] = works
    const { ops, bytes, errors, p50Ns, p99Ns, maxNs, histogram } = only && !other ? only : sumOfWork(works)
    const loads = this.#loads.map(({ name, kind }, at) => loadSampleOf(name, kind, works[at] as Work))
    const machines = this.#machines ?? []
    return {
      second: this.#last.second,
      ops,
      bytes,
      errors,
      p50Ns,
      p99Ns,
      get: groupOf('get', this.#groups.get, loads),
      put: groupOf('put', this.#groups.put, loads),
      meta: groupOf('meta', this.#groups.meta, loads),
      warm: this.#warm,
      cpu: this.#last.cpu,
      ...(maxNs !== undefined && { maxNs }),
      ...(histogram === undefined ? this.#bins && { bins: this.#bins } : { histogram }),
      ...(tellMore(loads) && { loads }),
      ...(machines.length > 0 && { machine: joinMachineSamples(machines) }),
    }
  }

  #addWork(kind: OpGroup | undefined, work: Work): void {
    if (hasWork(work)) this.#sumOf('', kind).add(work)
  }

  #sumOf(name: string, kind: OpGroup | undefined): WorkSum {
    for (const load of this.#loads) if (load.kind === kind && load.name === name) return load.sum
    const sum = new WorkSum()
    this.#loads.push({ name, kind, sum })
    return sum
  }

  #addMachine(machine: MachineSample | undefined): void {
    if (machine === undefined || this.#machines === null) this.#machines = null
    else if (this.#machines.push(machine) >= MACHINES_BATCH) this.#machines = [joinMachineSamples(this.#machines)]
  }
}

/** A lane may count a latency a moment before its operation. */
function hasWork({ ops, bytes, errors, maxNs, p99Ns = 0 }: Work): boolean {
  return ops !== 0 || bytes !== 0 || errors > 0 || maxNs !== undefined || p99Ns > 0
}

/** Tells whether these loads of a row say more than its other fields: they have names, or kinds that `onlyKindOf` wouldn't give. */
export function tellMore(loads: readonly LoadSample[]): boolean {
  const kinds = loads.filter(({ kind }) => kind !== undefined)
  return loads.some(({ name }) => name !== '') || kinds.length > 1 || kinds[0]?.ops === 0
}

function addGroup(sum: GroupSum, group: GroupSample): void {
  if (group.ops === 0 && group.bytes === 0) return
  sum.ops += group.ops
  sum.bytes += group.bytes
  sum.meanNs += group.ops * group.meanNs
  sum.p50Ns = Math.max(sum.p50Ns, group.p50Ns)
  sum.p90Ns = Math.max(sum.p90Ns, group.p90Ns)
  sum.p99Ns = Math.max(sum.p99Ns, group.p99Ns)
}

/** A kind has the figures of its loads. If those don't tell them, as in older formats, it has the highest percentiles of its rows. */
function groupOf(kind: OpGroup, sum: GroupSum, loads: readonly LoadSample[]): GroupSample {
  const own = loads.filter((load) => load.kind === kind)
  if (own.length === 0 && sum.ops === 0 && sum.bytes === 0) return NO_OPERATIONS

  const isKnown = loads.every((load) => load.kind !== undefined || load.meanNs === 0)
  const { ops, bytes, meanNs, histogram, maxNs, p50Ns, p99Ns } = sumOfWork(own)
  if (!isKnown) return { ...sum, meanNs: Math.round(sum.meanNs / sum.ops) || 0 }
  if (histogram === undefined) return { ...sum, ops, bytes, meanNs }
  return { ops, bytes, meanNs, p50Ns, p90Ns: percentileOf(histogram, 90, maxNs), p99Ns }
}

/** Adds up some rows. The samples of several agents must have no `machine`, because hosts can't be added up. */
export function sumOfSamples(parts: readonly PerfSample[]): PerfSample {
  if (parts.length === 1) return parts[0] as PerfSample

  const sum = new RowSum()
  for (const part of parts) sum.add(part)
  return sum.sample
}

/** Joins two samples into one that ends with `b`. */
export function joinSamples(a: PerfSample, b: PerfSample): PerfSample {
  return sumOfSamples([a, b])
}

/** Returns the loads of a row. One without that field has a single load without a name. */
export function loadsOf(row: PerfSample): readonly LoadSample[] {
  return row.loads ?? (hasWork(row) ? [loadSampleOf('', onlyKindOf(row), timedWorkOf(row))] : [])
}

/** Returns a row with the percentiles of its histograms, also for each kind of operation. */
export function withTruePercentiles(row: PerfSample): PerfSample {
  const sum = new RowSum()
  sum.add(row)
  return sum.sample
}
