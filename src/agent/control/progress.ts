/** `PlanView` is what the terminal and the live page show of a running plan. Each `with...` function returns it after one kind of news. */

import {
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
} from '../../barrier/mod.ts'
import type { IterationOutline, Outline, StageOutline } from '../../criteria/mod.ts'
import { skippedIn } from '../../results/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { steadyNow } from '../../shared/system/clock.ts'
import type { StageProgress } from '../../work/types.ts'
import type { NodeDocument } from './client-protocol.ts'
import { endedMembers } from './leaderless.ts'
import { type PlannedTime, type Readings, withReading } from './time-left.ts'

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
  /** When the load began, own clock, ms. Undefined if it began with its stage. Null while agents still prepare it, as with a listing. */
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

/** A start or a release begins the next stage, with its members as working. An abort begins none, and marks the agents that caused it. */
export function withDecision(view: PlanView, decision: Decision, unilateral: boolean, now: number): PlanView {
  if (decision.kind === 'abort') return withBlame({ ...view, leader: decision.leader }, decision)

  const agents = agentsAfter(view.agents, decision)
  const next = {
    ...view,
    plan: decision.plan.number,
    sequence: decision.sequence + 1,
    openedAt: now,
    loadAt: undefined,
    agents,
    leader: decision.leader,
    leaderless: null,
    unilateral: view.unilateral || unilateral,
  }
  if (decision.kind === 'start') return { ...next, release: undefined, skipped: '' }

  const stage = view.stages[decision.sequence - 1]?.name ?? ''
  const killed = agents.flatMap(({ name, isKilled }) => (isKilled ? name : []))
  const skipped = skippedIn(decision.reports[0]?.payload ?? '') ?? ''
  return { ...next, release: { ...releaseOf(decision, stage, unilateral), killed }, skipped }
}

/** Returns the members of the next stage, then the agents that this decision excludes, and then those that were excluded earlier. */
function agentsAfter(before: readonly AgentView[], decision: Exclude<Decision, { kind: 'abort' }>): AgentView[] {
  // By name, because an agent that is back has a new peer ID.
  const members = new Set(decision.members.map(({ name }) => name))
  const others = new Map(
    before.flatMap(({ former: _, ...agent }) => (members.has(agent.name) ? [] : [[agent.name, agent]])),
  )
  const agents = decision.members.map(atWork)

  for (const { peer, name, reason, ...loss } of decision.kind === 'start' ? [] : decision.excluded) {
    if (members.has(name)) continue
    const isKilled = others.get(name)?.isKilled
    const state = STATE_OF_BLAMED[reason] === 'dead' ? 'dead' : 'excluded'
    agents.push({ peer, name, state, progress: null, ...lossIn(loss), ...(isKilled && { isKilled }) })
    others.delete(name)
  }
  return [...agents, ...others.values().map(dropped)]
}

function atWork({ peer, name }: Pick<AgentView, 'peer' | 'name'>): AgentView {
  return { peer, name, state: 'working', progress: null }
}

/** Returns an agent that isn't a member any more. */
function dropped({ awaitedMs: _, ...agent }: AgentView): AgentView {
  return { ...agent, state: agent.state === 'dead' ? 'dead' : 'excluded' }
}

/**
 * Returns the progress view after the members of the running stage have changed. A restarted agent replaces the former process of its name,
 * and agents that are no longer members become excluded, or stay dead. Ignores changes in other stages.
 */
export function withMembers(view: PlanView, { sequence, members }: Pick<Decision, 'sequence' | 'members'>): PlanView {
  if (sequence !== view.sequence) return view
  const agents = view.agents.map((agent): AgentView => {
    const member = members.find(({ name }) => name === agent.name)
    if (member === undefined) return dropped(agent)
    return member.peer === agent.peer ? agent : { ...atWork(member), former: countsOf([agent]) }
  })
  return { ...view, agents }
}

/** Adds up the counts of these agents in the running stage, with those of their former processes. */
export function countsOf(agents: readonly AgentView[]): Counts {
  const total = (key: keyof Counts): number =>
    sum(agents, ({ progress, former }) => (progress?.[key] ?? 0) + (former?.[key] ?? 0))
  return { ops: total('ops'), bytes: total('bytes'), errors: total('errors') }
}

/** The state of an agent by the reason for which a decision names it. A straggler is still running. */
const STATE_OF_BLAMED = {
  dead: 'dead',
  left: 'dead',
  unreachable: 'dead',
  failed: 'failed',
  straggler: 'working',
} as const

/** Marks the agents that caused an abort. */
function withBlame(view: PlanView, { excluded }: Extract<Decision, { kind: 'abort' }>): PlanView {
  return {
    ...view,
    agents: view.agents.map((agent) => {
      const blamed = excluded.find(({ peer }) => peer === agent.peer)
      return blamed === undefined ? agent : { ...agent, state: STATE_OF_BLAMED[blamed.reason], ...lossIn(blamed) }
    }),
  }
}

/** Returns only the fields that say how an agent was lost. */
function lossIn({ hasEnded, silentMs, isRefusing, path }: Loss): Loss {
  return {
    ...(hasEnded && { hasEnded }),
    ...(silentMs !== undefined && { silentMs }),
    ...(isRefusing && { isRefusing }),
    ...(path && { path }),
  }
}

/** Returns the view with the agents' states from the leader's digest. Ignores digests of other stages: they are old, or too early. */
export function withDigest(view: PlanView, digest: ReadinessDigest): PlanView {
  if (digest.sequence !== view.sequence) return view
  const states = new Map<string, AgentState>()
  for (const peer of digest.waiting) states.set(peer, 'working')
  for (const peer of digest.ready) states.set(peer, 'ready')
  for (const peer of digest.failed) states.set(peer, 'failed')
  for (const peer of digest.dead) states.set(peer, 'dead')
  const silent = new Map(digest.silent?.map(({ peer, forMs, lostInMs }) => [peer, { silentMs: forMs, lostInMs }]))
  const ended = new Set(digest.ended)

  // The digest replaces the times of the last one.
  const agents = view.agents.map(({ awaitedMs: _, silentMs: __, lostInMs: ___, heardAt, ...agent }) => {
    const byLeader = states.get(agent.peer) ?? agent.state
    // A new leader gives a silent agent another chance. The agent is only back once it reports again.
    const isStillSilent = agent.state === 'dead' && byLeader === 'working' && heardAt === undefined
    const state = agent.state === 'excluded' || isStillSilent ? agent.state : byLeader
    const awaitedMs = digest.awaited?.find(({ peer }) => peer === agent.peer)?.forMs
    const loss = ended.has(agent.peer) ? ({ hasEnded: true } as const) : silent.get(agent.peer)
    return {
      ...agent,
      state,
      ...(heardAt !== undefined && state !== 'dead' && { heardAt }),
      ...loss,
      ...(awaitedMs !== undefined && { awaitedMs }),
    }
  })
  return { ...view, agents }
}

/** If a load seems this much older than its stage, the start of the stage was heard late, as after `--attach` or a sleep. */
const HEARD_LATE_MS = 1000

/** Returns the view with an agent's newest report, and the start of the load that follows from it. Ignores other stages. */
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
  const wasStartHeardLate = loadAt < view.openedAt - HEARD_LATE_MS
  if (wasStartHeardLate) return { ...view, agents, openedAt: loadAt, loadAt }

  const wasPreparing = view.loadAt === null
  return wasPreparing ? { ...view, agents, loadAt } : { ...view, agents }
}

function withReport(agent: AgentView, progress: StageProgress): AgentView {
  const signs = ['ops', 'done', 'listed', 'unfinishedBytes'] as const
  const hasMoved = signs.some((sign) => progress[sign] !== agent.progress?.[sign])
  const readings = withReading(progress, agent.readings)
  const moved = hasMoved && { movedAt: progress.seconds }
  return { ...agent, progress, readings, ...moved, ...(progress.isKilled && { isKilled: true }) }
}

/** Returns the view after a document about the members or the leader. Any other document changes nothing. */
export function withNews(view: PlanView, document: NodeDocument): PlanView {
  if (document.type === 'members') return withMembers(view, document)
  if (document.type === 'digest') return withDigest(view, document.digest)
  if (document.type === 'leader') return { ...view, leader: document.name, leaderless: null }
  return document.type === 'alive' ? withLeaderless(view, document.leaderless) : view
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
