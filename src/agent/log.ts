/** Writes the events of a node as JSON lines (public interface, see docs/reference/events.md) or as text. */

import { writeSync } from 'node:fs'
import { pino } from 'pino'
import { shortAddress } from '../mesh/host-port.ts'
import { formatBytes, formatCount, formatSeconds } from '../shared/format.ts'
import { describeReason } from '../shared/io-errors.ts'
import { paint } from '../shared/paint.ts'
import { now, steadyNow, wallAheadMs } from '../shared/system/clock.ts'
import { describeFailure } from '../shared/system/failure.ts'
import { printable } from '../shared/width.ts'
import type { LogEvent } from './events.ts'

type LogEventName = LogEvent['event']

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

/**
 * Returns a function that logs a node's events to standard output, as JSON lines or as text. It writes synchronously, so that no line is
 * lost when the process ends.
 */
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
  destination.on('error', tellLost())
  const logger = pino(
    { base: { run: options.run, peer: options.peer }, timestamp: () => `,"time":${clock().toFixed(3)}` },
    destination,
  )
  return (event) => {
    if (WARNINGS.has(event.event)) logger.warn(event)
    else logger.info(event)
  }
}

/** A process has one log, so it has one such reason. */
let loss: string | null = null

/** Returns why the log has lost lines since the last call, such as a full disk. Null if it has lost none. */
export function takeLogLoss(): string | null {
  const reason = loss
  loss = null
  return reason
}

/**
 * A peer continues if its log can't be written. A closed pipe, a closed terminal or a slow reader only costs lines; other
 * errors are reported once.
 */
function tellLost(): (error: unknown) => void {
  let told = false
  return (error) => {
    const { code, message } = describeFailure(error)
    if (['EPIPE', 'EAGAIN', 'EIO'].includes(code)) return
    loss = describeReason(error)
    if (told) return
    told = true
    process.stderr.write(`paceline: cannot write the log (${message}); continuing without it\n`)
  }
}

function createPrettyLog(options: LogOptions, clock: () => number): Log {
  const lost = tellLost()
  return (event) => {
    const time = new Date(clock()).toISOString().slice(0, 23).replace('T', ' ')
    const color = WARNINGS.has(event.event) ? 'yellow' : event.event.startsWith('barrier.') ? 'cyan' : 'none'
    const head = `${paint('dim', time, options.color)} ${options.peer} `
    const line = `${head}${paint(color, printable(describeEvent(event)), options.color)}\n`
    try {
      writeSync(options.fd ?? STDOUT, line)
    } catch (error) {
      lost(error)
    }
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
      return describeReleased(event)
    case 'share.taken':
      return `stage ${event.sequence} ${event.stage}: excluded ${event.excluded.join(', ')}; the others finish that share`
    case 'agent.returned':
      return `${event.name} is back, since barrier ${event.sequence}`
    case 'barrier.aborted':
      return `plan ${event.plan} aborted at barrier ${event.sequence}: ${event.reason}`
    case 'message.rejected':
      return describeRejected(event)
    case 'run.finished':
      return `plan ${event.plan} ${event.status}${event.unilateral ? ' (alone, without a quorum)' : ''}${
        event.reason === '' ? '' : `: ${event.reason}`
      }${event.results === '' ? '' : `; results in ${event.results}`}`
  }
}

/** `join` and `handshake` are about connections, and not about messages. */
function describeRejected({
  reason,
  from,
  expected,
  got,
  problem,
}: Extract<LogEvent, { event: 'message.rejected' }>): string {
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

function describeFinished(event: Extract<LogEvent, { event: 'stage.finished' }>): string {
  const figures = `${formatCount(event.ops)} ops, ${formatBytes(event.bytes)}, ${formatSeconds(event.seconds)}`
  const errors = event.errors === 0 ? '' : `, ${formatCount(event.errors)} errors`
  if (event.status === 'ok') return `stage ${event.sequence} ${event.stage} done: ${figures}${errors}`
  return `stage ${event.sequence} ${event.stage} FAILED: ${event.reason ?? 'unknown reason'} (${figures}${errors})`
}

function describeProgress(event: Extract<LogEvent, { event: 'barrier.progress' }>): string {
  const parts = [`${event.ready.length} ready`]
  if (event.waiting.length > 0) parts.push(`waiting for ${event.waiting.join(', ')}`)
  if (event.awaited !== undefined) parts.push(`waiting for ${event.awaited.join(', ')} to come back`)
  if (event.silent !== undefined) parts.push(`no answer from ${event.silent.join(', ')}`)
  if (event.failed.length > 0) parts.push(`failed: ${event.failed.join(', ')}`)
  return `barrier ${event.sequence}: ${parts.join('; ')}`
}

function describeReleased(event: Extract<LogEvent, { event: 'barrier.released' }>): string {
  const lost = event.excluded.map((one) => `${one.name} (${one.reason})`).join(', ')
  const alone = event.unilateral ? ' alone, without a quorum' : ` by ${event.leader}`
  return `barrier ${event.sequence} released${alone}${lost === '' ? '' : `; excluded: ${lost}`}`
}
