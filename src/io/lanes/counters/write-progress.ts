/**
 * Notes how far each lane has come with its sequential or interleaved writes. A lane goes through its stretch in order, and waits after
 * a failure. So counts say which blocks it has written: after 40 successes, a failure and 9 successes, the first 50 but number 40.
 * The lanes of a job count together. Their writes end in any order, so each one that fails or isn't sent tells its number.
 */

import { leavesTrail } from '../../../work/inventory/blocks/trails.ts'
import type { JobPosition } from '../../../work/lanes/job-positions.ts'
import type { Share } from '../../../work/objects/shares.ts'
import type { ExecuteWork } from '../../../work/types.ts'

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
  readonly assignment: { readonly inJob: Pick<JobPosition, 'index' | 'depth'> }
}

/**
 * Allocates the shared memory in which lanes note which blocks their sequential or interleaved writes have reached. Undefined if no entry
 * needs that (`leavesTrail`). With jobs, `lanes` is the number of jobs.
 */
export function newWriteProgress(work: ExecuteWork, lanes: number): WriteProgress | undefined {
  const length = AT.GAPS + 2 * Math.max(LANE_GAPS_MIN, Math.floor(GAPS_OF_ALL / lanes))
  const ofEntries = work.ops.map((op) =>
    leavesTrail(op, work) ? new Float64Array(new SharedArrayBuffer(8 * length * lanes)) : null,
  )
  return ofEntries.some((one) => one !== null) ? { length, ofEntries } : undefined
}

function numbersOf({ job: { writeProgress }, assignment }: Writer, entry = -1): Float64Array | undefined {
  const { index } = assignment.inJob
  return writeProgress?.ofEntries[entry]?.subarray(index * writeProgress.length, (index + 1) * writeProgress.length)
}

/** Notes which blocks the lane is going to write for the entry at position `entry`. Does nothing if that entry's progress isn't tracked. */
export function noteStretch(lane: Writer, entry: number, { first, step, count }: Share): void {
  numbersOf(lane, entry)?.set([first, step, count], AT.FIRST)
}

/** Adds `blocks` successful writes to the lane's progress in the entry at position `entry`, if that progress is tracked. */
export function noteWritten(lane: Writer, entry: number | undefined, blocks: number): void {
  const own = numbersOf(lane, entry)
  if (own !== undefined) own[AT.ENDED] = (own[AT.ENDED] as number) + blocks
}

/**
 * Notes a failed write as a gap in the blocks that the lane has written. `item`: how many writes its job has taken before this one. A lane
 * that is alone in its job knows that from its counts.
 */
export function noteFailedWrite(lane: Writer, entry: number | undefined, item: number): void {
  const own = numbersOf(lane, entry)
  if (own === undefined) return

  const ended = own[AT.ENDED] as number
  addGap(own, lane.assignment.inJob.depth > 1 ? item : ended)
  own[AT.ENDED] = ended + 1
}

/** Keeps the gaps in order, and joins those that touch. */
function addGap(own: Float64Array, failed: number): void {
  const count = own[AT.GAP_COUNT] as number
  const ends = own.subarray(AT.GAPS)
  let next = 2 * count
  while (next > 0 && (ends[next - 2] as number) > failed) next -= 2

  const followsGap = next > 0 && (ends[next - 1] as number) >= failed
  const precedesGap = next < 2 * count && ends[next] === failed + 1
  if (followsGap && precedesGap) {
    ends.copyWithin(next - 1, next + 1, 2 * count)
    own[AT.GAP_COUNT] = count - 1
  } else if (followsGap) {
    ends[next - 1] = Math.max(ends[next - 1] as number, failed + 1)
  } else if (precedesGap) {
    ends[next] = failed
  } else if (2 * count < ends.length) {
    ends.copyWithin(next + 2, next, 2 * count).set([failed, failed + 1], next)
    own[AT.GAP_COUNT] = count + 1
  } else {
    // Without room, a neighbouring gap takes in the successes between them.
    if (next > 0) ends[next - 1] = failed + 1
    else ends[0] = failed
    own[AT.HAS_MORE_GAPS] = 1
  }
}

export interface LaneProgress {
  readonly stretch: Share
  /** Its writes from number `from` to before `to` have succeeded. They count on when the stretch starts again. */
  readonly spans: readonly { readonly from: number; readonly to: number }[]
  /** Some successes are missing from the spans. */
  readonly hasMoreGaps: boolean
}

/** Returns which writes of an entry have succeeded, for each lane that has blocks of that entry. */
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
