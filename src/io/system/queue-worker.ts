/**
 * Entry point of a worker that performs the requests of one lane, like native/lane.c. It talks to the thread that writes them through the
 * marks of their queue:
 *
 * - The writer raises HEAD for each new request, and the worker raises TAIL for each one that has ended.
 * - After a failure, the worker sets HALT to HALTED and rings the bell. The writer then sets it to RUNS, or it writes a repeat into the
 *   `extra` slot and sets it to AGAIN. A repeat leaves TAIL as it is, and always halts the worker.
 * - An idle worker rings the bell, and sleeps until CALLS changes. The mark CLOSED says when the worker is up, and when it must end.
 */

import { workerData } from 'node:worker_threads'
import { LEASE_LOOK_MS } from './lease.ts'
import { FLAG, HALT, KIND, MARK, MARK_TIME, REQUEST, REQUEST_WORD, RESULT, WHEN_DUE } from './queue-layout.ts'
import { CLOSED, hasRequests, type QueueWorkerData, UP } from './queue-workers.ts'
import { Schedule } from './schedule.ts'
import { forgetHeld, isThere, resultOf } from './worker-files.ts'
import { clock, isStopped, leaseEnd, progress, queue, Request } from './worker-request.ts'

const NAP_MS = 100

const { bell, schedule: shared }: QueueWorkerData = workerData
const schedule = shared === undefined ? null : new Schedule(shared)
const { words, times } = queue
const bellCount = new Int32Array(bell)

/** Waits with short sleeps: this thread has nothing else to do. */
function waitUntil(start: number): number {
  let at = clock()
  for (; at < start && !isStopped(); at = clock()) Atomics.wait(words, MARK.STOP, 0, Math.min(start - at, NAP_MS))
  return at
}

/** When the request is due and the lane is free. If that is before the deadline, a late timer doesn't cancel the request. */
function readyAtOf({ at }: Request, deadline: number): number {
  const resumeAt = Math.min(times[MARK_TIME.RESUME] ?? 0, deadline)
  if (schedule === null || times[at + REQUEST.START] !== WHEN_DUE)
    return Math.max(times[at + REQUEST.START] ?? 0, resumeAt, clock())

  const freeAt = waitUntil(resumeAt)
  if (freeAt >= deadline || isStopped()) return freeAt
  const dueAt = (times[MARK_TIME.START] ?? 0) + schedule.take()
  times[at + REQUEST.START] = dueAt
  return Math.max(dueAt, freeAt)
}

/** Returns when the request can begin, which is later if it had to wait for a lease. */
function withLease(readyAt: number, deadline: number): number {
  if (readyAt < leaseEnd()) return readyAt

  let at = waitUntil(Math.min(readyAt, deadline))
  while (at >= leaseEnd() && at < deadline && !isStopped()) at = waitUntil(at + LEASE_LOOK_MS)
  return Math.max(readyAt, at)
}

/** Waits until the request in a slot may begin, performs it, and writes its result and its times back. */
function runRequest(slot: number): void {
  const request = new Request(slot)
  const deadline = times[MARK_TIME.DEADLINE] ?? 0
  const start = withLease(readyAtOf(request, deadline), deadline)
  const isKept = request.kind === KIND.PUT && request.has(FLAG.KEEP) && isThere(request)
  const begun = request.kind === KIND.CLOSE ? clock() : waitUntil(Math.min(start, deadline))
  const isTooLate = request.kind !== KIND.CLOSE && (start >= deadline || isStopped())
  words[MARK.BUSY_OP] = request.word(REQUEST_WORD.OP)
  times[MARK_TIME.DUE] = times[request.at + REQUEST.START] ?? 0
  progress.begin(begun)
  const result = isKept ? RESULT.KEPT : isTooLate ? RESULT.NOT_DONE : resultOf(request)
  times[request.at + REQUEST.MOVING] = progress.end(request.unmeasuredMs)
  times[request.at + REQUEST.BEGUN] = begun
  times[request.at + REQUEST.ENDED] = isKept || isTooLate ? begun : clock() - request.unmeasuredMs
  times[request.at + REQUEST.RESULT] = result

  const isRepeat = slot === queue.extra
  const hasFailed = result < 0 && result !== RESULT.NOT_DONE && result !== RESULT.KEPT
  if (hasFailed || isRepeat) Atomics.store(words, MARK.HALT, HALT.HALTED)
  if (!isRepeat) Atomics.add(words, MARK.TAIL, 1)
  if (hasFailed || isRepeat) ringBell()
}

/** Wakes the thread that writes the requests. */
function ringBell(): void {
  Atomics.add(bellCount, 0, 1)
  Atomics.notify(bellCount, 0)
}

Atomics.store(words, MARK.CLOSED, UP)
Atomics.notify(words, MARK.CLOSED)
for (let hasBegun = false; ;) {
  const callsSeen = Atomics.load(words, MARK.CALLS)
  if (!hasRequests(words)) {
    if (Atomics.load(words, MARK.CLOSED) === CLOSED) break
    ringBell()
    Atomics.wait(words, MARK.CALLS, callsSeen, NAP_MS)
    continue
  }
  if (!hasBegun) times[MARK_TIME.BEGUN] = waitUntil(times[MARK_TIME.START] ?? 0)
  hasBegun = true
  const mustRepeat = Atomics.load(words, MARK.HALT) === HALT.AGAIN
  runRequest(mustRepeat ? queue.extra : Atomics.load(words, MARK.TAIL) & queue.mask)
}
forgetHeld()
