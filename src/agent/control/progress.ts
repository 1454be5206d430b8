/** The state of a running plan, as `run`, `submit` and the live page show it. Pure. */

import {
  barrierLimits,
  type Decision,
  describeEnding,
  type Ending,
  type Leaderless,
  type Loss,
  type PlanStatus,
  type Policy,
  type ReadinessDigest,
  type Release,
  releaseOf,
  someOf,
} from '../../barrier/mod.ts'
import type { IterationOutline, Outline, StageOutline } from '../../criteria/mod.ts'
import { skippedIn } from '../../results/mod.ts'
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
import { steadyNow } from '../../shared/system/clock.ts'
import { printable } from '../../shared/width.ts'
import type { StageProgress } from '../../work/types.ts'
import { endedMembers } from './leaderless.ts'
import { type PlanLeft, type PlannedTime, planLeftOf, type Readings, secondsLeftOf, withReading } from './time-left.ts'

export type AgentState = 'working' | 'ready' | 'failed' | 'dead' | 'excluded'

type Counts = Pick<StageProgress, 'ops' | 'bytes' | 'errors'>

/** `silentMs` is also set while an agent doesn't answer the leader, but isn't lost yet. */
export interface AgentView extends Loss {
  readonly peer: string
  readonly name: string
  readonly state: AgentState
  /** Progress in the running stage; null before its first report. */
  readonly progress: StageProgress | null
  /** It has said that `--kill` ends it. */
  readonly isKilled?: true
  /** What the former processes of its name had done in the running stage. */
  readonly former?: Counts
  /** From earlier reports, for the time left. */
  readonly readings?: Readings
  /** `seconds` of the last report that showed new work. */
  readonly movedAt?: number
  /** When that report came, own clock, ms. Forgotten when the agent is lost. */
  readonly heardAt?: number
  /** Only while the barrier waits for it to come back: how much longer, ms. */
  readonly awaitedMs?: number
  /** Only while the barrier waits for it to answer: how much longer, ms. */
  readonly lostInMs?: number | undefined
}

export interface StageView extends PlannedTime {
  readonly type: string
  readonly policy?: Policy | undefined
  /** Agents get different amounts of work, so their rates can't be compared. */
  readonly isUneven?: boolean
  /** Groups of agents with other work than the rest. */
  readonly otherWork?: readonly (readonly string[])[]
  /** A step of a scaling sweep, or the turn of one agent: the other agents may have no work. */
  readonly hasIdleAgents?: true
}

/** Returns what the progress display needs to know about each iteration of a plan, in the order in which they run. */
export function stageViews({ stages }: Outline): StageView[] {
  return stages.flatMap((stage) =>
    stage.iterations.map((iteration) => {
      const { isUneven, otherWork, steps } = iteration
      const hasIdleAgents = steps.some(({ setting }) => setting === 'agents' || setting === 'agent')
      return {
        ...plannedTimeOf(stage, iteration),
        type: stage.type,
        policy: iteration.policy,
        isUneven,
        ...(otherWork && { otherWork }),
        ...(hasIdleAgents && { hasIdleAgents }),
      }
    }),
  )
}

function plannedTimeOf(stage: StageOutline, { name, expectedSeconds, role, repeat }: IterationOutline): PlannedTime {
  const isChore = role === 'setup' || stage.metrics.length === 0
  const isSearch = stage.stepKind === 'search' && role !== 'setup'
  return {
    name,
    expectedSeconds,
    ...(isChore && { isChore }),
    ...((isSearch || repeat?.word === 'round' || repeat?.word === 'epoch') && { mayBeShorter: true }),
  }
}

export interface PlanView {
  readonly runId: string
  /** 0 until the plan is accepted. */
  readonly plan: number
  readonly stages: readonly StageView[]
  /** Before the start, the agents of a resumed plan check the storage. */
  readonly isResuming?: boolean
  /** 0 before the start, k while stage k runs, stages.length + 1 when all are done. */
  readonly sequence: number
  /** When this stage began, own clock, ms. */
  readonly openedAt: number
  /** Only if the load begins later than its stage, as after a listing: when it began, or null while it hasn't. */
  readonly loadAt?: number | null | undefined
  readonly agents: readonly AgentView[]
  readonly leader: string
  /** What the last barrier has decided. Missing before the first release. */
  readonly release?: Release | undefined
  /** Why the last stage was left out; empty if it ran. */
  readonly skipped: string
  readonly unilateral: boolean
  /** Set while the peer that we follow waits for a leader. */
  readonly leaderless: Leaderless | null
  readonly end: { readonly status: PlanStatus; readonly reason: string; readonly ending: Ending | null } | null
}

export function newPlanView(runId: string, stages: readonly StageView[], now: number): PlanView {
  return {
    runId,
    plan: 0,
    stages,
    sequence: 0,
    openedAt: now,
    agents: [],
    leader: '',
    skipped: '',
    unilateral: false,
    leaderless: null,
    end: null,
  }
}

/**
 * Returns the progress view after a barrier's decision. A start or a release begins the next stage, with its members as working. An abort
 * begins none, and marks the agents that caused it.
 */
export function withDecision(view: PlanView, decision: Decision, unilateral: boolean, now: number): PlanView {
  if (decision.kind === 'abort') return withBlame({ ...view, leader: decision.leader }, decision)
  const excluded = decision.kind === 'start' ? [] : decision.excluded
  // By name, because an agent that is back has a new peer ID.
  const members = new Set(decision.members.map((member) => member.name))
  const known = new Map(view.agents.map(({ awaitedMs: _, former: __, ...agent }) => [agent.name, agent]))
  const agents: AgentView[] = decision.members.map((member) => ({
    peer: member.peer,
    name: member.name,
    state: 'working',
    progress: null,
  }))
  for (const { peer, name, reason, ...loss } of excluded) {
    const isKilled = known.get(name)?.isKilled
    known.delete(name)
    if (members.has(name)) continue
    const isLost = reason === 'dead' || reason === 'left' || reason === 'unreachable'
    agents.push({
      peer,
      name,
      state: isLost ? 'dead' : 'excluded',
      progress: null,
      ...lossIn(loss),
      ...(isKilled && { isKilled }),
    })
  }
  for (const agent of known.values()) {
    if (!members.has(agent.name)) agents.push({ ...agent, state: agent.state === 'dead' ? 'dead' : 'excluded' })
  }
  return {
    ...view,
    plan: decision.plan.number,
    sequence: decision.sequence + 1,
    openedAt: now,
    loadAt: undefined,
    agents,
    leader: decision.leader,
    release:
      decision.kind === 'release'
        ? {
            ...releaseOf(decision, view.stages[decision.sequence - 1]?.name ?? '', unilateral),
            killed: agents.flatMap(({ name, isKilled }) => (isKilled ? name : [])),
          }
        : undefined,
    skipped: decision.kind === 'release' ? (skippedIn(decision.reports[0]?.payload ?? '') ?? '') : '',
    leaderless: null,
    unilateral: view.unilateral || unilateral,
  }
}

/**
 * Returns the progress view after the members of the running stage have changed. A restarted agent replaces the former process of its name,
 * and agents that are no longer members become excluded, or stay dead. Ignores changes in other stages.
 */
export function withMembers(view: PlanView, { sequence, members }: Pick<Decision, 'sequence' | 'members'>): PlanView {
  if (sequence !== view.sequence) return view
  const agents = view.agents.map((agent): AgentView => {
    const member = members.find(({ name }) => name === agent.name)
    if (member === undefined) {
      const { awaitedMs: _, ...dropped } = agent
      return { ...dropped, state: agent.state === 'dead' ? 'dead' : 'excluded' }
    }

    const { peer, name } = member
    return peer === agent.peer ? agent : { peer, name, state: 'working', progress: null, former: countsOf([agent]) }
  })
  return { ...view, agents }
}

function countsOf(agents: readonly AgentView[]): Counts {
  const total = (key: keyof Counts): number =>
    sum(agents, ({ progress, former }) => (progress?.[key] ?? 0) + (former?.[key] ?? 0))
  return { ops: total('ops'), bytes: total('bytes'), errors: total('errors') }
}

/** Marks the agents that caused an abort; stragglers are still running. */
function withBlame(view: PlanView, { excluded }: Extract<Decision, { kind: 'abort' }>): PlanView {
  const states = { dead: 'dead', left: 'dead', failed: 'failed', straggler: 'working', unreachable: 'dead' } as const
  return {
    ...view,
    agents: view.agents.map((agent) => {
      const blamed = excluded.find(({ peer }) => peer === agent.peer)
      return blamed === undefined ? agent : { ...agent, state: states[blamed.reason], ...lossIn(blamed) }
    }),
  }
}

function lossIn({ hasEnded, silentMs, isRefusing, path }: Loss): Loss {
  return {
    ...(hasEnded && { hasEnded }),
    ...(silentMs !== undefined && { silentMs }),
    ...(isRefusing && { isRefusing }),
    ...(path && { path }),
  }
}

/**
 * Returns the view with the agents' states from the leader's digest: working, ready, failed or dead. Ignores digests of other stages: they
 * are old, or too early.
 */
export function withDigest(view: PlanView, digest: ReadinessDigest): PlanView {
  if (digest.sequence !== view.sequence) return view
  const states = new Map<string, AgentState>()
  for (const peer of digest.waiting) states.set(peer, 'working')
  for (const peer of digest.ready) states.set(peer, 'ready')
  for (const peer of digest.failed) states.set(peer, 'failed')
  for (const peer of digest.dead) states.set(peer, 'dead')
  const silent = new Map(digest.silent?.map(({ peer, forMs, lostInMs }) => [peer, { silentMs: forMs, lostInMs }]))
  const ended = new Set(digest.ended)
  return {
    ...view,
    agents: view.agents.map(({ awaitedMs: _, silentMs: __, lostInMs: ___, heardAt, ...agent }) => {
      const told = states.get(agent.peer) ?? agent.state
      // A new leader gives a silent agent another chance. The agent is only back once it reports again.
      const isStillSilent = agent.state === 'dead' && told === 'working' && heardAt === undefined
      const state = agent.state === 'excluded' || isStillSilent ? agent.state : told
      const awaitedMs = digest.awaited?.find(({ peer }) => peer === agent.peer)?.forMs
      const heard = heardAt === undefined || state === 'dead' ? {} : { heardAt }
      const loss = ended.has(agent.peer) ? ({ hasEnded: true } as const) : silent.get(agent.peer)
      return { ...agent, state, ...heard, ...loss, ...(awaitedMs === undefined ? {} : { awaitedMs }) }
    }),
  }
}

/** If a load seems this much older than its stage, the start of the stage was heard late, as after `--attach` or a sleep. */
const HEARD_LATE_MS = 1000

/**
 * Returns the view with an agent's newest progress report, and with the start of the load that follows from it. Ignores reports of other
 * stages.
 */
export function withProgress(
  view: PlanView,
  peer: string,
  sequence: number,
  progress: StageProgress,
  heardAt = steadyNow(),
): PlanView {
  if (sequence !== view.sequence) return view
  const agents = view.agents.map((agent) => (agent.peer === peer ? { ...withReport(agent, progress), heardAt } : agent))
  const hasBegun = agents.some((agent) => agent.progress?.seconds || agent.progress?.isOver)
  if (!hasBegun) return { ...view, agents, loadAt: null }

  const loadAt = heardAt - 1000 * progress.seconds
  if (loadAt < view.openedAt - HEARD_LATE_MS) return { ...view, agents, openedAt: loadAt, loadAt }
  return { ...view, agents, ...(view.loadAt === null && { loadAt }) }
}

function withReport(agent: AgentView, progress: StageProgress): AgentView {
  const signs = ['ops', 'done', 'listed', 'unfinishedBytes'] as const
  const hasMoved = signs.some((sign) => progress[sign] !== agent.progress?.[sign])
  const readings = withReading(progress, agent.readings)
  const moved = hasMoved && { movedAt: progress.seconds }
  return { ...agent, progress, readings, ...moved, ...(progress.isKilled && { isKilled: true }) }
}

export function withLeader(view: PlanView, leader: string): PlanView {
  return { ...view, leader, leaderless: null }
}

/**
 * Returns the progress view with `leaderless`, which says how the followed peer waits for a leader; null if that peer has one. Without a
 * leader there is no digest, so this also marks the agents that have ended during their work.
 */
export function withLeaderless(view: PlanView, leaderless: Leaderless | null): PlanView {
  if (leaderless === null) return view.leaderless === null ? view : { ...view, leaderless }

  const ended = new Set(endedMembers(leaderless))
  const agents = view.agents.map(
    (agent): AgentView =>
      agent.state === 'working' && ended.has(agent.name) ? { ...agent, state: 'dead', hasEnded: true } : agent,
  )
  return { ...view, agents, leaderless }
}

/** Returns the view of a plan that has ended. `unilateral`: the followed peer has decided that alone, without a quorum. */
export function withEnd(view: PlanView, status: PlanStatus, ending: Ending | null, unilateral: boolean): PlanView {
  // An agent that has stopped alone doesn't continue.
  const hasContinued = view.unilateral || (unilateral && status !== 'aborted')
  return {
    ...view,
    leaderless: null,
    end: { status, reason: describeEnding(ending), ending },
    unilateral: hasContinued,
  }
}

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
export function tellingP99Ns({ p99Ns, opsPerSecond }: StageProgress): number {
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

/**
 * Adds up the progress of all agents in the running stage, and estimates the time left. The rates only include working agents with a recent
 * report.
 */
export function totalsOf(view: PlanView, now: number): Totals {
  const { ops, bytes, errors } = countsOf(view.agents)
  let [opsPerSecond, bytesPerSecond] = [0, 0]
  let slowest: StageProgress | undefined
  for (const { progress, state, heardAt = now } of view.agents) {
    if (progress === null) continue
    if (state === 'working' && now - heardAt < silentAfterMs(view.agents)) {
      opsPerSecond += progress.opsPerSecond
      bytesPerSecond += progress.bytesPerSecond
      if (progress.p99Ns > (slowest?.p99Ns ?? 0)) slowest = progress
    }
  }
  const elapsed = loadSeconds(view, now)
  const expected = view.stages[view.sequence - 1]?.expectedSeconds ?? null
  const isOpenEnded = view.loadAt === null || (expected !== null && elapsed > expected + OVERTIME_SECONDS)
  const left = isOpenEnded ? null : secondsLeft(view, expected, elapsed)
  // While a load is being prepared, its whole time is still to come. Just after its time, it is about to end.
  const byClock = expected === null || elapsed > expected + OVERTIME_SECONDS ? null : Math.max(0, expected - elapsed)
  const running = view.stages[view.sequence - 1]
  return {
    ops,
    bytes,
    errors,
    opsPerSecond,
    bytesPerSecond,
    p99NsMax: slowest === undefined ? 0 : tellingP99Ns(slowest),
    failures: describeErrors(view, ops, errors),
    silence: describeSilence(view, now),
    pause: describePause(view, now) || describeStandstill(view),
    underWay: [
      ...describeCommand(view),
      ...describeLock(view),
      ...describeListings(view),
      ...describeArming(view),
      ...describeUnfinished(view, bytesPerSecond),
    ],
    done: isOpenEnded ? null : doneOf(view, now),
    secondsLeft: left,
    planLeft:
      running === undefined
        ? null
        : planLeftOf({ ...running, expectedSeconds: left ?? byClock }, view.stages.slice(view.sequence)),
  }
}

/** Average over the agents that are running or done; null while unknown. */
function doneOf(view: PlanView, now: number): number | null {
  const byTime = timeShare(view, now)
  const present = view.agents.filter(({ state }) => state === 'working' || state === 'ready')
  const shares = present.map((agent) => doneShare(agent, byTime))
  if (shares.every((share) => share === null)) return byTime
  // An agent that doesn't know how much work it has may have most of it.
  if (present.some(({ progress }, at) => progress !== null && shares[at] === null)) return null
  return shares.reduce((sum: number, share) => sum + (share ?? 0), 0) / shares.length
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

/** Names the command of `before` that the agents wait for. */
function describeCommand({ agents }: PlanView): string[] {
  const name = agents.find(({ state, progress }) => state === 'working' && progress?.command)?.progress?.command
  return name === undefined ? [] : [`running ${printable(name)}`]
}

function describeLock({ agents }: PlanView): string[] {
  const [folder] = agents.flatMap(({ state, progress }) => (state === 'working' && progress?.lockedFolder) || [])
  return folder === undefined ? [] : [`waiting up to 2 min for a silent run's lock in ${printable(folder)}`]
}

function describeListings({ agents }: PlanView): string[] {
  const counts = agents.flatMap(({ state, progress }) => (state === 'working' && progress?.listed) || [])
  if (counts.length === 0) return []
  const names = plural(
    sum(counts, (count) => count),
    'name',
  )
  return [counts.length === 1 ? `${names} listed` : `${names} listed by ${counts.length} agents`]
}

function describeArming({ agents, loadAt }: PlanView): string[] {
  const working = agents.filter(({ state }) => state === 'working')
  const arming = working.filter(({ progress }) => progress?.isArmed !== true)
  if (loadAt !== null || arming.length === 0 || arming.length === working.length) return []
  return [`waiting for ${someOf(arming.map(({ name }) => name))}`]
}

/** Quick operations soon show in the counts, so less than a second's bytes aren't mentioned. */
function describeUnfinished({ agents }: PlanView, bytesPerSecond: number): string[] {
  const bytes = sum(agents, ({ state, progress }) => (state === 'working' ? (progress?.unfinishedBytes ?? 0) : 0))
  return bytes > bytesPerSecond ? [`${formatBytes(bytes)} in unfinished operations`] : []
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
  const time = withoutZeros(formatSeconds(seconds)).replace(/ 00[sm]$/, '')
  return `waiting up to ${time} for ${someOf(awaited.map(({ name }) => name))} to come back`
}

/** The agents that don't answer the leader, but aren't lost. */
export function silentIn<Agent extends Pick<AgentView, 'state' | 'silentMs'>>(agents: readonly Agent[]): Agent[] {
  return agents.filter(({ state, silentMs }) => silentMs !== undefined && state !== 'dead' && state !== 'excluded')
}

/**
 * Says which agents don't answer the leader: "no answer from b for 12 s; waiting up to 48 s more", with the times of the longest silence.
 * Empty if all answer.
 */
export function describeSilent(agents: readonly AgentView[]): string {
  const silent = silentIn(agents).sort((a, b) => (b.silentMs ?? 0) - (a.silentMs ?? 0))
  const [longest] = silent
  if (longest === undefined) return ''

  const { silentMs = 0, lostInMs } = longest
  const time = `${silent.length > 1 ? 'up to ' : ''}${Math.floor(silentMs / 1000)} s`
  const left = lostInMs === undefined ? '' : `; waiting up to ${Math.ceil(lostInMs / 1000)} s more`
  return `no answer from ${someOf(silent.map(({ name }) => name))} for ${time}${left}`
}

/** With the reason of the agent that has most errors. */
function describeErrors({ agents }: PlanView, ops: number, errors: number): string {
  if (errors === 0) return ''
  const [worst] = agents.flatMap(({ progress }) => progress ?? []).sort((a, b) => b.errors - a.errors)
  const why = worst?.failure === undefined || worst.failure === '' ? '' : `: ${printable(worst.failure)}`
  return `${plural(errors, 'error')} (${formatShare(errors / (ops + errors))})${why}`
}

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

/** Prepares and cleanups don't look for pauses. A busy storage, a dead one and a long call all look like this. */
function describeStandstill({ agents }: PlanView): string {
  const still = agents.flatMap(({ name, state, progress, movedAt }) => {
    if (state !== 'working' || progress === null || movedAt === undefined) return []
    return progress.seconds - movedAt < STILL_SECONDS ? [] : { name, seconds: progress.seconds - movedAt }
  })
  if (still.length === 0) return ''
  const time = withoutZeros(formatSeconds(Math.floor(Math.min(...still.map(({ seconds }) => seconds)))))
  return `no progress on ${someOf(still.map(({ name }) => name))} for ${time}`
}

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
  const ops = paused.reduce((sum, one) => sum + one.ops, 0)
  const waiting = ops === 0 ? 'they fail at once' : `${formatCount(ops)} waiting, the oldest for ${longest('oldestMs')}`
  return `no ${kinds} has succeeded${where} for ${longest('pausedMs')}: ${waiting}`
}
