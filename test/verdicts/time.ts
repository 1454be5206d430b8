/** Virtual time for a whole process. It replaces the clocks and timers of the runtime, so the product needs no seam for it. */

import { Queue } from '../sim/queue.ts'

const realImmediate = globalThis.setImmediate
/** Promises settle between two immediates of one turn of the event loop, so many events can share a turn. */
const EVENTS_PER_TURN = 256
/** A history that takes longer hangs. */
const HISTORY_MS_MAX = 3_600_000

let queue = new Queue()
let time = 0

export const now = (): number => time

/** Unlike a timer, it is exact. */
export function after(ms: number, run: () => void): void {
  queue.push(time + ms, run)
}

export const wait = (ms: number): Promise<void> => new Promise((resolve) => after(ms, resolve))

class Timer {
  isCleared = false

  constructor(run: () => void, ms: number, repeats: boolean) {
    const delay = Math.max(1, ms || 0)
    const fire = (): void => {
      if (this.isCleared) return
      if (repeats) after(delay, fire)
      run()
    }
    after(delay, fire)
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  [Symbol.dispose](): void {
    this.isCleared = true
  }
}

export function replaceClocks(): void {
  const clear = (timer?: Timer | null): void => {
    if (timer) timer.isCleared = true
  }
  Object.assign(globalThis, {
    performance: { timeOrigin: 1_800_000_000_000, now },
    setTimeout: (run: () => void, ms: number) => new Timer(run, ms, false),
    setInterval: (run: () => void, ms: number) => new Timer(run, ms, true),
    // It takes time too, because lanes spin on it until their start is due.
    setImmediate: (run: () => void) => new Timer(run, 1, false),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  })
  // A stage blocks its thread for the last milliseconds before its start.
  const block = (cells: Int32Array, index: number, value: number, ms = Number.POSITIVE_INFINITY): string => {
    if (cells[index] !== value) return 'not-equal'
    if (!Number.isFinite(ms)) throw new Error('The only thread of the simulation would wait for ever')
    time += Math.max(ms, 0.001)
    return 'timed-out'
  }
  Object.assign(Atomics, { wait: block })
}

/** Runs `work` from time 0. Timers that it leaves behind never fire. */
export function inVirtualTime<T>(work: () => Promise<T>): Promise<T> {
  queue = new Queue()
  time = 0
  return new Promise((resolve, reject) => {
    let isOver = false
    const end = (): void => {
      isOver = true
    }
    const step = (): void => {
      if (isOver) return
      const due = queue.pop()
      if (due === undefined || due.at > HISTORY_MS_MAX) {
        end()
        reject(new Error('The run never ends'))
        return
      }
      time = Math.max(time, due.at)
      due.run()
    }
    const turn = (): void => {
      if (isOver) return
      for (let count = 0; count < EVENTS_PER_TURN; count++) realImmediate(step)
      realImmediate(turn)
    }
    work().finally(end).then(resolve, reject)
    turn()
  })
}
