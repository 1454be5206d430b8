/**
 * Adds up the boards of all lanes of a stage, for progress while they work and for the result at the end.
 *
 * A board's `head` has the counters of its lane. Each pair of a result row and a size bucket has a key, `row * BUCKETS + bucket`. Once a key
 * is used, `slotOf[key]` is its slot, counted from 1. A slot has sums in `sums`, and a histogram in `fine`, which a thread's lanes share.
 */

import { sum } from '../../../shared/numbers.ts'
import { BUCKET_LABELS, BUCKETS } from '../../../work/objects/sizes.ts'
import { listsNames, OPS } from '../../../work/operations.ts'
import {
  countsOf,
  encodeHistogram,
  encodePairs,
  HISTOGRAM_LENGTH,
  pairsOf,
  scratchCounts,
} from '../../../work/results/histogram.ts'
import { binsByOp } from '../../../work/results/latency-bins.ts'
import type { Activity } from '../../../work/results/pauses.ts'
import type { SoFar } from '../../../work/results/so-far.ts'
import { addCounts, byOpAndBucket, mergeStats, unansweredIn } from '../../../work/results/stats.ts'
import type { LatencyBins, Measuring, OpName, OpStats } from '../../../work/types.ts'
import { type Board, HEAD, onePerThread, SUM, WARM } from '../../lanes/counters/board.ts'

/** Buffers take the first bytes of an operation even while the storage pauses. Only progress after this many ms speaks against a pause. */
const MOVED_AFTER_MS = 300

export interface Totals {
  readonly ops: number
  readonly bytes: number
  readonly errors: number
}

/** Adds up the operations, bytes and errors of these lanes, without the warm-up. */
export function totalsOf(boards: readonly Board[]): Totals {
  return { ops: slotSum(boards, SUM.COUNT), bytes: slotSum(boards, SUM.BYTES), errors: slotSum(boards, SUM.ERRORS) }
}

/** Adds up one counter over the boards of all lanes. `position`: one of HEAD. */
export function headSum(boards: readonly Board[], position: number): number {
  return boards.reduce((sum, { head }) => sum + (head[position] ?? 0), 0)
}

/** Bytes that operations in progress have transferred. */
export function unfinishedBytesOf(boards: readonly Board[]): number {
  return Math.max(0, headSum(boards, HEAD.UNFINISHED) + headSum(boards, HEAD.IN_PIECES))
}

/** The share of `count` objects that a prepare or a cleanup has dealt with, 0..1. */
export function objectsDone(boards: readonly Board[], count: number): number {
  const done = sum([HEAD.CREATED, HEAD.EXISTED, HEAD.DELETED, HEAD.MISSING], (at) => headSum(boards, at))
  return count === 0 ? 1 : Math.min(1, done / count)
}

/** Adds up the operations, bytes and errors of these lanes during the warm-up. */
export function warmupOf(boards: readonly Board[]): Totals {
  let [ops, bytes] = [0, 0]
  for (const { warm } of boards) {
    for (let at = 0; at < warm.length; at += WARM.LENGTH) {
      ops += warm[at + WARM.OPS] ?? 0
      bytes += warm[at + WARM.BYTES] ?? 0
    }
  }
  return { ops, bytes, errors: headSum(boards, HEAD.WARM_ERRORS) }
}

/** Adds up one counter over all lanes and all their slots (combinations of op and size). `position`: one of SUM. */
export function slotSum(boards: readonly Board[], position: number): number {
  let sum = 0
  for (const { sums } of boards) for (let at = position; at < sums.length; at += SUM.LENGTH) sum += sums[at] ?? 0
  return sum
}

/** Time that lanes spent in measured operations that succeeded, ns. */
export function busyNs(boards: readonly Board[]): number {
  return slotSum(boards, SUM.NS)
}

/**
 * Returns the seconds by which to divide a stage's operations for its rate: the mean measured time of the lanes. A lane that ran out of
 * work counts until the last one ended. If last operations ended after the stage's time, the time grows by what their late parts would have
 * taken, so that the rate is right even if single operations take long.
 */
export function measuredSeconds(boards: readonly Board[], durationMs: number | null = null): number {
  const endedAt = Math.max(0, ...boards.map(({ head }) => head[HEAD.ENDED_AT] ?? 0))
  const began = boards.filter(({ head }) => (head[HEAD.MEASURED_AT] ?? 0) > 0)
  if (began.length === 0) return 0

  const totalMs = sum(began, ({ head }) =>
    Math.max(0, (head[HEAD.MEASURED_UNTIL] || endedAt) - (head[HEAD.MEASURED_AT] ?? 0)),
  )
  const { ops, errors } = totalsOf(boards)
  // If half of the last of 10 operations came after the stage's time, only 9.5 were done in it. So the time grows by 10 / 9.5.
  const lateOps = headSum(boards, HEAD.LATE_SHARE)
  const growth = lateOps === 0 ? 1 : (ops + errors) / (ops + errors - lateOps)

  const measuredAt = headSum(began, HEAD.MEASURED_AT) / began.length
  return Math.max((growth * totalMs) / began.length, provenMs(boards, durationMs, endedAt - measuredAt)) / 1000
}

/**
 * An operation that ended after the stage's time may have waited in a queue until then. So the rate is no higher than the storage has
 * shown: by what it finished within that time, or by all successes in `wholeMs`. Returns the measured time that gives this rate.
 */
function provenMs(boards: readonly Board[], durationMs: number | null, wholeMs: number): number {
  const { ops } = totalsOf(boards)
  const endedAfter = headSum(boards, HEAD.SUCCEEDED_AFTER)
  if (endedAfter === 0 || durationMs === null) return 0

  const endedWithin = ops - endedAfter + headSum(boards, HEAD.CARRIED_IN)
  return Math.min(wholeMs, (durationMs * ops) / endedWithin)
}

/** How long a lane had work on average, without the warm-up. Lanes that haven't ended count until `at`. */
export function workedSeconds(boards: readonly Board[], at: number): number {
  const began = boards.filter(({ head }) => (head[HEAD.MEASURED_AT] ?? 0) > 0)
  const ms = sum(began, ({ head }) => Math.max(0, (head[HEAD.ENDED_AT] || at) - (head[HEAD.MEASURED_AT] ?? 0)))
  return ms / Math.max(1, began.length) / 1000
}

/** How busy the lanes were during `seconds` of measured time. */
export function laneUsageOf(boards: readonly Board[], seconds: number) {
  const total = seconds * boards.length
  const idle = Math.min(total, headSum(boards, HEAD.IDLE_MS) / 1000)
  const syncMs = headSum(boards, HEAD.SYNC_MS)
  const openingMs = headSum(boards, HEAD.OPENING_MS)
  const ops = boards.map((board) => totalsOf([board]).ops)
  const hungMs = Math.min(...boards.map(({ head }) => head[HEAD.LATE_MS] ?? 0))
  const firstDone = boards.map((board) => {
    // A lane that hangs has done nothing since.
    if (board.head[HEAD.FIRST_DONE] === 0) return totalsOf([board])
    return { ops: board.head[HEAD.FIRST_DONE_OPS] ?? 0, bytes: board.head[HEAD.FIRST_DONE_BYTES] ?? 0 }
  })
  return {
    lanes: boards.length,
    busyShare: total > 0 ? Math.min(1, (busyNs(boards) / 1e9 + syncMs / 1000) / total) : 0,
    turnShare: total > 0 ? idle / total : 0,
    ...(syncMs > 0 && { syncMs: Number((syncMs / boards.length).toPrecision(4)) }),
    ...(openingMs > 0 && { openingMs: Number((openingMs / boards.length).toPrecision(4)) }),
    laneOpsMin: Math.min(...ops),
    laneOpsMax: Math.max(...ops),
    lagMs: Math.max(0, ...boards.map(({ head }) => head[HEAD.LAG_MS] ?? 0)),
    timedOut: headSum(boards, HEAD.TIMED_OUT),
    ...(hungMs > 0 ? { hungMs } : {}),
    firstDone: { ops: sum(firstDone, ({ ops }) => ops), bytes: sum(firstDone, ({ bytes }) => bytes) },
  } satisfies Partial<Measuring>
}

/** Returns the distribution of the latencies so far for each operation, without the warm-up. */
export function latenciesOf(boards: readonly Board[]): LatencyBins[] {
  const threads = Map.groupBy(boards, ({ fine }) => fine)
  const histograms = [...onePerThread(boards)].flatMap(({ slotOf, fine, rows }) =>
    [...slotOf].flatMap((slot, key) => {
      if (slot === 0) return []
      const lanes = threads.get(fine) ?? []
      const at = (slot - 1) * SUM.LENGTH
      const totalNs = sum(lanes, ({ sums }) => (sums[at + SUM.NS] ?? 0) + (sums[at + SUM.WAITED_NS] ?? 0))
      const counts = fine.subarray((slot - 1) * HISTOGRAM_LENGTH, slot * HISTOGRAM_LENGTH)
      const row = rows[Math.floor(key / BUCKETS)]
      return [{ op: OPS[row?.op ?? 0] ?? '', totalNs, counts }]
    }),
  )
  return binsByOp(histograms)
}

/**
 * Returns copies of the lanes' counters (boards) in which each lane that still runs has an end time: when its counters were last collected,
 * or else `at`. It doesn't stop the lanes.
 */
export function stoppedAt(boards: readonly Board[], at: number): Board[] {
  return boards.map((board) => {
    // It is read first, so that an operation which has ended meanwhile gets no longer wait than it had.
    const seenAt = board.head[HEAD.SEEN_AT] || at
    const head = board.head.slice()
    head[HEAD.ENDED_AT] ||= seenAt
    // These calls follow the load, and are in no latency.
    if (head[HEAD.IS_CLOSING] === 1 || head[HEAD.REPEATS] === 1) head[HEAD.BUSY_SINCE] = 0
    return { ...board, head }
  })
}

/** The most combinations of op and size that one thread has counted. */
export function slotsUsed(boards: readonly Board[]): number {
  return Math.max(0, ...[...onePerThread(boards)].map(({ slotOf }) => Math.max(...slotOf)))
}

/**
 * Returns a result's rows of statistics: exact sums and a latency histogram over all lanes, by op and size bucket. `bits`: how much the
 * histograms are rounded (see `encodeRounded`).
 */
export function collectStats(boards: readonly Board[], bits = 0): OpStats[] {
  const stats: OpStats[] = []
  for (const [row, { op, name, load }] of (boards[0]?.rows ?? []).entries()) {
    const named = firstBucketOf(OPS[op] ?? 'get', load, name)
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      const collected = collectOne(boards, row * BUCKETS + bucket)
      if (collected === null) continue
      const { pairs, names, ...sums } = collected
      const listed = listsNames(named.op) && sums.count > 0 && { names }
      const histogram = encodePairs(pairs, bits)
      stats.push({ ...named, bucket: BUCKET_LABELS[bucket] ?? '', bucketIndex: bucket, ...sums, ...listed, histogram })
    }
  }
  return stats.sort(byOpAndBucket)
}

/** An operation that still has no answer when its stage ends. */
export interface Waiting {
  readonly op: OpName
  readonly ms: number
  /** The row of the results that it counts in, if the caller has chosen one. */
  readonly row?: OpStats | undefined
  /** Only in a stage with several loads. */
  readonly load?: string | undefined
}

/** Returns, for each kind of operation, how many are unanswered and the age of the oldest. */
export function inFlightOf(waiting: readonly Waiting[]): NonNullable<SoFar['inFlight']> {
  return [...Map.groupBy(waiting, ({ op }) => op)].map(([op, all]) => {
    return { op, count: all.length, oldestMs: Math.round(Math.max(...all.map(({ ms }) => ms))) }
  })
}

/**
 * Returns the statistics with the operations that are still in flight added as unanswered, with their waits as latencies. One that names no
 * row joins the row of its kind of operation if there is just one, and otherwise the first size bucket, because its size is unknown.
 */
export function withWaiting(stats: readonly OpStats[], waiting: readonly Waiting[]): OpStats[] {
  const byRow = Map.groupBy(waiting, ({ op, row, load }) => row ?? `${op} ${load}`)
  const added = [...byRow.values()].map((all) => {
    const { op, row, load } = all[0] as Waiting
    const ofOp = stats.filter((one) => one.op === op && one.load === load)
    const waits = all.map(({ ms }) => [ms * 1e6, 1] as const)
    return unansweredRow(row ?? (ofOp.length === 1 ? ofOp[0] : undefined) ?? firstBucketOf(op, load), waits)
  })
  return mergeStats([stats, added])
}

type RowName = Pick<OpStats, 'op' | 'job' | 'load' | 'bucket' | 'bucketIndex'>

/** Names a row's first size bucket, which also takes the operations whose size nobody knows. */
export function firstBucketOf(op: OpStats['op'], load: string | undefined, job?: string): RowName {
  const names = { op, ...(job !== undefined && { job }), ...(load !== undefined && { load }) }
  return { ...names, bucket: BUCKET_LABELS[0] ?? '', bucketIndex: 0 }
}

/** Returns statistics that only have unanswered operations, to be merged into `row`. Their waits count as latencies. */
export function unansweredRow(row: RowName, waits: readonly (readonly [ns: number, count: number])[]): OpStats {
  const unanswered = sum(waits, ([, count]) => count)
  const totalNs = Math.round(sum(waits, ([ns, count]) => ns * count))
  const histogram = encodeHistogram(countsOf(waits, scratchCounts()))
  return { ...row, count: 0, bytes: 0, errors: 0, unanswered, totalNs, histogram }
}

/** Adds up one size bucket of one row over all lanes. Null if no lane has counted anything there. */
function collectOne(boards: readonly Board[], key: number) {
  let [bytes, errors, unanswered, totalNs] = [0, 0, 0, 0]
  let names = 0
  if (boards.every(({ slotOf }) => slotOf[key] === 0)) return null
  for (const { slotOf, sums } of boards) {
    const slot = (slotOf[key] ?? 0) - 1
    if (slot < 0) continue
    const at = slot * SUM.LENGTH
    bytes += sums[at + SUM.BYTES] ?? 0
    names += sums[at + SUM.NAMES] ?? 0
    errors += sums[at + SUM.ERRORS] ?? 0
    unanswered += sums[at + SUM.UNANSWERED] ?? 0
    totalNs += (sums[at + SUM.NS] ?? 0) + (sums[at + SUM.WAITED_NS] ?? 0)
  }
  const ofThreads = [...onePerThread(boards)].flatMap(({ slotOf, fine }) => {
    const end = (slotOf[key] ?? 0) * HISTOGRAM_LENGTH
    return end > 0 ? [fine.subarray(end - HISTOGRAM_LENGTH, end)] : []
  })
  const pairs = pairsOf(sumOf(ofThreads))
  // Counted from the histogram, so that both agree: an abandoned lane may have been interrupted between two additions.
  let count = 0 - unanswered
  // Every second number of `pairs` is a count.
  for (let at = 1; at < pairs.length; at += 2) count += pairs[at] as number
  return { count, bytes, errors, ...unansweredIn(unanswered), totalNs: Math.round(totalNs), pairs, names }
}

function sumOf(histograms: readonly Float64Array[]): Float64Array {
  if (histograms.length === 1) return histograms[0] as Float64Array

  const sum = scratchCounts()
  for (const counts of histograms) addCounts(sum, counts)
  return sum
}

/** Adds the counters that a head has for each op. Most are 0. */
function addOfOps(sums: Float64Array, head: Float64Array): void {
  for (let at = HEAD.SUCCEEDED; at < sums.length; at++) {
    if (head[at] !== 0) sums[at] = (sums[at] as number) + (head[at] as number)
  }
}

/**
 * Returns, for each kind of operation that has begun in a workload or replay, how many have succeeded, have failed and are waiting. Pauses
 * are found from this. Lanes on files report at each beat, others at once.
 */
export function activityOf(boards: readonly Board[]): Activity[] {
  // This runs ten times per second for up to 8,192 lanes, on a core that they need.
  const sums = new Float64Array(HEAD.LENGTH)
  for (const { head } of boards) addOfOps(sums, head)

  const all = OPS.map((op, at) => ({
    op,
    succeeded: sums[HEAD.SUCCEEDED + at] as number,
    failed: sums[HEAD.FAILED + at] as number,
    bytes: sums[HEAD.BYTES + at] as number,
    waiting: 0,
    oldestAt: 0,
    movedAt: 0,
  }))
  for (const { head } of boards) {
    const since = head[HEAD.BUSY_SINCE] as number
    const busy = since > 0 ? all[head[HEAD.BUSY_OP] as number] : undefined
    if (busy === undefined || head[HEAD.IS_CLOSING] === 1) continue

    const movedAt = head[HEAD.MOVED_AT] as number
    const hasMoved = movedAt > since + MOVED_AFTER_MS && head[HEAD.IS_REPEAT] === 0
    const waitsSince = hasMoved ? movedAt : since
    if (hasMoved) busy.movedAt = Math.max(busy.movedAt, movedAt)
    busy.oldestAt = busy.waiting++ === 0 ? waitsSince : Math.min(busy.oldestAt, waitsSince)
  }
  return all.filter(({ succeeded, failed, waiting }) => succeeded + failed + waiting > 0)
}
