/** The load of a measurement: all that decides which requests the storage gets, and nothing about how long it gets them. Pure. */

import { z } from 'zod'
import { parseByteRate, parseSize } from '../shared/quantities.ts'

const text = z.string().max(100_000)

/**
 * Each part has the name of its key in plans, and is spelled as in `steps`. A part that has its default is missing:
 * `{ op: 'randread', size: '1GiB', block_size: '4KiB', jobs: '2', concurrency: '16', sync: 'end' }`. A mix has shares: `get:70,put:30`.
 */
export const loadSchema = z.record(text, text)
export type Load = Readonly<z.infer<typeof loadSchema>>

/** A part of a load as a number. `count`: lanes, agents, operations per second and so on. */
export interface Amount {
  readonly value: number
  readonly unit: 'count' | 'bytes' | 'bytes/s'
}

/** Reads a part of a load, or the value of a step, such as "4KiB" or "8". Null if it isn't one amount. Only this file reads their texts. */
export function amountOf(part: string | undefined): Amount | null {
  if (part === undefined) return null
  if (/^\d+(\.\d+)?$/.test(part)) return { value: Number(part), unit: 'count' }

  const rate = parseByteRate(part)
  if (rate !== undefined) return { value: rate.amount * rate.unitBytes, unit: 'bytes/s' }

  const bytes = parseSize(part)
  return bytes === undefined ? null : { value: bytes, unit: 'bytes' }
}

/** Returns a part of a load that is a plain number, such as its lanes or jobs. Undefined for any other, such as `jobs: auto`. */
export function countOf(part: string | undefined): number | undefined {
  const amount = amountOf(part)
  return amount?.unit === 'count' ? amount.value : undefined
}

/** Returns the operations of a load, as `paceline load` names them: "get", "randread". A mix has several. Empty if they are unknown. */
export function opsOf({ op }: Load): string[] {
  return op?.split(',').map((share) => share.split(':')[0] ?? '') ?? []
}

/** The operations on blocks of files, as a load names them. */
export const BLOCK_OPS: readonly string[] = ['read', 'write', 'randread', 'randwrite']

/** Returns the `io_rate` of a load, divided by `divisor`, in the unit that it has. Undefined if it has none. */
export function dividedRate({ io_rate: text }: Load, divisor: number): string | undefined {
  const { amount = Number(text), unit = '' } = parseByteRate(text ?? '') ?? {}
  return Number.isNaN(amount) ? text : `${Number((amount / divisor).toPrecision(12))}${unit}`
}

/** What one agent can have in flight for one load, over all its targets. If agents differ, it is the most of any. */
export const depthSchema = z.object({
  /** Only in a stage with several loads: the name of this one, and those of its workload entries. */
  load: text.optional(),
  entries: z.array(text).optional(),
  ops: z.number(),
  /** More than `ops` if operations transfer several parts at once. */
  requests: z.number(),
  /** The agent with the most in flight doesn't work on this load, so it adds nothing to the depth of the whole stage. */
  isElsewhere: z.boolean().optional(),
})
export type Depth = z.infer<typeof depthSchema>

/** What a named workload entry stands for, in a load on several targets or with several block sizes. */
export const entrySchema = z.object({
  name: text,
  /** The `lane_group` of its target. */
  target: text.optional(),
  /** Only if its operation has several sizes. */
  block: z.object({ op: text, bytes: z.number() }).optional(),
})
export type PlannedEntry = z.infer<typeof entrySchema>

/** Merges the depths of several agents into one for each load. */
export function joinedDepths(depths: readonly Depth[]): Depth[] {
  return [...Map.groupBy(depths, ({ load }) => load).values()].map((own) => ({
    ...own[0],
    ops: Math.max(...own.map(({ ops }) => ops)),
    requests: Math.max(...own.map(({ requests }) => requests)),
  }))
}

/** Two of these give the third. */
export const LANES = ['concurrency', 'jobs', 'depth']

/** Of two parts that vary, the earlier one says more about the load, so it is the x axis of their curves. Other parts follow these. */
const AXES = [
  'beside',
  'accelerators',
  'copies',
  'io_rate',
  'concurrency',
  'depth',
  'jobs',
  'threads',
  'agents',
  'env',
  'block_size',
  'size',
]

/**
 * Returns the rank of a load's setting, such as `concurrency`, as the x axis of a curve. Of two settings that vary, the one with the lower
 * rank is the axis. Unlisted settings come last.
 */
export function axisRank(part: string): number {
  const rank = AXES.indexOf(part.startsWith('env.') ? 'env' : part)
  return rank < 0 ? AXES.length : rank
}

/** Makes a `Load` from settings: it turns their values into texts, and leaves out those that are null, undefined, false or empty. */
export function loadFrom(parts: Readonly<Record<string, string | number | boolean | null | undefined>>): Load {
  const given = Object.entries(parts).filter(([, value]) => value != null && value !== false && value !== '')
  return Object.fromEntries(given.map(([part, value]) => [part, String(value)]))
}

/** Merges the loads of several workload entries into one. If they differ in a setting, it has all their values: "4KiB + 1MiB". */
export function joinedLoads(loads: readonly Load[]): Load {
  const byPart = Map.groupBy(
    loads.flatMap((load) => Object.entries(load)),
    ([part]) => part,
  )
  return Object.fromEntries(
    [...byPart].map(([part, own]) => [part, [...new Set(own.map(([, value]) => value))].sort().join(' + ')]),
  )
}

/** Returns a load without the settings that `parts` names. */
export function withoutParts(load: Load, parts: readonly string[]): Load {
  return Object.fromEntries(Object.entries(load).filter(([part]) => !parts.includes(part)))
}

/** Starts the names of the parts that describe a stage's neighbour, as in `beside.io_rate`. */
const OF_NEIGHBOUR = 'beside.'

/** Adds the parts of a neighbour's load to those of the main load. */
export function withNeighbourLoad(main: Load, neighbour: Load): Load {
  const parts = Object.entries(neighbour).map(([part, value]) => [OF_NEIGHBOUR + part, value])
  return { ...main, ...Object.fromEntries(parts) }
}

/** Takes apart what `withNeighbourLoad` has joined. `neighbour` is null if the stage has none. */
export function mainAndNeighbour(load: Load): { main: Load; neighbour: Load | null } {
  const own = Object.entries(load).filter(([part]) => part.startsWith(OF_NEIGHBOUR))
  const neighbour = Object.fromEntries(own.map(([part, value]) => [part.slice(OF_NEIGHBOUR.length), value]))
  const main = withoutParts(
    load,
    own.map(([part]) => part),
  )
  return { main, neighbour: own.length === 0 ? null : neighbour }
}

/** Tells whether the plan gives an iteration a neighbour. */
export function hasNeighbourIn(planned: { readonly load?: Load | undefined } | undefined): boolean {
  return mainAndNeighbour(planned?.load ?? {}).neighbour !== null
}
