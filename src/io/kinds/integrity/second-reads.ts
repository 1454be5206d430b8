/**
 * An object that one agent reads wrong is read by the next agent too, because a mount may have a wrong cache. Each agent keeps telling
 * what it asks and what it answers, so a lost message does no harm.
 */

import { z } from 'zod'
import type { Channel, Topic } from '../../engine/channel.ts'
import type { Data } from '../../shared/results/result-values.ts'
import type { Ledger } from './data.ts'
import type { Clock } from './load.ts'

const LOOK_MS = 20
const TELL_MS = 500
/** An agent that says nothing for this long is taken for dead. */
const SILENT_MS = 5000
/** Characters of all bitmaps in one list: a message must stay small. It is enough for 1.2 million objects. */
const BITS_CHARS_MAX = 200_000

const serial = z.number().int().min(0)
const run = z.string().max(12)
const agent = z.string().max(256)

/** Some objects of one ledger: `bits` has one bit for each of its objects, in base64. */
const chosenSchema = z.object({ run, writer: agent, serial, bits: z.string().max(BITS_CHARS_MAX) })
type Chosen = Data<typeof chosenSchema>

/**
 * `asks` is null during the agent's own audit, and empty once it needs no answer. `answers` is null until it has read what the agent
 * before it asks for.
 */
const noteSchema = z.object({
  run,
  agent,
  serial,
  asks: z.array(chosenSchema).max(10_000).nullable(),
  answers: z.array(chosenSchema).max(10_000).nullable(),
})
type Note = Data<typeof noteSchema>

export const secondReadsTopic: Topic<Note> = {
  name: 'second_reads',
  schema: noteSchema,
  authorOf: (note) => note.agent,
  state: { keyOf: (note) => `${note.run} ${note.agent}`, serialOf: (note) => note.serial },
}

/** Indexes of objects, by their ledger. */
export type Objects = ReadonlyMap<Ledger, ReadonlySet<number>>

export interface SecondReadsOptions {
  readonly channel: Pick<Channel, 'send' | 'snapshot'>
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

/** Returns the objects that this agent read wrong and the next one right. */
export async function auditTwice(options: SecondReadsOptions): Promise<Objects> {
  const { channel, run, agent, agents, ledgers, clock, signal } = options
  if (agents.length < 2) {
    await options.audit()
    return new Map()
  }
  const at = agents.indexOf(agent)
  const [before = '', next = ''] = [agents.at(at - 1), agents[(at + 1) % agents.length]]
  let note: Note = { run, agent, serial: 0, asks: null, answers: null }
  const tell = (changes: Partial<Note>): void => {
    note = { ...note, ...changes, serial: note.serial + 1 }
    channel.send(secondReadsTopic, note, [...new Set([before, next])])
  }
  const over = new AbortController()
  const keepTelling = async (): Promise<void> => {
    for (; ; await clock.sleep(TELL_MS, over.signal)) tell({})
  }
  const waitFor = async (other: string, listIn: (last: Note) => readonly Chosen[] | null): Promise<Objects> => {
    let heard = { serial: -1, at: clock.now() }
    while (!signal.aborted) {
      const last = channel.snapshot(secondReadsTopic).find((one) => one.run === run && one.agent === other)
      const list = last === undefined ? null : listIn(last)
      if (list !== null) return decode(list, ledgers)
      if (last !== undefined && last.serial > heard.serial) heard = { serial: last.serial, at: clock.now() }
      if (clock.now() - heard.at > SILENT_MS) break
      await clock.sleep(LOOK_MS)
    }
    return new Map()
  }
  void keepTelling().catch(() => {})
  try {
    const asks = encode(await options.audit())
    tell({ asks })
    const asked = await waitFor(before, (last) => last.asks)
    tell({ answers: asked.size === 0 ? [] : encode(await options.read(asked)) })
    const right = asks.length === 0 ? new Map() : await waitFor(next, (last) => last.answers)
    tell({ asks: [] })
    // The answers are repeated until they have arrived.
    if (asked.size > 0) await waitFor(before, (last) => (last.asks?.length === 0 ? [] : null))
    return right
  } finally {
    over.abort()
  }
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
