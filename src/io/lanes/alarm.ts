/**
 * Wakes the lanes of a thread on time. Timers can be a millisecond late, and a thread with requests under way must not block. So a second
 * thread sleeps until shortly before the next lane is due, and the event loop only spins for the rest.
 */

import { Worker } from 'node:worker_threads'
import { spinUntil } from './spinning.ts'

/** The event loop spins for the last part of a wait, in which the wake-up may be late: from the sleeper, or from a timer, ms. */
const SPIN_MS = { sleeper: 0.18, timer: 2 }

/** Positions in the shared memory: the number of the latest order, and how long it says to sleep. */
const ORDER = { NUMBER: 0, MICROSECONDS: 1, LENGTH: 2 } as const

/**
 * The sleeper's program. Its first message says that it runs. It sleeps for each order and then answers, unless a newer order has come.
 * A late signal can wake it early. It still answers then, so that the alarm orders the rest of the sleep.
 */
const SLEEPER = `
  const { parentPort, workerData: order } = process.getBuiltinModule('node:worker_threads')
  parentPort.postMessage(0)
  for (let number = 0; ; ) {
    Atomics.wait(order, ${ORDER.NUMBER}, number)
    number = Atomics.load(order, ${ORDER.NUMBER})
    const ms = Atomics.load(order, ${ORDER.MICROSECONDS}) / 1000
    Atomics.wait(order, ${ORDER.NUMBER}, number, ms)
    if (Atomics.load(order, ${ORDER.NUMBER}) === number) parentPort.postMessage(0)
  }`

interface Waiting {
  readonly at: number
  wake(): void
}

/** One serves all lanes of a thread. It doesn't keep the thread alive while it has a sleeper. */
export class Alarm {
  readonly #order = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT * ORDER.LENGTH))
  /** The earliest is first. */
  readonly #waiting: Waiting[] = []
  #starting: Promise<void> | null = null
  /** Null until it runs, and if it has failed. Then timers take its place. */
  #sleeper: Worker | null = null
  #timer: ReturnType<typeof setTimeout> | undefined
  /** It will look at the clock again in the next turn of the event loop. */
  #isSpinning = false

  /** Starts the sleeper, unless that was done before. It takes some time, so call it before a load with many waits. Never rejects. */
  prepare(): Promise<void> {
    this.#starting ??= new Promise<void>((resolve) => {
      const sleeper = new Worker(SLEEPER, { eval: true, workerData: this.#order, execArgv: [], name: 'alarm' })
      const use = (worker: Worker | null): void => {
        this.#sleeper = worker
        sleeper.unref()
        resolve()
        this.#ring()
      }
      sleeper.on('message', () => (this.#sleeper === null ? use(sleeper) : this.#ring()))
      for (const end of ['error', 'exit']) sleeper.on(end, () => use(null))
    }).catch(() => {})
    return this.#starting
  }

  /** Resolves at `at`, by `performance.now()`, and never earlier. It must be within the next minute. */
  until(at: number): Promise<void> {
    return new Promise((wake) => {
      const position = this.#waiting.findLastIndex((one) => one.at <= at) + 1
      this.#waiting.splice(position, 0, { at, wake })
      if (position === 0) this.#ring()
    })
  }

  #ring(): void {
    if (this.#isSpinning) return
    this.#isSpinning = true
    const leftMs = (): number => (this.#waiting[0]?.at ?? 0) - performance.now()
    void spinUntil(() => this.#wakeOrSleep(), leftMs)
  }

  /** Wakes the lanes that are due. True if there is no need to spin any more. */
  #wakeOrSleep(): boolean {
    const now = performance.now()
    const notDue = this.#waiting.findIndex(({ at }) => at > now)
    const due = this.#waiting.splice(0, notDue < 0 ? this.#waiting.length : notDue)
    for (const { wake } of due) wake()
    // Their requests leave before the sleeper takes any time.
    if (due.length > 0) return false

    const [next] = this.#waiting
    const spinMs = this.#sleeper === null ? SPIN_MS.timer : SPIN_MS.sleeper
    if (next !== undefined && next.at - now <= spinMs) return false

    clearTimeout(this.#timer)
    if (next !== undefined) this.#ringAfter(next.at - now)
    this.#isSpinning = false
    return true
  }

  #ringAfter(leftMs: number): void {
    if (this.#sleeper === null) {
      this.#timer = setTimeout(() => this.#ring(), leftMs - SPIN_MS.timer / 2)
      return
    }
    Atomics.store(this.#order, ORDER.MICROSECONDS, (leftMs - SPIN_MS.sleeper) * 1000)
    Atomics.add(this.#order, ORDER.NUMBER, 1)
    Atomics.notify(this.#order, ORDER.NUMBER)
  }
}
