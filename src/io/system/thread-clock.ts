/**
 * Gives a new thread the clock of its parent. On Node, `performance.now()` is the same in all threads. On Deno, each thread counts from
 * its own start, and the wall clock can't relate them, because it may be set at any time. So the thread asks its parent for the time.
 */

import process from 'node:process'
import { workerData } from 'node:worker_threads'
import { adoptClock, type SharedClock, shareClock, steadyNow } from '../../shared/system/clock.ts'

const MUST_ASK = process.versions.deno !== undefined
const TURN = { THREAD: 0, PARENT: 1, DONE: 2 } as const
/** The thread asks until it knows the time this exactly, ms, or has asked this often. */
const EXACT_MS = 0.05
const QUESTIONS_MAX = 20
/** A parent that mustn't block looks for a question this often, and waits as long for the next one, ms. */
const LOOK_MS = 2

/** Pass it to the new thread as `workerData.clock`. */
export interface ClockLink extends SharedClock {
  /** Shared memory: whose turn it is, and the parent's answer. */
  readonly turn: Int32Array
  readonly answer: Float64Array
}

/** Returns the link for one new thread. The parent must then call `tellTime` or `tellTimeWhenAsked`. */
export function newClockLink(): ClockLink {
  const turn = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  const answer = new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT))
  return { ...shareClock(), turn: turn.fill(MUST_ASK ? TURN.THREAD : TURN.DONE), answer }
}

/** Answers the thread's questions, and blocks for at most `waitMs` for each. */
export function tellTime({ turn, answer }: ClockLink, waitMs: number): void {
  while (Atomics.wait(turn, 0, TURN.THREAD, waitMs) !== 'timed-out') {
    const whose = Atomics.load(turn, 0)
    if (whose === TURN.DONE) return
    // The thread's signal for the question before may only come now.
    if (whose === TURN.THREAD) continue

    answer[0] = steadyNow()
    pass(turn, TURN.THREAD)
  }
}

/** Answers the thread's questions as they come, until it has the time or has ended. */
export function tellTimeWhenAsked(link: ClockLink, thread: { once(event: 'exit', stop: () => void): unknown }): void {
  if (!MUST_ASK) return

  const timer = setInterval(() => {
    if (Atomics.load(link.turn, 0) === TURN.PARENT) tellTime(link, LOOK_MS)
    if (Atomics.load(link.turn, 0) === TURN.DONE) clearInterval(timer)
  }, LOOK_MS).unref()
  thread.once('exit', () => clearInterval(timer))
}

/**
 * Makes this thread use its parent's clock, and returns the parent's `performance.now()` minus its own. Call it before anything reads the
 * time. On Deno, it blocks until the parent has answered.
 */
export function takeParentClock(): number {
  const { clock }: { readonly clock: ClockLink } = workerData
  const origin = MUST_ASK ? askedOrigin(clock) : clock.origin
  adoptClock({ origin, dateAhead: clock.dateAhead })
  return origin - clock.origin
}

/** The parent has read its clock between the question and the answer, so each answer narrows the range of the origin. */
function askedOrigin({ turn, answer }: ClockLink): number {
  let [least, most] = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY]
  for (let asked = 0; asked < QUESTIONS_MAX && most - least > EXACT_MS; asked++) {
    const askedAt = performance.now()
    pass(turn, TURN.PARENT)
    // The parent's signal for the answer before may only come now.
    while (Atomics.load(turn, 0) === TURN.PARENT) Atomics.wait(turn, 0, TURN.PARENT)

    least = Math.max(least, (answer[0] as number) - performance.now())
    most = Math.min(most, (answer[0] as number) - askedAt)
  }
  pass(turn, TURN.DONE)
  return (least + most) / 2
}

function pass(turn: Int32Array, to: number): void {
  Atomics.store(turn, 0, to)
  Atomics.notify(turn, 0)
}
