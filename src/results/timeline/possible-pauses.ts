/**
 * The upper bound of a pause: the longest time in which a part of the storage may have been unusable. Pure.
 *
 * If one drive of 50 is away, one put in 50 fails. Nothing tells these failures from scattered errors, so nothing here tries to. All
 * failures after a command may be one outage, which began some time before the first of them, and ended some time after the last.
 */

import { endOf, type PossiblePause } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { BurstOfOp } from '../../work/results/failing.ts'
import { isMostlyIn, PAUSE_MS_MIN, type Pause, type Span, type Stall, TOLERANCE_MS } from '../../work/results/spans.ts'
import type { AgentStage } from '../reports/plan-record.ts'
import { failingOf, type Load, lagOf, SLACK_MS, startOf } from './seen.ts'

/** The margin at an end comes from the gaps between at least this many of the nearest failures. */
const EDGE_FAILURES = 9
/** The margin is the longest of these gaps, times `1 + FEW_GAPS / gaps`: 11 times a single gap, and about once the longest of 100. */
const FEW_GAPS = 10
/** If even half of the operations still failed, this many would succeed in a row once in a million times. */
const SUCCESSES_BETWEEN_FAULTS = 20

/** A time with failures, or a wait, which has none. `gapMs`: the longest time in it without either. */
type Trouble = Pick<BurstOfOp, 'fromMs' | 'ms' | 'failed' | 'gapMs'>

interface Burst extends BurstOfOp {
  /** The pause of the same process that has all these failures, if there is one. */
  readonly pause: Span | undefined
  /** The time since the last command began. 0 if there was none. */
  readonly sinceCommandMs: number
  /** The mean time between two operations of that process. */
  readonly intervalMs: number
}

/** What all processes saw of one kind of operation, with the times of the timeline. */
interface Seen {
  /** The earliest first. */
  readonly bursts: readonly Burst[]
  /** Pauses and operations that hung. */
  readonly waits: readonly Span[]
  /** Times without a known success, in which an agent stood still or tried nothing. */
  readonly stalls: readonly Stall[]
}

/**
 * Returns, for each kind of operation, the longest time that may have been one pause. It leaves out the kinds whose measured pauses
 * explain all that was seen. `loadEndMs`: when the last operation began.
 */
export function possiblePausesIn(load: Load, loadEndMs: number): PossiblePause[] {
  const ops = new Set(
    load.agents.flatMap(({ result }) => [...result.stats, ...(result.failing?.byOp ?? [])].map(({ op }) => op)),
  )

  return [...ops].flatMap((op) => {
    const seen = seenOf(op, load)
    const all = [...ofFailures(seen, load.commandsAt, loadEndMs), ...ofStalls(seen)]
    const [longest] = all.sort((a, b) => Number(b.isOpen) - Number(a.isOpen) || b.ms - a.ms)

    const measuredMs = Math.max(0, ...seen.waits.map(({ ms }) => ms))
    const addsDoubt = longest?.isOpen || (longest?.ms ?? 0) > Math.max(PAUSE_MS_MIN, measuredMs + TOLERANCE_MS)
    if (longest === undefined || !addsDoubt) return []
    return { op, ...longest, fromMs: Math.round(longest.fromMs), ms: Math.round(longest.ms) }
  })
}

function seenOf(op: string, { agents, commandsAt }: Load): Seen {
  const startAt = startOf(agents)
  const ofEach = agents.map((agent) => {
    const lagMs = lagOf(agent, startAt)
    const own = <One extends Pause>(spans: readonly One[] = []): One[] =>
      spans.filter((one) => one.op === op).map((one) => ({ ...one, fromMs: one.fromMs + lagMs }))

    const pauses = own(agent.result.pauses)
    const { stats, startedAt, endedAt, lateByMs = 0 } = agent.result
    const tried = sum(stats, (one) => (one.op === op ? one.count + one.errors : 0))
    const intervalMs = tried === 0 ? 0 : (endedAt - startedAt - lateByMs) / tried

    const bursts = own(burstsOf(op, agent)).map((one) => {
      const commandMs = commandsAt.findLast((atMs) => atMs <= one.fromMs) ?? one.fromMs
      return {
        ...one,
        sinceCommandMs: one.fromMs - commandMs,
        intervalMs,
        pause: pauses.find((pause) => isIn(one, pause)),
      }
    })
    return { bursts, waits: [...pauses, ...own(agent.result.partialOutages)], stalls: own(agent.result.stalls) }
  })

  return {
    bursts: ofEach.flatMap(({ bursts }) => bursts).sort(byStart),
    waits: ofEach.flatMap(({ waits }) => waits),
    stalls: ofEach.flatMap(({ stalls }) => stalls),
  }
}

/** fio and older reports don't say which kind failed when. So each kind with errors gets all failures, with gaps of up to a second. */
function burstsOf(op: string, agent: AgentStage): readonly BurstOfOp[] {
  const { byOp, bursts } = failingOf(agent)
  if (byOp !== undefined) return byOp
  if (!agent.result.stats.some((one) => one.op === op && one.errors > 0)) return []

  return bursts.map(({ fromMs, ms, failed, gaps: [succeededBefore = 0] }) => {
    return { op, fromMs, ms, failed, gapMs: Math.min(ms, PAUSE_MS_MIN), succeededBefore }
  })
}

function ofFailures(seen: Seen, commandsAt: readonly number[], loadEndMs: number): Omit<PossiblePause, 'op'>[] {
  const firstCommandMs = Math.min(...commandsAt) - SLACK_MS

  return outagesIn(seen, commandsAt).flatMap((bursts) => {
    if (areClean(bursts)) return [...Map.groupBy(bursts, ({ pause }) => pause).values()].map(betweenOperations)

    // Failures that follow a command are its effect, so their margin doesn't reach back before it.
    const followsCommand = hullOf(troublesOf(bursts, seen)).fromMs >= firstCommandMs
    const span = withMargins(bursts, seen)
    const fromMs = Math.max(0, span.fromMs, followsCommand ? firstCommandMs : 0)
    const untilMs = Math.min(endOf(span), Math.max(fromMs, loadEndMs))

    const isOfStall = seen.stalls.some((stall) => !stall.isIdle && isMostlyIn(hullOf(bursts), stall))
    return { fromMs, ms: untilMs - fromMs, isOpen: endOf(span) >= loadEndMs, why: isOfStall ? 'stall' : 'failures' }
  })
}

/**
 * For the failures of one pause. At two operations a second, the fault may have begun 0.5 s before the first, and ended 0.5 s after the
 * last. From ten a second on, the measured pause covers that.
 */
function betweenOperations(bursts: readonly Burst[]): Omit<PossiblePause, 'op'> {
  const { fromMs, ms } = hullOf(bursts)
  const marginMs = bursts[0]?.intervalMs ?? 0
  return { fromMs: Math.max(0, fromMs - marginMs), ms: ms + 2 * marginMs, isOpen: false, why: 'failures' }
}

/** An operation may have hung from before a stall until after it. */
function ofStalls({ stalls, waits }: Seen): Omit<PossiblePause, 'op'>[] {
  return stalls.map((stall) => {
    const whole = hullOf([stall, ...waits.filter((wait) => touches(wait, stall))])
    return { ...whole, isOpen: false, why: stall.isIdle ? 'idle' : 'stall' }
  })
}

/**
 * Groups the bursts by the command that they follow. An outage may last beyond the next command, such as the one that repairs it. So two
 * groups are one if their margins touch.
 */
function outagesIn(seen: Seen, commandsAt: readonly number[]): Burst[][] {
  const commandOf = ({ fromMs }: Burst): number => commandsAt.filter((atMs) => atMs - SLACK_MS <= fromMs).length
  const groups: Burst[][] = []

  for (const bursts of Map.groupBy(seen.bursts, commandOf).values()) {
    const last = groups.at(-1)
    const goesOn = last !== undefined && touches(withMargins(last, seen), withMargins(bursts, seen))
    if (goesOn) groups[groups.length - 1] = [...last, ...bursts]
    else groups.push(bursts)
  }
  return groups
}

/**
 * Tells whether the measured pauses explain these failures: nothing succeeded while operations failed, and nothing failed afterwards.
 *
 * Several pauses in a row need more evidence. If a few objects hang, each lane soon waits for one of them until its timeout, again and
 * again. That looks like short pauses, but is one long outage. So each pause must be full of failures, and many successes must precede it.
 */
function areClean(bursts: readonly Burst[]): boolean {
  const pauses = bursts.flatMap(({ pause }) => pause ?? [])
  if (pauses.length < bursts.length) return false

  const firstEndMs = pauses.reduce((first, pause) => Math.min(first, endOf(pause)), Number.POSITIVE_INFINITY)
  if (pauses.every(({ fromMs }) => fromMs < firstEndMs)) return true

  return bursts.every(
    (burst) => isMostlyIn(burst.pause ?? burst, burst) && burst.succeededBefore >= SUCCESSES_BETWEEN_FAULTS,
  )
}

/** From the first failure to the last, and the time at each end in which the load may just not have met the fault. */
function withMargins(bursts: readonly Burst[], seen: Seen): Span {
  const troubles = troublesOf(bursts, seen)
  const failing = hullOf(troubles)
  // A single failure has no gap to another one. The command before it stands in for that, because the fault may have begun there.
  const [first] = bursts
  const loneGapMs = first !== undefined && sum(bursts, ({ failed }) => failed) === 1 ? first.sinceCommandMs : 0
  // No process can place an end more exactly than between two of its operations.
  const leastMs = bursts.reduce((least, { intervalMs }) => Math.min(least, intervalMs), Number.POSITIVE_INFINITY)
  const marginAt = (nearestFirst: readonly Trouble[]): number => Math.max(leastMs, marginOf(nearestFirst, loneGapMs))

  const untilMs = latestEnd(failing, marginAt(troubles.toReversed()), seen.stalls)
  const fromMs = -latestEnd(mirrored(failing), marginAt(troubles), seen.stalls.map(mirrored))
  return { fromMs, ms: untilMs - fromMs }
}

/** An agent that stands still or tries nothing can't meet a fault. So if the margin reaches a stall, it begins again after that. */
function latestEnd(failing: Span, marginMs: number, stalls: readonly Span[]): number {
  let untilMs = endOf(failing) + marginMs
  for (const stall of stalls.toSorted(byStart)) {
    if (stall.fromMs <= untilMs + TOLERANCE_MS) untilMs = Math.max(untilMs, endOf(stall) + marginMs)
  }
  return untilMs
}

/** The same span if time ran backwards. */
function mirrored(span: Span): Span {
  return { fromMs: -endOf(span), ms: span.ms }
}

/** Joins the bursts of all processes with the waits beside them, because an operation that times out has met the fault long before. */
function troublesOf(bursts: readonly Burst[], { waits }: Seen): Trouble[] {
  const failing = hullOf(bursts)
  const beside = waits.filter((wait) => touches(wait, failing)).map((wait) => ({ ...wait, failed: 0, gapMs: 0 }))
  const troubles: Trouble[] = []

  for (const one of [...bursts, ...beside].sort(byStart)) {
    const last = troubles.at(-1)
    if (last !== undefined && one.fromMs <= endOf(last)) troubles[troubles.length - 1] = joined(last, one)
    else troubles.push(one)
  }
  return troubles
}

/** `troubles`: the nearest to this end first. */
function marginOf(troubles: readonly Trouble[], leastGapMs: number): number {
  const edge = troubles.reduce((near, next) => (near.failed < EDGE_FAILURES ? joined(near, next) : near))
  return Math.max(edge.gapMs, leastGapMs) * (1 + FEW_GAPS / Math.max(1, edge.failed - 1))
}

function joined(a: Trouble, b: Trouble): Trouble {
  const both = hullOf([a, b])
  return { ...both, failed: a.failed + b.failed, gapMs: Math.max(a.gapMs, b.gapMs, both.ms - a.ms - b.ms) }
}

/** From the first start to the last end. */
function hullOf(spans: readonly Span[]): Span {
  const fromMs = spans.reduce((first, one) => Math.min(first, one.fromMs), Number.POSITIVE_INFINITY)
  return { fromMs, ms: spans.reduce((last, one) => Math.max(last, endOf(one)), fromMs) - fromMs }
}

function touches(a: Span, b: Span): boolean {
  return a.fromMs <= endOf(b) + TOLERANCE_MS && b.fromMs <= endOf(a) + TOLERANCE_MS
}

function isIn(inner: Span, outer: Span): boolean {
  return inner.fromMs >= outer.fromMs - TOLERANCE_MS && endOf(inner) <= endOf(outer) + TOLERANCE_MS
}

function byStart(a: Span, b: Span): number {
  return a.fromMs - b.fromMs
}
