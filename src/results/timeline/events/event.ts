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
  const agents = [...new Set(told.flatMap((one) => one.agents))].sort(compareNames)
  const commands = told.flatMap(({ name }) => name ?? [])
  const stalls = told.filter(isStall)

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
  }
}

/** A stall lowers the rate too, and a dip is a slow load. They only get their own word if they reach further. */
function repeatsOthers(one: Happening, group: Group): boolean {
  if (one.kind !== 'dip' && one.kind !== 'slow') return false

  const slackMs = (one.rowMs ?? 0) + GAP_MS
  const [first, ...others] = group.filter((other) => isStall(other) || (one.kind === 'slow' && other.kind === 'dip'))
  if (first === undefined) return false

  const { from, until } = periodOf([first, ...others])
  // A slow load counts from its command, however late that acts.
  return (one.kind === 'slow' || one.fromMs >= from.ms - slackMs) && endOf(one) <= until.ms + slackMs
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
 * Returns, for each command of a group after which the load got slower, its name and the time and load of that dip. It is the longest dip
 * that began before the next command. Without a dip, it is the time until the load had recovered, or else a stall.
 */
export function dipsAfterCommands(group: Group, tallies: KeptTallies): [string, CommandDip][] {
  const commands = group.filter(({ kind }) => kind === 'command')

  return commands.flatMap(({ name = '', fromMs }): [string, CommandDip][] => {
    const nextMs = Math.min(...commands.map((one) => one.fromMs).filter((ms) => ms > fromMs))
    const own = group.filter((one) => {
      const latestStartMs = one.fromMs + Math.max(GAP_MS, one.kind === 'dip' ? (one.rowMs ?? 0) : 0)
      return latestStartMs > fromMs && latestStartMs <= nextMs
    })
    const ofKind = (kind: Happening['kind']) => longestOf(own.filter((one) => one.kind === kind))
    const dip = ofKind('dip') ?? ofKind('slow') ?? ofKind('pause')
    const load = dip && tallies.surelyWithin(periodOf([dip]))
    if (dip === undefined || !load) return []

    const { opsPerSecond, p99Us } = load
    return [[name, { fromMs: Math.round(dip.fromMs), ms: Math.round(dip.ms), opsPerSecond, p99Us }]]
  })
}
