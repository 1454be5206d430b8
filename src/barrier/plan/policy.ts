/** Decides when a barrier may be released: a pure function of the members' states. */

import type { Decision, Exclusion } from '../protocol/decisions.ts'
import type { Blamed, Ending, Loss } from '../protocol/endings.ts'
import { firstOf } from '../protocol/names.ts'
import type { BarrierSpec, LimitRule, PeerId, Policy } from '../protocol/plans.ts'

export interface Standing {
  readonly peer: PeerId
  readonly name: string
  /**
   * Where the member stands; `waiting` means that the barrier waits for it. `ready` includes failures of optional stages. `dead` and `left`
   * override an earlier ready.
   */
  readonly state: 'ready' | 'failed' | 'waiting' | 'dead' | 'left'
  /** When it became ready (or failed), in the leader's clock; null if it hasn't yet. */
  readonly readyAt: number | null
  /** The earliest time at which a waiting member may be called late, in the leader's clock; infinite while nobody hears it. */
  readonly lateFrom?: number
  /** For how long a waiting member had shown no work when it last said so, ms. Missing if it has shown none. */
  readonly idleMs?: number | undefined
  /** What is known about a member that is `dead`, or has `left`. */
  readonly loss?: Loss | undefined
}

export type Verdict =
  /** `recheckAt`: when the verdict may change merely because time has passed; null: never. */
  | { readonly kind: 'pending'; readonly recheckAt: number | null }
  | {
      readonly kind: 'release'
      readonly stay: readonly PeerId[]
      readonly ready: readonly PeerId[]
      readonly excluded: readonly Exclusion[]
    }
  | { readonly kind: 'abort'; readonly ending: Ending; readonly excluded: readonly Exclusion[] }

/** Returns the smallest number that is more than half of `count`. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1
}

/** Applies the barrier's policy and time limits to the members' states, and returns whether to release it, abort the plan, or wait. */
export function judge(spec: BarrierSpec, standings: readonly Standing[], now: number): Verdict {
  const firstReadyAt = firstReady(standings)
  const isTimed = firstReadyAt !== null && applies(limitRules(spec).timeout, spec.barrierTimeoutMs, standings)
  const timeoutAt = isTimed ? dueAt(standings, firstReadyAt + spec.barrierTimeoutMs) : null
  switch (spec.policy) {
    case 'all_or_nothing':
      return judgeAll(spec, standings, timeoutAt, now)
    case 'majority':
      return judgeMajority(spec, standings, timeoutAt, now)
    case 'best_effort':
      return judgeBestEffort(standings, timeoutAt, now)
  }
}

/**
 * Returns whether to release the next meeting of a group, abort, or wait. It waits for newcomers too, but only members count for the
 * policy. The time for late peers (`stragglerGraceMs`) starts when a majority of the members is ready, so one early peer can't end the
 * group.
 */
export function judgeMeeting(
  spec: BarrierSpec,
  members: readonly Standing[],
  newcomers: readonly Standing[],
  now: number,
): Verdict {
  const isStrict = spec.policy === 'all_or_nothing'
  const majority = majorityOf(members.length)
  const lost = exclusions(members, ['dead', 'left', 'failed'])
  if (members.length - lost.length < (isStrict ? members.length : majority)) {
    return meetingFailed(lost)
  }
  const isReady = ({ state }: Standing): boolean => state === 'ready'
  const times = members.filter(isReady).map(({ readyAt }) => readyAt ?? now)
  const majorityAt = times.sort((a, b) => a - b)[majority - 1]
  if (majorityAt === undefined) return pendingUntil(null)
  const all = [...members, ...newcomers]
  if (all.some(({ state }) => state === 'waiting')) {
    const due = spec.untimed === true ? Number.POSITIVE_INFINITY : dueAt(all, majorityAt + spec.stragglerGraceMs)
    if (now < due) return pendingUntil(due)
    const late = exclusions(members, ['waiting'])
    if (isStrict && late.length > 0) return meetingFailed(late)
  }
  return release(all.filter(isReady), all.filter(isReady), exclusions(all, ['dead', 'left', 'failed', 'waiting']))
}

/**
 * Returns the rules for when the barrier's timeout and its grace for late members apply: those of `spec`, by default `always`. Both are
 * `never` if the barrier is `untimed`.
 */
export function limitRules(spec: BarrierSpec): { readonly timeout: LimitRule; readonly grace: LimitRule } {
  if (spec.untimed === true) return { timeout: 'never', grace: 'never' }
  return { timeout: spec.timeoutRule ?? 'always', grace: spec.graceRule ?? 'always' }
}

/** Tells whether a time limit can end the wait. If a member's work holds it off, that member's next ping may change the answer. */
function applies(rule: LimitRule, limitMs: number, standings: readonly Standing[]): boolean {
  if (rule !== 'unless_working') return rule === 'always'
  return !standings.some(({ state, idleMs }) => state === 'waiting' && idleMs !== undefined && idleMs < limitMs)
}

/** Returns the time limit `limitAt`, extended for members that had no chance to report by then. */
function dueAt(standings: readonly Standing[], limitAt: number): number {
  const waiting = standings.filter((member) => member.state === 'waiting')
  return Math.max(limitAt, ...waiting.map(({ lateFrom = limitAt }) => lateFrom))
}

function pendingUntil(at: number | null): Verdict {
  return { kind: 'pending', recheckAt: at === Number.POSITIVE_INFINITY ? null : at }
}

/** When the first member became ready, or null. */
export function firstReady(standings: readonly Standing[]): number | null {
  let first: number | null = null
  for (const { readyAt } of standings) if (readyAt !== null && (first === null || readyAt < first)) first = readyAt
  return first
}

/** Judges by `all_or_nothing`: releases when all are ready, and aborts at the first loss or failure, or at the timeout. */
function judgeAll(spec: BarrierSpec, standings: readonly Standing[], timeoutAt: number | null, now: number): Verdict {
  const lost = exclusions(standings, ['dead', 'left', 'failed'])
  if (lost.length > 0) return agentsOut(spec, standings, lost)
  const waiting = standings.filter((member) => member.state === 'waiting')
  if (waiting.length === 0) return release(standings, standings, [])
  if (timeoutAt !== null && now >= timeoutAt) {
    const late = exclusions(standings, ['waiting'])
    return timedOut(spec, late)
  }
  return pendingUntil(timeoutAt)
}

/**
 * Judges by `majority`: releases when most members are ready and the rest have had their grace, and aborts if no majority can be ready in
 * time.
 */
function judgeMajority(
  spec: BarrierSpec,
  standings: readonly Standing[],
  timeoutAt: number | null,
  now: number,
): Verdict {
  const needed = majorityOf(standings.length)
  const ready = standings.filter((member) => member.state === 'ready')
  const waiting = standings.filter((member) => member.state === 'waiting')
  if (ready.length + waiting.length < needed) {
    return agentsOut(spec, standings, exclusions(standings, ['dead', 'left', 'failed']))
  }
  const overdue = timeoutAt !== null && now >= timeoutAt
  if (ready.length < needed) {
    if (!overdue) return pendingUntil(timeoutAt)
    const late = exclusions(standings, ['dead', 'left', 'failed', 'waiting'])
    return timedOut(spec, late)
  }
  const hasGrace = applies(limitRules(spec).grace, spec.stragglerGraceMs, standings)
  if (!hasGrace && !overdue && waiting.length > 0) return pendingUntil(timeoutAt)
  const times = ready.map((member) => member.readyAt ?? now).sort((a, b) => a - b)
  const graceEnd = dueAt(standings, (times[needed - 1] ?? now) + spec.stragglerGraceMs)
  if (waiting.length === 0 || overdue || now >= graceEnd) {
    return release(ready, ready, exclusions(standings, ['dead', 'left', 'failed', 'waiting']))
  }
  return pendingUntil(timeoutAt === null ? graceEnd : Math.min(graceEnd, timeoutAt))
}

/** Judges by `best_effort`: releases when all live members have finished, or at the timeout. Late and failed members stay. */
function judgeBestEffort(standings: readonly Standing[], timeoutAt: number | null, now: number): Verdict {
  const live = standings.filter((member) => member.state !== 'dead' && member.state !== 'left')
  const ready = live.filter((member) => member.state !== 'waiting')
  const allDone = ready.length > 0 && ready.length === live.length
  if (allDone || (timeoutAt !== null && now >= timeoutAt)) {
    return release(live, ready, exclusions(standings, ['dead', 'left']))
  }
  return pendingUntil(timeoutAt)
}

function release(stay: readonly Standing[], ready: readonly Standing[], excluded: readonly Exclusion[]): Verdict {
  return { kind: 'release', stay: stay.map((m) => m.peer), ready: ready.map((m) => m.peer), excluded }
}

/** Returns the policy behind a decision. For a start it is `all_or_nothing`, because a start needs everybody that it names. */
export function policyOf(decision: Decision): Policy {
  return decision.kind === 'start' ? 'all_or_nothing' : decision.policy
}

/** Returns an exclusion for each member in one of `states`. A member that is still waited for is excluded as a straggler. */
function exclusions(standings: readonly Standing[], states: readonly Standing['state'][]): Exclusion[] {
  const list: Exclusion[] = []
  for (const { peer, name, state, loss } of standings) {
    if (!states.includes(state) || state === 'ready') continue
    list.push({ peer, name, reason: state === 'waiting' ? 'straggler' : state, ...loss })
  }
  return list
}

/** Returns the abort of a barrier whose policy can't be met without `excluded`. */
function agentsOut({ policy }: BarrierSpec, { length }: readonly Standing[], excluded: readonly Exclusion[]): Verdict {
  const count = policy === 'majority' && { members: length }
  return { kind: 'abort', ending: { code: 'agents_out', policy, ...count, ...blame(excluded) }, excluded }
}

function timedOut({ policy, barrierTimeoutMs: timeoutMs }: BarrierSpec, excluded: readonly Exclusion[]): Verdict {
  return { kind: 'abort', ending: { code: 'barrier_timeout', policy, timeoutMs, ...blame(excluded) }, excluded }
}

function meetingFailed(excluded: readonly Exclusion[]): Verdict {
  return { kind: 'abort', ending: { code: 'meeting_failed', ...blame(excluded) }, excluded }
}

function blame(excluded: readonly Exclusion[]): { agents: Blamed[]; more: number } {
  return firstOf(excluded.map(({ peer: _, ...one }) => one))
}
