/** Writes the events of a node as JSON lines (public interface, see docs/reference/events.md) or as text. */

import { writeSync } from 'node:fs'
import { pino } from 'pino'
import { describeOpenBarrier, describeRelease, someOf } from '../barrier/mod.ts'
import { shortAddress } from '../mesh/host-port.ts'
import { formatBytes, formatCount, formatSeconds, plural } from '../shared/format.ts'
import { describeReason } from '../shared/io-errors.ts'
import { sum } from '../shared/numbers.ts'
import { paint } from '../shared/paint.ts'
import { now, steadyNow, wallAheadMs } from '../shared/system/clock.ts'
import { describeFailure } from '../shared/system/failure.ts'
import { printable } from '../shared/width.ts'
import type { LogEvent } from './events.ts'

type LogEventName = LogEvent['event']
type EventNamed<Name extends LogEventName> = Extract<LogEvent, { event: Name }>

const STDOUT = 1

export type Log = (event: LogEvent) => void

export interface LogOptions {
  readonly form: 'json' | 'pretty'
  readonly run: string
  readonly peer: string
  /** Colours in the pretty form. */
  readonly color: boolean
  /** The descriptor of a file to write to instead of standard output. */
  readonly fd?: number | undefined
}

/** Returns a log that writes synchronously, so that no line is lost when the process ends. */
export function createLog(options: LogOptions): Log {
  // During a plan, the log has the clock of the results. An idle node follows its wall clock, which may be set while it waits.
  let plan: number | null = null
  const clock = (): number => (plan === null ? steadyNow() + wallAheadMs() : now())
  const write = options.form === 'json' ? createJsonLog(options, clock) : createPrettyLog(options, clock)

  return (event) => {
    if (event.event === 'plan.accepted') plan = event.plan
    write(event)
    if (event.event === 'run.finished' && event.plan === plan) plan = null
  }
}

function createJsonLog(options: LogOptions, clock: () => number): Log {
  const destination = pino.destination({ dest: options.fd ?? STDOUT, sync: true })
  destination.on('error', writeErrorHandler())
  const logger = pino(
    { base: { run: options.run, peer: options.peer }, timestamp: () => `,"time":${clock().toFixed(3)}` },
    destination,
  )
  return (event) => {
    if (WARNINGS.has(event.event)) logger.warn(event)
    else logger.info(event)
  }
}

/** Why the log has lost lines; null if it hasn't. A process has only one log. */
let reasonOfLoss: string | null = null

/** Returns why the log has lost lines since the last call, such as a full disk. Null if it has lost none. */
export function takeLogLoss(): string | null {
  const reason = reasonOfLoss
  reasonOfLoss = null
  return reason
}

/**
 * Returns a handler for failed writes, with which the peer continues. It ignores a closed pipe, a closed terminal and a slow reader. It keeps
 * any other error for `takeLogLoss`, and reports the first one on standard error.
 */
function writeErrorHandler(): (error: unknown) => void {
  let hasWarned = false
  return (error) => {
    const { code, message } = describeFailure(error)
    if (['EPIPE', 'EAGAIN', 'EIO'].includes(code)) return
    reasonOfLoss = describeReason(error)
    if (hasWarned) return
    hasWarned = true
    process.stderr.write(`paceline: cannot write the log (${message}); continuing without it\n`)
  }
}

function createPrettyLog(options: LogOptions, clock: () => number): Log {
  const onWriteError = writeErrorHandler()
  const write = (text: string, color: Parameters<typeof paint>[0]): void => {
    const time = new Date(clock()).toISOString().slice(0, 23).replace('T', ' ')
    const head = `${paint('dim', time, options.color)} ${options.peer} `
    try {
      writeSync(options.fd ?? STDOUT, `${head}${paint(color, printable(text), options.color)}\n`)
    } catch (error) {
      onWriteError(error)
    }
  }

  const rejected = new RejectedMessages((text) => write(text, 'dim'))
  return (event) => {
    if (event.event === 'message.rejected' && !REJECTIONS_TO_SHOW.has(event.reason)) return rejected.count(event.reason)

    if (event.event === 'run.finished' || event.event === 'node.leaving') rejected.flush()
    const color = WARNINGS.has(event.event) ? 'yellow' : event.event.startsWith('barrier.') ? 'cyan' : 'none'
    write(describeEvent(event), color)
  }
}

/** These rejections mean that a node can't take part, so a person must read each. */
const REJECTIONS_TO_SHOW: ReadonlySet<string> = new Set(['join', 'handshake', 'hello'])
const COUNTED_FOR_MS = 60_000

/** Counts rejected messages for a readable log. Most are only late, as after each election, and would hide what was decided. */
class RejectedMessages {
  readonly #write: (text: string) => void
  readonly #counts = new Map<string, number>()
  #timer: NodeJS.Timeout | undefined

  constructor(write: (text: string) => void) {
    this.#write = write
  }

  count(reason: string): void {
    this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + 1)
    this.#timer ??= setTimeout(() => this.flush(), COUNTED_FOR_MS).unref()
  }

  /** Writes one line about the messages since the last call, if there were any. */
  flush(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#counts.size === 0) return

    const total = sum([...this.#counts.values()], (count) => count)
    const reasons = [...this.#counts].map(([reason, count]) => `${count} ${reason}`)
    this.#counts.clear()
    this.#write(`rejected ${plural(total, 'message')} (${reasons.join(', ')}); --log json lists them`)
  }
}

const WARNINGS: ReadonlySet<LogEventName> = new Set([
  'node.warning',
  'leader.lost',
  'barrier.aborted',
  'message.rejected',
])

/** One line of text. Pure. */
export function describeEvent(event: LogEvent): string {
  switch (event.event) {
    case 'node.listening':
      return `listening on ${event.addrs.join(' ')}${event.http === undefined ? '' : `; live view at ${event.http}`}`
    case 'node.leaving':
      return `leaving the run: ${event.reason}`
    case 'node.warning':
      return event.message
    case 'peer.joined':
      return `${event.name} joined`
    case 'peer.left':
      return `${event.name} left`
    case 'leader.elected':
      return `${event.leader} became leader (term ${event.term})`
    case 'leader.lost':
      return `lost the leader, ${event.leader}: ${event.reason}`
    case 'plan.accepted':
      return `plan ${event.plan}: ${event.stages.join(' > ')} with ${event.agents.join(', ')}`
    case 'plan.running':
      return event.message
    case 'stage.started':
      return `stage ${event.sequence} ${event.stage} started`
    case 'stage.finished':
      return describeFinished(event)
    case 'barrier.waiting':
      return `waiting for the others after ${event.stage}`
    case 'barrier.progress':
      return describeProgress(event)
    case 'barrier.released':
      return describeRelease(event.sequence === 0 ? { ...event, stage: 'the start' } : event)
    case 'share.taken':
      return `stage ${event.sequence} ${event.stage}: excluded ${event.excluded.join(', ')}; the others finish that share`
    case 'agent.returned':
      return `${event.name} is back, since barrier ${event.sequence}`
    case 'barrier.aborted':
      return `plan ${event.plan} aborted at barrier ${event.sequence}: ${event.reason}`
    case 'message.rejected':
      return describeRejected(event)
    case 'run.finished': {
      const alone = event.unilateral ? ' (alone, without a quorum)' : ''
      const why = event.reason && `: ${event.reason}`
      const results = event.results && `; results in ${event.results}`
      return `plan ${event.plan} ${event.status}${alone}${why}${results}`
    }
  }
}

/** `join` and `handshake` are about connections, and not about messages. */
function describeRejected(event: EventNamed<'message.rejected'>): string {
  const { reason, from, expected, got, problem } = event
  if (reason === 'join') {
    const advice = problem === 'handshake' ? '. Check the port, and that all nodes have the same --secret-file' : ''
    return `cannot join ${shortAddress(from)} yet (${got})${advice}`
  }
  if (reason === 'handshake') {
    const host = from.replace(/^\/ip[46]\//, '')
    return `refused ${host}, because the secrets or versions differ. Give all nodes the same --secret-file and version`
  }
  return `rejected a message from ${from}: ${reason} (expected ${expected}, got ${got})`
}

function describeFinished(event: EventNamed<'stage.finished'>): string {
  const figures = `${formatCount(event.ops)} ops, ${formatBytes(event.bytes)}, ${formatSeconds(event.seconds)}`
  const errors = event.errors === 0 ? '' : `, ${formatCount(event.errors)} errors`
  if (event.status === 'ok') return `stage ${event.sequence} ${event.stage} done: ${figures}${errors}`
  return `stage ${event.sequence} ${event.stage} FAILED: ${event.reason ?? 'unknown reason'} (${figures}${errors})`
}

function describeProgress(event: EventNamed<'barrier.progress'>): string {
  const parts = [describeOpenBarrier(event)]
  if (event.awaited !== undefined) parts.push(`waiting for ${someOf(event.awaited)} to come back`)
  if (event.silent !== undefined) parts.push(`no answer from ${someOf(event.silent)}`)
  return parts.join('; ')
}
