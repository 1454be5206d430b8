/** This peer's course through its plan: it joins at the start, decisions move it on, and it ends. */

import { sendWelcome } from '../agreement/catchup.ts'
import { noteFarewell } from '../agreement/last-decision.ts'
import { assert } from '../assert.ts'
import type { Crowd, Input } from '../interface.ts'
import { isNamed, rosterOf } from '../invariants.ts'
import { hasEnded, hasLeft } from '../leadership/ended.ts'
import { handoverTarget, loseLeader, measureClock, scheduleElection } from '../leadership/following.ts'
import { bestSample, errorOf } from '../leadership/offset.ts'
import { awaitAgain } from '../leadership/silence.ts'
import { limits } from '../limits.ts'
import {
  announcedStart,
  countsFor,
  heartbeatSpec,
  isAlive,
  lastSequence,
  mayRejoin,
  samePlan,
  silenceMs,
  stageAt,
} from '../membership.ts'
import type { Decision, Exclusion, GroupNote, ReleaseDecision, StartDecision } from '../protocol/decisions.ts'
import { finalsOf, workKey } from '../protocol/editions.ts'
import type { Ending } from '../protocol/endings.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import { admittedBy, changesAt, isChange, makeUpOf, makeUpsAt, slotOf } from '../protocol/slots.ts'
import type { PlanStatus } from '../protocol/status.ts'
import { type CoreState, type GroupState, type HeldReport, newPeer, type PlanState, type Returning } from '../state.ts'
import type { Step } from '../step.ts'
import { emitStop } from './aborting.ts'
import { withSilence } from './absence.ts'
import { datingOf, planClockIn } from './dating.ts'
import { canHelp, reopen, runMakeUp } from './make-up.ts'
import { carriedFinals, dropCarried, heldReports, keptReports, reportsOf, settleEditions } from './reports.ts'
import { unreportedNote } from './unreported.ts'

interface Clock {
  readonly offsetMs: number
  readonly offsetErrorMs?: number
}

/** Assumed without a measurement. */
const EQUAL_CLOCK: Clock = { offsetMs: 0 }

/**
 * Creates the state of a plan and makes it this peer's plan (idle -> bound). The start was proposed to this peer, or it learned of the
 * start later. `entry` is the decision that names this peer.
 */
export function bind(step: Step, start: StartDecision, entry: Decision = start): PlanState {
  const { state, now } = step
  assert(state.plan === null, 'a peer takes part in one plan at a time')
  assert(isNamed(rosterOf(entry), state.self), 'only a named peer takes part, in the incarnation that was named')
  dropReturn(step)
  const plan: PlanState = {
    ref: start.plan,
    spec: start.spec,
    roster: start.members,
    decisions: [],
    log: [],
    group: start.spec.group === undefined ? null : newGroup(start),
    openSequence: 0,
    openSlot: 0,
    clock: null,
    openedAt: now,
    loadAt: null,
    stageNotes: new Map(),
    signs: new Map(),
    signErrorMs: 0,
    watchedAt: now,
    watchedSince: now,
    silences: new Map(),
    members: start.members,
    accepted: null,
    known: null,
    arming: null,
    position: 0,
    running: false,
    runningSince: now,
    lease: start.spec.stages.some(({ isLeased }) => isLeased) ? { until: now, told: null, outlastMs: 0 } : null,
    load: 'unarmed',
    workedAt: null,
    reports: new Map(),
    editions: { areKept: state.keepsEditions && start.spec.group === undefined, held: new Map(), overdue: new Map() },
    reportedAt: new Map(),
    catchup: null,
    announced: null,
    announcedStart: null,
    waitingSince: now,
    unilateral: false,
    probeAt: now,
    lastQuestion: null,
    abortReason: null,
    isStopped: false,
    stopped: new Set(),
    wantedStop: null,
    gone: new Set(),
    pathFaults: new Map(),
    overdue: new Map(),
    unanswered: new Set(),
    waits: new Map(),
    refusals: new Map(),
    digest: null,
  }
  const silence = silenceMs(state)
  state.plan = plan
  // Queries of the previous plan don't matter any more.
  for (const peer of state.peers.values()) peer.query = null
  state.asked.clear()
  keepPace(step, silence)
  state.joinedPlans.set(plan.ref.uid, false)
  for (const uid of state.joinedPlans.keys()) {
    if (state.joinedPlans.size <= limits.joinedPlansMax) break
    state.joinedPlans.delete(uid)
  }
  state.campaign = null
  measureClock(state, now)
  return plan
}

/** Ends this peer's attempt to rejoin a plan, if any, and tells the driver to release what it has prepared. */
export function dropReturn(step: Step): void {
  const { returning } = step.state
  step.state.returning = null
  if (returning !== null) step.emit({ type: 'plan_withdrawn', plan: returning.start.plan })
}

/**
 * Makes a rejoining peer a member (returning -> bound): records the decisions so far, and joins the running stage. `entry` is the change
 * that admits it.
 */
export function enterLate(step: Step, { start, releases }: Returning, entry: ReleaseDecision): void {
  const { state, now } = step
  state.returning = null
  state.archive = state.archive.filter(({ ref }) => !samePlan(ref, start.plan))
  const plan = bind(step, start, entry)
  state.joinedPlans.set(plan.ref.uid, true)
  for (const decision of [start, ...releases, entry]) record(step, plan, decision, null)
  const { sequence } = entry
  plan.openedAt = Math.min(now, ownTime(step, entry, entry.startAt)) - (entry.lateByMs ?? 0)
  plan.loadAt = entry.loadAfterMs === undefined ? null : plan.openedAt + entry.loadAfterMs
  plan.position = sequence
  plan.running = true
  leaveExcludedLeader(step, entry.members)
  const members = plan.decisions[sequence - 1]?.members ?? []
  const isOwn = ({ name }: { readonly name: string }): boolean => name === state.self.name
  const startAt = now + limits.startLeadMaxMs
  const late = {
    byMs: startAt - plan.openedAt,
    mayWork: members.some(isOwn) && !finalsOf(keptReports(plan, sequence), sequence).some(isOwn),
    ...(plan.loadAt !== null && { hasLoadBegun: true }),
  }
  const clock = offsetToPlan(step, entry) ?? EQUAL_CLOCK
  step.emit({ type: 'run_stage', plan: plan.ref, sequence, startAt, ...clock, members, late })
}

/**
 * Converts a start time from the clock of the ballot's leader to the own clock; returns now if that clock was never measured. A clock may
 * have jumped, so the result is at most `leadMaxMs` from now, which is how far ahead a leader announces such a start.
 */
export function ownTime(
  step: Step,
  { ballot }: Pick<Decision, 'ballot'>,
  startAt: number,
  leadMaxMs: number = limits.startLeadMaxMs,
): number {
  const offset = offsetTo(step, ballot.peer)
  return offset === null ? step.now : Math.min(startAt - offset, step.now + leadMaxMs)
}

function newGroup({ startAt }: StartDecision): GroupState {
  const note = { meetings: 0, since: 1, newcomers: [], attended: [], left: [], meeting: null }
  return { foundedAt: startAt, note, lastMeeting: null, latest: null, leavers: new Set() }
}

/** Stores the driver's news of how many peers share this host, and adjusts the heartbeat timers to it. */
export function onCrowd(step: Step, crowd: Crowd): void {
  const silence = silenceMs(step.state)
  step.state.crowd = crowd
  if (silenceMs(step.state) < silence) restartSilence(step)
  step.state.pingAt = Math.min(step.state.pingAt, step.now + heartbeatSpec(step.state).heartbeatIntervalMs)
}

/**
 * The new sequence may use shorter heartbeats than the last one. Count silence from now, as nobody had to send that often
 * before.
 */
function keepPace(step: Step, silenceBeforeMs: number): void {
  const { state, now } = step
  if (silenceMs(state) >= silenceBeforeMs) return
  state.pingAt = Math.min(state.pingAt, now)
  restartSilence(step)
}

function restartSilence({ state, now }: Step): void {
  if (state.leader !== null) state.leaderHeardAt = Math.max(state.leaderHeardAt, now)
  for (const peer of state.peers.values()) if (peer.connected) peer.silentSince = now
}

/**
 * Records the plan's next decision, and acts on it: this peer starts the next stage, ends the plan, or leaves it if it is excluded.
 * `startAt` replaces the decision's own start time. A peer that enters a running group (`joinGroup`) applies its start together with
 * `entry`, the decision that admits it.
 */
export function applyDecision(
  step: Step,
  decision: Decision,
  startAt: number | null = null,
  entry: Decision | null = null,
): void {
  const { state } = step
  const { plan } = state
  assert(plan !== null && samePlan(plan.ref, decision.plan), 'only decisions of the own plan are applied')
  const isLast = decision.kind === 'abort' || (decision.sequence === lastSequence(plan) && !isChange(decision))
  const maker = state.lead === null ? (state.leader ?? decision.ballot).peer : null
  if (isLast && plan.group === null) noteFarewell(step, plan, decision, maker)
  record(step, plan, decision, startAt)
  if (decision.kind === 'abort') finish(step, 'aborted', decision.ending)
  else if (decision.kind === 'release' && decision.group !== undefined) moveGroup(step, plan, decision, decision.group)
  else if (entry !== null) applyDecision(step, entry)
  else if (!isNamed(decision.members, state.self)) leaveExcluded(step, plan, decision)
  else {
    leaveExcludedLeader(step, decision.members)
    helpIfNamed(step, plan, decision)
    goOn(step)
  }
}

function helpIfNamed(step: Step, plan: PlanState, decision: StartDecision | ReleaseDecision): void {
  const makeUp = makeUpOf(decision)
  if (makeUp === undefined || !isNamed(makeUp.helpers, step.state.self)) return

  const startAt = ownTime(step, decision, decision.startAt)
  const { offsetMs } = offsetToPlan(step, decision) ?? EQUAL_CLOCK
  runMakeUp(step, plan, { ...makeUp, members: decision.members, startAt, offsetMs })
}

function leaveExcluded(step: Step, plan: PlanState, decision: StartDecision | ReleaseDecision): void {
  const { lead, self } = step.state
  const over = plan.openSequence > plan.spec.stages.length
  // A member that has just been admitted may not have this decision yet.
  const successor = handoverTarget(
    step.state,
    decision.members.filter((member) => !isNamed(admittedBy(decision), member)),
  )
  if (lead !== null && !over) lead.successor = successor?.peer ?? null
  // A process that was replaced, failed or was late stays out.
  const isCutOff = admittedBy(decision).length === 0 && exclusionOf(self, decision)?.reason === 'dead'
  finish(step, 'excluded', endingOfExclusion(step, decision), isCutOff)
}

function record(step: Step, plan: PlanState, decision: Decision, startAt: number | null): void {
  const { state, now } = step
  const slot = slotOf(decision)
  const maySkip = plan.group !== null && plan.openSequence > 0 && decision.sequence > plan.openSequence
  assert(
    (decision.sequence === plan.openSequence && slot === plan.openSlot) || maySkip,
    'sequences are decided in order',
  )
  const silence = silenceMs(state)
  const isKept = plan.group === null || decision.kind === 'start'
  if (isKept) plan.log.push(decision)
  // The leader of a newer decision looks after the members from now on.
  if (state.farewell?.sequence !== slot || !samePlan(state.farewell.plan, plan.ref)) state.farewell = null
  const offset = offsetTo(step, decision.ballot.peer)
  if (offset !== null) plan.clock = planClockIn(decision, offset)
  plan.openSlot = slot + 1
  plan.accepted = null
  plan.known = null
  plan.arming = null
  plan.announced = null
  if (plan.catchup !== null) plan.catchup = plan.openSlot < plan.catchup.until ? { ...plan.catchup, at: now } : null
  if (decision.kind !== 'abort') plan.members = decision.members
  resetLead(step)
  if (decision.kind === 'release' && isChange(decision)) return takeBack(step, plan, decision)
  if (isKept) plan.decisions.push(decision)
  plan.openSequence = decision.sequence + 1
  plan.announcedStart = startAt
  if (decision.kind !== 'abort') plan.openedAt = ownTime(step, decision, startAt ?? decision.startAt)
  // Abandoned starts don't use up a number: the first plan that begins is plan 1.
  if (decision.kind === 'start') state.planMax = Math.max(state.planMax, plan.ref.number)
  keepPace(step, silence)
  awaitAgain(state, plan)
  settleEditions(plan, decision)
  dropCarried(plan, decision)
  plan.waits.clear()
  plan.silences.clear()
  plan.stageNotes.clear()
  plan.loadAt = null
  if (plan.group !== null && decision.kind === 'start') enterGroup(step, plan)
  if (decision.kind === 'start') step.emit({ type: 'plan_started', decision, plan: plan.ref })
  // Nobody saw the start of this plan, so don't show its abort either.
  if (decision.sequence > 0 || decision.kind === 'start') {
    const waited = !plan.running && decision.sequence === plan.position ? now - plan.waitingSince : 0
    step.emit({ type: 'decided', decision, unilateral: false, waitedMs: waited })
  }
}

function takeBack(step: Step, plan: PlanState, change: ReleaseDecision): void {
  const { state, now } = step
  const admitted = change.members.filter((member) => isNamed(admittedBy(change), member))
  plan.roster = [...plan.roster, ...admitted]
  // What a lost member said doesn't count for a later process with its peer ID, which has promised nothing.
  const notes = [plan.gone, plan.pathFaults, plan.stopped, plan.overdue, plan.stageNotes]
  for (const said of [...votesOf(state), ...notes, state.lead?.stuck, state.lead?.applicants]) {
    for (const { peer } of admitted) said?.delete(peer)
  }
  // The change says whether a replaced member has reported. This peer keeps its own results in any case.
  const finals = finalsOf(change.reports, change.sequence)
  const isOwn = (peer: PeerId): boolean => peer === state.self.peer && !finals.some((one) => one.peer === peer)
  for (const { peer } of change.excluded) if (!isOwn(peer)) plan.reports.get(change.sequence)?.delete(peer)
  if (change.makeUp !== undefined) reopen(step, plan, change.makeUp.helpers)
  settleEditions(plan, change)
  meet(step, plan.members)
  for (const { peer, name } of admitted) {
    plan.signs.set(name, now)
    const known = state.peers.get(peer)
    if (known !== undefined) known.backAt = now + limits.startLeadMaxMs
  }
  step.emit({ type: 'members_changed', change })
}

function votesOf({ lead, campaign }: CoreState): (Map<PeerId, unknown> | Set<PeerId> | undefined)[] {
  return [lead?.promises, campaign?.promises, campaign?.granted]
}

function enterGroup(step: Step, plan: PlanState): void {
  step.state.seeking = null
  // Founders that refused the start may still accept a welcome.
  plan.gone.clear()
  meet(step, plan.roster)
}

/** A member that this peer hasn't met yet gets the usual time to answer. */
function meet({ state, now }: Step, members: readonly Member[]): void {
  for (const member of members) {
    if (member.peer === state.self.peer || state.peers.has(member.peer)) continue
    state.peers.set(member.peer, { ...newPeer(member, now), connected: false })
  }
}

/** Takes over the members and newcomers of a group's decision, and forgets what came before. */
function moveGroup(step: Step, plan: PlanState, decision: ReleaseDecision, note: GroupNote): void {
  const { state, now } = step
  const { group } = plan
  assert(group !== null, 'only a group has decisions of a group')
  const before = new Map(plan.roster.map(({ peer, incarnation }) => [peer, incarnation]))
  plan.roster = rosterOf(decision)
  const stays = new Set(
    plan.roster.flatMap(({ peer, incarnation }) => (before.get(peer) === incarnation ? [peer] : [])),
  )
  const isNextMeeting = note.meetings !== group.note.meetings
  const held = (isNextMeeting ? undefined : plan.reports.get(plan.position)) ?? new Map<PeerId, HeldReport>()
  // What a dropped peer said doesn't count for a later process with its peer ID, which has promised nothing.
  for (const said of [...votesOf(state), group.leavers, held, plan.overdue, state.lead?.stuck]) {
    for (const peer of said?.keys() ?? []) if (!stays.has(peer)) said?.delete(peer)
  }
  const reportedAt = isNextMeeting ? undefined : plan.reportedAt.get(plan.position)
  plan.reports = new Map([[plan.openSequence, held]])
  plan.reportedAt = new Map(reportedAt === undefined ? [] : [[plan.openSequence, reportedAt]])
  group.note = note
  group.latest = decision
  if (note.meeting !== null) group.lastMeeting = decision
  if (!isNamed(plan.roster, state.self)) {
    const alive = plan.members.filter(({ peer, incarnation }) => isAlive(state.peers.get(peer), incarnation))
    const successor = alive.find(({ peer }) => !group.leavers.has(peer)) ?? alive[0]
    if (state.lead !== null) state.lead.successor = successor?.peer ?? null
    finish(step, state.departing === null ? 'excluded' : 'completed', endingOfExclusion(step, decision))
    return
  }
  meet(step, plan.roster)
  for (const member of plan.roster) {
    if (state.lead === null || stays.has(member.peer)) continue
    state.lead.applicants.delete(member.peer)
    sendWelcome(step, plan, member.peer)
  }
  leaveExcludedLeader(step, decision.members)
  if (plan.position > 0 && !isNextMeeting) plan.position = plan.openSequence
  else {
    plan.position = decision.sequence
    startNext(step, plan, now, EQUAL_CLOCK)
  }
}

/** Makes this peer stop looking for a group, and leave the run. It has been in its group, or can't get into it. */
export function finishSeeking({ state, now }: Step): void {
  state.seeking = null
  state.departing = null
  state.leaving ??= { since: now }
}

/** An excluded leader hands over to a member. If that fails, the others stand for election after a short wait. */
function leaveExcludedLeader(step: Step, members: readonly Member[]): void {
  const { state } = step
  const { leader, plan } = state
  if (leader === null || state.lead !== null || plan === null || plan.openSequence > lastSequence(plan)) return
  if (members.some(({ peer }) => peer === leader.peer)) return
  loseLeader(step, 'excluded from the plan')
  scheduleElection(step, limits.candidateGraceMs)
}

/**
 * Keeps the report of this peer's finished stage, and waits at the barrier, or moves on if that was already released. Returns false if the
 * input is unexpected.
 */
export function finishStage(step: Step, input: Extract<Input, { type: 'ready' }>): boolean {
  const { state, now } = step
  const { plan } = state
  if (plan === null || !samePlan(plan.ref, input.plan)) return false
  if (!plan.running || plan.position !== countsFor(plan, input.sequence)) return false
  plan.running = false
  plan.waitingSince = now
  const held = { status: input.status, payload: input.payload, readyAt: now }
  // A leader may have collected this report from the driver before the driver said ready.
  const own = workKey({ ...state.self, sequence: plan.position })
  const isCarried = carriedFinals(plan, plan.position).some((report) => workKey(report) === own)
  if (!isCarried) reportsOf(plan, plan.position).set(state.self.peer, held)
  if (plan.decisions[input.sequence] === undefined) {
    step.emit({ type: 'waiting', plan: plan.ref, sequence: input.sequence })
  }
  goOn(step)
  return true
}

/**
 * Releases the barrier for this peer alone, and continues (`best_effort` without a quorum). This binds nobody else, and everything after it
 * is marked `unilateral`. If no other member is merely cut off and the stage allows it, this peer first finishes their shares instead.
 */
export function releaseAlone(step: Step): void {
  const { state, now } = step
  const { plan } = state
  assert(plan !== null && !plan.running, 'only a waiting peer releases itself')
  const stage = stageAt(plan, plan.position)
  assert(stage?.barrier.policy === 'best_effort', 'only best_effort is released without the others')
  const excluded = changesAt(plan.log, plan.position).flatMap((change) => (change.makeUp ? change.excluded : []))
  for (const member of plan.members) {
    if (member.peer !== state.self.peer) excluded.push(excludedAlone(step, plan, member))
  }
  // Members that are only cut off do their own shares, and may be measuring by now.
  const isLast = !plan.unilateral && excluded.every(({ reason }) => reason !== 'unreachable')
  plan.unilateral = true
  plan.accepted = null
  if (state.lead !== null) resetLead(step)

  const dating = datingOf(step, plan)
  const offsetMs = dating.toDateMs ?? 0
  if (isLast && canHelp(plan, plan.position, state.self)) {
    const pass = makeUpsAt(plan.log, plan.position).length + 1
    return runMakeUp(step, plan, { pass, helpers: [state.self], members: [state.self], startAt: now, offsetMs })
  }

  const decision: ReleaseDecision = {
    kind: 'release',
    plan: plan.ref,
    sequence: plan.position,
    ballot: { term: state.promised.term, peer: state.self.peer },
    leader: state.self.name,
    ...dating,
    policy: 'best_effort',
    members: [state.self],
    ready: [state.self.peer],
    excluded,
    reports: heldReports(plan, plan.position),
    waitedMs: now - plan.waitingSince,
    startAt: now,
  }
  for (const report of decision.reports) plan.editions.held.delete(workKey(report))
  dropCarried(plan, decision)
  step.emit({ type: 'decided', decision, unilateral: true, waitedMs: now - plan.waitingSince })
  startNext(step, plan, now, { offsetMs })
}

/** A peer that continues alone only calls a member dead with proof. In the stage of the loss, it says what a leader would say of it. */
function excludedAlone(step: Step, plan: PlanState, member: Member): Exclusion {
  const { peer, name } = member
  const reason = hasLeft(step.state, member) ? 'left' : hasEnded(step.state, member) ? 'dead' : 'unreachable'
  if (plan.position !== plan.openSequence) return { peer, name, reason }
  return withSilence(step, plan, { peer, name, reason, ...(reason === 'dead' && { hasEnded: true }) })
}

/**
 * Ends the plan for this peer (bound -> idle): cancels a running stage, tells the driver, and archives the decisions. `isCutOff`: only the
 * network has ended the plan for this peer.
 */
export function finish(step: Step, status: PlanStatus, ending: Ending | null, isCutOff = false): void {
  const { state } = step
  const { plan } = state
  assert(plan !== null, 'only a bound peer can end its plan')
  if (plan.running && ending !== null) {
    step.emit({ type: 'cancel_stage', plan: plan.ref, sequence: plan.position, ending })
    plan.running = false
  }
  const shown = plan.decisions[0]?.kind === 'start'
  if (shown) {
    const reports = heldReports(plan, Math.max(plan.openSequence, plan.position))
    const { ref, unilateral } = plan
    const others = unreportedNote(step, plan, status)
    step.emit({ type: 'plan_finished', plan: ref, status, ending, unilateral, reports, ...others })
  } else step.emit({ type: 'plan_withdrawn', plan: plan.ref })
  if (shown && plan.group !== null) finishSeeking(step)
  else archive(step, plan, shown ? status : 'aborted', shown && isCutOff && !plan.unilateral)
  state.plan = null
  // Assume that the others are free again. One that isn't will refuse the next start.
  for (const peer of state.peers.values()) if (samePlan(peer.plan, plan.ref)) peer.plan = null
  if (state.lead !== null) resetLead(step)
  state.lead?.stuck.clear()
}

/** Keeps the last plans for members that were away. Abandoned starts are limited separately, so they never evict a real plan. */
function archive({ state }: Step, plan: PlanState, status: PlanStatus, isCutOff: boolean): void {
  const { ref, spec, roster, log } = plan
  const mayReturn = isCutOff && spec.stages.slice(plan.openSequence - 1).some(mayRejoin)
  // After this peer has stopped alone, the others may still run the plan.
  const known = status === 'aborted' && plan.unilateral ? 'quorum_lost' : status
  const path = plan.pathFaults.get(state.self.peer)
  const stopped = status === 'aborted' && plan.unilateral ? plan.wantedStop?.ending : undefined
  const { submission } = spec
  state.archive.push({ ref, submission, roster, decisions: log, status: known, mayReturn, path, stopped })
  const began = (one: { readonly decisions: readonly Decision[] }) => one.decisions[0]?.kind === 'start'
  const alike = state.archive.filter((one) => began(one) === began(plan))
  if (alike.length > limits.archivedPlansMax) state.archive = state.archive.filter((one) => one !== alike[0])
}

/** Starts the next stage, or ends the plan, if the barrier of the finished stage was released. */
function goOn(step: Step): void {
  const { state, now } = step
  const { plan } = state
  if (plan === null || plan.running) return
  if (plan.unilateral) {
    if (stageAt(plan, plan.position)?.barrier.policy === 'best_effort') releaseAlone(step)
    return
  }
  const decision = plan.decisions[plan.position]
  if (decision === undefined || decision.kind === 'abort') return
  // Without a measurement, assume equal dates. The maximum limits the delay if they differ.
  const offsetMs = offsetTo(step, decision.ballot.peer) ?? step.wallAheadMs - (decision.toDateMs ?? 0)
  const startAt = (announcedStart(plan, decision) ?? decision.startAt) - offsetMs
  startNext(step, plan, Math.min(startAt, now + limits.startLeadMaxMs), offsetToPlan(step, decision) ?? EQUAL_CLOCK)
}

function startNext(step: Step, plan: PlanState, startAt: number, clock: Clock): void {
  if (plan.position >= lastSequence(plan)) {
    finish(step, 'completed', null)
    return
  }
  plan.position += 1
  plan.running = true
  plan.runningSince = step.now
  plan.load = 'unarmed'
  plan.workedAt = null
  const members = plan.unilateral ? [step.state.self] : (plan.decisions[plan.position - 1]?.members ?? plan.members)
  step.emit({ type: 'run_stage', plan: plan.ref, sequence: plan.position, startAt, ...clock, members })
  emitStop(step, plan)
}

/** The other peer's clock minus our own; null if never measured. */
export function offsetTo(step: Step, peer: string): number | null {
  return clockOf(step, peer)?.offsetMs ?? null
}

/** Returns the clock of a decision's dates minus our own, with the largest possible error; null if its leader's was never measured. */
export function offsetToPlan(step: Step, decision: Decision): Clock | null {
  const clock = clockOf(step, decision.ballot.peer)
  return clock && { ...clock, offsetMs: planClockIn(decision, clock.offsetMs).aheadMs }
}

/** Returns the other peer's clock minus our own, with the largest possible error; null if never measured. */
function clockOf({ state, now }: Step, peer: string): Clock | null {
  if (peer === state.self.peer) return { offsetMs: 0, offsetErrorMs: 0 }
  const best = bestSample(state.peers.get(peer)?.offsets ?? [])
  return best === undefined ? null : { offsetMs: best.offsetMs, offsetErrorMs: errorOf(best, now) }
}

function resetLead(step: Step): void {
  const { lead } = step.state
  if (lead === null) return
  lead.spread = null
  lead.proposal = null
  lead.recall = null
  lead.accepts = new Set()
  lead.recheckAt = null
  lead.digestAt = null
  lead.collection = null
  lead.aborting = null
  lead.allArmedAt = null
}

function exclusionOf(self: Member, decision: Decision): Exclusion | undefined {
  return decision.kind === 'release' ? decision.excluded.findLast(({ peer }) => peer === self.peer) : undefined
}

function endingOfExclusion({ state }: Step, decision: Exclude<Decision, { kind: 'abort' }>): Ending {
  const { sequence, leader } = decision
  if (admittedBy(decision).length > 0) return { code: 'replaced', name: state.self.name, sequence }
  const own = exclusionOf(state.self, decision)
  return { code: 'excluded', sequence, leader, ...(own && { as: own.reason }) }
}
