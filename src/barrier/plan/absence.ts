/**
 * A barrier with `rejoin` waits for lost members. Each has that time once per barrier, however often it is lost. The leader tells
 * the members how much is left, so that the next leader continues the count.
 */

import { hasEndedInTime } from '../leadership/ended.ts'
import { lostAfterMs } from '../leadership/silence.ts'
import { mayRejoin } from '../membership.ts'
import type { Exclusion } from '../protocol/decisions.ts'
import type { Message, ReadinessDigest } from '../protocol/messages.ts'
import type { PeerId, StageSpec } from '../protocol/plans.ts'
import type { PlanState, Wait } from '../state.ts'
import type { Step } from '../step.ts'
import { judge, majorityOf, type Standing, type Verdict } from './policy.ts'

/** Tells whether the member is dead or has left. */
export function isLost({ state }: Standing): boolean {
  return state === 'dead' || state === 'left'
}

/** Returns the names of the plan's first members that no present member has. A new process may take them (`rejoin`). */
export function vacantNames(plan: PlanState, standings: readonly Standing[]): string[] {
  const held = new Set(standings.flatMap((one) => (isLost(one) ? [] : [one.name])))
  return plan.decisions[0]?.members.flatMap(({ name }) => (held.has(name) ? [] : [name])) ?? []
}

/** Leader: returns when it, or a leader before it, last heard the member with this name. It first updates `plan.signs`. */
export function lastSignOf(step: Step, plan: PlanState, name: string): number {
  noteOwnSigns(step, plan)
  return plan.signs.get(name) ?? Math.min(step.now, plan.openedAt)
}

function noteOwnSigns({ state, now }: Step, { members, signs, gone }: PlanState): void {
  for (const { peer, name, incarnation } of members) {
    const known = state.peers.get(peer)
    const isHeard = known?.hasSpoken === true && known.member.incarnation === incarnation && !gone.has(peer)
    if (peer === state.self.peer) signs.set(name, now)
    else if (isHeard) signs.set(name, Math.max(known.lastHeardAt, signs.get(name) ?? known.lastHeardAt))
  }
}

type RejoinNote = Pick<Extract<Message, { type: 'heartbeat' }>, 'vacant' | 'changes' | 'silentMs'>

/**
 * Returns the part of a heartbeat that says how long each member has been silent, for the next leader, and which names of lost members a
 * new process may take. Empty before the start, or if the plan uses none of `rejoin`, partial results (editions) and `lostAfterMs`.
 */
export function rejoinNote(step: Step, plan: PlanState, standings: () => readonly Standing[]): RejoinNote {
  const [start] = plan.decisions
  const mayAdmit = plan.spec.stages.slice(plan.openSequence - 1).some(mayRejoin)
  if (start === undefined || !(mayAdmit || plan.editions.areKept || lostAfterMs(plan) > 0)) return {}
  noteOwnSigns(step, plan)
  const vacant = mayAdmit ? vacantNames(plan, standings()) : []
  const silentMs = start.members.map(({ name }) =>
    Math.max(0, Math.round(step.now - (plan.signs.get(name) ?? plan.openedAt))),
  )
  return { ...(vacant.length > 0 && { vacant }), changes: plan.openSlot - plan.openSequence, silentMs }
}

/** Member: copies the members' last signs of life from a heartbeat into the plan, because only the leader hears all members. */
export function noteSigns({ signs, decisions }: PlanState, { silentMs = [] }: RejoinNote, now: number): void {
  for (const [at, ms] of silentMs.entries()) {
    const name = decisions[0]?.members[at]?.name
    if (name !== undefined) signs.set(name, now - ms)
  }
}

/**
 * Returns the policy's verdict on the barrier, or `pending` while the barrier waits for a lost member (`rejoin`). It starts and stops the
 * waits in `plan.waits`.
 */
export function judgeWithWaits(step: Step, plan: PlanState, stage: StageSpec, standings: readonly Standing[]): Verdict {
  const { now } = step
  const { barrier } = stage
  if (!mayRejoin(stage)) return judge(barrier, standings, now)
  const present = standings.filter((one) => !isLost(one))
  const missed = standings.filter((one) => isLost(one) && !hasFailed(plan, stage, one.peer))
  const ends = countWaits(step, plan, new Set(missed.map(({ peer }) => peer)), barrier.rejoinMs ?? 0)
  const hopefuls = present.filter(({ state }) => state !== 'failed').length + ends.length
  if (ends.length > 0 && (barrier.policy !== 'majority' || hopefuls >= majorityOf(standings.length))) {
    return { kind: 'pending', recheckAt: Math.min(...ends) }
  }
  const verdict = judge(barrier, withoutWaits(plan, standings, barrier.rejoinMs ?? 0), provenUntil(step, standings))
  // Time alone changes nothing then: the next message or loss does.
  const isDue = verdict.kind === 'pending' && verdict.recheckAt !== null && verdict.recheckAt <= now
  return isDue ? { kind: 'pending', recheckAt: null } : verdict
}

/**
 * Returns the exclusion with the member's last sign of life, if the barrier has waited for it, so that all results agree on when it was
 * away.
 */
export function withLastSign(step: Step, plan: PlanState, one: Exclusion): Exclusion {
  const wasAwaited = plan.waits.has(one.peer) && (one.reason === 'dead' || one.reason === 'left')
  return wasAwaited ? { ...one, lostAt: lastSignOf(step, plan, one.name) } : one
}

/**
 * Returns the exclusion of a dead or departed member with `heardForMs`, how far into the stage it was heard, and with `isSilent` if it may
 * have worked on after its last partial results (edition). Other exclusions stay as they are, and so do all if no editions are kept.
 */
export function withSilence(step: Step, plan: PlanState, one: Exclusion): Exclusion {
  if (!plan.editions.areKept || (one.reason !== 'dead' && one.reason !== 'left')) return one
  const member = plan.members.find(({ peer }) => peer === one.peer)
  // One that has left the plan was cut off before that, and worked on meanwhile.
  const isSilent = member === undefined || !hasEndedInTime(step.state, member) || plan.gone.has(one.peer)
  const heardForMs = Math.max(0, lastSignOf(step, plan, one.name) - (plan.loadAt ?? plan.openedAt))
  return { ...one, heardForMs, ...(isSilent && { isSilent }) }
}

/** `majority` would exclude it even if it were still there. */
function hasFailed(plan: PlanState, { barrier, optional }: StageSpec, peer: PeerId): boolean {
  const status = plan.reports.get(plan.openSequence)?.get(peer)?.status
  return status === 'failed' && !optional && barrier.policy === 'majority'
}

/** Lets the time of `missed` run, and stops that of all others. Returns when the running waits end. */
function countWaits({ now }: Step, { waits }: PlanState, missed: ReadonlySet<PeerId>, rejoinMs: number): number[] {
  for (const peer of missed) {
    const wait = waits.get(peer) ?? { leftMs: rejoinMs, until: null, endedAt: now }
    if (wait.leftMs > 0) wait.until ??= now + wait.leftMs
    waits.set(peer, wait)
  }
  for (const [peer, wait] of waits) if (!missed.has(peer) || now >= (wait.until ?? now)) stop(wait, now)
  return [...waits.values()].flatMap(({ until }) => until ?? [])
}

function stop(wait: Wait, now: number): void {
  if (wait.until === null) return
  wait.leftMs = Math.max(0, wait.until - now)
  wait.endedAt = Math.min(now, wait.until)
  wait.until = null
}

/** The limits for late members stand still during a wait: the lost host may have held up their storage. */
function withoutWaits({ waits }: PlanState, standings: readonly Standing[], rejoinMs: number): readonly Standing[] {
  if (waits.size === 0) return standings
  const spentMs = [...waits.values()].reduce((sum, { leftMs }) => sum + rejoinMs - leftMs, 0)
  const endedAt = Math.max(...[...waits.values()].map((wait) => wait.endedAt))
  return standings.map((one) => {
    const { readyAt } = one
    return readyAt === null ? one : { ...one, readyAt: Math.max(readyAt, Math.min(readyAt + spentMs, endedAt)) }
  })
}

/** A host without power looks late before it looks lost. So a limit has passed only once each late member was heard after it. */
function provenUntil({ state, now }: Step, standings: readonly Standing[]): number {
  const late = standings.filter((one) => one.state === 'waiting')
  return Math.min(now, ...late.map(({ peer }) => state.peers.get(peer)?.lastHeardAt ?? now))
}

/** Returns the part of a digest or a status that lists the lost members that the barrier waits for, and the time left; empty if none. */
export function awaitedNote({ waits, members }: PlanState, now: number): Pick<ReadinessDigest, 'awaited'> {
  const awaited = members.flatMap(({ peer, name }) => {
    const forMs = (waits.get(peer)?.until ?? now) - now
    return forMs > 0 ? [{ peer, name, forMs }] : []
  })
  return awaited.length === 0 ? {} : { awaited }
}

/** Member: copies from the leader's digest how much longer the barrier waits for each lost member. */
export function noteAwaited({ waits, members }: PlanState, { awaited = [] }: ReadinessDigest, now: number): void {
  for (const wait of waits.values()) stop(wait, now)
  for (const { peer, forMs } of awaited) {
    if (members.some((member) => member.peer === peer))
      waits.set(peer, { leftMs: forMs, until: now + forMs, endedAt: now })
  }
}
