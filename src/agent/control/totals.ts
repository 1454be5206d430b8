/** Adds up the agents' progress in the running stage, and words what they are doing or waiting for. Pure. */
import { barrierLimits, someOf } from '../../barrier/mod.ts'
import { areTooFew } from '../../shared/few-operations.ts'
import {
  formatBytes,
  formatCount,
  formatSeconds,
  formatShare,
  listed,
  plural,
  withoutZeros,
} from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { printable } from '../../shared/width.ts'
import type { StageProgress } from '../../work/types.ts'
import { type AgentState, type AgentView, countsOf, type PlanView } from './progress.ts'
import { type PlanLeft, planLeftOf, secondsLeftOf } from './time-left.ts'

/** The time between two reports of an agent: a second, and more in a mesh whose timers grow with its size. */
export function reportSecondsOf(agents: number): number {
  return Math.max(1, agents / barrierLimits.usualPaceMax)
}

/** Returns the age from which a progress report no longer says how fast its agent is: 4 s, or 10 s with 1,000 agents. */
export function silentAfterMs(agents: readonly unknown[]): number {
  return 2000 + 2000 * reportSecondsOf(agents.length)
}

/** A stage that runs this much longer than its duration waits for its last operations, and nobody knows for how long. */
const OVERTIME_SECONDS = 3
/** An agent is named if its reports show no new work for this long. */
const STILL_SECONDS = 10

/** Returns the p99 of an agent's last second, or 0 if that has too few operations. */
export function reliableP99Ns({ p99Ns, opsPerSecond }: StageProgress): number {
  return areTooFew('p99', [{ count: Math.round(opsPerSecond) }]) ? 0 : p99Ns
}

/** Totals over the agents in the running stage. */
export interface Totals extends Pick<StageProgress, 'ops' | 'bytes' | 'errors' | 'opsPerSecond' | 'bytesPerSecond'> {
  /** Highest p99 of any agent over its last interval, because percentiles can't be added up. 0 if that agent has too few operations. */
  readonly p99NsMax: number
  /** "1,234 errors (2.1 %): does not exist (ENOENT)"; empty if there are none. */
  readonly failures: string
  /** Why the rates are unknown, such as "no news from the agents for 10 s"; else empty. */
  readonly silence: string
  /** "no write has succeeded for 8 s: 16 waiting, the oldest for 8 s" while the storage pauses; else empty. */
  readonly pause: string
  /** Work that the counts don't show, such as "12,000 names listed". */
  readonly underWay: readonly string[]
  /** 0..1; null while unknown. */
  readonly done: number | null
  /** Seconds left; null while unknown. */
  readonly secondsLeft: number | null
  /** Until the end of the whole plan; null while unknown. */
  readonly planLeft: PlanLeft | null
}

/** Adds up the progress of all agents, and estimates the time left. The rates only include working agents with a recent report. */
export function totalsOf(view: PlanView, now: number): Totals {
  const { ops, bytes, errors } = countsOf(view.agents)
  const recent = withRecentReport(view, now).map(({ progress }) => progress)
  const opsPerSecond = sum(recent, (one) => one.opsPerSecond)
  const bytesPerSecond = sum(recent, (one) => one.bytesPerSecond)
  const [slowest] = recent.toSorted((a, b) => b.p99Ns - a.p99Ns)

  const running = view.stages[view.sequence - 1]
  // In seconds. `expected` is null for a stage without a duration, and `view.loadAt` is null while the load is being prepared.
  const expected = running?.expectedSeconds ?? null
  const elapsed = loadSeconds(view, now)
  const isOverdue = expected !== null && elapsed > expected + OVERTIME_SECONDS
  const isOpenEnded = view.loadAt === null || isOverdue
  const left = isOpenEnded ? null : secondsLeft(view, expected, elapsed)
  // While a load is being prepared, its whole time is still to come. Just after its time, it is about to end.
  const byClock = expected === null || isOverdue ? null : Math.max(0, expected - elapsed)
  const later = view.stages.slice(view.sequence)

  return {
    ops,
    bytes,
    errors,
    opsPerSecond,
    bytesPerSecond,
    p99NsMax: slowest === undefined ? 0 : reliableP99Ns(slowest),
    failures: describeErrors(view, ops, errors),
    silence: describeSilence(view, now),
    pause: describePause(view, now) || describeStandstill(view),
    underWay: describeUnderWay(view, bytesPerSecond),
    done: isOpenEnded ? null : doneOf(view, now),
    secondsLeft: left,
    planLeft: running === undefined ? null : planLeftOf({ ...running, expectedSeconds: left ?? byClock }, later),
  }
}

type Reporting = AgentView & { readonly progress: StageProgress }

/** Returns the working agents that have reported progress in this stage. */
function reportingIn({ agents }: PlanView): Reporting[] {
  return agents.filter((agent): agent is Reporting => agent.state === 'working' && agent.progress !== null)
}

function withRecentReport(view: PlanView, now: number): Reporting[] {
  return reportingIn(view).filter(({ heardAt = now }) => now - heardAt < silentAfterMs(view.agents))
}

/** Average over the agents that are running or done; null while unknown. */
function doneOf(view: PlanView, now: number): number | null {
  const byTime = timeShare(view, now)
  const present = view.agents.filter(({ state }) => state === 'working' || state === 'ready')
  const shares = present.map((agent) => doneShare(agent, byTime))
  if (shares.every((share) => share === null)) return byTime
  // An agent that doesn't know how much work it has may have most of it.
  if (present.some(({ progress }, at) => progress !== null && shares[at] === null)) return null
  return sum(shares, (share) => share ?? 0) / shares.length
}

/** Share of the running stage's duration that has passed; null for stages without one. */
export function timeShare(view: PlanView, now: number): number | null {
  const expected = view.stages[view.sequence - 1]?.expectedSeconds ?? null
  return expected === null || expected <= 0 ? null : Math.min(1, loadSeconds(view, now) / expected)
}

function loadSeconds({ openedAt, loadAt = openedAt }: PlanView, now: number): number {
  return loadAt === null ? 0 : Math.max(0, now - loadAt) / 1000
}

/**
 * Returns the fraction of the running stage that an agent has done, 0..1: 1 if it is ready, else the larger of its reported fraction and
 * `byTime`, because reports can be more than a second old. Null if neither is known. `byTime`: the result of `timeShare`.
 */
export function doneShare(
  { state, progress }: Pick<AgentView, 'state' | 'progress'>,
  byTime: number | null,
): number | null {
  if (state === 'ready') return 1
  const reported = progress?.done ?? null
  return byTime === null ? reported : Math.max(byTime, reported ?? 0)
}

/** Until the slowest agent is done, or the stage's duration is over. */
function secondsLeft({ agents }: PlanView, expected: number | null, elapsed: number): number | null {
  const working = agents.filter(({ state }) => state === 'working')
  const estimates = working.flatMap(({ progress, readings }) => (progress && secondsLeftOf(progress, readings)) ?? [])
  const slowest = estimates.length > 0 && estimates.length === working.length ? Math.max(...estimates) : null
  if (expected === null) return slowest
  // The last operations may take any time.
  return elapsed >= expected ? null : Math.min(expected - elapsed, slowest ?? expected)
}

/** Describes the work that the counts don't show: a command of `before`, a wait for a lock, listings, arming, and long operations. */
function describeUnderWay(view: PlanView, bytesPerSecond: number): string[] {
  const reports = reportingIn(view).map(({ progress }) => progress)
  const command = reports.find((one) => one.command)?.command
  const locked = reports.find((one) => one.lockedFolder)?.lockedFolder
  const unfinished = sum(reports, (one) => one.unfinishedBytes ?? 0)
  return [
    ...(command ? [`running ${printable(command)}`] : []),
    ...(locked ? [`waiting up to 2 min for a silent run's lock in ${printable(locked)}`] : []),
    ...describeListings(reports.flatMap((one) => one.listed || [])),
    ...describeArming(view),
    // Quick operations soon show in the counts, so less than a second's bytes aren't mentioned.
    ...(unfinished > bytesPerSecond ? [`${formatBytes(unfinished)} in unfinished operations`] : []),
  ]
}

function describeListings(counts: readonly number[]): string[] {
  if (counts.length === 0) return []
  const names = plural(
    sum(counts, (count) => count),
    'name',
  )
  return [counts.length === 1 ? `${names} listed` : `${names} listed by ${counts.length} agents`]
}

/** Names the agents that are still arming while others wait for them to begin the load. */
function describeArming({ agents, loadAt }: PlanView): string[] {
  const working = agents.filter(({ state }) => state === 'working')
  const arming = working.filter(({ progress }) => progress?.isArmed !== true)
  if (loadAt !== null || arming.length === 0 || arming.length === working.length) return []
  return [`waiting for ${someOf(arming.map(({ name }) => name))}`]
}

/** Returns the names of the agents that are in this state. */
export function namesIn(view: PlanView, state: AgentState): string[] {
  return view.agents.filter((agent) => agent.state === state).map((agent) => agent.name)
}

/** Says which lost agents the barrier waits for: "waiting up to 10m for b to come back". Empty if there are none. */
export function describeAwaited(agents: readonly Pick<AgentView, 'name' | 'awaitedMs'>[]): string {
  const awaited = agents.filter(({ awaitedMs }) => awaitedMs !== undefined)
  if (awaited.length === 0) return ''
  const seconds = Math.ceil(Math.max(1, ...awaited.map(({ awaitedMs = 0 }) => awaitedMs)) / 1000)
  // "10m 00s" becomes "10m".
  const time = withoutZeros(formatSeconds(seconds)).replace(/ 00[sm]$/, '')
  return `waiting up to ${time} for ${someOf(awaited.map(({ name }) => name))} to come back`
}

/** The agents that don't answer the leader, but aren't lost. */
export function silentIn<Agent extends Pick<AgentView, 'state' | 'silentMs'>>(agents: readonly Agent[]): Agent[] {
  return agents.filter(({ state, silentMs }) => silentMs !== undefined && state !== 'dead' && state !== 'excluded')
}

/** Says which agents don't answer the leader, by the longest silence: "no answer from b for 12 s; waiting up to 48 s more". Else empty. */
export function describeSilent(agents: readonly AgentView[]): string {
  const silent = silentIn(agents).sort((a, b) => (b.silentMs ?? 0) - (a.silentMs ?? 0))
  const [longest] = silent
  if (longest === undefined) return ''

  const { silentMs = 0, lostInMs } = longest
  const time = `${silent.length > 1 ? 'up to ' : ''}${Math.floor(silentMs / 1000)} s`
  const left = lostInMs === undefined ? '' : `; waiting up to ${Math.ceil(lostInMs / 1000)} s more`
  return `no answer from ${someOf(silent.map(({ name }) => name))} for ${time}${left}`
}

/** Counts the errors, with the reason of the agent that has most of them. */
function describeErrors({ agents }: PlanView, ops: number, errors: number): string {
  if (errors === 0) return ''
  const [worst] = agents.flatMap(({ progress }) => progress ?? []).sort((a, b) => b.errors - a.errors)
  const why = worst?.failure === undefined || worst.failure === '' ? '' : `: ${printable(worst.failure)}`
  return `${plural(errors, 'error')} (${formatShare(errors / (ops + errors))})${why}`
}

/** Says why the rates are unknown; empty if they are known. */
function describeSilence({ agents, loadAt, leaderless }: PlanView, now: number): string {
  if (loadAt === null) return agents.some(({ progress }) => progress?.command) ? '' : 'preparing the load'

  const working = agents.filter(({ state, heardAt }) => state === 'working' && heardAt !== undefined)
  const ms = now - Math.max(...working.flatMap(({ heardAt }) => heardAt ?? []))
  if (working.length === 0 || ms < silentAfterMs(agents)) return ''
  // Other lines name the agents that are silent or missing. Without a leader, a healthy agent that waits still counts as working.
  if (leaderless !== null || silentIn(working).length === working.length) return 'rate unknown'

  const who = working.length === agents.length ? 'the agents' : someOf(working.map(({ name }) => name))
  return `no news from ${who} for ${withoutZeros(formatSeconds(Math.round(ms / 1000)))}`
}

/** Names the agents whose reports show no new work, in stages that don't look for pauses. The storage may be busy or dead. */
function describeStandstill(view: PlanView): string {
  const still = reportingIn(view).flatMap(({ name, progress, movedAt = progress.seconds }) => {
    return progress.seconds - movedAt < STILL_SECONDS ? [] : { name, seconds: progress.seconds - movedAt }
  })
  if (still.length === 0) return ''
  const time = withoutZeros(formatSeconds(Math.floor(Math.min(...still.map(({ seconds }) => seconds)))))
  return `no progress on ${someOf(still.map(({ name }) => name))} for ${time}`
}

/** Says which operations the storage keeps waiting, and for how long; empty if it doesn't. */
function describePause({ agents }: PlanView, now: number): string {
  const working = agents.filter(
    ({ state, heardAt = now }) => state === 'working' && now - heardAt < silentAfterMs(agents),
  )
  const paused = working.flatMap(({ name, progress }) =>
    progress?.waiting === undefined ? [] : { name, ...progress.waiting },
  )
  if (paused.length === 0) return ''
  const longest = (key: 'pausedMs' | 'oldestMs'): string =>
    formatSeconds(Math.max(...paused.map((one) => one[key])) / 1000)
  const kinds = printable([...new Set(paused.flatMap((one) => one.kinds))].join(' or '))
  const where = paused.length === working.length ? '' : ` on ${listed(paused.map(({ name }) => name))}`
  const ops = sum(paused, (one) => one.ops)
  const waiting = ops === 0 ? 'they fail at once' : `${formatCount(ops)} waiting, the oldest for ${longest('oldestMs')}`
  return `no ${kinds} has succeeded${where} for ${longest('pausedMs')}: ${waiting}`
}
