/** Makes the events of one iteration from what is known to have happened, and from one pass over its rows. Pure. */

import { endOf, type RunEvent, type StageSummary } from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { overlapMs } from '../../../work/results/spans.ts'
import { type Dip, DipFinder } from './dips.ts'
import { dipsAfterCommands, eventOf, type Iteration } from './event.ts'
import { GAP_MS, type Group, groupsOf, type Happening, isStall, longestIn, periodOf, reachOf } from './happenings.ts'
import { type EventRow, emptyTally, KeptTallies, RecentTallies, type Tally, tallyAfter, toKeep } from './tallies.ts'

/** An iteration keeps this many events, the longest. */
export const EVENTS_MAX = 5000
/** Dips are looked for in single rows, and in rows that are joined by these numbers. Those show slow falls, and dips of low rates. */
const SCALES = [1, 16, 256]
/** A row belongs to a time if at most this share of it lies outside. */
const OUTSIDE_SHARE = 0.1

/** A time in which the agents ask for the same load, in seconds after the start of the load. */
export interface EvenTime {
  readonly from: number
  readonly until: number
  /** The mean number of operations that run at once. */
  readonly inFlight: number
}

export interface FinderOptions extends Iteration {
  /** If these have no errors, the rows show when operations failed. */
  readonly known: readonly Happening[]
  /** Dips are only looked for in these times. The earliest comes first. */
  readonly evenTimes: readonly EvenTime[]
  /** The names for `opsOfTracks` of the rows. */
  readonly agentsOfRows?: readonly string[]
}

export interface FoundEvents {
  /** The earliest first. */
  readonly events: readonly RunEvent[]
  readonly leftOut: number
  /** By the name of a command. */
  readonly dips: ReadonlyMap<string, NonNullable<StageSummary['actions'][number]['dip']>>
}

/** Takes the rows of an iteration in order, and then gives its events. Its memory doesn't grow with the rows. */
export class EventFinder {
  readonly #options: FinderOptions
  readonly #happenings: Happening[]
  /** The times from commands until the load had recovered. */
  readonly #slow: readonly Happening[]
  readonly #scales: { readonly rows: number; readonly finder: DipFinder; isExplained: boolean }[]
  readonly #recent = new RecentTallies()
  readonly #kept = new Map<number, Tally>()
  /** By the start of a happening: when the time begins that stands for the load before it. */
  readonly #beforeMs = new Map<number, number>()
  /** The times that still need their tallies, the latest first. */
  readonly #edges: number[]
  /** The known happenings that may lower the rate and haven't begun yet, the latest first. */
  readonly #explanations: Happening[]
  readonly #readsErrors: boolean
  #explainedUntilMs = Number.NEGATIVE_INFINITY
  #even: { readonly time: EvenTime; rows: number } | undefined
  /** The end of the last row with errors. */
  #failedAtMs = Number.NEGATIVE_INFINITY
  #leftOut = 0

  constructor(options: FinderOptions) {
    this.#options = options
    // Whether these count depends on the dips, so they are joined with the others later.
    const { slow = [], others = [] } = Object.groupBy(options.known, ({ kind }) => (kind === 'slow' ? kind : 'others'))
    const groups = this.#longestOf(groupsOf(others))
    this.#slow = slow
    const slowFromMs = slow.map(({ fromMs }) => fromMs)
    this.#scales = SCALES.map((rows) => ({ rows, finder: new DipFinder(EVENTS_MAX, slowFromMs), isExplained: false }))
    this.#happenings = groups.flat()
    this.#readsErrors = options.known.every(({ failed }) => failed === undefined)

    // A pause may have 1,000 happenings, one for each agent. Only the edges of their group need tallies.
    const ofCommands = groups.filter((group) => group.some(({ kind }) => kind === 'command')).flat()
    const periods = [...groups, ...[...ofCommands, ...slow].map((one): Group => [one])].map(periodOf)
    const edges = periods.flatMap(({ from, until }) => [
      from.ms,
      from.ms + from.blurMs,
      until.ms - until.blurMs,
      until.ms,
    ])
    this.#edges = [...new Set(edges)].sort((a, b) => b - a)
    this.#explanations = options.known.filter(({ kind }) => kind !== 'command').sort((a, b) => b.fromMs - a.fromMs)
  }

  add(row: EventRow): void {
    if (this.#recent.back(0) === undefined) this.#recent.add(emptyTally(1000 * row.from))
    const start = this.#recent.back(0) as Tally
    const end = tallyAfter(start, row)
    this.#recent.add(end)

    while ((this.#edges.at(-1) ?? Number.POSITIVE_INFINITY) < end.atMs) this.#keepLastRow(this.#edges.pop() as number)
    if (this.#readsErrors && row.errors > 0) this.#addErrors(row)
    this.#lookForDips(row, start, end)
  }

  finish(): FoundEvents {
    const dips = this.#dips()
    for (const { fromMs, tallies } of dips) this.#beforeMs.set(fromMs, tallies[0].atMs)
    const tallies = new KeptTallies([
      ...this.#kept.values(),
      ...dips.flatMap((dip) => dip.tallies),
      // An event may last until the end.
      ...[this.#recent.back(0) ?? []].flat(),
    ])

    // A recovery lasts until the last bad row, also across calm minutes. Dips and stalls in it tell better what happened when.
    const sharper = [...dips, ...this.#happenings.filter(isStall)]
    const slow = this.#slow.filter((one) => sharper.every((other) => overlapMs(one, other) === 0))
    const groups = this.#longestOf(groupsOf([...this.#happenings, ...dips, ...slow]))
    let calmFromMs = 0
    const events = groups.map((group) => {
      const { from, until } = periodOf(group)
      const beforeMs = Math.max(calmFromMs, this.#beforeMs.get(from.ms) ?? from.ms)
      calmFromMs = Math.min(
        until.ms,
        group.reduce((latest, one) => Math.max(latest, reachOf(one)), 0),
      )
      return eventOf(group, tallies, beforeMs, this.#options)
    })
    return { events, leftOut: this.#leftOut, dips: dipsAfterCommands(groups, this.#slow, tallies) }
  }

  /** Returns the longest groups, and counts the others. The user has asked for the commands and the kills, so they always stay. */
  #longestOf(groups: readonly Group[]): Group[] {
    const lengthOf = (group: Group): number => {
      const { from, until } = periodOf(group)
      return group.some(({ kind }) => kind === 'command' || kind === 'kill') ? Number.MAX_VALUE : until.ms - from.ms
    }
    const measured = groups.map((group) => ({ group, ms: lengthOf(group) }))
    this.#leftOut += Math.max(0, groups.length - EVENTS_MAX)
    return longestIn(measured, EVENTS_MAX, ({ ms }) => ms).map(({ group }) => group)
  }

  /** Keeps the tallies that an edge within the last row needs. */
  #keepLastRow(edgeMs: number): void {
    const { before } = this.#recent
    for (const tally of [before, this.#recent.back(1), this.#recent.back(0)]) {
      if (tally !== undefined && !this.#kept.has(tally.atMs)) this.#kept.set(tally.atMs, toKeep(tally))
    }
    if (before !== undefined) this.#beforeMs.set(edgeMs, before.atMs)
  }

  /** Rows in a row with errors are one happening. */
  #addErrors({ from, second, errors }: EventRow): void {
    const [fromMs, untilMs] = [1000 * from, 1000 * second]
    const goesOn = fromMs <= this.#failedAtMs + GAP_MS / 2
    this.#failedAtMs = untilMs
    if (this.#happenings.length > this.#options.known.length + EVENTS_MAX) {
      if (!goesOn) this.#leftOut++
      return
    }

    const last = goesOn ? this.#happenings.pop() : undefined
    const begun = last ?? { kind: 'errors', fromMs, rowMs: untilMs - fromMs, agents: [], failed: 0 }
    this.#happenings.push({ ...begun, ms: untilMs - begun.fromMs, failed: (begun.failed ?? 0) + errors })

    // The first row keeps its tallies. Of the later ones, only the last does.
    if (last !== undefined && last.ms > 2.5 * (last.rowMs ?? 0)) this.#kept.delete(this.#recent.back(2)?.atMs ?? -1)
    if (last === undefined) this.#keepLastRow(fromMs)
    else this.#kept.set(untilMs, toKeep(this.#recent.back(0) as Tally))
  }

  #lookForDips(row: EventRow, start: Tally, end: Tally): void {
    const slack = OUTSIDE_SHARE * (row.second - row.from)
    const contains = ({ from, until }: EvenTime): boolean => from <= row.from + slack && row.second - slack <= until
    if (this.#even === undefined || !contains(this.#even.time)) {
      const time = row.warm ? undefined : this.#options.evenTimes.find(contains)
      this.#even = time && { time, rows: 0 }
      for (const { finder } of this.#scales) {
        if (time === undefined) finder.end()
        else finder.begin(start, { inFlight: time.inFlight, agents: this.#options.agentsOfRows ?? [] })
      }
    }
    if (this.#even === undefined) return

    const isExplained = this.#isExplained(start.atMs, end.atMs)
    this.#even.rows++
    for (const scale of this.#scales) {
      scale.isExplained ||= isExplained
      if (this.#even.rows % scale.rows !== 0) continue

      scale.finder.add(end, scale.isExplained)
      scale.isExplained = false
    }
  }

  /** Tells whether a known happening overlaps this time. The times must come in order. */
  #isExplained(fromMs: number, untilMs: number): boolean {
    while ((this.#explanations.at(-1)?.fromMs ?? Number.POSITIVE_INFINITY) < untilMs) {
      const one = this.#explanations.pop() as Happening
      // Single errors don't lower the rate.
      if (one.ms >= GAP_MS) this.#explainedUntilMs = Math.max(this.#explainedUntilMs, reachOf(one))
    }
    return fromMs < this.#explainedUntilMs
  }

  /** Returns the dips of all scales. Longer rows blur what shorter ones show, so their dip only counts if it has news. */
  #dips(): Dip[] {
    const stalls = this.#happenings.filter(({ kind }) => kind === 'pause')
    let dips: Dip[] = []
    for (const { rows, finder } of this.#scales) {
      const finer = dips
      dips = [...finer, ...finder.finish().filter((dip) => rows === 1 || hasNews(dip, finer, stalls))]
      this.#leftOut += finder.leftOut
    }
    return dips
  }
}

/** Tells whether over half of the work that a dip has lost is missing from the `finer` dips and from the pauses. */
function hasNews(dip: Dip, finer: readonly Dip[], pauses: readonly Happening[]): boolean {
  const inDips = sum(finer, (one) => (one.lostOps * overlapMs(one, dip)) / one.ms)
  const inPauses = sum(pauses, (one) => (dip.usualRate * overlapMs(one, dip)) / 1000)
  return Math.max(inDips, inPauses) < dip.lostOps / 2
}

export interface SoFar extends Pick<Iteration, 'sequence' | 'startAt'> {
  /** The total of all agents, in order. */
  readonly rows: Iterable<EventRow>
  readonly known: readonly Happening[]
  /** False if the stage sets its own pace, so that a lower rate is no dip. Default: true. */
  readonly hasEvenLoad?: boolean
}

/** Returns the events of a stage that is still running, the earliest first. */
export function eventsSoFar({ sequence, startAt, rows, known, hasEvenLoad = true }: SoFar): readonly RunEvent[] {
  // Fewer agents do another load.
  const losses = known
    .filter(({ kind }) => kind === 'loss')
    .flatMap((one) => [one.fromMs, ...(one.isOpen ? [] : [endOf(one)])])
  const bounds = [0, ...losses.map((ms) => ms / 1000).sort((a, b) => a - b)]
  const evenTimes = bounds.map((from, at) => ({ from, until: bounds[at + 1] ?? Number.POSITIVE_INFINITY, inFlight: 0 }))

  const finder = new EventFinder({ sequence, startAt, known, evenTimes: hasEvenLoad ? evenTimes : [] })
  for (const row of rows) finder.add(row)
  return finder.finish().events
}
