/**
 * Turns the replies of one server into rows and gaps. A reply has the server's counters, and a row what they have counted between two
 * replies. A gap is a time without rows. It is reported again as it grows, always with the same start.
 */

import { checkedSample, REASON_CHARS_MAX } from '../../../results/folder/servers/records.ts'
import type { ServerRecord } from '../../../results/mod.ts'
import { problemIn } from '../../../shared/system/host-error.ts'
import { printable } from '../../../shared/width.ts'
import { SampleSeries } from '../../../work/machines/sample-series.ts'
import { LoginError } from '../ssh/login-error.ts'
import type { Reply, Source } from './source.ts'

const REPLY_MS = 3000
/** For the first reply, and for the one after a slow or missing reply. */
const SLOW_REPLY_MS = 10_000
export const LOGIN_MS = 60_000
/** After a first failure, the next reading isn't delayed. After each further one, the pause grows by this. */
const PAUSE_MS = 1000
const PAUSES_MAX = 10

/** If this process was too busy to take a reply, that reply still gets this long. */
const GRACE_MS = 100
/** By how much a server's clock may be ahead of the requests, and the share by which two clocks drift apart. */
const CLOCK_SLACK_MS = 1000
const CLOCK_DRIFT = 0.001
/** The shortest row. Linux counts the time of its cores in steps of 10 ms. */
const ROW_MS_MIN = 100
/** Counters that stand still for this long begin a gap. After a shorter time, the next row only gets longer. */
const STANDSTILL_MS = 2500

/** A reply, with the times of the request and the answer. `at`, between them, is when the server has read its counters. All are Unix ms. */
interface TimedReply {
  readonly reply: Reply
  readonly askedAt: number
  readonly answeredAt: number
  readonly at: number
}

export type RowOrGap = Extract<ServerRecord, { type: 'row' | 'gap' }>

/** Reads one server, one request at a time. A failure begins a gap, which lasts until a reading succeeds. */
export class Server {
  readonly name: string
  /** The size of its last reply. */
  replyBytes = 0
  /** Changes when the server restarts. */
  bootId: string | undefined
  /** Those of its first reply. */
  warnings: readonly string[] = []
  readonly #source: Source
  readonly #samples = new SampleSeries()
  readonly #onRecord: (record: RowOrGap) => void
  readonly #closed = new AbortController()
  /** The reply with which the next row begins. Null before the first reply, and in a gap. */
  #rowStart: TimedReply | null = null
  #gap: { readonly from: number; readonly reason: string } | null = null
  /** The reading under way. */
  #reading: { readonly askedAt: number; readonly over: Promise<void> } | null = null
  /** The last reply was slow or missing, so the next one gets `SLOW_REPLY_MS`. */
  #isSlow = false
  /** Since the last good reading. */
  #failures = 0
  #nextTryAt = 0

  constructor(name: string, source: Source, onRecord: (record: RowOrGap) => void) {
    this.name = name
    this.#source = source
    this.#onRecord = onRecord
  }

  /** Reads the server for the first time. Returns why that has failed, or null. */
  async check(loginMs: number): Promise<string | null> {
    try {
      const { reply } = await this.#ask(loginMs, SLOW_REPLY_MS)
      this.bootId = reply.bootId
      this.warnings = reply.warnings ?? []
      return null
    } catch (error) {
      return reasonOf(error)
    }
  }

  /** Begins a reading, unless one is under way or the server has a pause. Resolves when that reading is over, and never rejects. */
  async read(): Promise<void> {
    this.#tellGap(Date.now())
    if (this.#reading === null && performance.now() >= this.#nextTryAt && !this.#closed.signal.aborted) {
      this.#reading = { askedAt: Date.now(), over: this.#readOnce() }
    }
    await this.#reading?.over
  }

  get hasGap(): boolean {
    return this.#gap !== null
  }

  async #readOnce(): Promise<void> {
    const begunAt = Date.now()
    try {
      const timed = await this.#ask(LOGIN_MS, this.#isSlow ? SLOW_REPLY_MS : REPLY_MS)
      if (!this.#closed.signal.aborted) this.#take(timed)
      this.#failures = 0
    } catch (error) {
      if (this.#closed.signal.aborted) return
      this.#nextTryAt = performance.now() + Math.min(this.#failures, PAUSES_MAX) * PAUSE_MS
      this.#failures += 1
      // A gap keeps its first reason, unless the user has to act for it to end.
      if (this.#gap === null || (error instanceof LoginError && error.outcome === 'refused')) {
        this.#gap = { from: this.#gap?.from ?? this.#rowStart?.at ?? begunAt, reason: reasonOf(error) }
      }
      this.#rowStart = null
      this.#tellGap(Date.now())
    } finally {
      this.#reading = null
    }
  }

  async #ask(loginMs: number, replyMs: number): Promise<TimedReply> {
    await this.#within(loginMs, (signal) => this.#source.connect(signal))
    const askedAt = Date.now()
    const reply = await this.#within(replyMs, (signal) => this.#source.read(signal))
    const answeredAt = Date.now()
    this.replyBytes = reply.bytes
    this.#isSlow = answeredAt - askedAt > REPLY_MS / 3
    return { reply, askedAt, answeredAt, at: Math.round((askedAt + answeredAt) / 2) }
  }

  /** Runs `work` with a signal that fires after `ms` and the grace, or on `close`. */
  async #within<T>(ms: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const stop = new AbortController()
    const onClosed = (): void => stop.abort(this.#closed.signal.reason)
    this.#closed.signal.throwIfAborted()
    this.#closed.signal.addEventListener('abort', onClosed)
    let timer = setTimeout(() => {
      timer = setTimeout(() => {
        this.#isSlow = true
        stop.abort(new Error(`it didn't answer within ${ms / 1000} s`))
      }, GRACE_MS)
    }, ms)
    try {
      return await work(stop.signal)
    } finally {
      clearTimeout(timer)
      this.#closed.signal.removeEventListener('abort', onClosed)
    }
  }

  /** Makes a row from a reply. The first reply after a gap or a restart only ends that gap. Throws if the reply can't be used. */
  #take(timed: TimedReply): void {
    const last = this.#rowStart
    const { bootId } = timed.reply
    const hasRestarted = bootId !== undefined && this.bootId !== undefined && bootId !== this.bootId
    this.bootId = bootId ?? this.bootId
    if (hasRestarted) this.#gap = { from: this.#gap?.from ?? last?.at ?? timed.askedAt, reason: 'it restarted' }

    if (last === null || hasRestarted) {
      this.#tellGap(timed.at)
      this.#gap = null
      this.#rowStart = timed
    } else {
      this.#takeRow(last, timed)
    }
  }

  #takeRow(last: TimedReply, timed: TimedReply): void {
    const ms = msBetween(last, timed)
    // If too little time has passed, a later reply ends the row. A negative time fails below.
    if (ms >= 0 && ms < ROW_MS_MIN) return
    if (ms >= 0 && isSame(last.reply, timed.reply)) {
      if (ms < STANDSTILL_MS) return
      throw new Error('its counters stood still, as if a cache had answered')
    }

    const between = this.#samples.next(
      { ...last.reply, bootId: '', atSeconds: 0 },
      { ...timed.reply, bootId: '', atSeconds: ms / 1000 },
    )
    if (between === null) throw new Error("this machine's clock was set back")

    const sample = checkedSample(between)
    if (sample === null) throw new Error('its counters are beyond the limits of a row')
    if ((sample.cpu ?? sample.disks ?? sample.links) === undefined)
      throw new Error('its counters were reset, or have leapt')

    // The row ends `ms` after its start, but never outside the time of the request.
    const at = Math.round(Math.min(Math.max(last.at + ms, timed.askedAt), timed.answeredAt))
    this.#rowStart = { ...timed, at }
    this.#onRecord({ type: 'row', name: this.name, endedAt: at, sample })
  }

  #tellGap(until: number): void {
    if (this.#gap === null || this.#closed.signal.aborted) return
    this.#onRecord({ type: 'gap', name: this.name, ...this.#gap, until: Math.max(until, this.#gap.from) })
  }

  /** Ends the reading for good. A request that has had no answer for `overdueMs` leaves a gap. */
  async close(overdueMs: number): Promise<void> {
    const askedAt = this.#reading?.askedAt ?? Number.POSITIVE_INFINITY
    if (Date.now() - askedAt >= overdueMs) {
      this.#gap ??= { from: this.#rowStart?.at ?? askedAt, reason: "it didn't answer before the end of the run" }
    }
    this.#tellGap(Date.now())
    this.#closed.abort(new Error('the reading has ended'))
    await this.#source.close()
  }
}

/**
 * Returns the time between two readings. The server's own clock counts if it has gone on, because the network doesn't blur it. Throws if it
 * is far ahead of the requests: the row might have the work of a longer time, and show it as a spike.
 */
function msBetween(before: TimedReply, after: TimedReply): number {
  // NaN if a reply has no time. Both comparisons are then false.
  const serverMs = 1000 * ((after.reply.atSeconds ?? Number.NaN) - (before.reply.atSeconds ?? Number.NaN))
  const longestMs = after.answeredAt - before.askedAt
  const shortestMs = after.askedAt - before.answeredAt
  if (serverMs > longestMs * (1 + CLOCK_DRIFT) + CLOCK_SLACK_MS) {
    throw new Error("its clock or this machine's was set, or a cache has answered")
  }
  const hasServerClockRun = serverMs > 0 && serverMs >= shortestMs / 2
  return hasServerClockRun ? Math.round(serverMs) : after.at - before.at
}

/** On a machine that runs, the clock and the times of the cores go on, even if it is idle. */
function isSame(before: Reply, after: Reply): boolean {
  if (before.atSeconds !== after.atSeconds || after.cores === undefined) return false
  return [...after.cores].every(([core, { total }]) => before.cores?.get(core)?.total === total)
}

/** The message may quote the server. */
function reasonOf(error: unknown): string {
  return printable(problemIn(error).slice(0, REASON_CHARS_MAX)).slice(0, REASON_CHARS_MAX).toWellFormed()
}
