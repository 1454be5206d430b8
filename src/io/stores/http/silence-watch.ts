/** Ends the requests to one endpoint that make no progress, by the rules of work/progress.ts. */

import { IoError } from '../../../shared/io-errors.ts'
import { type Patience, PROGRESS_BYTES } from '../../../work/progress.ts'
import type { Operation } from './operation.ts'
import { readSendQueues } from './send-queues.ts'

/** Shares of the limit on silence after which the storage is probed (10 s), and the kernel is asked about an upload (2 s). */
const PROBE_SHARE = 1 / 6
const QUEUE_SHARE = 1 / 30

/**
 * Since the last look, the storage has `answered` or moved bytes, requests have only `waited`, or one was `given up` for its silence.
 * `alive`: it has answered a probe, which is no progress by itself.
 */
export type Sign = 'answered' | 'waited' | 'given up' | 'alive'

/** `deadMs`: see `deadServerMs`. With it, any request that waits makes probes go out. */
type Limits = Patience & { readonly deadMs: number | null }

/**
 * Times out the requests to one endpoint that make no progress. A long call, such as a copy, may go on while the storage answers probes.
 */
export class SilenceWatch {
  /** Set by requests, and cleared at each look. */
  hasAnswered = false
  hasAsked = false
  readonly #patience: Limits
  readonly #underWay: readonly Operation[]
  readonly #probe: () => Promise<boolean>
  readonly #onSign: ((sign: Sign) => void) | undefined
  #sinceProbeMs = 0
  /** Negative while the queues are being read. */
  #sinceQueuesMs = 0
  /** A long call has used up its time. Further ones get none, or each object would take that long to fail. */
  #hasLostLongCall = false

  /** `probe`: resolves with whether the storage has answered. */
  constructor(
    patience: Limits,
    underWay: readonly Operation[],
    probe: () => Promise<boolean>,
    onSign?: (sign: Sign) => void,
  ) {
    this.#patience = patience
    this.#underWay = underWay
    this.#probe = probe
    this.#onSign = onSign
  }

  noteSuccess(operation: Operation): void {
    if (this.#hasLostLongCall && operation.isLongCall) this.#hasLostLongCall = false
  }

  /**
   * Ages all requests by `ms`, and ends those that were silent for too long. Call it every `ms`. This spares each request a timer, and time
   * in which the process was suspended doesn't count.
   */
  look(ms: number): void {
    if (this.hasAnswered) this.#onSign?.('answered')
    else if (this.hasAsked || this.#underWay.length > 0) this.#onSign?.('waited')
    this.hasAnswered = false
    this.hasAsked = false

    this.#sinceProbeMs += ms
    this.#sinceQueuesMs += ms
    for (const operation of [...this.#underWay]) this.#age(operation, ms)
  }

  #age(operation: Operation, ms: number): void {
    const { silenceMs, longCallMs, deadMs } = this.#patience
    const { quietMs } = operation
    operation.quietMs += ms

    const isUpload = (operation.request.body?.length ?? 0) > PROGRESS_BYTES
    if (isUpload && Math.min(quietMs, this.#sinceQueuesMs) >= QUEUE_SHARE * silenceMs) void this.#readQueues()

    // A limit on the whole operation takes the place of this one.
    if (operation.deadline !== Number.POSITIVE_INFINITY) return

    const mayLast = operation.isLongCall && longCallMs > silenceMs && !this.#hasLostLongCall
    const needsProbe = mayLast || deadMs !== null
    const unexcusedMs = quietMs - operation.excusedMs
    if (unexcusedMs >= silenceMs) this.#giveUp(operation, `no progress for ${silenceMs / 1000} s`)
    else if (quietMs >= longCallMs) {
      this.#hasLostLongCall = true
      this.#giveUp(operation, `no complete answer within ${longCallMs / 1000} s`)
    } else if (needsProbe && Math.min(unexcusedMs, this.#sinceProbeMs) >= PROBE_SHARE * (deadMs ?? silenceMs))
      void this.#excuseLongCalls()
  }

  #giveUp(operation: Operation, what: string): void {
    this.#onSign?.('given up')
    operation.cut(new IoError('TIMED_OUT', `${what}: check the storage, or raise op_timeout`))
  }

  async #excuseLongCalls(): Promise<void> {
    this.#sinceProbeMs = 0
    if (!(await this.#probe())) return

    this.#onSign?.('alive')
    for (const operation of this.#underWay) {
      if (!operation.isLongCall || this.#hasLostLongCall) continue

      operation.excusedMs = operation.quietMs
      this.hasAnswered = true
    }
  }

  async #readQueues(): Promise<void> {
    this.#sinceQueuesMs = Number.NEGATIVE_INFINITY
    const queues = await readSendQueues()

    this.#sinceQueuesMs = 0
    for (const operation of this.#underWay) operation.noteQueue(queues)
  }
}
