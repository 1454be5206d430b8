/** Drives the barrier core: inbox -> step -> outputs, with one timer. The only source of its time and random numbers. */

import { BarrierCore, type CoreStatus, type Input, type Member, type Output } from '../barrier/mod.ts'
import { steadyNow } from '../shared/system/clock.ts'
import { Dates } from './dates.ts'

/** Longer timers fire at once. An early tick changes nothing. */
const TIMER_MS_MAX = 2 ** 31 - 1

export interface Carrier {
  /** Does what the core wants, one output after another. Must not throw. */
  carry(output: Output): void
  /** The core broke an invariant, and must not be used any more. */
  fault(error: Error): void
}

/** Runs a BarrierCore in real time: feeds it the queued inputs and its timer's ticks, and hands its outputs to the carrier. */
export class Driver {
  readonly #core: BarrierCore
  readonly #carrier: Carrier
  readonly #dates = new Dates()
  readonly #inbox: { readonly input: Input; readonly at: number }[] = []
  #started = false
  #running = false
  #ticking = false
  #stopped = false
  #timer: NodeJS.Timeout | undefined
  /** The time that the timer is set for; null if it isn't set. Most steps leave it as it is. */
  #timerAt: number | null = null
  #last = steadyNow()

  constructor(self: Member, carrier: Carrier) {
    this.#core = new BarrierCore({ self, now: this.#last, dice: Math.random() })
    this.#carrier = carrier
  }

  /** Starts the core's time, and handles the inputs from before. */
  start(): void {
    this.#started = true
    this.feed({ type: 'tick' })
  }

  stop(): void {
    this.#stopped = true
    clearTimeout(this.#timer)
  }

  status(): CoreStatus {
    return this.#dates.ofStatus(this.#core.status(steadyNow()))
  }

  successors(): string[] {
    return this.#core.successors()
  }

  slowness(): number {
    return this.#core.slowness()
  }

  /**
   * Queues an input for the core, and handles it at once if the driver is started and idle. `at`: when it happened, by
   * `steadyNow()`. For messages that is their arrival, not the time they are handled.
   */
  feed(input: Input, at = steadyNow()): void {
    if (this.#stopped) return
    this.#inbox.push({ input, at })
    if (this.#started && !this.#running) this.#drain()
  }

  #drain(): void {
    this.#running = true
    try {
      for (let next = this.#inbox.shift(); next !== undefined && !this.#stopped; next = this.#inbox.shift()) {
        this.#last = Math.max(this.#last, next.at)
        const outputs = this.#core.step(next.input, this.#last, Math.random(), this.#dates.wallAheadMs)
        for (const output of outputs) this.#carrier.carry(this.#dates.of(output))
      }
    } catch (error) {
      this.stop()
      this.#carrier.fault(error instanceof Error ? error : new Error(String(error)))
    } finally {
      this.#running = false
    }
    this.#arm()
  }

  #arm(): void {
    const wakeAt = this.#core.nextWakeAt()
    if (wakeAt === this.#timerAt) return
    clearTimeout(this.#timer)
    this.#timerAt = wakeAt
    if (wakeAt === null || this.#stopped) return
    const wait = Math.min(TIMER_MS_MAX, Math.max(0, Math.ceil(wakeAt - steadyNow())))
    this.#timer = setTimeout(() => this.#tick(), wait)
  }

  /** Reads first what has arrived: a process that was busy must not think that others were silent. */
  #tick(): void {
    this.#timerAt = null
    if (this.#ticking) return
    this.#ticking = true
    setImmediate(() => {
      this.#ticking = false
      this.feed({ type: 'tick' })
    })
  }
}
