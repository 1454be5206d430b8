/** npm run lab -- sim-scale: messages, bytes and time of a barrier with up to 1,000 members, after a stage of one minute. */

import { createCipheriv, randomBytes } from 'node:crypto'
import { parseArgs } from 'node:util'
import type { Decision, Message, Output } from '../../src/barrier/mod.ts'
import { decodeBody, encodeFrame, headerBytes } from '../../src/mesh/messages/frames.ts'
import { checkMessage } from '../../src/mesh/messages/wire.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import type { Proc, Watcher } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'

/** All figures are per barrier. */
export interface Cost {
  readonly count: number
  /** Messages of all members together. */
  readonly messages: number
  /** Bytes of messages without results. */
  readonly bytes: number
  /** What the busiest member sends. */
  readonly busiestBytes: number
  /** From the last ready to the last start of the next stage. */
  readonly ms: number
  /** A message with the results of all. */
  readonly proposal: Message | null
}

/** What a stage of one minute leaves on each member. */
export const RESULT_BYTES = 15_000
/** 10 Gb/s. */
export const BYTES_PER_MS = 1_250_000

/** The CPU time of a small message in a leader, from `npm run bench -- mesh`: that of a barrier, divided by its messages. */
export const MESSAGE_MS = 0.2

/** Limits per member and barrier. */
const MESSAGES_MAX = 5.5
const BYTES_MAX = 800
/** In multiples of the results of all. */
const BUSIEST_MAX = 3
const BARRIER_MS_MAX = 2000

/** Their number depends on time, not on barriers. */
const timed: ReadonlySet<Message['type']> = new Set(['ping', 'pong', 'heartbeat'])

export class Scales implements Watcher {
  messages = 0
  bytes = 0
  proposal: Message | null = null
  readonly sent = new Map<Proc, number>()
  readonly #sizes = new WeakMap<Decision, number>()

  booted(): void {}

  fed(): void {}

  carried(proc: Proc, output: Output): void {
    if (output.type !== 'send' && output.type !== 'broadcast') return
    const { message } = output
    if (timed.has(message.type)) return
    if ('decision' in message) this.proposal = message
    const bytes = JSON.stringify({ ...message, decision: undefined, payload: undefined }).length
    this.messages += 1
    this.bytes += bytes
    this.sent.set(proc, (this.sent.get(proc) ?? 0) + bytes + this.#resultBytes(message))
  }

  #resultBytes(message: Message): number {
    if (!('decision' in message)) return message.type === 'ready' ? message.payload.length : 0
    const size = this.#sizes.get(message.decision) ?? JSON.stringify(message.decision).length
    this.#sizes.set(message.decision, size)
    return size
  }
}

/** When each member starts the stage after the barrier, in ms after the last ready. */
export function startsAfter(show: Rehearsal, sequence: number): number[] {
  const readies = show.seen.filter(({ output }) => output.type === 'waiting' && output.sequence === sequence)
  const readyAt = Math.max(...readies.map(({ at }) => at))
  return show.seen.flatMap(({ at, host, output }) => {
    if (output.type !== 'run_stage' || output.sequence !== sequence + 1) return []
    const clock = show.cluster.procOn(host)?.clock
    return clock === undefined ? [] : [Math.max(at, clock.when(output.startAt)) - readyAt]
  })
}

/** `bytesPerMs`: what a host can send and receive. */
export function costOf(count: number, bytesPerMs = BYTES_PER_MS, messageMs = 0): Cost {
  const barriers = 2
  // A barrier after one second is the same as one after a minute: the lead time of a start grows no further.
  const show = new Rehearsal({ count, stageMs: () => 1000, chars: RESULT_BYTES, charsPerMs: bytesPerMs, messageMs })
  show.start(planOf({ submission: 'p', stages: 3, barrier: barrierSpec('all_or_nothing'), agents: count }))
  const scales = new Scales()
  show.cluster.watchers.push(scales)
  show.until(60_000, () => show.cluster.live().every(({ stage }) => stage?.sequence === 1 + barriers))
  return {
    count,
    messages: scales.messages / barriers,
    bytes: scales.bytes / barriers,
    busiestBytes: Math.max(...scales.sent.values()) / barriers,
    ms: Math.max(...startsAfter(show, 1), ...startsAfter(show, 2)),
    proposal: scales.proposal,
  }
}

export interface Takeover {
  /** The members that have stood for election, and those that have won. */
  readonly candidates: number
  readonly elections: number
  /** From the loss until all others run the next stage. */
  readonly ms: number
  readonly excluded: number
}

/** The leader and the first `successors` in line are lost when half of the members are ready. */
export function takeoverOf(
  count: number,
  successors: number,
  ending: 'kill' | 'power',
  bytesPerMs = BYTES_PER_MS,
): Takeover {
  const stageMs = (host: string): number => (host.length % 2 === host.charCodeAt(0) % 2 ? 1000 : 2000)
  const show = new Rehearsal({ count, stageMs, chars: RESULT_BYTES, charsPerMs: bytesPerMs, messageMs: MESSAGE_MS })
  const { cluster } = show
  const barrier = barrierSpec('majority', { stragglerGraceMs: 600_000, barrierTimeoutMs: 600_000 })
  const leader = show.start(planOf({ submission: 'p', stages: 2, barrier, agents: count }))
  cluster.run(cluster.now + 1500)

  const candidates = new Set<Proc>()
  const carried: Watcher['carried'] = (proc, output) => {
    if (output.type === 'send' && output.message.type === 'prevote') candidates.add(proc)
  }
  cluster.watchers.push({ booted: () => {}, fed: () => {}, carried })
  const line = show.others(leader).sort((a, b) => (a.member.peer < b.member.peer ? -1 : 1))
  const [lostAt, before] = [cluster.now, show.elections().length]
  for (const proc of [leader, ...line.slice(0, successors)]) cluster.crash(proc, ending)

  show.until(120_000, () => cluster.live().every(({ stage }) => stage?.sequence === 2))
  const elections = show.elections().length - before
  return { candidates: candidates.size, elections, ms: cluster.now - lostAt, excluded: show.exclusions().length }
}

/** The largest message of the Noise protocol. */
const NOISE_BYTES = 65_519

/** CPU time on this machine to encode, encrypt, decrypt, decode and check one copy of a message: the best of five, ms per byte. */
function cpuMsPerByte(message: Message): number {
  const [key, nonce] = [randomBytes(32), randomBytes(12)]
  const tries = Array.from({ length: 5 }, () => {
    const before = process.cpuUsage()
    const frame = encodeFrame(message)
    for (const _ of ['encrypt', 'decrypt']) {
      for (let at = 0; at < frame.length; at += NOISE_BYTES) {
        const cipher = createCipheriv('chacha20-poly1305', key, nonce, { authTagLength: 16 })
        cipher.update(frame.subarray(at, at + NOISE_BYTES))
        cipher.final()
      }
    }
    const checked = checkMessage(decodeBody(frame.subarray(headerBytes)))
    if (!checked.ok) throw new Error(`The mesh would refuse this proposal: ${checked.fault}`)
    const { user, system } = process.cpuUsage(before)
    return (user + system) / 1000 / frame.length
  })
  return Math.min(...tries)
}

/** Says which limit is exceeded; undefined if none is. */
export function excess({ count, messages, bytes, busiestBytes, ms }: Cost): string | undefined {
  if (messages / count > MESSAGES_MAX) return `${messages} messages for ${count} members`
  if (bytes / count > BYTES_MAX) return `${bytes} bytes without results for ${count} members`
  if (busiestBytes > BUSIEST_MAX * count * RESULT_BYTES) return `${busiestBytes} bytes from one of ${count} members`
  if (ms > BARRIER_MS_MAX) return `${Math.round(ms)} ms for a barrier of ${count} members`
  return undefined
}

function main(): void {
  const { values } = parseArgs({ options: { members: { type: 'string', default: '3,8,10,100,1000' } } })
  process.stdout.write('One barrier, with results of 15 KB per member and links of 10 Gb/s:\n')
  for (const count of values.members.split(',').map(Number)) {
    const cost = costOf(count)
    const times = (cost.busiestBytes / count / RESULT_BYTES).toFixed(2)
    // A host handles one copy after another, so CPU time per byte slows it down like a slower link.
    const cpuMs = cost.proposal === null ? 0 : cpuMsPerByte(cost.proposal)
    const bytesPerMs = 1 / (1 / BYTES_PER_MS + cpuMs)
    const withCpu = costOf(count, bytesPerMs, MESSAGE_MS)
    const takeover = takeoverOf(count, 0, 'kill', bytesPerMs)
    process.stdout.write(
      `${count} members: ${cost.messages} messages; the busiest member sends ${(cost.busiestBytes / 1e6).toFixed(2)} MB, ` +
        `${times} times the results of all; the next stage starts after ${Math.round(cost.ms)} ms, ` +
        `or ${Math.round(withCpu.ms)} ms with ${(cpuMs * 1e6).toFixed(1)} ms of CPU time per MB and ${MESSAGE_MS} ms per message; ` +
        `if the leader is killed, after ${Math.round(takeover.ms)} ms and ${takeover.elections} election\n`,
    )
    const isSettled = takeover.elections === 1 && takeover.excluded === 1
    const fault = isSettled ? excess(cost) : `${takeover.elections} elections, ${takeover.excluded} members excluded`
    if (fault === undefined) continue
    process.stdout.write(`Too much: ${fault}\n`)
    process.exitCode = 1
  }
}

if (process.argv[1] === import.meta.filename) main()
