/** What events are made of: single things that happened, each with its time. Those that overlap are joined into one group. Pure. */

import { type Disturbance, type EventKind, endOf, type RunEvent } from '../../../criteria/mod.ts'

/** A disturbance, a command, a kill, a dip of the rate, or a time in which an agent was out of touch. */
export interface Happening {
  readonly kind: EventKind
  /** After the start of the iteration's load. */
  readonly fromMs: number
  readonly ms: number
  /** Only if it was found in rows: their length. Its start and its end can each be this far off, ms. */
  readonly rowMs?: number
  /** Nobody saw it end. */
  readonly isOpen?: boolean
  /** Empty if they are unknown. */
  readonly agents: readonly string[]
  /** The operation that a pause or an outage affected. */
  readonly op?: string | null
  readonly failed?: number
  /** Requests that got a "busy" answer and were retried. */
  readonly throttled?: number
  /** Of a command. */
  readonly name?: string
  /** Of the kill of a leader: who took over, and after how long. */
  readonly takeover?: Pick<RunEvent, 'successor' | 'takeoverMs'>
}

export type Group = readonly [Happening, ...Happening[]]

/** Times come from different clocks, and an effect follows its cause a moment later. So a gap of this length is an overlap too, ms. */
export const GAP_MS = 1000

/**
 * Errors that go on for days overlap with all else, and one event would hide every stall. So what lasts longer than this is a background:
 * it is only joined with what happens as it begins. In a pause, nothing else can happen. ms.
 */
const BACKGROUND_MS: Readonly<Record<EventKind, number>> = {
  command: 300_000,
  kill: 300_000,
  loss: 300_000,
  silence: 300_000,
  pause: Number.POSITIVE_INFINITY,
  outage: 300_000,
  errors: 300_000,
  throttling: 300_000,
  dip: 3_600_000,
  slow: 300_000,
}
/** The beginning of a background has this length, ms. */
const ONSET_MS = 5000

/** Turns disturbances into happenings. `sampleMs`: the length of the rows in which slow loads were found. */
export function happeningsOf(disturbances: readonly Disturbance[], sampleMs = 1000): Happening[] {
  return disturbances.map(({ kind, fromMs, ms, isOpen, agents, op, failed }) => ({
    kind: kind === 'absence' ? 'loss' : kind,
    fromMs,
    ms,
    isOpen,
    agents,
    op,
    ...(failed !== undefined && { failed }),
    // A slow load is that of all agents together, so it doesn't say which of them were slow.
    ...(kind === 'slow' && { rowMs: sampleMs, agents: [] }),
  }))
}

export function isStall({ kind }: Pick<Happening, 'kind'>): boolean {
  return kind === 'pause' || kind === 'outage'
}

/** Returns until when other happenings are joined with this one, in ms after the start of the load. */
export function reachOf(one: Happening): number {
  // The loss of an agent that stays away is over at once. The others then do another load.
  const isBackground = one.ms > BACKGROUND_MS[one.kind] || (one.kind === 'loss' && one.isOpen === true)
  return isBackground ? one.fromMs + Math.min(one.ms, (one.rowMs ?? 0) + ONSET_MS) : endOf(one)
}

/** Groups the happenings that overlap in time, the earliest first. */
export function groupsOf(happenings: readonly Happening[]): Group[] {
  const groups: [Happening, ...Happening[]][] = []
  let reachMs = Number.NEGATIVE_INFINITY
  for (const one of happenings.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = groups.at(-1)
    if (last !== undefined && one.fromMs <= reachMs + GAP_MS) last.push(one)
    else groups.push([one])
    reachMs = Math.max(reachMs, reachOf(one))
  }
  return groups
}

/** A time in ms after the start of the load. If an edge was found in rows, its `blurMs` is their length, and otherwise 0. */
export interface Period {
  readonly from: Edge
  readonly until: Edge
}

interface Edge {
  readonly ms: number
  readonly blurMs: number
}

/**
 * Returns the time from the first of these happenings to the last. Exact times win: a stall from 10.5 to 15.5 s also lowers the rows from
 * 10 to 16 s, and that dip doesn't make the event longer.
 */
export function periodOf(group: Group): Period {
  let from: Edge = { ms: Number.POSITIVE_INFINITY, blurMs: 0 }
  let until: Edge = { ms: Number.NEGATIVE_INFINITY, blurMs: 0 }
  for (const one of group.toSorted((a, b) => (a.rowMs ?? 0) - (b.rowMs ?? 0))) {
    const blurMs = one.rowMs ?? 0
    if (one.fromMs + blurMs < from.ms) from = { ms: one.fromMs, blurMs }
    if (endOf(one) - blurMs > until.ms) until = { ms: endOf(one), blurMs }
  }
  return { from, until }
}

/** Returns the `most` items with the highest `ms`, in their given order. */
export function longestIn<Item>(items: readonly Item[], most: number, msOf: (one: Item) => number): Item[] {
  if (items.length <= most) return [...items]

  const kept = new Set(items.toSorted((a, b) => msOf(b) - msOf(a)).slice(0, most))
  return items.filter((one) => kept.has(one))
}
