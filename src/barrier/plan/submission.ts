/** Brings a submitted plan to the leader, which gathers peers for it. Safety does not depend on it: the start is agreed on later. */

import { describeEnding } from '../ending-words.ts'
import { limits } from '../limits.ts'
import { nameOf, openPlan, showPlan, silenceMs } from '../membership.ts'
import { isLarge } from '../pace.ts'
import { showBallot } from '../protocol/ballot.ts'
import type { StopRequest } from '../protocol/endings.ts'
import type { Message, SubmitOutcome } from '../protocol/messages.ts'
import { someOf } from '../protocol/names.ts'
import type { Member, PeerId, PlanRef, PlanSpec, Wanted } from '../protocol/plans.ts'
import type { CoreState, Gathering, LeaderState, PeerState, PendingSubmit } from '../state.ts'
import type { Step } from '../step.ts'
import { askAbort } from './aborting.ts'

/** Queues a plan from this peer or a client. `tickSubmits` sends it to the leader until there is an answer. */
export function submit(step: Step, spec: PlanSpec): void {
  const { state, now } = step
  const known = state.submits.get(spec.submission)
  // Submitted again after it was cancelled: the submitter gets an answer again.
  if (known?.withdrawn != null) known.withdrawn.ownerWaitsUntil ??= now
  if (known !== undefined) return
  const deadlineAt = now + spec.agentReadyTimeoutMs
  state.submits.set(spec.submission, { spec, deadlineAt, sendAt: now, withdrawn: null })
}

/**
 * Cancels a submission. The leader that gathers agents for it must hear of this, or the plan would begin later. A plan that
 * has begun or is about to is aborted cleanly.
 */
export function withdraw(step: Step, submission: string, ending: StopRequest): void {
  const { state, now } = step
  const pending = state.submits.get(submission)
  if (pending !== undefined) {
    pending.withdrawn ??= { ending, ownerWaitsUntil: now + 2 * limits.submitRetryMs }
    pending.sendAt = now
  }
  if (state.plan?.spec.submission === submission) askAbort(step, ending, state.plan.ref)
  else if (pending === undefined && state.lead !== null) onWithdraw(step, state.self.peer, { submission, ending })
}

/** Returns the IDs of the submissions that wait at this peer and aren't cancelled, and of the one that it gathers agents for. */
export function waitingSubmissions({ submits, lead }: CoreState): string[] {
  const gathered = lead === null || lead.gathering === null ? [] : [lead.gathering.spec.submission]
  const wanted = [...submits].flatMap(([submission, { withdrawn }]) => (withdrawn === null ? [submission] : []))
  return [...new Set([...wanted, ...gathered])]
}

/**
 * Tells whether a submitted plan waits at this peer, and all agents that it names or counts are connected. Cancelled plans and those that
 * want `all` agents don't count.
 */
export function hasAllAgents({ submits, peers, self }: CoreState): boolean {
  if (submits.size === 0) return false
  const present = [self, ...[...peers.values()].flatMap(({ connected, member }) => (connected ? [member] : []))]
  return [...submits.values()].some(
    ({ spec: { wanted }, withdrawn }) =>
      withdrawn === null && wanted.kind !== 'all' && choose(self, present, wanted) !== undefined,
  )
}

/** Sends waiting submissions to the leader, and refuses those that waited too long. */
export function tickSubmits(step: Step): void {
  const { state, now } = step
  for (const [submission, pending] of state.submits) {
    if (state.plan?.decisions[0]?.kind === 'start' && state.plan.spec.submission === submission) {
      outcomeHere(step, submission, { status: 'accepted', plan: state.plan.ref })
      continue
    }
    // Without a leader an answer may take long. The next leader of this peer's plan would say "busy" too, so say it now.
    const busy = state.leader === null ? busyWith(state) : undefined
    if (busy !== undefined) outcomeHere(step, submission, busy)
    else if (now >= givenUpAt(step, submission, pending.deadlineAt)) {
      const detail = pending.withdrawn === null ? unanswered(step) : withdrawnText(pending.withdrawn.ending)
      outcomeHere(step, submission, { status: 'refused', detail })
    } else {
      if (now >= ownerWaitsUntil(state, pending)) tellOwner(step, pending)
      if (now < pending.sendAt || state.leader === null) continue
      pending.sendAt = now + limits.submitRetryMs
      tellLeader(step, state.leader.peer, pending)
    }
  }
}

/** Passes a waiting submission, or its cancellation, to the leader, which may be this peer. */
function tellLeader(step: Step, leader: PeerId, pending: PendingSubmit): void {
  const { lead, self } = step.state
  const { deadlineAt, withdrawn } = pending
  const { submission } = pending.spec
  if (withdrawn !== null) {
    const { ending } = withdrawn
    if (lead === null) step.send(leader, { type: 'withdraw', submission, ending })
    else onWithdraw(step, self.peer, { submission, ending })
    return
  }
  // A leader that hears of it late must not start the plan after its submitter has given up.
  const spec = { ...pending.spec, agentReadyTimeoutMs: Math.max(0, deadlineAt - step.now) }
  if (lead === null) step.send(leader, { type: 'submit', spec })
  else onSubmit(step, self.peer, spec)
}

/**
 * Returns until when the submitter of a cancelled plan waits; infinity if no limit runs. If the start is already proposed, it waits for the
 * outcome.
 */
function ownerWaitsUntil(state: CoreState, { spec, withdrawn }: PendingSubmit): number {
  if (withdrawn === null || isStarting(state, spec.submission)) return Number.POSITIVE_INFINITY
  return withdrawn.ownerWaitsUntil ?? Number.POSITIVE_INFINITY
}

/** Tells the submitter that its plan is withdrawn, although no leader has answered the cancellation. */
function tellOwner(step: Step, { spec: { submission }, withdrawn }: PendingSubmit): void {
  if (withdrawn === null) return
  withdrawn.ownerWaitsUntil = null
  const outcome = { status: 'refused', detail: withdrawnText(withdrawn.ending) } as const
  step.emit({ type: 'submit_outcome', submission, outcome })
}

/** Returns when a waiting submission is next sent again or given up; null if none has a timer. */
export function submitsWakeAt(step: Step): number | null {
  let wakeAt: number | null = null
  for (const [submission, pending] of step.state.submits) {
    const nextAt = step.state.leader === null ? givenUpAt(step, submission, pending.deadlineAt) : pending.sendAt
    const at = Math.min(nextAt, ownerWaitsUntil(step.state, pending))
    if (wakeAt === null || at < wakeAt) wakeAt = at
  }
  return wakeAt === Number.POSITIVE_INFINITY ? null : wakeAt
}

/**
 * Returns when to stop waiting for the leader. It answers by the deadline; the margin lets that answer arrive. A proposed start may still
 * be chosen, so its outcome is awaited.
 */
function givenUpAt({ state }: Step, submission: string, deadlineAt: number): number {
  return isStarting(state, submission) ? Number.POSITIVE_INFINITY : deadlineAt + 2 * limits.submitRetryMs
}

/** Tells whether the start of the submission's plan has been proposed, but not yet decided. */
function isStarting(state: CoreState, submission: string): boolean {
  const plan = openPlan(state)
  return plan?.openSequence === 0 && plan.spec.submission === submission
}

/** Makes all waiting submissions due at once, so that a new leader gets them. */
export function resubmit(step: Step): void {
  for (const pending of step.state.submits.values()) pending.sendAt = step.now
}

/**
 * Leader: begins to gather agents for a submitted plan, or answers that it has begun, is refused, or that another plan runs. While another
 * one is about to start, the submission gets no answer: that plan may still fail, and the submitter asks again.
 */
export function onSubmit(step: Step, from: PeerId, spec: PlanSpec): void {
  const { state, now } = step
  const { lead } = state
  if (lead === null) {
    step.reject('not_leader', from, 'submit', showBallot(state.promised), 'a submission to a peer that does not lead')
    return
  }
  const { submission } = spec
  const begun = startedHere(step, submission)
  const closed = isStarting(state, submission) ? undefined : state.closedSubmits.get(submission)
  const outcome = begun ?? closed ?? unfit(spec) ?? busyWith(state) ?? outOfTime(state, lead, spec)
  if (outcome !== undefined) {
    if (outcome.status !== 'accepted') remember(step, submission, outcome)
    reply(step, from, submission, outcome)
    return
  }
  if (lead.gathering?.spec.submission === submission) lead.gathering.replyTo.add(from)
  else if (lead.gathering === null && state.plan === null && spec.agentReadyTimeoutMs > 0) {
    const deadlineAt = now + spec.agentReadyTimeoutMs
    lead.gathering = { spec, replyTo: new Set([from]), deadlineAt }
  }
}

/**
 * Leader: stops gathering for the submission and refuses late copies of it. A proposed start may still be chosen, so its
 * outcome is the answer to a repeated `withdraw`.
 */
export function onWithdraw(
  step: Step,
  from: PeerId,
  { submission, ending }: Pick<Extract<Message, { type: 'withdraw' }>, 'submission' | 'ending'>,
): void {
  const { state } = step
  const { lead, plan } = state
  if (lead === null) {
    step.reject('not_leader', from, 'withdraw', showBallot(state.promised), 'a withdrawal to a peer that does not lead')
    return
  }
  if (plan?.spec.submission === submission) plan.abortReason ??= ending
  const begun = startedHere(step, submission)
  if (begun !== undefined) {
    reply(step, from, submission, begun)
    return
  }
  const outcome = state.closedSubmits.get(submission) ?? { status: 'refused', detail: withdrawnText(ending) }
  remember(step, submission, outcome)
  const gathers = lead.gathering?.spec.submission === submission
  if (isStarting(state, submission)) {
    if (gathers) lead.gathering = null
    return
  }
  if (gathers) lead.gathering?.replyTo.delete(from)
  if (gathers) closeGathering(step, lead, outcome)
  reply(step, from, submission, outcome)
}

/** Passes the leader's answer to the driver, and forgets the submission. If a cancelled plan has begun anyway, it asks for an abort. */
export function onSubmitReply(step: Step, message: Extract<Message, { type: 'submit_reply' }>): void {
  outcomeHere(step, message.submission, message.outcome)
}

/** Leader: ends the gathering and tells the outcome to everybody who submitted the plan. */
export function closeGathering(step: Step, lead: LeaderState, outcome: SubmitOutcome): void {
  const { gathering } = lead
  if (gathering === null) return
  lead.gathering = null
  if (outcome.status !== 'accepted') remember(step, gathering.spec.submission, outcome)
  for (const peer of gathering.replyTo) reply(step, peer, gathering.spec.submission, outcome)
}

/** Leader: reports success once the start of the gathered plan is decided. */
export function settleGathering(step: Step): void {
  const { state } = step
  const { lead } = state
  if (lead === null || lead.gathering === null) return
  const { submission } = lead.gathering.spec
  const { plan } = state
  if (plan?.spec.submission !== submission || plan.decisions[0]?.kind !== 'start') return
  closeGathering(step, lead, { status: 'accepted', plan: plan.ref })
}

/** Why no leader answered a submission in time. */
function unanswered({ state }: Step): string {
  if (state.leader === null) return 'no leader answered. Check that the other peers are running and connected'
  const name = nameOf(state, state.leader.peer)
  return `the leader, ${name}, didn't answer in time. It may be cut off, or agents prepare too slowly (agent_ready_timeout)`
}

/**
 * Leader: chooses the members of a submitted plan from the idle peers. If some are missing, it returns a function that words the refusal.
 */
export function wantedPeers(
  step: Step,
  lead: LeaderState,
  gathering: Gathering,
): { kind: 'roster'; members: Member[] } | { kind: 'missing'; refusal: () => SubmitOutcome } {
  const { state } = step
  const here = [...state.peers.values()].filter(
    (known) => known.connected && known.verdict === 'alive' && !isSilent(step, lead, known),
  )
  const present = [state.self, ...here.flatMap(({ member, plan }) => (plan === null ? [member] : []))]
  present.sort((a, b) => compareText(a.name, b.name) || compareText(a.peer, b.peer))
  const { wanted, formerNames } = gathering.spec
  const members =
    (formerNames && choose(state.self, present, { kind: 'names', names: formerNames })) ??
    choose(state.self, present, wanted)
  // The plan's limits for silence apply from its proposal on, and leave no time to connect.
  const areLinked = state.crowd.connectMs === 0 && !isLarge(state)
  const unheard = areLinked ? [] : (members ?? []).filter(({ peer }) => state.peers.get(peer)?.hasSpoken === false)
  if (unheard.length > 0)
    return { kind: 'missing', refusal: () => ({ status: 'refused', detail: unheardText(unheard) }) }
  if (members !== undefined) return { kind: 'roster', members: withFormerNames(uniquelyNamed(members), formerNames) }
  return { kind: 'missing', refusal: () => refusalOf(state, missingText(wanted, present), new Set(here)) }
}

/**
 * Returns the refusal for missing agents, and lists the connected peers that can't take part. Only other peers can tell why the rest isn't
 * connected, so the submitter asks them.
 */
function refusalOf({ self, peers }: CoreState, missing: string, answering: ReadonlySet<PeerState>): SubmitOutcome {
  const connected = [...peers.values()].filter((known) => known.connected && known.verdict !== 'left')
  const listed = (title: string, some: readonly PeerState[]): string[] =>
    some.length === 0 ? [] : [`${title}: ${someOf(some.map(({ member }) => member.name))}`]
  const busy = connected.filter((known) => answering.has(known) && known.plan !== null)
  const silent = connected.filter((known) => !answering.has(known))

  const detail = [missing, ...listed('busy with another plan', busy), ...listed('connected, but silent', silent)]
  const known = [self.peer, ...connected.map(({ member }) => member.peer)].slice(0, limits.membersMax)
  return { status: 'refused', detail: detail.join('; '), gathered: { leader: self, peers: known } }
}

/** Tells whether a peer has stopped pinging this leader. It is then cut off, even if its connection seems open. */
function isSilent({ state, now }: Step, lead: LeaderState, known: PeerState): boolean {
  const since = Math.max(known.silentSince, lead.electedAt)
  return now - since >= silenceMs(state)
}

/** Returns the wanted members among `present`; undefined if some are missing, or a wanted name is ambiguous. */
function choose(self: Member, present: readonly Member[], wanted: Wanted): Member[] | undefined {
  if (wanted.kind === 'all') return [...present]
  if (wanted.kind === 'count') {
    if (present.length < wanted.count) return undefined
    // The leader takes part, so that the plan is led by one of its members.
    const others = new Set(present.filter((member) => member.peer !== self.peer).slice(0, wanted.count - 1))
    return present.filter((member) => member.peer === self.peer || others.has(member))
  }
  const named = Map.groupBy(present, (member) => member.name)
  const members: Member[] = []
  for (const name of new Set(wanted.names)) {
    const [member, twin] = named.get(name) ?? []
    // With two peers of the same name it isn't clear which one is meant.
    if (member === undefined || twin !== undefined) return undefined
    members.push(member)
  }
  return members
}

/** Returns the members with a number added to each repeated name, because names become folders and columns. */
function uniquelyNamed(members: readonly Member[]): Member[] {
  const taken = new Set<string>()
  return members.map((member) => {
    let name = member.name
    for (let number = 2; taken.has(name); number += 1) name = `${member.name}-${number}`
    taken.add(name)
    return name === member.name ? member : { ...member, name }
  })
}

/**
 * Returns the members in the order of `formerNames`, their names before a resume. Members with other names take the free ones. If the counts
 * differ, nothing changes.
 */
function withFormerNames(members: Member[], formerNames: PlanSpec['formerNames']): Member[] {
  const names = new Set(formerNames)
  if (names.size !== members.length) return members

  const byName = new Map(members.map((member) => [member.name, member]))
  const others = members.filter(({ name }) => !names.has(name))
  return [...names].map((name) => byName.get(name) ?? { ...(others.shift() as Member), name })
}

/** Says which or how many of the wanted agents are missing. */
function missingText(wanted: Wanted, present: readonly Member[]): string {
  const names = someOf(present.map((member) => member.name))
  if (wanted.kind === 'names') {
    const missing = wanted.names.filter((name) => !present.some((member) => member.name === name))
    if (missing.length === 0) return twinsText(wanted.names, present)
    return `these agents didn't connect in time: ${someOf(missing, 24)} (connected and idle: ${names})`
  }
  const count = wanted.kind === 'count' ? wanted.count : 1
  return `the plan needs ${count} agents, but only ${present.length} connected in time (${names})`
}

/** Says that these agents run but haven't answered, and what to do about it. */
function unheardText(members: readonly Member[]): string {
  const names = someOf(members.map(({ name }) => name))
  return `these agents run, but didn't answer in time: ${names}. Add --set distributed.agent_ready_timeout=5m, or start fewer agents on one host`
}

/** Says which of the wanted names two peers share, and what to do about it. */
function twinsText(names: readonly string[], present: readonly Member[]): string {
  const twins = names.map((name) => ({ name, peers: present.filter((member) => member.name === name) }))
  const shown = twins.filter(({ peers }) => peers.length > 1)
  const told = shown.map(
    ({ name, peers }) =>
      `${peers
        .slice(0, 2)
        .map(({ peer }) => peer)
        .join(' and ')} are both named "${name}"`,
  )
  return `${someOf(told)}. Stop one of them, or restart it with another --name`
}

/** Returns the refusal of a plan without stages or agents; undefined for any other. */
function unfit({ wanted, stages }: PlanSpec): SubmitOutcome | undefined {
  if (stages.length === 0) return { status: 'refused', detail: 'the plan has no stages' }
  const nobody = (wanted.kind === 'names' && wanted.names.length === 0) || (wanted.kind === 'count' && wanted.count < 1)
  return nobody ? { status: 'refused', detail: 'the plan asks for no agents' } : undefined
}

/** The answer if the submission's plan has begun; it may be over by now. */
function startedHere(step: Step, submission: string): SubmitOutcome | undefined {
  const { plan } = step.state
  const isOwn = plan?.spec.submission === submission && plan.decisions[0]?.kind === 'start'
  const begun = isOwn ? plan.ref : startedBefore(step, submission)
  return begun === undefined ? undefined : { status: 'accepted', plan: begun }
}

/** The answer to other submissions if this peer's plan has begun. A start that is only proposed may still be given up. */
function busyWith({ plan }: CoreState): SubmitOutcome | undefined {
  if (plan?.decisions[0]?.kind !== 'start') return undefined
  return { status: 'busy', plan: plan.ref, detail: `${showPlan(plan.ref)} is running` }
}

/** The answer to a submitter that is about to give up, because another plan has been waiting for its agents all the time. */
function outOfTime({ plan }: CoreState, lead: LeaderState, spec: PlanSpec): SubmitOutcome | undefined {
  const next = plan?.spec ?? lead.gathering?.spec
  if (next === undefined || next.submission === spec.submission) return undefined
  if (spec.agentReadyTimeoutMs > limits.submitRetryMs) return undefined
  const detail = `busy with another plan (${next.hash.slice(0, 12)}) that is about to start`
  return { status: 'busy', plan: null, detail }
}

/** Returns the archived plan that this submission has started, if any. */
function startedBefore(step: Step, submission: string): PlanRef | undefined {
  const { archive } = step.state
  return archive.find((ended) => ended.submission === submission && ended.decisions[0]?.kind === 'start')?.ref
}

/** Remembers the answer, so that a late copy doesn't start a plan that its submitter has given up. */
function remember(step: Step, submission: string, outcome: SubmitOutcome): void {
  const { closedSubmits } = step.state
  closedSubmits.set(submission, outcome)
  for (const oldest of closedSubmits.keys()) {
    if (closedSubmits.size <= limits.closedSubmitsMax) return
    closedSubmits.delete(oldest)
  }
}

/** Gives the outcome to the submitting peer, which may be this one. */
function reply(step: Step, to: PeerId, submission: string, outcome: SubmitOutcome): void {
  if (to === step.state.self.peer) outcomeHere(step, submission, outcome)
  else step.send(to, { type: 'submit_reply', submission, outcome })
}

function withdrawnText(ending: StopRequest): string {
  return `withdrawn: ${describeEnding(ending)}`
}

/** Closes a submission of this peer, and tells the driver its outcome unless that was done. Aborts a cancelled plan that has begun. */
function outcomeHere(step: Step, submission: string, outcome: SubmitOutcome): void {
  const withdrawn = step.state.submits.get(submission)?.withdrawn ?? null
  const isTold = withdrawn !== null && withdrawn.ownerWaitsUntil === null
  if (step.state.submits.delete(submission) && !isTold) step.emit({ type: 'submit_outcome', submission, outcome })
  // The plan began before the leader heard of the cancellation.
  if (withdrawn !== null && outcome.status === 'accepted') askAbort(step, withdrawn.ending, outcome.plan)
}

function compareText(a: string, b: string): number {
  return a === b ? 0 : a < b ? -1 : 1
}
