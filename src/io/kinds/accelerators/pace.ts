/**
 * The accelerators of one agent, as a calculation: nothing sleeps for them. A step computes when its samples have arrived and the
 * step before has ended. Its start makes room for the samples of a later step. Lanes on all threads share the memory.
 * Times are ms since the start of the stage.
 */

import type { PaceSpec } from '../../../work/kinds/accelerators/data.ts'

/** The first position is a lock. */
const STATE = { TAKEN: 1, BEGUN: 2, FIRST_END: 3, LAST_END: 4, BUSY_MS: 5, LENGTH: 6 } as const
/** A ring with the steps that are being read. `ROOM_AT`: when their reads may begin. */
const STEP = { ARRIVED: 0, READY_AT: 1, ROOM_AT: 2, LENGTH: 3 } as const

/**
 * Allocates the shared memory of `Accelerators`, with room for `prefetch` steps that are read ahead. Without `prefetch`, it has room for
 * enough steps to keep all lanes busy.
 */
export function acceleratorMemory({ prefetch, batch, accelerators }: PaceSpec, lanes: number): SharedArrayBuffer {
  const ahead = prefetch ?? 1 + Math.ceil(lanes / (batch * accelerators))
  return new SharedArrayBuffer(8 * (STATE.LENGTH + ahead * STEP.LENGTH))
}

/** Simulates the accelerators of one agent: it says when each sample may be read, and adds up how long they compute. */
export class Accelerators {
  readonly #lock: Int32Array
  readonly #state: Float64Array
  readonly #ahead: number
  /** Samples of one step. */
  readonly #samples: number
  readonly #computeMs: number
  /** The measured time. */
  readonly #from: number
  readonly #until: number

  constructor(
    memory: SharedArrayBuffer,
    { batch, accelerators, computeMs }: PaceSpec,
    { warmupMs, durationMs }: { readonly warmupMs: number; readonly durationMs: number | null },
  ) {
    this.#lock = new Int32Array(memory, 0, 1)
    this.#state = new Float64Array(memory)
    this.#ahead = (this.#state.length - STATE.LENGTH) / STEP.LENGTH
    this.#samples = batch * accelerators
    this.#computeMs = computeMs
    this.#from = warmupMs
    this.#until = warmupMs + (durationMs ?? Number.POSITIVE_INFINITY)
  }

  /** Gives the next sample its step, and the time from which it may be read. Null if earlier samples must arrive first. */
  take(): { readonly step: number; readonly at: number } | null {
    return this.#locked(() => {
      const step = Math.floor(this.#get(STATE.TAKEN) / this.#samples)
      if (step >= this.#get(STATE.BEGUN) + this.#ahead) return null
      this.#add(STATE.TAKEN, 1)
      return { step, at: this.#get(this.#slot(step) + STEP.ROOM_AT) }
    })
  }

  /** Notes that a sample of `step` has been read at `at`, and computes the steps whose samples are complete. */
  arrive(step: number, at: number): void {
    this.#locked(() => {
      const slot = this.#slot(step)
      this.#add(slot + STEP.ARRIVED, 1)
      this.#state[slot + STEP.READY_AT] = Math.max(at, this.#get(slot + STEP.READY_AT))
      while (this.#arrived() === this.#samples) this.#compute()
    })
  }

  /**
   * Returns the share of the measured time in which the accelerators computed (0..1, null without a second step), and when they ended. Call
   * it once, when the last lane has ended at `at`.
   */
  finish(at: number): { readonly busy: number | null; readonly endedAt: number } {
    // The last batches of an epoch may be smaller.
    if (this.#until === Number.POSITIVE_INFINITY && this.#arrived() > 0) this.#compute()
    const endedAt = Math.min(this.#until, Math.max(at, this.#get(STATE.LAST_END)))
    const ms = endedAt - Math.max(this.#from, this.#get(STATE.FIRST_END))
    const isKnown = this.#get(STATE.BEGUN) > 1 && ms > 0
    return { busy: isKnown ? Math.min(1, this.#get(STATE.BUSY_MS) / ms) : null, endedAt }
  }

  #compute(): void {
    const step = this.#get(STATE.BEGUN)
    const slot = this.#slot(step)
    const begin = Math.max(this.#get(slot + STEP.READY_AT), this.#get(STATE.LAST_END))
    const end = begin + (this.#computeMs * this.#arrived()) / this.#samples
    // The first step isn't measured, because nothing could be read ahead for it.
    if (step === 0) this.#state[STATE.FIRST_END] = end
    else this.#add(STATE.BUSY_MS, Math.max(0, Math.min(end, this.#until) - Math.max(begin, this.#from)))
    this.#state[STATE.LAST_END] = end
    this.#state[slot + STEP.ARRIVED] = 0
    this.#state[slot + STEP.ROOM_AT] = begin
    this.#add(STATE.BEGUN, 1)
  }

  /** Samples that have arrived for the next step. */
  #arrived(): number {
    return this.#get(this.#slot(this.#get(STATE.BEGUN)) + STEP.ARRIVED)
  }

  #slot(step: number): number {
    return STATE.LENGTH + (step % this.#ahead) * STEP.LENGTH
  }

  #get(at: number): number {
    return this.#state[at] ?? 0
  }

  #add(at: number, value: number): void {
    this.#state[at] = this.#get(at) + value
  }

  #locked<T>(act: () => T): T {
    while (Atomics.compareExchange(this.#lock, 0, 0, 1) !== 0) Atomics.wait(this.#lock, 0, 1)
    const result = act()
    Atomics.store(this.#lock, 0, 0)
    Atomics.notify(this.#lock, 0, 1)
    return result
  }
}
