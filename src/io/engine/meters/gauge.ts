/** Adds up the boards of all lanes of a stage, for progress while they work and for the result at the end. */

import { type Board, HEAD, onePerThread, SUM, WARM } from '../../lanes/counters/board.ts'
import { BUCKET_LABELS, BUCKETS } from '../../shared/objects/sizes.ts'
import { OPS } from '../../shared/operations.ts'
import { encodeHistogram, HISTOGRAM_LENGTH, totalOf } from '../../shared/results/histogram.ts'
import { binsByOp } from '../../shared/results/latency-bins.ts'
import type { Activity } from '../../shared/results/pauses.ts'
import { addCounts, byOpAndBucket } from '../../shared/results/stats.ts'
import type { LatencyBins, Measuring, OpStats } from '../../shared/types.ts'

export interface Totals {
  readonly ops: number
  readonly bytes: number
  readonly errors: number
}

/** Totals without the warm-up. */
export function totalsOf(boards: readonly Board[]): Totals {
  let [ops, bytes, errors] = [0, 0, 0]
  for (const { sums } of boards) {
    for (let at = 0; at < sums.length; at += SUM.LENGTH) {
      ops += sums[at] ?? 0
      bytes += sums[at + SUM.BYTES] ?? 0
      errors += sums[at + SUM.ERRORS] ?? 0
    }
  }
  return { ops, bytes, errors }
}

export function headSum(boards: readonly Board[], position: number): number {
  return boards.reduce((sum, { head }) => sum + (head[position] ?? 0), 0)
}

/** The share of `count` objects that a prepare or a cleanup has dealt with, 0..1. */
export function objectsDone(boards: readonly Board[], count: number): number {
  const done = [HEAD.CREATED, HEAD.EXISTED, HEAD.DELETED, HEAD.MISSING].reduce(
    (sum, at) => sum + headSum(boards, at),
    0,
  )
  return count === 0 ? 1 : Math.min(1, done / count)
}

/** Totals of the warm-up. */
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

/** Time that lanes spent in measured operations, ns. */
export function busyNs(boards: readonly Board[]): number {
  let ns = 0
  for (const { sums } of boards) for (let at = SUM.NS; at < sums.length; at += SUM.LENGTH) ns += sums[at] ?? 0
  return ns
}

/**
 * Average measured time of the lanes, in seconds, so that operations per second are right even if single operations take long. Each
 * lane begins between two operations. A part of its last one may be after the stage's time: the time is longer by what all these
 * parts would have taken. A lane that ran out of work counts until the last one ended.
 */
export function measuredSeconds(boards: readonly Board[]): number {
  const endedAt = Math.max(0, ...boards.map(({ head }) => head[HEAD.ENDED_AT] ?? 0))
  const began = boards.filter(({ head }) => (head[HEAD.MEASURED_AT] ?? 0) > 0)
  let total = 0
  for (const { head } of began) {
    const until = head[HEAD.MEASURED_UNTIL] || endedAt
    total += Math.max(0, until - (head[HEAD.MEASURED_AT] ?? 0))
  }
  if (began.length === 0) return 0
  const { ops, errors } = totalsOf(boards)
  const late = headSum(boards, HEAD.LATE_SHARE)
  const growth = late === 0 ? 1 : (ops + errors) / (ops + errors - late)
  return (growth * total) / began.length / 1000
}

/** How busy the lanes were during `seconds` of measured time. */
export function loadOf(
  boards: readonly Board[],
  seconds: number,
): Pick<
  Measuring,
  'lanes' | 'busyShare' | 'turnShare' | 'laneOpsMin' | 'laneOpsMax' | 'lagMs' | 'timedOut' | 'firstDone'
> {
  const total = seconds * boards.length
  const turns = Math.min(total, headSum(boards, HEAD.TURN_MS) / 1000)
  const ops = boards.map((board) => totalsOf([board]).ops)
  const firstDone = boards.map((board) => {
    // A lane that hangs has done nothing since.
    if (board.head[HEAD.FIRST_DONE] === 0) return totalsOf([board])
    return { ops: board.head[HEAD.FIRST_DONE_OPS] ?? 0, bytes: board.head[HEAD.FIRST_DONE_BYTES] ?? 0 }
  })
  return {
    lanes: boards.length,
    busyShare: total > 0 ? Math.min(1, (busyNs(boards) / 1e9 + headSum(boards, HEAD.SYNC_MS) / 1000) / total) : 0,
    turnShare: total > 0 ? turns / total : 0,
    laneOpsMin: Math.min(...ops),
    laneOpsMax: Math.max(...ops),
    lagMs: Math.max(0, ...boards.map(({ head }) => head[HEAD.LAG_MS] ?? 0)),
    timedOut: headSum(boards, HEAD.TIMED_OUT),
    firstDone: {
      ops: firstDone.reduce((sum, one) => sum + one.ops, 0),
      bytes: firstDone.reduce((sum, one) => sum + one.bytes, 0),
    },
  }
}

/** Latencies so far, without the warm-up. */
export function latenciesOf(boards: readonly Board[]): LatencyBins[] {
  const threads = Map.groupBy(boards, ({ fine }) => fine.buffer)
  const histograms = [...onePerThread(boards)].flatMap(({ slotOf, fine, rows }) =>
    [...slotOf].flatMap((slot, key) => {
      if (slot === 0) return []
      const lanes = threads.get(fine.buffer) ?? []
      const totalNs = lanes.reduce((sum, { sums }) => sum + (sums[(slot - 1) * SUM.LENGTH + SUM.NS] ?? 0), 0)
      const counts = fine.subarray((slot - 1) * HISTOGRAM_LENGTH, slot * HISTOGRAM_LENGTH)
      return [{ op: OPS[rows[Math.floor(key / BUCKETS)]?.op ?? 0] ?? '', totalNs, counts }]
    }),
  )
  return binsByOp(histograms)
}

/** Exact sums over all lanes, by op and size bucket. */
export function collectStats(boards: readonly Board[]): OpStats[] {
  const stats: OpStats[] = []
  for (const [row, { op, name }] of (boards[0]?.rows ?? []).entries()) {
    const named = { op: OPS[op] ?? 'get', ...(name === undefined ? {} : { job: name }) }
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      const collected = collectOne(boards, row * BUCKETS + bucket)
      if (collected === null) continue
      const { counts, ...sums } = collected
      const histogram = encodeHistogram(counts)
      stats.push({ ...named, bucket: BUCKET_LABELS[bucket] ?? '', bucketIndex: bucket, ...sums, histogram })
    }
  }
  return stats.sort(byOpAndBucket)
}

function collectOne(
  boards: readonly Board[],
  key: number,
): { count: number; bytes: number; errors: number; totalNs: number; counts: Float64Array } | null {
  let [bytes, errors, totalNs] = [0, 0, 0]
  if (boards.every(({ slotOf }) => slotOf[key] === 0)) return null
  const counts = new Float64Array(HISTOGRAM_LENGTH)
  for (const { slotOf, sums } of boards) {
    const slot = (slotOf[key] ?? 0) - 1
    if (slot < 0) continue
    const at = slot * SUM.LENGTH
    bytes += sums[at + SUM.BYTES] ?? 0
    errors += sums[at + SUM.ERRORS] ?? 0
    totalNs += sums[at + SUM.NS] ?? 0
  }
  for (const { slotOf, fine } of onePerThread(boards)) {
    const end = (slotOf[key] ?? 0) * HISTOGRAM_LENGTH
    if (end > 0) addCounts(counts, fine.subarray(end - HISTOGRAM_LENGTH, end))
  }
  // Counted from the histogram, so that both agree: an abandoned lane may have been interrupted between two additions.
  return { count: totalOf(counts), bytes, errors, totalNs: Math.round(totalNs), counts }
}

/** Of a workload or replay, for each kind of operation that has begun. Lanes on files report at each beat, others at once. */
export function activityOf(boards: readonly Board[]): Activity[] {
  const all = OPS.map((op) => ({ op, succeeded: 0, failed: 0, bytes: 0, waiting: 0, oldestAt: 0 }))
  // This runs ten times per second on a core that lanes need, so it goes through each board once.
  for (const { head } of boards) {
    for (let at = 0; at < all.length; at++) {
      const one = all[at] as (typeof all)[number]
      one.succeeded += head[HEAD.SUCCEEDED + at] as number
      one.failed += head[HEAD.FAILED + at] as number
      one.bytes += head[HEAD.BYTES + at] as number
    }
    const since = head[HEAD.BUSY_SINCE] as number
    const busy = since > 0 ? all[head[HEAD.BUSY_OP] as number] : undefined
    if (busy !== undefined) busy.oldestAt = busy.waiting++ === 0 ? since : Math.min(busy.oldestAt, since)
  }
  return all.filter(({ succeeded, failed, waiting }) => succeeded + failed + waiting > 0)
}
