/** Performs the operations of one lane that uses object storage, one at a time. Many lanes share a thread. */

import { IoError } from '../../shared/io-errors.ts'
import { contentKey } from '../contents/content.ts'
import { FileStore } from '../stores/file.ts'
import type { HttpStore } from '../stores/http/store.ts'
import { Operation, type QueueStore } from '../stores/operation.ts'
import type { Verify } from '../stores/types.ts'
import type { RequestQueue } from '../system/queue.ts'
import { HALT, MARK_TIME, REQUEST, RESULT } from '../system/queue-layout.ts'
import { Alarm } from './alarm.ts'
import { Comparison, tooLongError } from './compare-contents.ts'
import { CONTROL, HEAD } from './counters/board.ts'
import type { Job } from './jobs.ts'
import { isStopped, type LaneContext, type Script, startLane } from './lane.ts'
import { lacksLease, leaseEnd, untilLeased } from './lane-lease.ts'
import { clearProgress, HttpProgress, showFileProgress } from './lane-progress.ts'
import { errorOf } from './request-errors.ts'
import { spinUntil } from './spinning.ts'

/** How often a lane looks whether it may continue, ms. */
const LOOK_MS = 1
/** Turns of the event loop in which a lane looks for the end of an operation on a file, before it sleeps in between. */
const LOOKS_MAX = 100
/** A pausing lane notices a stop within this time, ms. */
const PAUSE_MS_MAX = 100

const alarm = new Alarm()

/** Makes the waits of this thread's lanes cheap, if the job's operations have times at which they are due. Call it before the start. */
export async function prepareWaits({ assignments, logPart, accelerators }: Job): Promise<void> {
  const isPaced =
    logPart !== null || accelerators !== null || assignments.some(({ schedule }) => schedule !== undefined)
  if (isPaced) await alarm.prepare()
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

/**
 * Runs one lane on object storage: it performs and times the script's operations one at a time, with their retries, until the script ends,
 * its deadline passes or the stage is stopped. `thread` performs operations on files, which such a stage may have too.
 */
export async function runObjectLane(lane: LaneContext, script: Script, thread: ThreadForFiles | null): Promise<void> {
  const op = new Operation()
  const progress = new HttpProgress(lane)
  op.progress = progress
  let endedAt = performance.now()
  startLane(lane, endedAt, script.measuredFrom)

  // One round for each operation. Its steps stay in this function, because each further promise lowers the rate.
  for (;;) {
    if (Atomics.load(lane.control, CONTROL.DONE) !== 0) lane.recorder.noteFirstDone()
    const next = script.next(op, true)
    if (next === 'over') break
    if (next === 'later') {
      const { heldUntil = 0 } = script
      await (heldUntil > 0 ? pauseUntil(lane, heldUntil) : (script.wait ?? pause(LOOK_MS)))
      endedAt = performance.now()
      if (isStopped(lane) || endedAt >= script.deadline) break
      continue
    }

    // Wait until the operation is due, and the agent has a lease.
    const startAt = Math.max(op.startAt, script.resumeAt)
    op.begunAt = performance.now()
    // If the lane is free and the operation is due before the deadline, a late timer doesn't cancel it.
    let readyAt = Math.max(startAt, op.begunAt)
    if (startAt > op.begunAt) {
      await pauseUntil(lane, Math.min(startAt, script.deadline))
      op.begunAt = performance.now()
    }
    if (op.begunAt >= leaseEnd(lane)) {
      await untilLeased(lane, script.deadline)
      op.begunAt = performance.now()
      readyAt = op.begunAt
    }
    if (isStopped(lane) || readyAt >= script.deadline) {
      script.drop?.(op)
      endedAt = op.begunAt
      break
    }

    // With a fixed rate, the operation was chosen long before, when other gateways were busy.
    const balance = op.action?.balance
    if (balance !== undefined) op.store = balance.enter(op.at)
    const store = httpStoreOf(op)

    // One round for each attempt.
    for (;;) {
      op.error = undefined
      op.endedAt = op.begunAt
      op.firstByteAt = 0
      const check = op.verifies ? new Comparison(op, lane.pools) : null
      showAttempt(lane, op, progress)
      try {
        op.answer = await (store === null ? performOnFile(op, thread, lane) : sendToStore(op, store, lane, check))
        if (check !== null && op.ref.size >= 0 && op.answer > op.ref.size) throw tooLongError(op.answer, op.ref.size)
      } catch (error) {
        op.error = error
      }
      // No operation is in progress any more.
      lane.recorder.begin(-1, 0)
      if (store !== null) {
        op.endedAt = performance.now() - (check?.ms ?? 0)
        op.movingMs += progress.end(op.endedAt)
      }

      const retryAt = script.end(op)
      if (retryAt === 0) break
      await pauseUntil(lane, retryAt)
      // The wait for a lease isn't part of the operation's time.
      if (lacksLease(lane)) op.begunAt += await untilLeased(lane)
      if (isStopped(lane)) {
        op.isCalledOff = true
        script.end(op)
        break
      }
      op.attempt++
    }
    balance?.leave()
    endedAt = op.endedAt
  }

  while (script.last?.(op) === true) {
    await performAfterLoad(op, lane, thread)
    script.end(op)
  }
  script.finish(endedAt)
}

/** Null if the operation is on a file. */
function httpStoreOf(op: Operation): HttpStore | null {
  return 'stat' in op.at ? (op.at as HttpStore) : null
}

/** Shows on the lane's board that an attempt begins now. */
function showAttempt({ recorder, timing }: LaneContext, op: Operation, progress: HttpProgress): void {
  const attemptAt = performance.now()
  const { toEngineClock } = timing
  progress.begin(attemptAt)
  recorder.set(HEAD.IS_REPEAT, Number(op.attempt > 1))
  recorder.begin(op.action?.op ?? -1, attemptAt + toEngineClock, (op.startAt || attemptAt) + toEngineClock)
}

/** Performs an operation of `Script.last`, with one attempt, and notes its times and its error in `op`. */
async function performAfterLoad(op: Operation, lane: LaneContext, thread: ThreadForFiles | null): Promise<void> {
  if (lacksLease(lane)) await untilLeased(lane)
  const store = httpStoreOf(op)
  op.begunAt = performance.now()
  try {
    await (store === null ? performOnFile(op, thread, lane) : sendToStore(op, store, lane, null))
  } catch (error) {
    op.error = error
  }
  if (store !== null) op.endedAt = performance.now()
  clearProgress(lane)
}

/** Waits until `at` (by the thread's clock, ms), or until the stage is stopped. */
async function pauseUntil(lane: LaneContext, at: number): Promise<void> {
  for (let left = at - performance.now(); left > 0 && !isStopped(lane); left = at - performance.now()) {
    await (left > PAUSE_MS_MAX ? pause(Math.min(left / 2, PAUSE_MS_MAX)) : alarm.until(at))
  }
}

/** Returns bytes, a size or a count. `check` verifies what a get reads. It isn't async, because each further promise lowers the rate. */
function sendToStore(op: Operation, store: HttpStore, lane: LaneContext, check: Comparison | null): Promise<number> {
  const { ref, step } = op
  switch (step) {
    case 'get': {
      const verify = check?.verify ?? null
      if (op.range !== 0) return getRange(op, store, verify)
      return op.partBytes === null ? store.get(ref, verify, op) : store.getInParts(ref, op.partBytes, check, op)
    }
    case 'put': {
      if (op.data === null) throw new TypeError('A put has no content')
      const content = lane.pools.for(op.data).open(contentKey(store.base + ref.dir, ref.file), op.size, op.variant)
      return store.put(ref, op.size, content, op.partBytes, op)
    }
    case 'stat':
      return store.stat(ref, op)
    case 'list':
    case 'versions':
      return store.list(ref.dir, step === 'versions', op)
    case 'copy':
      if (op.copy === null) throw new TypeError('A copy has no name')
      return (op.copy.store as HttpStore).copy(store, ref, op.copy.name, op).then(() => 0)
    case 'tag':
      return store.tag(ref, op).then(() => 0)
    case 'bulk':
      return removeMany(op, store)
    case 'delete':
      return op.looksFirst ? removeExisting(op, store) : store.remove(ref, op)
    case 'rmdir':
      return Promise.resolve(0)
    default:
      throw new IoError('BAD_WORK', `${step} isn't possible on object storage`)
  }
}

/** Reads one range of an object, and returns the bytes read. */
function getRange(op: Operation, store: HttpStore, verify: Verify | null): Promise<number> {
  const { ref, size, range } = op
  if (size < 0) return store.getUnsizedRange(ref, (seen) => op.offsetIn(seen), range, verify, op)

  // Reading nothing would count as a very fast read.
  if (size === 0 && ref.size !== 0) throw new IoError('TRUNCATED', 'is empty: it has no range to read')
  return store.getRange(ref, op.offsetIn(size), Math.min(range, size), verify, op)
}

/** Deletes the objects of `op.paths`, notes the failures in `op`, and returns how many were deleted. */
async function removeMany(op: Operation, store: HttpStore): Promise<number> {
  const isCleanup = op.action === null
  op.failures = await store.removeMany(op.paths, isCleanup ? undefined : op)
  return op.paths.length - op.failures.size
}

/** Deletes an object, and fails if it doesn't exist. Only a stat shows that; it only counts in the latency of a failure. */
async function removeExisting(op: Operation, store: HttpStore): Promise<number> {
  await store.stat(op.ref)
  op.begunAt = performance.now()
  return await store.remove(op.ref, op)
}

/** The lane's thread for operations on files. */
export interface ThreadForFiles {
  readonly queue: RequestQueue
  wake(): void
}

/** Lets the lane's thread for files perform an operation, so that other lanes go on. Notes its times, and returns its answer or throws. */
async function performOnFile(op: Operation, thread: ThreadForFiles | null, lane: LaneContext): Promise<number> {
  if (thread === null) throw new TypeError('A lane on S3 has no queue for files')
  const { queue } = thread
  const store = op.at as QueueStore
  const at = queue.at(queue.extra)
  // It goes into the extra slot, like a repeat. So the thread halts after it, which shows that it has ended.
  queue.clear(queue.extra, 0, -1)
  queue.times[MARK_TIME.DEADLINE] = Number.POSITIVE_INFINITY
  queue.renew(leaseEnd(lane))
  store.write(op, queue, queue.extra)
  queue.resume(HALT.AGAIN, 0)
  thread.wake()

  const hasEnded = (): boolean => {
    if (queue.isHalted) return true
    const mustStop = isStopped(lane) && lacksLease(lane)
    queue.renew(leaseEnd(lane))
    if (mustStop) queue.stop()
    showFileProgress(lane, queue)
    return false
  }
  let looks = 0
  const hasSpunEnough = (): boolean => looks++ === LOOKS_MAX || hasEnded()
  await spinUntil(hasSpunEnough, () => LOOK_MS)
  while (!hasEnded()) await pause(LOOK_MS)

  clearProgress(lane)
  store.end?.(op)
  op.begunAt = queue.times[at + REQUEST.BEGUN] as number
  op.endedAt = queue.times[at + REQUEST.ENDED] as number
  op.movingMs += queue.times[at + REQUEST.MOVING] as number
  const result = queue.times[at + REQUEST.RESULT] as number
  op.isKept = result === RESULT.KEPT
  if (result >= 0 || op.isKept) return Math.max(0, result)
  op.error = errorOf(op, result, queue.times[at + REQUEST.DETAIL] as number, queue.times[at + REQUEST.OFFSET])
  if (store instanceof FileStore) store.forgetFolders(op)
  throw op.error
}
