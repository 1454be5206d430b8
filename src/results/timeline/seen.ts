/** Joins what the agents of one iteration saw into disturbances on one clock. Pure. */

import { type Disturbance, endOf, roundedSeconds } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { type Burst, type Failing, GAPS_KEPT } from '../../work/results/failing.ts'
import { PAUSE_MS_MIN, type Span } from '../../work/results/spans.ts'
import type { StageResult } from '../../work/types.ts'
import type { AgentStage } from '../reports/plan-record.ts'

/** The times of commands and of disturbances come from different clocks, and agree to about this much, ms. */
export const SLACK_MS = 500
/**
 * Failures have stopped after this many times as many successes as usually lay between two of them, and after at least SUCCESSES_MIN.
 * If one get in 100 failed, that is 1,200 successes. Failures that go on at random leave such a gap about once in 160,000 times.
 */
const STOPPED_GAPS = 12
const SUCCESSES_MIN = 5
/** A slow load takes minutes for that. There it is enough if none fails for this long, and for this many times the longest gap. */
const LONG_CALM = { ms: 3000, gaps: 3 }
/** A wait ended by a timeout if it ended this soon after the first failure, ms. */
const AFTER_TIMEOUT_MS = 1500

export interface Load {
  /** The processes whose work is in the figures. */
  readonly agents: readonly AgentStage[]
  /** These were lost, and others have shown that the disturbances which they left open have ended. See left-open.ts. */
  readonly outlived?: readonly AgentStage[]
  /** The planned length with the warm-up, ms; infinite if no duration ends it. */
  readonly plannedMs: number
  /** When each command began. */
  readonly commandsAt: readonly number[]
  /** Requests to object storage end at `op_timeout`. A call to a file system can't be ended, but some kinds stop waiting for it. */
  readonly canTimeOut: boolean
  /** Failures that are further apart than this are never one disturbance, ms. Default: no limit. */
  readonly calmMsMax?: number
}

/**
 * Returns the pauses, outages and periods of failing operations of all agents, the earliest first, in ms after the first agent's start.
 * Those of the same kind and operation that overlap are joined into one.
 */
export function seenIn(load: Load): Disturbance[] {
  const startAt = startOf(load.agents)
  const own = load.agents.flatMap((one) => {
    const lagMs = lagOf(one, startAt)
    const commandsAt = load.commandsAt.map((atMs) => atMs - lagMs)
    const closed = load.outlived?.includes(one) && { isOpen: false }
    return seenBy(one, { ...load, commandsAt }).map((seen) => ({ ...seen, ...closed, fromMs: seen.fromMs + lagMs }))
  })
  const kinds = [...Map.groupBy(own, ({ kind, op }) => `${kind} ${op}`).values()]
  return kinds
    .flatMap(groupOverlapping)
    .map(joined)
    .sort((a, b) => a.fromMs - b.fromMs)
}

/**
 * Returns when the first of these agents began its load, in ms on the leader's clock. The timeline counts from then, while each agent
 * counts from its own start.
 */
export function startOf(agents: readonly AgentStage[]): number {
  const watching = agents.filter(({ result }) => result.pauses !== undefined)
  const known = watching.filter(({ isOffsetUnknown }) => isOffsetUnknown !== true)
  return Math.min(...(known.length > 0 ? known : watching).map(({ result, offsetMs }) => result.startedAt + offsetMs))
}

/** Returns how many ms after `startAt` this agent's load began, rounded like the time of a pause. 0 if its clock wasn't compared. */
export function lagOf({ result, offsetMs, isOffsetUnknown }: AgentStage, startAt: number): number {
  return isOffsetUnknown === true
    ? 0
    : Math.round(1000 * roundedSeconds(Math.max(0, result.startedAt + offsetMs - startAt)))
}

/** Returns when an agent's load ended, in ms after its own start. No operation began after this time. */
export function loadEndOf({ endedAt, startedAt, extendedMs = 0 }: StageResult, plannedMs: number): number {
  return Math.min(plannedMs + extendedMs, endedAt - startedAt)
}

/** Returns the pauses, outages and periods of failing operations that one process saw, in ms after its own start. */
export function seenBy(process: AgentStage, load: Load): Disturbance[] {
  const { agent, result } = process
  const dueMs = load.plannedMs + (result.extendedMs ?? 0)
  const failing = failingOf(process)
  const hasTimeouts = load.canTimeOut && result.failures.some(({ code }) => code === 'TIMED_OUT')
  const wait = (kind: 'pause' | 'outage', span: NonNullable<StageResult['partialOutages']>[number]): Disturbance => {
    const { op, fromMs, ms, hasHung = false } = span
    const isEnding = (burst: Burst): boolean =>
      burst.fromMs <= endOf(span) + SLACK_MS &&
      (hasHung ? endOf(burst) : burst.fromMs) >= endOf(span) - AFTER_TIMEOUT_MS
    // An operation that began in the load's last second didn't hang yet. It has one more second for its answer.
    const isOnlyLate = hasHung && fromMs > dueMs - PAUSE_MS_MIN && endOf(span) < dueMs + PAUSE_MS_MIN
    return {
      ...{ kind, agents: [agent], op, fromMs, ms },
      // An answer that comes after the load has ended doesn't show that the storage works again.
      isOpen: span.isOpen === true || (endOf(span) > dueMs && !isOnlyLate),
      ...(kind === 'outage' && { hasHung }),
      ...(hasTimeouts && !span.isOpen && failing.bursts.some(isEnding) && { hasTimedOut: true }),
    }
  }
  return [
    ...(result.pauses ?? []).map((span) => wait('pause', span)),
    ...(result.partialOutages ?? []).map((span) => wait('outage', span)),
    ...errorsIn(failing, result, load).map(
      (span): Disturbance => ({ kind: 'errors', agents: [agent], op: null, ...span }),
    ),
  ]
}

/** Returns when the operations of a process failed. */
export function failingOf({ result, samples = [] }: AgentStage): Failing {
  return result.failing ?? failingIn(samples)
}

/** For fio, and for reports of formats 1 to 4. They only say in which sample an operation failed. */
function failingIn(samples: StageResult['perf']): Failing {
  const bursts: Burst[] = []
  let succeededAfter = 0
  for (const [at, { second, ops, errors }] of samples.entries()) {
    if (errors === 0) {
      succeededAfter += ops
      continue
    }
    const ms = 1000 * (second - (samples[at - 1]?.second ?? 0))
    const gaps = Array<number>(Math.min(errors, GAPS_KEPT)).fill(ops / errors)
    // A command may have begun anywhere in this sample, so its failures get the time of its end.
    const last = bursts.at(-1)
    if (last !== undefined && (samples[at - 1]?.errors ?? 0) > 0)
      Object.assign(last, {
        ms: Math.round(last.ms + ms),
        failed: last.failed + errors,
        gaps: [...last.gaps.slice(0, GAPS_KEPT), ...gaps],
      })
    else
      bursts.push({
        fromMs: Math.round(1000 * second),
        ms: 0,
        failed: errors,
        gaps: gaps.with(0, succeededAfter + ops / errors),
      })
    succeededAfter = 0
  }
  return { bursts, succeededAfter }
}

/**
 * Rare failures lie far apart although they go on. So two bursts are one disturbance if the successes between them are no more than
 * those between the neighbouring failures together. A command begins a new one.
 */
function errorsIn(
  { bursts, succeededAfter, again }: Failing,
  result: StageResult,
  { commandsAt, plannedMs, calmMsMax = Number.POSITIVE_INFINITY }: Load,
): (Span & { isOpen: boolean; failed: number })[] {
  const commandOf = ({ fromMs }: Burst): number => commandsAt.filter((atMs) => atMs - SLACK_MS <= fromMs).length
  const spans: { fromMs: number; ms: number; failed: number; gaps: number[] }[] = []
  for (const own of Map.groupBy(bursts, commandOf).values()) {
    const gaps = own.flatMap((burst) => burst.gaps).with(0, 0)
    let at = 0
    for (const burst of own) {
      const [before, after] = [gaps.slice(Math.max(0, at - GAPS_KEPT), at), gaps.slice(at + 1, at + 1 + GAPS_KEPT)]
      const last = spans.at(-1)
      const goesOn = at > 0 && (gaps[at] ?? 0) <= Math.max(SUCCESSES_MIN, sum(before), sum(after))
      if (last !== undefined && goesOn && burst.fromMs - endOf(last) <= calmMsMax)
        Object.assign(last, {
          ms: endOf(burst) - last.fromMs,
          failed: last.failed + burst.failed,
          gaps: [...last.gaps, ...burst.gaps],
        })
      else spans.push({ ...burst, gaps: burst.gaps.slice(1) })
      at += burst.gaps.length
    }
  }
  return spans.map(({ fromMs, ms, failed, gaps }, at) => {
    const calm = { ms: loadEndOf(result, plannedMs) - fromMs - ms, successes: succeededAfter }
    return { fromMs, ms, failed, isOpen: at === spans.length - 1 && !haveStopped(gaps.slice(-GAPS_KEPT), calm, again) }
  })
}

/** `gaps`: the successes between the last failures. `calm`: what followed them in the load. */
function haveStopped(
  gaps: readonly number[],
  calm: { readonly ms: number; readonly successes: number },
  again: Failing['again'] = { succeeded: 0, failed: 0 },
): boolean {
  if (again.failed > 0 || calm.ms < SLACK_MS || calm.successes < SUCCESSES_MIN) return false
  const successes = calm.successes + again.succeeded
  if (successes * gaps.length >= STOPPED_GAPS * sum(gaps)) return true
  return calm.ms >= LONG_CALM.ms && successes >= LONG_CALM.gaps * Math.max(...gaps)
}

/**
 * Groups the disturbances that have a moment in common. Edges are inexact, so a span must begin before the middle of the others in its
 * group.
 */
export function groupOverlapping(spans: readonly Disturbance[]): [Disturbance, ...Disturbance[]][] {
  const groups: [Disturbance, ...Disturbance[]][] = []
  for (const span of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = groups.at(-1)
    if (last?.every(({ fromMs, ms }) => span.fromMs < fromMs + Math.max(SLACK_MS, ms / 2))) last.push(span)
    else groups.push([span])
  }
  return groups
}

export function longestOf(group: readonly [Disturbance, ...Disturbance[]]): Disturbance {
  return group.reduce((longest, one) => (one.ms > longest.ms ? one : longest))
}

/** What several agents saw at the same time. A wait has the length of the longest, and errors last from the first to the last. */
function joined(group: readonly [Disturbance, ...Disturbance[]]): Disturbance {
  const [{ kind, fromMs }] = group
  return {
    ...longestOf(group),
    agents: [...new Set(group.flatMap(({ agents }) => agents))].sort(),
    isOpen: group.some(({ isOpen }) => isOpen),
    ...(kind === 'outage' && { hasHung: group.every(({ hasHung }) => hasHung) }),
    ...(kind === 'errors' && {
      fromMs,
      ms: Math.max(...group.map(endOf)) - fromMs,
      failed: sum(group, ({ failed = 0 }) => failed),
    }),
  }
}
