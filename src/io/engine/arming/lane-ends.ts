/** Waits for the end of a stage's lanes. It stops them at a cancellation, and gives up those that hang. */

import { addAbortListener } from 'node:events'
import { codeOf, messageOf } from '../../../shared/io-errors.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { Scope } from '../../../shared/system/scope.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { ABORT_GRACE_MS } from '../../../work/limits.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { RunOptions } from '../../../work/types.ts'
import { CONTROL, GIVE_UP, HEAD } from '../../lanes/counters/board.ts'
import type { ThreadFacts } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { now, sleep } from '../../system/clock.ts'
import type { FactsOfThreads } from '../meters/thread-facts.ts'
import { GRACE_MS, untilCallHangs, untilServerIsSilent } from './standstill.ts'

/** How long a thread may take to give up lanes that hang, ms. */
const GIVE_UP_MS = 200
const PLACES_NAMED_MAX = 3

export class LaneEnds {
  /** The first reason why the stage fails. */
  failure: ThreadFacts['failure'] = null
  readonly warnings: AgentCause[] = []
  readonly #launched: Launched
  readonly #facts: FactsOfThreads

  /** `facts` gets the final facts of each thread. */
  constructor(launched: Launched, facts: FactsOfThreads) {
    this.#launched = launched
    this.#facts = facts
  }

  /** Resolves when all lanes have ended or were abandoned. `timeUpAt`: when their duration ends; null if they have a fixed amount of work. */
  async wait(timeUpAt: number | null, options: RunOptions): Promise<void> {
    const ended = Promise.all(this.#launched.done.map((done, thread) => this.#collect(done, thread)))
    using _stopping = addAbortListener(options.signal, () => this.#launched.stop())
    using patience = new Scope()

    const limits = this.#limits(timeUpAt, options, patience.signal)
    const isLate = await Promise.race([ended.then(() => false), ...limits.map((limit) => limit.then(() => true))])
    patience.end()
    if (isLate) await this.#giveUp(ended)
  }

  /** Waits for a thread to end, and keeps its final facts. If the thread is lost, it stops all lanes. */
  async #collect(done: Promise<ThreadFacts>, thread: number): Promise<void> {
    try {
      const facts = await done
      this.#facts.hear(thread, facts, Number.POSITIVE_INFINITY)
      this.failure ??= facts.failure
    } catch (error) {
      // The lane is lost, but its results aren't. The stage has failed, so the other lanes can stop.
      this.failure ??= { code: codeOf(error), message: messageOf(error) }
      this.#launched.stop()
    }
  }

  /** Each resolves when the lanes are overdue: some time after a cancellation, or when they stand still. `patience` makes them reject. */
  #limits(
    timeUpAt: number | null,
    { signal, hasFaults = () => false }: RunOptions,
    patience: AbortSignal,
  ): Promise<void>[] {
    const launched = this.#launched
    const { work, usesQueues, remote, clock } = launched.job
    const { opTimeoutMs } = work
    const cancelled = sleep(Number.POSITIVE_INFINITY, AbortSignal.any([signal, patience])).catch(() => {})
    const limits = [cancelled.then(() => sleep(ABORT_GRACE_MS, patience))]

    // Within a duration the storage may pause for any time: that is what the stage measures.
    const [startAt = 0] = new Float64Array(clock)
    const afterwards = (watch: () => Promise<void>): void => {
      limits.push(sleep((timeUpAt ?? startAt) - now(), patience).then(watch))
    }
    if (timeUpAt !== null && opTimeoutMs !== undefined) afterwards(() => sleep(opTimeoutMs + GRACE_MS, patience))
    else if (usesQueues) afterwards(() => untilCallHangs(launched, patience))
    if (timeUpAt === null && remote !== null) afterwards(() => this.#stopIfSilent(hasFaults, patience))
    return limits
  }

  /**
   * Waits until the server is silent, then fails the stage and stops the lanes. Requests can be cancelled, so their lanes get the time to
   * end by themselves.
   */
  async #stopIfSilent(hasFaults: () => boolean, patience: AbortSignal): Promise<void> {
    const ms = await untilServerIsSilent(this.#launched, hasFaults, patience)
    const what = `The storage has not answered for ${ms / 1000} s (${this.#places})`
    this.failure ??= {
      code: 'NOT_REACHABLE',
      message: `${what}. Check its server and the network, or raise op_timeout`,
    }

    this.#launched.stop()
    await sleep(ABORT_GRACE_MS + GRACE_MS, patience)
  }

  /** Ends the stage without the lanes that hang in the kernel. Their threads end as soon as the storage answers. */
  async #giveUp(ended: Promise<unknown>): Promise<void> {
    const { threads, control, boards } = this.#launched
    const hanging = boards.filter(({ head }) => head[HEAD.ENDED_AT] === 0)
    for (const { head } of hanging) head[HEAD.ENDED_AT] = now()
    const what = `A lane hangs in an operation: the storage does not answer (${this.#places})`
    const lost = { code: 'LANE_LOST', message: `${what}. Check its mount and its server, or raise op_timeout` }
    if (hanging.length > 0) {
      this.warnings.push(causeOf('LANES_ABANDONED', { count: hanging.length }))
      this.failure ??= lost
    }

    Atomics.store(control, CONTROL.STOP, GIVE_UP)
    if ((await atMost(GIVE_UP_MS, ended)) !== 'late') return
    this.failure ??= lost
    for (const thread of threads) thread.abandon()
  }

  /** The first few URIs of the work, for messages. */
  get #places(): string {
    return [...new Set(urisOf(this.#launched.job.work))].slice(0, PLACES_NAMED_MAX).join(', ')
  }
}
