/** The lines of servers.jsonl, in which a command keeps what it has read with `--servers`. All times are Unix ms by that command's clock. Pure. */

import { z } from 'zod'
import { printable } from '../../../shared/width.ts'
import type { MachineRow, MachineSample } from '../../../work/machines/sample.ts'

export const SERVERS_FILE = 'servers.jsonl'

export const SERVERS_MAX = 1000
/** Of one server. */
export const DISKS_MAX = 1024
export const LINKS_MAX = 256
/** Of a server, a disk or an interface. */
export const NAME_CHARS_MAX = 256
export const REASON_CHARS_MAX = 300
/** A row with the most disks and interfaces, and the longest names, is shorter. */
export const LINE_CHARS_MAX = 4 * 1024 * 1024

/** A time for which a server has no row. */
export interface ServerGap {
  readonly name: string
  readonly from: number
  /** A gap that goes on is told again, with the same `from` and a later `until`. */
  readonly until: number
  /** Completes "store1 has no figures for 12 s: …". It may quote the server. */
  readonly reason: string
}

/** How an agent's clock differs from the command's. The results have each agent's offset to the leader, so this places the rows. */
export interface ClockComparison {
  readonly at: number
  readonly agent: string
  /** The agent's clock minus the command's. */
  readonly offsetMs: number
  /** The most by which `offsetMs` can be wrong: half of the round trip. */
  readonly errorMs: number
}

export type ServerRecord =
  /** A command has begun to read these servers. */
  | { readonly type: 'servers'; readonly at: number; readonly names: readonly string[] }
  /** It holds for the lines after it. */
  | ({ readonly type: 'clock' } & ClockComparison)
  | ({ readonly type: 'row' } & MachineRow)
  | ({ readonly type: 'gap' } & ServerGap)

/** The latest time that a Date can hold. */
const TIME_MAX = 8.64e15

const time = z.number().min(0).max(TIME_MAX)
const amount = z.number().min(0).max(1e21)
/** Escapes make a text longer. */
const text = (most: number) =>
  z
    .string()
    .max(most)
    .transform((raw) => printable(raw).slice(0, most).toWellFormed())
const name = text(NAME_CHARS_MAX).refine((one) => one !== '')

const linkSchema = z.object({
  name,
  receivedBytes: amount,
  sentBytes: amount,
  speed: amount.positive().exactOptional(),
})

const diskSchema = z.object({
  name,
  reads: amount,
  writes: amount,
  readBytes: amount,
  writtenBytes: amount,
  readMs: amount,
  writeMs: amount,
})

const sampleSchema: z.ZodType<MachineSample> = z.object({
  seconds: z.number().min(0.001).max(1e9),
  cpu: z.object({ cores: z.int().min(1).max(1e6), busySeconds: amount, busiestCore: amount.max(1) }).exactOptional(),
  links: z.array(linkSchema).max(LINKS_MAX).exactOptional(),
  tcp: z.object({ sent: amount, retransmitted: amount }).exactOptional(),
  disks: z.array(diskSchema).max(DISKS_MAX).exactOptional(),
})

const recordSchema: z.ZodType<ServerRecord> = z.discriminatedUnion('type', [
  z.object({ type: z.literal('servers'), at: time, names: z.array(name).max(SERVERS_MAX) }),
  z.object({
    type: z.literal('clock'),
    at: time,
    agent: z.string().max(NAME_CHARS_MAX),
    offsetMs: z.number().min(-TIME_MAX).max(TIME_MAX),
    errorMs: time,
  }),
  z.object({ type: z.literal('row'), name, endedAt: time, sample: sampleSchema }),
  z
    .object({
      type: z.literal('gap'),
      name,
      from: time,
      until: time,
      reason: text(REASON_CHARS_MAX),
    })
    .refine(({ from, until }) => from <= until),
])

/** Returns the record in a line of the file, with the hidden characters of its texts escaped. Null if the line is damaged. */
export function parseServerLine(line: string): ServerRecord | null {
  try {
    return recordSchema.safeParse(JSON.parse(line)).data ?? null
  } catch {
    return null
  }
}

/** Returns a sample as a reader of the file would get it. Null if it is beyond the limits of a row. */
export function checkedSample(sample: MachineSample): MachineSample | null {
  return sampleSchema.safeParse(sample).data ?? null
}

/** Differences of seconds have long tails, such as 0.30000000000000004. */
const LONG_FRACTION = /(":\d+\.\d{6})\d+(?=[,}])/g

/** Returns a record as a line of the file, with its line break. */
export function serverLine(record: ServerRecord): string {
  const json = JSON.stringify(record)
  return `${record.type === 'row' ? json.replace(LONG_FRACTION, '$1') : json}\n`
}
