/** The events of a run as a table. Pure. */

import { type EventKind, type EventLoad, isLarge, type RunEvent, type RunSummary } from '../criteria/mod.ts'
import { BEFORE_EVENT, eventsOfRun, longestIn } from '../results/mod.ts'
import { KILLED } from '../shared/deeds.ts'
import {
  formatCount,
  formatMilliseconds,
  formatSeconds,
  formatTimeOfDay,
  listed,
  plural,
  withoutZeros,
} from '../shared/format.ts'
import type { Cell, Column, EventMark, Row, ShownEvents, Tone } from './shown.ts'
import { p99Cell, valueCell } from './tables.ts'

/** The page lists this many events. */
const ROWS_MAX = 500
/** Up to this many hosts are named. */
const NAMED_MAX = 3
const UNKNOWN: Cell = { text: 'unknown' }
const NONE: Cell = { text: '-' }

const WORDS: Readonly<Record<EventKind, (event: RunEvent) => string>> = {
  command: ({ commands = [] }) => `command ${listed(commands)}`,
  kill: (event) => `${listed(event.killed ?? [])} ${KILLED}${describeTakeover(event)}`,
  loss: () => 'agent lost',
  silence: () => 'agent silent',
  pause: () => 'pause',
  outage: () => 'outage',
  errors: ({ failed }) => (failed === undefined ? 'errors' : plural(failed, 'error')),
  throttling: describeThrottling,
  dip: () => 'dip',
  slow: () => 'slow',
}

type CellOf = (event: RunEvent) => Cell

export interface EventOptions {
  /** How many agents the run has. */
  readonly agents: number
  /** How many more events there were. */
  readonly leftOut?: number | undefined
  /** By sequence. Without them, the table has no column for the stage. */
  readonly stageNames?: ReadonlyMap<number, string>
  /** How many events the table may have. Default: 500. */
  readonly most?: number
}

/** Returns the longest events of a run, ready to show. */
export function eventsShownFor(run: RunSummary): ShownEvents {
  const stageNames = new Map(run.stages.map(({ sequence, name }) => [sequence, name]))
  return shownEvents(eventsOfRun(run), { agents: run.agents.length, leftOut: run.eventsLeftOut, stageNames })
}

/** Returns the longest of these events, in the order of time, as a table and as marks for charts. */
export function shownEvents(all: readonly RunEvent[], options: EventOptions): ShownEvents {
  const { agents, leftOut = 0, stageNames, most = ROWS_MAX } = options
  const events = longestIn(all, most, ({ ms }) => ms)
  const inLoad = events.filter((event) => !isOnlyKill(event))
  const unit = inLoad.length > 0 && inLoad.every(movesMuch) ? 'MiB/s' : 'ops/s'
  const ofLoad = (column: Column, cellOf: CellOf): readonly [Column, CellOf] | false =>
    inLoad.length > 0 && [column, (event) => (isOnlyKill(event) ? NONE : cellOf(event))]

  const everyColumn: readonly (readonly [Column, CellOf] | false)[] = [
    [{ title: 'time (UTC)', isText: true, isFixed: true }, ({ at }) => ({ text: timeOf(at) })],
    [{ title: 'length', unit: 's' }, lengthCell],
    [{ title: 'what', isText: true }, (event) => ({ text: describeEvent(event), tone: toneOf(event) })],
    agents > 1 && [{ title: 'hosts', isText: true }, (event) => ({ text: describeHosts(event, agents) })],
    stageNames !== undefined && [
      { title: 'stage', isText: true, spare: 3 },
      ({ sequence }) => ({ text: stageNames.get(sequence) ?? '' }),
    ],
    ofLoad({ title: unit === 'ops/s' ? 'ops/s before' : 'rate before', unit }, ({ before }) => rateCell(before, unit)),
    ofLoad({ title: 'during', unit }, ({ during }) => rateCell(during, unit)),
    ofLoad({ title: 'p99 before', unit: 'us', spare: 2 }, (event) =>
      latencyCell(event.before, calmMsBefore(event, all)),
    ),
    ofLoad({ title: 'p99 during', unit: 'us', spare: 1 }, ({ during, ms }) => latencyCell(during, ms)),
  ]
  const columns = everyColumn.filter((one) => one !== false)
  const rows = events.map((event): Row => ({ cells: columns.map(([, cellOf]) => cellOf(event)) }))

  const count = all.length + leftOut
  const title = titleOf(rows.length, count)
  return { count, title, table: { title, columns: columns.map(([column]) => column), rows }, marks: events.map(markOf) }
}

/** Returns the table with only the `most` longest of its events. Its title counts all. */
export function longestEvents({ count, table, marks }: ShownEvents, most: number): ShownEvents['table'] {
  const positions = longestIn([...marks.keys()], most, (at) => marks[at]?.ms ?? 0)
  return { ...table, title: titleOf(positions.length, count), rows: positions.flatMap((at) => table.rows[at] ?? []) }
}

/** Tells whether nothing but a kill happened in an event. That comes at a barrier, so it has no load before it or during it. */
export function isOnlyKill({ kinds }: RunEvent): boolean {
  return kinds.every((kind) => kind === 'kill')
}

/** Returns the words that follow the kill of a leader: "; h2 took over after 59.3 ms". Empty if no leader was replaced. */
export function describeTakeover({ successor, takeoverMs }: RunEvent): string {
  if (successor === undefined) return ''
  return `; ${successor} took over${takeoverMs === undefined ? '' : ` after ${formatMilliseconds(takeoverMs)}`}`
}

function titleOf(shown: number, count: number): string {
  return shown === count ? plural(count, 'event') : `The ${formatCount(shown)} longest of ${plural(count, 'event')}`
}

/** Tells whether the speed around an event is told as a throughput, as that of its stage is. */
function movesMuch({ before, during }: RunEvent): boolean {
  const load = [before, during].find((one) => one !== null && one.opsPerSecond > 0)
  if (!load) return false

  return isLarge([{ ops: [{ op: 'get', count: load.opsPerSecond, bytes: load.mibPerSecond * 2 ** 20 }] }])
}

/** "2027-01-09 15:47:02". */
function timeOf(at: number): string {
  return `${new Date(at).toISOString().slice(0, 10)} ${formatTimeOfDay(at)}`
}

function lengthCell(event: RunEvent): Cell {
  const { ms, isOpen, takeoverMs } = event
  if (isOnlyKill(event))
    return takeoverMs === undefined ? NONE : { text: formatMilliseconds(takeoverMs), value: takeoverMs / 1000 }

  const seconds = ms < 1000 ? ms / 1000 : Math.round(ms / 100) / 10
  return { text: `${isOpen ? '≥ ' : ''}${withoutZeros(formatSeconds(seconds))}`, value: ms / 1000 }
}

/** "command restart, pause, 1,200 errors". */
function describeEvent(event: RunEvent): string {
  return event.kinds.map((kind) => WORDS[kind](event)).join(', ')
}

/** Without errors of another kind, `failed` counts the operations that the storage refused. */
function describeThrottling({ kinds, failed, throttled }: RunEvent): string {
  const counts = [
    ...(failed === undefined || kinds.includes('errors') ? [] : [`${formatCount(failed)} failed`]),
    ...(throttled === undefined ? [] : [`${formatCount(throttled)} retried`]),
  ]
  return counts.length === 0 ? 'throttling' : `throttling (${counts.join(', ')})`
}

/** A command or a kill was asked for, and by itself did no harm. */
function toneOf({ kinds }: RunEvent): Tone | undefined {
  return kinds.every((kind) => kind === 'command' || kind === 'kill') ? undefined : 'warning'
}

/** "all", "h1, h2", "h1, h2 and 38 more". */
function describeHosts(event: RunEvent, all: number): string {
  const { agents, agentCount } = event
  if (agentCount === 0) return toneOf(event) === undefined ? '-' : 'unknown'
  if (agentCount >= all) return 'all'
  if (agentCount <= NAMED_MAX) return agents.join(', ')

  return `${agents.slice(0, NAMED_MAX - 1).join(', ')} and ${formatCount(agentCount - NAMED_MAX + 1)} more`
}

function rateCell(load: EventLoad | null, unit: 'ops/s' | 'MiB/s'): Cell {
  return load === null ? UNKNOWN : valueCell(unit === 'ops/s' ? load.opsPerSecond : load.mibPerSecond, unit)
}

/** Returns the length of the time that stands for the load before an event. It begins after the event before. */
function calmMsBefore({ sequence, fromMs }: RunEvent, all: readonly RunEvent[]): number {
  const last = all.findLast((one) => one.sequence === sequence && one.fromMs + one.ms < fromMs)
  return Math.min(BEFORE_EVENT.ms, fromMs - (last === undefined ? 0 : last.fromMs + last.ms))
}

/** If no operation succeeded, there is no latency to know. */
function latencyCell(load: EventLoad | null, ms: number): Cell {
  return load === null || (load.p99Us === null && load.opsPerSecond > 0) ? UNKNOWN : p99Cell(load, ms)
}

function markOf(event: RunEvent): EventMark {
  const { at, ms, sequence, kinds } = event
  const length = isOnlyKill(event) ? '' : ` (${lengthCell(event).text})`
  return { at, ms, sequence, kinds, text: describeEvent(event) + length, tone: toneOf(event) }
}
