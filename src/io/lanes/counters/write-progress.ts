/**
 * Notes how far each lane has come with its sequential or interleaved writes. A lane goes through its stretch in order, and waits after
 * a failure. So counts say which blocks it has written: after 40 successes, a failure and 9 successes, the first 50 but number 40.
 */

import type { Share } from '../../shared/objects/shares.ts'
import type { ExecuteWork, WorkloadOp } from '../../shared/types.ts'

/** In shared memory, so that a lane that hangs keeps nothing back. */
export interface WriteProgress {
  /** Numbers for each lane. */
  readonly length: number
  /** Null for the entries that leave no trail. */
  readonly ofEntries: readonly (Float64Array | null)[]
}

/** The lane's stretch, its writes that have ended, and its gaps: pairs of the first failure in a row and the write after the last. */
const AT = { FIRST: 0, STEP: 1, COUNT: 2, ENDED: 3, HAS_MORE_GAPS: 4, GAP_COUNT: 5, GAPS: 6 } as const

/** Each gap makes the report longer. */
const GAPS_OF_ALL = 1024
const LANE_GAPS_MIN = 4

interface Writer {
  readonly job: { readonly writeProgress?: WriteProgress | undefined }
  readonly seat: { readonly index: number }
}

export function leavesTrail(op: WorkloadOp | null, { tracksWrites }: ExecuteWork): boolean {
  return tracksWrites === true && op?.op === 'write' && (op.order ?? 'random') !== 'random'
}

/** Undefined if no entry leaves a trail. */
export function newWriteProgress(work: ExecuteWork, lanes: number): WriteProgress | undefined {
  const length = AT.GAPS + 2 * Math.max(LANE_GAPS_MIN, Math.floor(GAPS_OF_ALL / lanes))
  const ofEntries = work.ops.map((op) =>
    leavesTrail(op, work) ? new Float64Array(new SharedArrayBuffer(8 * length * lanes)) : null,
  )
  return ofEntries.some((one) => one !== null) ? { length, ofEntries } : undefined
}

function numbersOf({ job: { writeProgress }, seat: { index } }: Writer, entry = -1): Float64Array | undefined {
  return writeProgress?.ofEntries[entry]?.subarray(index * writeProgress.length, (index + 1) * writeProgress.length)
}

export function noteStretch(lane: Writer, entry: number, { first, step, count }: Share): void {
  numbersOf(lane, entry)?.set([first, step, count], AT.FIRST)
}

export function noteWritten(lane: Writer, entry: number | undefined, blocks: number): void {
  const own = numbersOf(lane, entry)
  if (own !== undefined) own[AT.ENDED] = (own[AT.ENDED] as number) + blocks
}

export function noteFailedWrite(lane: Writer, entry: number | undefined): void {
  const own = numbersOf(lane, entry)
  if (own === undefined) return

  const failed = own[AT.ENDED] as number
  const gaps = own[AT.GAP_COUNT] as number
  const free = AT.GAPS + 2 * gaps
  const followsGap = gaps > 0 && own[free - 1] === failed
  if (followsGap || free === own.length) {
    // Without room, the last gap takes in the successes after it.
    own[free - 1] = failed + 1
    if (!followsGap) own[AT.HAS_MORE_GAPS] = 1
  } else {
    own.set([failed, failed + 1], free)
    own[AT.GAP_COUNT] = gaps + 1
  }
  own[AT.ENDED] = failed + 1
}

export interface LaneProgress {
  readonly stretch: Share
  /** Its writes from number `from` to before `to` have succeeded. They count on when the stretch starts again. */
  readonly spans: readonly { readonly from: number; readonly to: number }[]
  /** Some successes are missing from the spans. */
  readonly hasMoreGaps: boolean
}

/** Of the lanes that have blocks of this entry. */
export function progressOf({ length, ofEntries }: WriteProgress, entry: number): LaneProgress[] {
  const all = ofEntries[entry] ?? new Float64Array(0)
  const lanes = Array.from({ length: all.length / length }, (_, lane): LaneProgress => {
    const own = all.slice(lane * length, (lane + 1) * length)
    const read = (at: number): number => own[at] as number

    const gaps = read(AT.GAP_COUNT)
    const spans = Array.from({ length: gaps + 1 }, (_, gap) => ({
      from: gap === 0 ? 0 : read(AT.GAPS + 2 * gap - 1),
      to: read(gap === gaps ? AT.ENDED : AT.GAPS + 2 * gap),
    }))
    return {
      stretch: { first: read(AT.FIRST), step: read(AT.STEP), count: read(AT.COUNT) },
      spans: spans.filter(({ from, to }) => from < to),
      hasMoreGaps: read(AT.HAS_MORE_GAPS) === 1,
    }
  })
  return lanes.filter(({ stretch }) => stretch.count > 0)
}
