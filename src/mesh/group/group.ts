/** One member of a group: turns calls into inputs of the barrier core, and its outputs into results. The core decides everything. */

import { barrierLimits, type Decision, describeEnding, type PlanRef, rosterOf } from '../../barrier/mod.ts'
import { endpointOf, withoutPeer } from '../discovery/addresses.ts'
import { createMesh } from '../mesh.ts'
import type { Mesh, MeshEvent } from '../types.ts'
import { meetingOf, payloadOf } from './data.ts'
import { GroupError } from './errors.ts'
import { check, type Settings, settingsOf } from './options.ts'
import type { Group, GroupOptions, Meeting } from './types.ts'

const WAITING_NOTICE_MS = 10_000
/** The longest time between the end of the membership and the error of a waiting `meet`. */
const REJECT_MS = 500
/** More would make a message unreadable. */
const FAILURES_MAX = 4

interface ClosedGroupOptions {
  readonly data: unknown
  readonly onWaiting: (why: string) => void
  readonly listenLater?: string | undefined
}

/**
 * Joins or founds the group of processes with this name, whose members wait for each other with `meet`. Resolves when `size` members are
 * there, or when a running group has let this one in. Throws a GroupError or a MeshError.
 */
export async function joinGroup(name: string, options: GroupOptions): Promise<Group> {
  return await enter(settingsOf(name, options, true), options.signal)
}

/**
 * Joins a group as `joinGroup` does, but one that takes no newcomers. Processes that come later wait until it has ended, and found the next
 * one. `data` is checked before anybody counts on this process. `onWaiting` is told once why joining takes long. `listenLater` is an
 * address whose port is in use: this process takes it when it is free.
 */
export async function joinClosedGroup(
  name: string,
  options: GroupOptions,
  { data, onWaiting, listenLater }: ClosedGroupOptions,
): Promise<Group> {
  const settings = settingsOf(name, options, false)
  payloadOf(data, undefined, settings.size)
  const mesh = listenLater === undefined ? settings.mesh : { ...settings.mesh, listenLater }
  return await enter({ ...settings, mesh }, options.signal, onWaiting)
}

async function enter(settings: Settings, signal?: AbortSignal, onWaiting?: (why: string) => void): Promise<Group> {
  signal?.throwIfAborted()
  const member = new Membership(await createMesh(settings.mesh), settings)
  const timer = setTimeout(() => onWaiting?.(member.whyWaiting(WAITING_NOTICE_MS)), WAITING_NOTICE_MS)
  await member.join(signal).finally(() => clearTimeout(timer))
  return member
}

class Membership implements Group {
  readonly name: string
  readonly #mesh: Mesh
  readonly #settings: Settings
  readonly #joined = Promise.withResolvers<void>()
  /** Aborted with the reason why this process is no longer in the group. */
  readonly #ended = new AbortController()
  #closed: Promise<void> | undefined
  /** Where the next meeting's data goes, and how many processes share the space in its decision. */
  #next: { readonly plan: PlanRef; readonly sequence: number } | undefined
  #count = 1
  #waiting: PromiseWithResolvers<Meeting<unknown>> | null = null
  /** Why peers were refused, by address or name. */
  readonly #failures = new Map<string, string>()
  /** The names of all processes that this one has been connected to while it waited. */
  readonly #arrived = new Set<string>()

  constructor(mesh: Mesh, settings: Settings) {
    this.#mesh = mesh
    this.#settings = settings
    this.name = mesh.name
  }

  async join(signal: AbortSignal | undefined): Promise<void> {
    const { joinTimeoutMs } = this.#settings
    const giveUp = (): void => this.#end(new GroupError('NOT_ENOUGH_MEMBERS', this.whyWaiting(joinTimeoutMs)))
    const timer = setTimeout(giveUp, joinTimeoutMs)
    signal?.addEventListener('abort', () => this.#end(signal.reason), { signal: this.#ended.signal })
    if (signal?.aborted === true) this.#end(signal.reason)
    for (const name of this.#connected()) this.#arrived.add(name)
    this.#mesh.onEvent((event) => this.#take(event))
    try {
      await this.#joined.promise
    } catch (error) {
      // The caller gets no group to leave, and may end the process next.
      await this.#closed
      throw error
    } finally {
      clearTimeout(timer)
    }
  }

  async meet<T>(data?: T, { label }: { readonly label?: string | undefined } = {}): Promise<Meeting<T>> {
    this.#ended.signal.throwIfAborted()
    check(this.#waiting === null, 'meet', 'a second call', 'called again only after the last call has ended')
    check(label === undefined || typeof label === 'string', 'label', label, 'a string')
    const payload = payloadOf(data, label, this.#count)
    const waiting = Promise.withResolvers<Meeting<unknown>>()
    this.#waiting = waiting
    // A member that is alone needs no network to meet. In a loop, it would never let the event loop see newcomers.
    if (this.#count === 1) setImmediate(() => this.#send(payload))
    else this.#send(payload)
    // JSON has carried the data of the other members, which run the same program.
    return (await waiting.promise) as Meeting<T>
  }

  async leave(): Promise<void> {
    this.#end(new GroupError('LEFT', 'This process has left the group'))
    await this.#closed
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave()
  }

  #send(payload: string): void {
    if (this.#next === undefined || this.#ended.signal.aborted) return
    this.#mesh.ready(this.#next.plan, this.#next.sequence, 'ok', payload)
  }

  /** The mesh stays open until the others have agreed that this process leaves, and have its last decision. */
  #end(reason: unknown): void {
    if (this.#ended.signal.aborted) return
    this.#ended.abort(reason)
    this.#closed = this.#mesh
      .leave(barrierLimits.departMs + barrierLimits.leaveWaitMs, { isPatient: true })
      .catch(() => undefined)
    this.#joined.reject(reason)
    const waiting = this.#waiting
    if (waiting === null) return
    this.#waiting = null
    // A program may exit as soon as `meet` throws. If the others haven't agreed by then, they count it as lost.
    const timer = setTimeout(() => waiting.reject(reason), REJECT_MS)
    void this.#closed.then(() => {
      clearTimeout(timer)
      waiting.reject(reason)
    })
  }

  #take(event: MeshEvent): void {
    switch (event.type) {
      case 'run_stage':
        this.#next = event
        return this.#joined.resolve()
      case 'decided':
        return this.#decided(event.decision)
      case 'plan_finished':
        return this.#end(this.#errorOf(event))
      case 'submit_outcome':
        return this.#end(new GroupError('NAME_TAKEN', `Another member is named "${this.name}". Choose another name`))
      case 'peer_joined':
        if (this.#next === undefined) this.#arrived.add(event.peer.name)
        return
      case 'refused':
        return this.#noteFailure(event)
      case 'fault':
        return this.#end(event.error)
    }
  }

  #decided(decision: Decision): void {
    this.#count = rosterOf(decision).length
    if (decision.kind !== 'release' || !decision.ready.includes(this.#mesh.peerId)) return
    const result = meetingOf(decision, this.name)
    if (result instanceof GroupError) this.#waiting?.reject(result)
    else this.#waiting?.resolve(result)
    this.#waiting = null
  }

  #errorOf({ status, ending }: Extract<MeshEvent, { type: 'plan_finished' }>): GroupError {
    const reason = describeEnding(ending)
    if (status === 'excluded') return new GroupError('EXCLUDED', `The others continued without this process: ${reason}`)
    const code = this.#settings.policy === 'majority' ? 'NO_MAJORITY' : 'MEMBER_LOST'
    return new GroupError(code, `The group can't continue: ${reason}`)
  }

  #noteFailure({ reason, from, expected, got }: Extract<MeshEvent, { type: 'refused' }>): void {
    if (this.#next !== undefined || this.#failures.size >= FAILURES_MAX) return
    if (reason === 'handshake') this.#failures.set(from, secretAdvice(from))
    else if (reason === 'hello') this.#failures.set(from, `A peer was refused: expected ${expected}, got ${got}`)
  }

  whyWaiting(waitedMs: number): string {
    const { size } = this.#settings
    const here = this.#connected()
    const gone = [...this.#arrived].filter((name) => !here.includes(name))
    const came = [...here, ...gone].sort().join(', ')
    const within = `within ${waitedMs / 1000} s`

    let what = `No group let this process in ${within}: a peer doesn't answer. Connected are ${here.join(', ')}`
    if (here.length + gone.length < size)
      what = `The group needs ${size} members, and ${within} there were only ${came}`
    else if (here.length < size)
      what = `The group needs ${size} members at the same time, and ${within} these came: ${came}`

    const left = gone.length === 0 ? [] : [`No longer connected: ${gone.sort().join(', ')}`]
    return [what, ...left, ...new Set(this.#failures.values()), ...this.#networkProblems()].join('. ')
  }

  #connected(): string[] {
    return this.#mesh.peers().flatMap(({ name, connected }) => (connected ? [name] : []))
  }

  #networkProblems(): string[] {
    const unreached = this.#mesh.unreached()
    const problems = unreached
      .slice(0, FAILURES_MAX)
      .map(({ address, reason, kind }) =>
        kind === 'handshake'
          ? secretAdvice(address)
          : `From ${this.name}, ${withoutPeer(address)} can't be reached: ${reason}`,
      )
    // If a handshake has begun, a process listens there, and its port is open.
    if (unreached.some(({ kind }) => kind !== 'no_handshake' && kind !== 'handshake')) {
      problems.push('Start the process there, or set the port that it listens on to one that the firewall admits')
    }
    const { listenLater } = this.#settings.mesh
    const port = listenLater === undefined ? undefined : endpointOf(listenLater)?.port
    if (port !== undefined && !this.#mesh.addrs().some((address) => endpointOf(address)?.port === port)) {
      problems.push(
        `Another process has port ${port} on the host of ${this.name}. Unless it is a member, end it or use another port`,
      )
    }
    return problems
  }
}

function secretAdvice(other: string): string {
  return `The handshake with ${other} failed: check that all members have the same secret`
}
