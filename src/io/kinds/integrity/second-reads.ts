/** An object that one agent reads wrong is read by the next agent too, because a mount may have a wrong cache. */

import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import {
  BITS_CHARS_MAX,
  type chosenSchema,
  type questionSchema,
  secondReadsTopic,
} from '../../../work/kinds/integrity/second-reads-topic.ts'
import type { Data } from '../../../work/results/result-values.ts'
import { Asking } from '../../engine/channel/asking.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import { type Clock, now, sleep } from '../../system/clock.ts'

type Chosen = Data<typeof chosenSchema>
type Question = Data<typeof questionSchema>

/** Indexes of objects, by their ledger. */
export type Objects = ReadonlyMap<Ledger, ReadonlySet<number>>

export interface SecondReadsOptions {
  readonly channel: Channel
  readonly run: string
  readonly agent: string
  readonly agents: readonly string[]
  /** All that this agent knows. Two agents can only compare objects if they have the same ledger. */
  readonly ledgers: readonly Ledger[]
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Runs this agent's own audit, and returns the objects that it read wrong. */
  audit(): Promise<Objects>
  /** Reads objects for another agent, and returns the right ones. */
  read(objects: Objects): Promise<Objects>
}

/**
 * Runs this agent's audit, has the next agent read the wrong objects again, and does the same for the agent before it. Returns the objects
 * that this agent read wrong and the next one right.
 */
export async function auditTwice(options: SecondReadsOptions): Promise<Objects> {
  const { channel, run, agent, agents, ledgers, clock, signal } = options
  if (agents.length < 2) {
    await options.audit()
    return new Map()
  }
  const at = agents.indexOf(agent)
  const [before = '', next = ''] = [agents.at(at - 1), agents[(at + 1) % agents.length]]
  const { asking, wrong, right, dropClock } = offerAnswers(channel, clock, run)
  const ask = async (other: string, question: Question): Promise<Objects> =>
    decode((await asking.insist(other, question, signal)) ?? [], ledgers)
  try {
    const own = encode(await options.audit())
    wrong.resolve(own)
    const asked = await ask(before, 'wrong')
    right.resolve(asked.size === 0 ? [] : encode(await options.read(asked)))
    return own.length === 0 ? new Map() : await ask(next, 'right')
  } finally {
    wrong.resolve([])
    right.resolve([])
    dropClock()
  }
}

/**
 * A neighbour may ask after this agent has ended the stage. So the answers stay until the plan ends, and must not hold on to the audit.
 * The audit's clock does that, with megabytes for each run. Only questions need a clock, so call `dropClock` after the last one.
 */
function offerAnswers(channel: Channel, auditClock: Clock, scope: string) {
  const answers = { wrong: Promise.withResolvers<Chosen[]>(), right: Promise.withResolvers<Chosen[]>() }
  const answer = (question: Question): Promise<Chosen[]> => answers[question].promise

  let current = auditClock
  const clock = { now: () => current.now(), sleep: (ms: number) => current.sleep(ms) }
  const dropClock = (): void => {
    current = { now, sleep }
  }
  return { ...answers, dropClock, asking: new Asking({ channel, clock, scope, topic: secondReadsTopic, answer }) }
}

function encode(objects: Objects): Chosen[] {
  let room = BITS_CHARS_MAX
  return [...objects].flatMap(([{ run, writer, serial }, indexes]) => {
    if (indexes.size === 0) return []
    const bytes = Buffer.alloc(1 + (indexes.values().reduce((a, b) => Math.max(a, b)) >> 3))
    for (const index of indexes) bytes[index >> 3] = (bytes[index >> 3] ?? 0) | (1 << (index & 7))
    const bits = bytes.toString('base64')
    room -= bits.length
    return room < 0 ? [] : { run, writer, serial, bits }
  })
}

function decode(list: readonly Chosen[], ledgers: readonly Ledger[]): Objects {
  const objects = new Map<Ledger, Set<number>>()
  for (const { run, writer, serial, bits } of list) {
    const ledger = ledgers.find((one) => one.run === run && one.writer === writer && one.serial === serial)
    const indexes = new Set<number>()
    for (const [at, byte] of Buffer.from(bits, 'base64').entries()) {
      for (let bit = 0; bit < 8; bit++) if (byte & (1 << bit)) indexes.add(8 * at + bit)
    }
    if (ledger !== undefined) objects.set(ledger, indexes)
  }
  return objects
}
