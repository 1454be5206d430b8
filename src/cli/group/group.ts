/**
 * One member of a group. A group is a series of plans of the barrier core: each stage lasts from one meeting to the next, and
 * the data that members bring are its results. Members of a plan can't be added, so the leader ends it to let others in, and a new
 * one continues with the next meeting. The plan carries the roster of the last meeting, so a member that missed one, or a part
 * without a majority, never continues.
 */

import { barrierLimits, type PlanRef, type PlanSpec, type StartDecision } from '../../barrier/mod.ts'
import { createMesh, type Mesh, type MeshEvent } from '../../mesh/mod.ts'
import { atMost } from '../shared/at-most.ts'
import { GroupError, type GroupErrorCode } from './errors.ts'
import { check, type Settings, settingsOf } from './options.ts'
import {
  emptyRoster,
  type Held,
  hold,
  isIn,
  isLeavingReport,
  LEAVING,
  leaversOf,
  mayContinue,
  type Note,
  type Roster,
  readRoster,
  without,
} from './roster.ts'
import type { Group, GroupOptions, Meeting } from './types.ts'

/** Between two attempts to get into a plan. */
const LOOK_MS = 500
/** How long members that found no majority keep looking for the others. */
const SCATTERED_MS = 30_000
/** How long a member that leaves lets the others finish what they do, and then waits until they know. */
const LINGER_MS = 100
const LEAVE_MS = 2000
/** A member that was heard more recently may only be cut off, so nobody is let in without it. */
const CUT_OFF_MS = 5000
/** Members keep the data of a plan until it ends, so the leader ends it after this many characters. */
const PLAN_CHARS_MAX = 8 * 1024 * 1024

type Event<T extends MeshEvent['type']> = Extract<MeshEvent, { type: T }>

/** Resolves when `size` members are there, or when a running group has let this one in. Throws a GroupError or a MeshError. */
export async function joinGroup(name: string, options: GroupOptions): Promise<Group> {
  const settings = settingsOf(name, options)
  const { signal } = options
  signal?.throwIfAborted()
  const member = new Membership(await createMesh(settings.mesh), settings)
  const stop = () => void member.quit(signal?.reason)
  signal?.addEventListener('abort', stop, { once: true })
  if (signal?.aborted === true) stop()
  void member.closed.then(() => signal?.removeEventListener('abort', stop))
  await member.joined()
  return member
}

interface Waiting {
  readonly payload: string
  readonly resolve: (meeting: Meeting<unknown>) => void
  readonly reject: (error: unknown) => void
}

class Membership implements Group {
  readonly name: string
  readonly closed: Promise<void>
  readonly #close: () => void
  readonly #mesh: Mesh
  readonly #settings: Settings
  readonly #joined = Promise.withResolvers<void>()
  readonly #timer: NodeJS.Timeout
  #roster: Roster = emptyRoster
  #plan: { readonly start: StartDecision; chars: number } | null = null
  /** The stage that ends with the next meeting, until this member is ready for it. */
  #open: { readonly plan: PlanRef; readonly sequence: number } | null = null
  /** Since when this member has been in plans without a majority of the group; null: it isn't. */
  #scatteredAt: number | null = null
  #submissions = 0
  /** The plan that this member has asked for, until there is an answer. */
  #submission: string | null = null
  #waiting: Waiting | null = null
  /** Why this member wants to leave. */
  #leaving: { readonly reason: unknown } | null = null
  /** A decision has told the others that this member leaves. */
  #othersKnow = false
  /** Peers that have said that they leave. The next plan must not name them. */
  readonly #leavers = new Set<string>()
  /** Why this member is no longer in the group. */
  #ended: { readonly reason: unknown } | null = null

  constructor(mesh: Mesh, settings: Settings) {
    const closed = Promise.withResolvers<void>()
    this.closed = closed.promise
    this.#close = closed.resolve
    this.#mesh = mesh
    this.#settings = settings
    this.name = mesh.name
    this.#timer = setInterval(() => this.#look(), LOOK_MS)
    mesh.onEvent((event) => this.#take(event))
    this.#seek()
  }

  async joined(): Promise<void> {
    const result = await atMost(this.#settings.joinTimeoutMs, this.#joined.promise)
    if (result === 'late') this.#missOthers()
    await this.#joined.promise
  }

  async meet<T>(data?: T, { label }: { readonly label?: string | undefined } = {}): Promise<Meeting<T>> {
    if (this.#ended !== null) throw this.#ended.reason
    if (this.#leaving !== null) throw this.#leaving.reason
    check(this.#waiting === null, 'meet', 'a second call', 'called again only after the last call has ended')
    check(label === undefined || typeof label === 'string', 'label', label, 'a string')
    const payload = payloadOf({ name: this.name, label, data })
    const meeting = await new Promise<Meeting<unknown>>((resolve, reject) => {
      this.#waiting = { payload, resolve, reject }
      this.#send()
    })
    // JSON has carried the data of the other members, which run the same program.
    return meeting as Meeting<T>
  }

  async leave(): Promise<void> {
    await this.quit(new GroupError('LEFT', 'This process has left the group'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave()
  }

  /** Leaves after telling the others, so that they don't miss this member. What waits rejects with the reason at once. */
  async quit(reason: unknown): Promise<void> {
    const isFirst = this.#leaving === null && this.#ended === null
    this.#leaving ??= { reason }
    this.#rejectAll(reason)
    const members = this.#plan?.start.members ?? this.#roster.members
    if (isFirst && members.some(({ peer }) => peer !== this.#mesh.peerId)) {
      this.#send()
      // Often all leave together. If not, the others needn't meet first.
      const result = await atMost(LINGER_MS, this.closed)
      if (result === 'late') this.#mesh.abort(`${this.name} leaves`)
      await atMost(LEAVE_MS, this.closed)
    }
    if (isFirst) this.#end(reason)
    await this.closed
  }

  #end(reason: unknown): void {
    if (this.#ended !== null) return
    this.#ended = this.#leaving ?? { reason }
    clearInterval(this.#timer)
    this.#rejectAll(reason)
    void this.#mesh.leave().finally(this.#close)
  }

  #rejectAll(reason: unknown): void {
    this.#joined.promise.catch(() => {})
    this.#joined.reject(reason)
    this.#reject(reason)
  }

  #fail(code: GroupErrorCode, message: string): void {
    this.#end(new GroupError(code, message))
  }

  #missOthers(): void {
    const { size, joinTimeoutMs } = this.#settings
    const here = this.#mesh.peers().flatMap(({ name, connected }) => (connected ? [name] : []))
    const message = `The group needs ${size} members, and within ${joinTimeoutMs / 1000} s there were only ${here.join(', ')}`
    this.#fail('NOT_ENOUGH_MEMBERS', message)
  }

  #take(event: MeshEvent): void {
    if (this.#ended !== null) return
    switch (event.type) {
      case 'submit_outcome':
        if (event.submission !== this.#submission) return
        this.#submission = null
        if (event.outcome.status === 'refused' && this.#roster.seated.length === 0) this.#missOthers()
        return
      case 'plan_started':
        this.#begin(event.decision)
        return
      case 'run_stage':
        this.#open = event
        if (this.#scatteredAt === null) this.#joined.resolve()
        this.#send()
        return
      case 'decided':
        this.#decided(event)
        return
      case 'plan_finished':
        this.#finished(event)
        return
      case 'agent_progress':
        this.#letIn(event.from)
        return
      case 'peer_left':
        this.#seek()
        return
      case 'fault':
        this.#end(event.error)
        return
    }
  }

  /** Checks that the plan continues from the last meeting of this member, and with enough of its members. */
  #begin(start: StartDecision): void {
    this.#plan = { start, chars: 0 }
    // Otherwise it would start after this one, and without its meetings.
    const asked = this.#submission
    this.#submission = null
    if (asked !== null && asked !== start.spec.submission) this.#mesh.withdraw(asked, 'another plan has started')
    const { peerId } = this.#mesh
    const base = readRoster(start.spec.yaml) ?? emptyRoster
    const isMember = isIn(this.#roster, peerId)
    if (isMember && base.number > this.#roster.number) {
      const message = `The group met ${base.number - this.#roster.number} times without this process`
      void this.quit(new GroupError('EXCLUDED', message))
      return
    }
    const twins = this.#mesh.peers().filter((peer) => peer.name === this.name && isNamed(start, peer.peerId))
    const [first] = twins.map((twin) => twin.peerId).sort()
    const holder = twins.find((twin) => base.seated.includes(twin.peerId))?.peerId ?? first
    if (!isMember && holder !== peerId) {
      void this.quit(new GroupError('NAME_TAKEN', `Another member is named "${this.name}"`))
      return
    }
    // A newcomer that didn't know of the group may have started this plan.
    const isOutdated = isMember && base.number < this.#roster.number
    const here = new Set(start.members.map(({ peer }) => peer))
    if (!isOutdated) this.#roster = { ...base, seated: [...here] }
    if (!isOutdated && mayContinue(base.members, here, this.#policy)) this.#scatteredAt = null
    else this.#scatteredAt ??= performance.now()
    if (isOutdated) this.#mesh.abort('the group has met since')
  }

  get #policy(): 'majority' | 'all_or_nothing' {
    return this.#settings.policy
  }

  /** Tells the others that this member is ready to meet or to leave, once there is a plan for that. */
  #send(): void {
    if (this.#open === null || this.#scatteredAt !== null) return
    const { plan, sequence } = this.#open
    const payload = this.#waiting?.payload ?? ''
    const max = this.#charsMax()
    if (payload.length > max) {
      this.#reject(new GroupError('TOO_LARGE', `data has ${payload.length} characters as JSON, and may have ${max}`))
      return
    }
    if (this.#leaving !== null) this.#mesh.ready(plan, sequence, 'ok', LEAVING)
    else if (this.#waiting !== null) this.#mesh.ready(plan, sequence, 'ok', payload)
    else return
    this.#open = null
  }

  /** The data of all members must fit into one decision. */
  #charsMax(): number {
    const members = this.#plan?.start.members.length ?? 1
    return Math.min(barrierLimits.payloadCharsMax, Math.floor(barrierLimits.reportsCharsMax / members))
  }

  #reject(reason: unknown): void {
    this.#waiting?.reject(reason)
    this.#waiting = null
  }

  #decided({ decision }: Event<'decided'>): void {
    const { peerId } = this.#mesh
    if (decision.kind === 'start' || this.#plan === null) return
    const leavers = decision.reports.filter(isLeavingReport)
    for (const { peer } of leavers) this.#leavers.add(peer)
    this.#othersKnow ||= leavers.some(({ peer }) => peer === peerId)
    if (decision.kind === 'abort') {
      const gone = leaversOf(decision)
      this.#roster = without(gone, this.#roster)
      const members = decision.members.filter(({ peer }) => !gone.has(peer))
      const here = new Set(members.map(({ peer }) => peer))
      for (const { peer } of decision.excluded) here.delete(peer)
      if (!mayContinue(members, here, this.#policy)) this.#loseOthers(decision.reason)
      return
    }
    const held = hold(this.#roster, decision)
    this.#roster = held.roster
    this.#plan.chars += decision.reports.reduce((sum, { payload }) => sum + payload.length, 0)
    if (this.#plan.chars > PLAN_CHARS_MAX && this.#isLeader()) this.#mesh.abort('its data take much memory')
    if (this.#othersKnow && leavers.length === decision.members.length) this.#end(null)
    else if (leavers.length > 0) this.#mesh.abort('members leave')
    if (!decision.ready.includes(peerId)) return
    const waiting = this.#waiting
    this.#waiting = null
    if (held.inStep.has(peerId)) waiting?.resolve(held.meeting)
    else waiting?.reject(outOfStep(held.label))
  }

  #finished({ status, reason }: Event<'plan_finished'>): void {
    this.#plan = null
    this.#open = null
    if (this.#othersKnow) this.#end(null)
    else if (status === 'excluded') this.#fail('EXCLUDED', `The others continued without this process: ${reason}`)
    else if (status === 'quorum_lost') this.#loseOthers(reason)
    else this.#seek()
  }

  #loseOthers(reason: string): void {
    this.#fail(this.#policy === 'majority' ? 'NO_MAJORITY' : 'MEMBER_LOST', `The group can't continue: ${reason}`)
  }

  /** Asks for a plan: the first one needs `size` members, later ones take everybody who is there. */
  #seek(): void {
    if (this.#plan !== null || this.#submission !== null || this.#ended !== null) return
    if (this.#mesh.peers().some(({ peerId, connected }) => connected && this.#leavers.has(peerId))) return
    const { size, stages, joinTimeoutMs } = this.#settings
    const isNew = this.#roster.seated.length === 0
    this.#submissions += 1
    this.#submission = `${this.#mesh.incarnation}-${this.#submissions}`
    const spec: PlanSpec = {
      submission: this.#submission,
      hash: 'meetings',
      yaml: JSON.stringify(this.#roster),
      stages,
      wanted: isNew ? { kind: 'count', count: size } : { kind: 'all' },
      agentReadyTimeoutMs: isNew ? joinTimeoutMs : CUT_OFF_MS,
    }
    this.#mesh.submit(spec)
  }

  #look(): void {
    if (this.#plan === null) {
      this.#mesh.publishProgress('waits for a plan')
      this.#seek()
      return
    }
    if (this.#scatteredAt !== null) {
      if (performance.now() - this.#scatteredAt < SCATTERED_MS) this.#mesh.abort('most members are missing')
      else this.#loseOthers('most members are missing')
      return
    }
    const { leaderless, members } = this.#mesh.status()
    const gone = leaderless?.missing.filter(({ reason }) => !['not connected', 'not answering'].includes(reason)) ?? []
    if (2 * gone.length >= members.length) this.#loseOthers(`${gone.map(({ name }) => name).join(', ')} ended`)
  }

  /** Ends the plan if a peer waits for the next one, and no member is cut off just now. */
  #letIn(newcomer: string): void {
    if (this.#plan === null || !this.#isLeader() || isNamed(this.#plan.start, newcomer)) return
    const { members, peers } = this.#mesh.status()
    const isCutOff = members.some(({ peer }) =>
      peers.some((one) => one.member.peer === peer && !one.connected && one.lastHeardMs < CUT_OFF_MS),
    )
    if (!isCutOff) this.#mesh.abort('others join')
  }

  #isLeader(): boolean {
    return this.#mesh.status().role === 'leader'
  }
}

function isNamed({ members }: StartDecision, peer: string): boolean {
  return members.some((member) => member.peer === peer)
}

function payloadOf(note: Note): string {
  try {
    return JSON.stringify(note)
  } catch (error) {
    throw new GroupError('BAD_OPTION', `data can't be written as JSON: ${String(error)}`, error)
  }
}

function outOfStep(label: Held['label']): GroupError {
  const others = label?.text === undefined ? 'without a label' : `with label "${label.text}"`
  const where = label === null ? 'The members met with different labels' : `The others met ${others}`
  return new GroupError('OUT_OF_STEP', where)
}
