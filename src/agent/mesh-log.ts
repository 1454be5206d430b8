/** Logs the events of the mesh. The agent itself logs stages and the end of a plan. */

import {
  type Decision,
  describeEnding,
  type PeerId,
  policyOf,
  type ReadinessDigest,
  releaseOf,
  type StageSpec,
} from '../barrier/mod.ts'
import type { Mesh, MeshEvent, PeerInfo } from '../mesh/mod.ts'
import { describeFailure } from '../shared/system/failure.ts'
import { describeLeaderless, LEADERLESS_AFTER_MS } from './control/leaderless.ts'
import type { LogEvent } from './events.ts'
import type { Log } from './log.ts'
import type { Observer } from './observer.ts'

/** Rejected messages logged per second; the rest are only counted. */
const REJECTED_PER_SECOND_MAX = 20

/** After a restart, the previous process may still look connected for this long: a dial to its address may take 5 s. */
const NAMESAKE_GRACE_MS = 6000

type LoggedMesh = Pick<Mesh, 'peerId' | 'name' | 'peers'> & {
  status(): Pick<ReturnType<Mesh['status']>, 'leaderless' | 'stage'>
}

/** Returns an observer that logs peers, leaders, barriers and rejected messages. `http`: address of the live view, if there is one. */
export function meshLog(mesh: LoggedMesh, log: Log, http: string | null): Observer {
  const logger = new MeshLogger(mesh, log, http)
  return { meshEvent: (event) => logger.take(event) }
}

class MeshLogger {
  readonly #mesh: LoggedMesh
  readonly #log: Log
  readonly #http: string | null
  readonly #names = new Map<PeerId, string>()
  /** The names of all agents that have joined. Reading the list of peers takes time, so only a repeated name is looked up there. */
  readonly #seenNames = new Set<string>()
  #stages: readonly StageSpec[] = []
  /** The last `barrier.progress` that was logged, as JSON. */
  #lastProgress = ''
  #leaderlessTimer: NodeJS.Timeout | undefined
  /** The second in which the last message was rejected, and how many were rejected in it. */
  #rejectedSecond = 0
  #rejectedCount = 0

  constructor(mesh: LoggedMesh, log: Log, http: string | null) {
    this.#mesh = mesh
    this.#log = log
    this.#http = http
    this.#names.set(mesh.peerId, mesh.name)
  }

  take(event: MeshEvent): void {
    switch (event.type) {
      case 'listening':
        return this.#log({
          event: 'node.listening',
          addrs: event.addrs,
          ...(this.#http !== null && { http: this.#http }),
        })
      case 'peer_joined':
        if (event.peer.role === 'client') return
        return this.#joined(event.peer)
      case 'peer_left':
        if (event.peer.role === 'client') return
        return this.#log({ event: 'peer.left', name: event.peer.name, peerId: event.peer.peerId })
      case 'leader_elected':
        return this.#log({ event: 'leader.elected', term: event.ballot.term, leader: event.name })
      case 'leader_lost':
        this.#watchLeaderless()
        return this.#log({ event: 'leader.lost', term: event.ballot.term, leader: event.name, reason: event.reason })
      case 'plan_elsewhere': {
        const { plan, isReturning: returning } = event
        const next = returning ? `asks to come back as ${this.#mesh.name}` : 'waits for the next plan'
        const message = `plan ${plan.number} is running without this node, which ${next}`
        return this.#log({ event: 'plan.running', plan: plan.number, returning, message })
      }
      case 'waiting': {
        this.#watchLeaderless()
        const { sequence, plan } = event
        return this.#log({ event: 'barrier.waiting', plan: plan.number, sequence, stage: this.#stageName(sequence) })
      }
      case 'progress':
        return this.#progressed(event.digest)
      case 'decided':
        return this.#decided(event.decision, event.unilateral, event.waitedMs)
      case 'members_changed': {
        const { plan, sequence, returned = [], excluded, makeUp } = event.change
        if (makeUp !== undefined) {
          const names = { excluded: excluded.map(({ name }) => name), helpers: makeUp.helpers.map(({ name }) => name) }
          this.#log({ event: 'share.taken', plan: plan.number, sequence, stage: this.#stageName(sequence), ...names })
        }
        for (const { peer, name } of returned) {
          this.#names.set(peer, name)
          this.#log({ event: 'agent.returned', plan: plan.number, sequence, name, peerId: peer })
        }
        return
      }
      case 'rejected':
      case 'refused':
        return this.#rejected(event)
      case 'trouble':
      case 'fault': {
        const { code, message } = describeFailure(event.error)
        return this.#log({ event: 'node.warning', code, message })
      }
    }
  }

  /** Logs the leader's summary of the open barrier, if it has changed. */
  #progressed({ plan, sequence, ready, waiting, failed, dead, awaited = [], silent = [] }: ReadinessDigest): void {
    const policy = this.#stages[sequence - 1]?.barrier.policy
    if (policy === undefined) return

    const silentButAlive = silent.flatMap(({ peer }) => (dead.includes(peer) ? [] : peer))
    const progress = {
      event: 'barrier.progress',
      plan: plan.number,
      sequence,
      stage: this.#stageName(sequence),
      policy,
      ready: this.#namesOf(ready),
      waiting: this.#namesOf(waiting),
      failed: this.#namesOf(failed),
      ...(dead.length > 0 && { lost: this.#namesOf(dead) }),
      ...(awaited.length > 0 && { awaited: awaited.map(({ name }) => name) }),
      ...(silentButAlive.length > 0 && { silent: this.#namesOf(silentButAlive) }),
    } as const

    // Leaders repeat it every second, for hours in a long stage.
    const text = JSON.stringify(progress)
    if (text !== this.#lastProgress) this.#log(progress)
    this.#lastProgress = text
  }

  /** Warns if a plan is still without a leader when an election should be over. */
  #watchLeaderless(): void {
    clearTimeout(this.#leaderlessTimer)
    this.#leaderlessTimer = setTimeout(() => {
      const { leaderless } = this.#mesh.status()
      if (leaderless === null || leaderless.sinceMs < LEADERLESS_AFTER_MS) return
      this.#log({ event: 'node.warning', code: 'NO_LEADER', message: describeLeaderless(leaderless) })
    }, LEADERLESS_AFTER_MS + 100)
    this.#leaderlessTimer.unref()
  }

  /** Logs a new agent. If a connected agent has the same name, it checks later whether both are still there. */
  #joined({ peerId, name }: PeerInfo): void {
    const isTaken = this.#seenNames.has(name) || name === this.#mesh.name
    this.#seenNames.add(name)
    this.#names.set(peerId, name)
    this.#log({ event: 'peer.joined', name, peerId })
    if (isTaken && this.#connectedNamed(name).length > 1)
      setTimeout(() => this.#warnOfNamesakes(name), NAMESAKE_GRACE_MS).unref()
  }

  #connectedNamed(name: string): PeerInfo[] {
    return this.#mesh.peers().filter((peer) => peer.name === name && peer.connected && peer.role === 'agent')
  }

  #warnOfNamesakes(name: string): void {
    const same = this.#connectedNamed(name)
    if (same.length < 2) return
    const ids = same.map((peer) => peer.peerId).join(' and ')
    const message = `${ids} have the same name, ${name}: plans that name their agents will be refused. Give each peer its own --name`
    this.#log({ event: 'node.warning', code: 'NAME_TAKEN', message })
  }

  #decided(decision: Decision, unilateral: boolean, waitedMs: number): void {
    const { sequence, leader } = decision
    const common = { plan: decision.plan.number, sequence, term: decision.ballot.term, leader }
    if (decision.kind === 'abort') {
      this.#log({ event: 'barrier.aborted', ...common, reason: describeEnding(decision.ending) })
      return
    }
    const members = decision.members.map((member) => member.name)
    if (decision.kind === 'start') {
      for (const member of decision.members) this.#names.set(member.peer, member.name)
      this.#stages = decision.spec.stages
      const stages = this.#stages.map(({ name }) => name)
      const { hash } = decision.spec
      const { uid } = decision.plan
      this.#log({ event: 'plan.accepted', plan: common.plan, hash, agents: members, stages, uid })
    }
    this.#log({
      event: 'barrier.released',
      ...common,
      ...(decision.kind === 'start'
        ? { stage: '', policy: policyOf(decision), members, excluded: [] }
        : releaseOf(decision, this.#stageName(sequence), unilateral)),
      startAt: decision.startAt,
      waitedMs,
      unilateral,
    })
  }

  /** Logs a rejected message, up to a limit for each second. */
  #rejected(event: Omit<Extract<LogEvent, { event: 'message.rejected' }>, 'event'>): void {
    const { reason, from, expected, got, problem } = event
    const second = Math.floor(performance.now() / 1000)
    if (second !== this.#rejectedSecond) {
      const hidden = this.#rejectedCount - REJECTED_PER_SECOND_MAX
      this.#rejectedSecond = second
      this.#rejectedCount = 0
      if (hidden > 0) {
        const message = `${hidden} more rejected messages were not logged`
        this.#log({ event: 'node.warning', code: 'REJECTED_FLOOD', message })
      }
    }
    this.#rejectedCount += 1
    if (this.#rejectedCount > REJECTED_PER_SECOND_MAX) return
    const sender = this.#names.get(from) ?? from
    this.#log({ event: 'message.rejected', reason, from: sender, expected, got, ...(problem && { problem }) })
  }

  #stageName(sequence: number): string {
    return this.#stages[sequence - 1]?.name ?? this.#mesh.status().stage ?? ''
  }

  #namesOf(peers: readonly PeerId[]): string[] {
    return peers.map((peer) => this.#names.get(peer) ?? peer)
  }
}
