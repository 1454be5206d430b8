/** The events in summary.json: all that happened to the load of a run, in one list. */

import { z } from 'zod'

const text = z.string().max(100_000)
const number = z.number()

/** Causes come before their effects. An event lists its kinds in this order. */
export const EVENT_KINDS = [
  'command',
  'kill',
  'loss',
  'silence',
  'pause',
  'outage',
  'errors',
  'throttling',
  'dip',
  'slow',
] as const

const eventLoadSchema = z.object({ opsPerSecond: number, mibPerSecond: number, p99Us: number.nullable() })

export const eventSchema = z.object({
  sequence: number.describe('`sequence` of its iteration'),
  kinds: z.array(z.enum(EVENT_KINDS)).describe('[what happened](../guide/long-runs.md#events)'),
  at: number.describe("its start, as Unix time in ms on the leader's clock"),
  fromMs: number.describe("its start, in ms after the iteration's load began"),
  ms: number.describe('its length'),
  isOpen: z.boolean().describe('true if nobody saw it end, so `ms` is a lower bound'),
  agents: z.array(text).describe('the first 20 of the agents that it affected'),
  agentCount: number.describe('how many agents it affected; 0 if that is unknown'),
  commands: z.array(text).optional().describe('names of the `during` commands in it'),
  killed: z.array(text).optional().describe('the agents that `--kill` ended in it'),
  successor: text.optional().describe('the agent that took over from a killed leader'),
  takeoverMs: number.optional().describe('the time from that kill until the successor was elected'),
  ops: z.array(text).optional().describe('the operations that its pauses and outages affected'),
  stallMs: number.optional().describe('length of its longest pause or outage'),
  failed: number.optional().describe('number of operations that failed in it'),
  throttled: number.optional().describe('number of requests that got a "busy" answer and were retried'),
  before: eventLoadSchema
    .nullable()
    .describe('`opsPerSecond`, `mibPerSecond` and `p99Us` of all agents just before it; null if that is unknown'),
  during: eventLoadSchema
    .nullable()
    .describe('the same while it lasted. `p99Us` is null if no operation succeeded, or the latencies are unknown'),
})

export type RunEvent = z.infer<typeof eventSchema>
export type EventKind = (typeof EVENT_KINDS)[number]
export type EventLoad = z.infer<typeof eventLoadSchema>
