/** Describes a group of happenings as one event. Pure. */

import { EVENT_KINDS, type EventLoad, endOf, type RunEvent, type StageSummary } from '../../../criteria/mod.ts'
import { compareNames } from '../../../shared/names.ts'
import { sum } from '../../../shared/numbers.ts'
import { GAP_MS, type Group, type Happening, isStall, type Period, periodOf } from './happenings.ts'
import type { KeptTallies } from './tallies.ts'

/** An event names this many agents, and counts all. */
const NAMES_MAX = 20
/** A pause stands for its event if it has this share of its length. */
const WHOLE_SHARE = 0.9

const STANDSTILL: EventLoad = { opsPerSecond: 0, mibPerSecond: 0, p99Us: null }

export interface Iteration {
  readonly sequence: number
  /** When its load began, as Unix time on the leader's clock, ms. */
  readonly startAt: number
  /** How many agents worked, and their operations. If all of these paused, the rate is known without rows. */
  readonly workers?: { readonly count: number; readonly ops: readonly string[] }
}

/** Returns the event of a group. `beforeMs`: when the time begins that stands for the load before it. */
export function eventOf(group: Group, tallies: KeptTallies, beforeMs: number, iteration: Iteration): RunEvent {
  const period = periodOf(group)
  const fromMs = Math.round(period.from.ms)
  const told = group.filter((one) => !repeatsOthers(one, group))
  const agents = [...new Set([...told, ...group.filter(isStall)].flatMap((one) => one.agents))].sort(compareNames)
  const commands = told.flatMap(({ name }) => name ?? [])
  const stalls = group.filter(isStall)
  const kills = group.filter(({ kind }) => kind === 'kill')

  return {
    sequence: iteration.sequence,
    kinds: EVENT_KINDS.filter((kind) => told.some((one) => one.kind === kind)),
    at: Math.round(iteration.startAt + fromMs),
    fromMs,
    ms: Math.round(period.until.ms) - fromMs,
    isOpen: group.some(({ isOpen }) => isOpen),
    agents: agents.slice(0, NAMES_MAX),
    agentCount: agents.length,
    ...(commands.length > 0 && { commands }),
    ...(kills.length > 0 && { killed: kills.flatMap((one) => one.agents).sort(compareNames) }),
    ...kills.find(({ takeover }) => takeover)?.takeover,
    ...(stalls.length > 0 && {
      ops: [...new Set(stalls.flatMap(({ op }) => op ?? []))].sort(),
      stallMs: Math.round(longestOf(stalls)?.ms ?? 0),
    }),
    ...totalOf(told, 'failed'),
    ...totalOf(told, 'throttled'),
    before: tallies.within(beforeMs, period.from.ms),
    during: isStandstill(stalls, period, iteration)
      ? STANDSTILL
      : (tallies.surelyWithin(period) ?? tallies.around(period)),
    // A kill comes at the barrier, after the agent's load.
    ...(kills.length === group.length && { before: null, during: null }),
  }
}

/** Operations hang in a pause too, and any stall lowers the rate. So an outage and a dip only get their own word if they reach further. */
function repeatsOthers(one: Happening, group: Group): boolean {
  if (one.kind !== 'dip' && one.kind !== 'outage') return false

  const [first, ...others] = group.filter((other) => isStall(other) && other.kind !== one.kind)
  if (first === undefined) return false

  const { from, until } = periodOf([first, ...others])
  const slackMs = (one.rowMs ?? 0) + GAP_MS
  return one.fromMs >= from.ms - slackMs && endOf(one) <= until.ms + slackMs
}

function totalOf(group: readonly Happening[], key: 'failed' | 'throttled'): Pick<RunEvent, 'failed' | 'throttled'> {
  const counts = group.flatMap((one) => one[key] ?? [])
  return counts.length === 0 ? {} : { [key]: Math.round(sum(counts)) }
}

function longestOf(some: readonly Happening[]): Happening | undefined {
  return some.toSorted((a, b) => b.ms - a.ms)[0]
}

/** Tells whether all operations of all agents paused for the whole period. */
function isStandstill(stalls: readonly Happening[], { from, until }: Period, { workers }: Iteration): boolean {
  if (workers === undefined || workers.ops.length === 0) return false

  const whole = stalls.filter(({ kind, ms }) => kind === 'pause' && ms >= WHOLE_SHARE * (until.ms - from.ms))
  return workers.ops.every((op) => whole.some((one) => one.op === op && one.agents.length >= workers.count))
}

type CommandDip = NonNullable<StageSummary['actions'][number]['dip']>

/**
 * Returns the dip of each command after which the load got slower, by the command's name. It is in the command's own event, or else in the
 * first event before the load had recovered, because a command may act late. `slow`: the times until those recoveries.
 */
export function dipsAfterCommands(
  groups: readonly Group[],
  slow: readonly Happening[],
  tallies: KeptTallies,
): Map<string, CommandDip> {
  const starts = groups.flat().flatMap(({ kind, fromMs }) => (kind === 'command' ? fromMs : []))
  const dips = new Map<string, CommandDip>()

  for (const [at, group] of groups.entries()) {
    for (const { name = '', fromMs } of group.filter(({ kind }) => kind === 'command')) {
      const nextMs = Math.min(...starts.filter((ms) => ms > fromMs))
      const recoveredMs = Math.max(0, ...slow.filter((one) => one.fromMs === fromMs).map(endOf))
      const later = groups.slice(at + 1).filter(([first]) => first.fromMs < recoveredMs)
      const dip = [group, ...later].map((one) => dipIn(one, fromMs, nextMs)).find((one) => one !== undefined)
      const load = dip && tallies.surelyWithin(periodOf([dip]))
      if (dip === undefined || !load) continue

      const { opsPerSecond, p99Us } = load
      dips.set(name, { fromMs: Math.round(dip.fromMs), ms: Math.round(dip.ms), opsPerSecond, p99Us })
    }
  }
  return dips
}

/** Returns the longest dip of a group that began between two commands. Without a dip, it is a slow load or a pause. */
function dipIn(group: Group, commandMs: number, nextMs: number): Happening | undefined {
  const own = group.filter(({ kind, fromMs, rowMs = 0 }) => {
    const latestStartMs = fromMs + Math.max(GAP_MS, kind === 'dip' ? rowMs : 0)
    return latestStartMs > commandMs && latestStartMs <= nextMs
  })
  const ofKind = (kind: Happening['kind']) => longestOf(own.filter((one) => one.kind === kind))
  return ofKind('dip') ?? ofKind('slow') ?? ofKind('pause')
}
