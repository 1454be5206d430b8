/** Progress as plain lines: when a stage starts or ends, and every few seconds in between. Pure. */

import type { AgentView, PlanView } from '../../agent/control/progress.ts'
import { describePlanLeft } from '../../agent/control/time-left.ts'
import {
  describeAwaited,
  describeSilent,
  namesIn,
  silentIn,
  type Totals,
  totalsOf,
} from '../../agent/control/totals.ts'
import { describeLoss, describeOpenBarrier, describeRelease, someOf } from '../../barrier/mod.ts'
import { slowAgentsNow } from '../../report/mod.ts'
import { HIT_BY, KILLED } from '../../shared/deeds.ts'
import { formatBytes, formatCount, formatRate, formatSeconds } from '../../shared/format.ts'
import { printable } from '../../shared/width.ts'
import { describeStandstill } from './standstill.ts'

/** Shown between the end of the last stage and the end of the plan. */
export const AFTER_THE_LAST = 'All stages done. Writing results…'

/** Between two status lines at first. */
export const PLAIN_INTERVAL_MS = 5000
const PLAIN_PAUSE_MAX_MS = 600_000
/** A shorter wait at a barrier is usual, and gets no line. */
export const TOLD_WAIT_MS = 800
/** More agents than this share a line. */
const NAMED_MAX = 3

/** Returns the least time between two status lines: a twentieth of the stage's time so far, but at most 10 minutes. */
export function plainPauseMs(elapsedMs: number): number {
  // Timers come a little early or late.
  return Math.min(PLAIN_PAUSE_MAX_MS, elapsedMs / 20) - PLAIN_INTERVAL_MS / 10
}

/** Lines about what changed between two views; empty if nothing important did. */
export function plainChanges(before: PlanView, after: PlanView): string[] {
  const lines: string[] = []
  if (before.leader !== '' && after.leader !== '' && before.leader !== after.leader) {
    lines.push(`${after.leader} took over from ${before.leader} as leader`)
  }
  if (after.leaderless !== null && before.leaderless === null && !isAlone(after))
    lines.push(`${describeStandstill(after.leaderless, after.agents).join('. ')}.`)
  if (after.unilateral && !before.unilateral) lines.push('Continuing without a quorum; the results will say so')
  lines.push(...delayChanges(before, after), ...silenceChanges(before, after), ...agentChanges(before, after))
  lines.push(...releaseChanges(before, after))
  const awaitedBefore = new Set(before.agents.flatMap(({ peer, awaitedMs }) => (awaitedMs === undefined ? [] : peer)))
  const awaited = describeAwaited(after.agents.filter(({ peer }) => !awaitedBefore.has(peer)))
  if (awaited !== '') lines.push(awaited)
  if (after.sequence !== before.sequence && after.skipped !== '' && after.skipped !== before.skipped) {
    lines.push(
      `stage ${before.sequence} (${stageName(before, before.sequence)}): left out: ${printable(after.skipped)}`,
    )
  }
  return lines
}

/** Returns a line for each agent that a planned fault, such as `--slow`, has begun to delay. */
function delayChanges(before: PlanView, after: PlanView): string[] {
  const delayBefore = new Map(before.agents.map(({ peer, progress }) => [peer, progress?.delay]))
  return after.agents.flatMap(({ peer, name, progress }) =>
    progress?.delay === undefined || progress.delay === delayBefore.get(peer)
      ? []
      : `${name} is ${HIT_BY[progress.delay]}`,
  )
}

/** Returns the line of a barrier that was released between two views, if an agent was waited for or left out. */
function releaseChanges(before: PlanView, { sequence, stages, release }: PlanView): string[] {
  if (sequence === before.sequence || release === undefined) return []

  const hasIdleAgents = stages[release.sequence - 1]?.hasIdleAgents === true
  const hasWaited = (release.last?.afterMs ?? 0) >= TOLD_WAIT_MS && !hasIdleAgents
  const lacksAgents = release.excluded.length > 0 || release.late !== undefined
  return hasWaited || lacksAgents ? [printable(describeRelease(release))] : []
}

/** Returns the line that says whom the open barrier waits for; none if no agent waits. */
export function plainWait(view: PlanView): string[] {
  const { sequence, stages, leaderless } = view
  const { name: stage = '', policy } = stages[sequence - 1] ?? {}
  const waiting = namesIn(view, 'working')
  if (policy === undefined || waiting.length === 0 || leaderless !== null || !isWaiting(view)) return []

  const others = { ready: namesIn(view, 'ready'), failed: namesIn(view, 'failed') }
  return [printable(describeOpenBarrier({ sequence, stage, policy, waiting, ...others }))]
}

function silenceChanges(before: PlanView, after: PlanView): string[] {
  const silentBefore = new Set(silentIn(before.agents).map(({ peer }) => peer))
  const newlySilent = describeSilent(after.agents.filter(({ peer }) => !silentBefore.has(peer)))
  return newlySilent === '' ? [] : [newlySilent]
}

function agentChanges(before: PlanView, after: PlanView): string[] {
  const stateBefore = new Map(before.agents.map(({ peer, state }) => [peer, state]))
  const changed = after.agents.filter(({ peer, state }) => state !== stateBefore.get(peer))
  const namesBefore = new Set(before.agents.map(({ name }) => name))
  // An agent comes back as the same peer after a silence, or as a new peer with its old name after a restart.
  const isBack = ({ peer, name }: AgentView) =>
    stateBefore.has(peer) ? stateBefore.get(peer) === 'dead' : namesBefore.has(name)
  const dead = changed.filter(({ state }) => state === 'dead')
  const groups = [
    [`was ${KILLED}`, `were ${KILLED}`, dead.filter(({ isKilled }) => isKilled)],
    ['was lost', 'were lost', dead.filter(({ isKilled }) => !isKilled)],
    ['is back', 'are back', changed.filter((one) => isBack(one) && (one.state === 'working' || one.state === 'ready'))],
    ['was excluded', 'were excluded', changed.filter(({ state }) => state === 'excluded')],
    ['failed', 'failed', changed.filter(({ state }) => state === 'failed')],
  ] as const
  return groups.flatMap(([ofOne, ofMany, agents]) => {
    const names = agents.map(({ name }) => name)
    return names.length > NAMED_MAX
      ? `${names.length} agents ${ofMany}: ${someOf(names)}`
      : agents.map((agent) => `${agent.name} ${ofOne}${detailsOfLoss(agent)}`)
  })
}

function detailsOfLoss(agent: AgentView): string {
  const details = agent.state === 'dead' && !agent.isKilled ? describeLoss(agent) : ''
  return details === '' ? '' : ` (${details})`
}

/** "a (-41%)" for each running agent that is far below the median, the slowest first. */
export function slowIn({ agents, stages, sequence }: PlanView): string[] {
  return slowAgentsNow(agents, stages[sequence - 1]).map(({ name, percent }) => `${name} (-${percent}%)`)
}

/** Returns the line that says which stage has started between two views, if any. */
export function plainStart(before: PlanView, after: PlanView): string[] {
  const name = stageName(after, after.sequence)
  if (after.sequence === before.sequence || name === '') return []
  // After a step that was left out, the other steps of its curve are left out too. Their names only differ after the last dash.
  const curveOf = (step: string): string => step.replace(/-[^-]*$/, '')
  if (after.skipped !== '' && curveOf(name) === curveOf(stageName(before, before.sequence))) return []
  const agents = before.sequence === 0 ? ` on ${someOf(after.agents.map((agent) => agent.name))}` : ''
  return [`stage ${after.sequence} of ${after.stages.length} (${name}): started${agents}`]
}

/** Formats the current rate and throughput, or says why they are unknown. Operations without bytes, such as locks, have no throughput. */
export function ratesOf({ ops, bytes, opsPerSecond, bytesPerSecond, silence }: Totals): string[] {
  if (silence !== '') return [silence]
  return [`${formatRate(opsPerSecond)} ops/s`, ...(ops > 0 && bytes === 0 ? [] : [`${formatBytes(bytesPerSecond)}/s`])]
}

/** Such as "whole plan: 7h 58m left, plus cleanup". Empty if that is unknown, or if the stage's own time says the same. */
export function planLeftIn({ stages, sequence }: PlanView, { planLeft }: Totals): string {
  const hasMore = stages.slice(sequence).some(({ expectedSeconds }) => expectedSeconds !== null)
  return planLeft === null || !hasMore ? '' : `whole plan: ${printable(describePlanLeft(planLeft))}`
}

/** Tells whether the run has only one agent, which has nobody to lead or to wait for. */
export function isAlone({ agents }: PlanView): boolean {
  return agents.length === 1
}

/** Tells whether an agent has done its work, and waits for the others. Agents that a step leaves idle are ready from its start. */
export function isWaiting(view: PlanView): boolean {
  const hasIdleAgents = view.stages[view.sequence - 1]?.hasIdleAgents === true
  return view.agents.some(({ state, progress }) => state === 'ready' && (!hasIdleAgents || (progress?.ops ?? 0) > 0))
}

/** Returns the status text before the first stage: waiting for agents, or restoring the objects for a resume. */
export function beforeStart({ isResuming }: PlanView): string {
  return isResuming ? 'checking the storage, and restoring the objects that the plan still needs' : 'waiting for agents'
}

/** One line about the running stage. */
export function plainStatus(view: PlanView, now: number): string {
  if (view.sequence === 0) return beforeStart(view)
  if (view.sequence > view.stages.length) return AFTER_THE_LAST
  const totals = totalsOf(view, now)
  const parts = [formatSeconds((now - view.openedAt) / 1000)]
  // Before the first report, "0 ops" would look like a stage that does nothing.
  const hasNews = view.agents.some(({ progress }) => progress !== null) || totals.silence !== ''
  if (hasNews) parts.push(`${formatCount(totals.ops)} ops`, ...ratesOf(totals), ...totals.underWay)
  if (totals.done !== null) parts.push(`${Math.floor(totals.done * 100)}%`)
  if (totals.secondsLeft !== null) parts.push(`${formatSeconds(totals.secondsLeft)} left`)
  if (totals.pause !== '') parts.push(totals.pause)
  if (totals.errors > 0) parts.push(totals.failures)
  const working = namesIn(view, 'working')
  if (view.leaderless !== null && !isAlone(view))
    parts.push(describeStandstill(view.leaderless, view.agents).join('. '))
  else if (isWaiting(view) && working.length > 0) parts.push(`waiting for ${someOf(working)}`)
  parts.push(...[describeSilent(view.agents), describeAwaited(view.agents)].filter((wait) => wait !== ''))
  const slow = slowIn(view)
  if (slow.length > 0) parts.push(`slow: ${someOf(slow, NAMED_MAX)}`)
  const line = `stage ${view.sequence} of ${view.stages.length} (${stageName(view, view.sequence)}): ${parts.join(', ')}`
  return [line, planLeftIn(view, totals)].filter((text) => text !== '').join('; ')
}

function stageName(view: PlanView, sequence: number): string {
  return printable(view.stages[sequence - 1]?.name ?? '')
}
