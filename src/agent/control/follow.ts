/**
 * The client's side: submits a plan, or joins a running one, and follows it to its end. If the peer that it follows dies or
 * stops answering, it continues with another one from the last decision it knows. What a peer decided alone, without a
 * quorum, counts only as long as no other peer knows more: then that peer is followed instead, from the last common decision.
 */

import { addAbortListener } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { firstOf, type Member, majorityOf, type StopRequest, type SubmitOutcome } from '../../barrier/mod.ts'
import type { ClientChannel, Mesh, PeerInfo } from '../../mesh/mod.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { Scope } from '../../shared/system/scope.ts'
import type { CommandNews } from '../../work/timed-command.ts'
import { agentsOf } from './ask-peers.ts'
import { Backlog, withSilenceLimit } from './backlog.ts'
import { type ClientRequest, type NodeDocument, SILENCE_MAX_MS } from './client-protocol.ts'
import { FollowedPeers } from './followed-peers.ts'
import { hasStoppedAlone, isDecided } from './plan-ends.ts'
import { AgentStopper, stopPatienceMs } from './stop-agents.ts'

export interface FollowOptions {
  readonly mesh: Pick<Mesh, 'peerId' | 'peers' | 'onEvent' | 'openClient' | 'crowdedMs'>
  readonly plan: FollowedPlan
  /** Gets what is learned about each peer, for a caller that asks afterwards. */
  readonly peers?: FollowedPeers
  /** How long to look for agents that are out of reach once the plan was accepted, ms: as long as it can run. Default: a minute. */
  readonly patienceMs?: number
  /** While this is true, no silence ends the wait, even if all agents seem to have ended: the caller knows better. */
  readonly mustWait?: (isAccepted: boolean) => boolean
  /** Whether to return as soon as the plan is accepted. */
  readonly detach: boolean
  /** Gets each decision once, in order, and other documents as they arrive. Must not throw. */
  readonly onDocument: (document: NodeDocument, from: PeerInfo) => void
  /** Called when the decisions after `sequence` must be discarded, because one peer made them alone. Those of the group follow. */
  readonly onOverruled: (sequence: number) => void
  /** Gets the names of peers that are connected and may know the plan, but haven't answered for a while. */
  readonly onSilent: (names: readonly string[]) => void
  /**
   * Gets the name of a peer that still runs the plan with the group, after another one has completed it alone. The client waits for that
   * peer.
   */
  readonly onWaiting: (name: string) => void
  /** Aborts the plan, for the signal's reason, which is a `StopRequest`. */
  readonly abortPlan: AbortSignal
  /** News of the submitter's commands, for the followed peer. Returns a function that ends the subscription. */
  readonly watchCommands?: (tell: (news: CommandNews) => void) => () => void
  /** True once nobody waits for the end, so that no search for peers keeps the process alive. */
  readonly isUnwanted?: () => boolean
}

export interface FollowedPlan {
  readonly yaml: string
  readonly note?: string
  /** The number of agents to use in place of the plan's own; null to keep that. */
  readonly agents: number | null
  readonly submission: string
  /** True if the plan was submitted earlier, and is only followed. */
  readonly isAccepted?: boolean
}

export type FollowEnd =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'rejected'; readonly outcome: Exclude<SubmitOutcome, { status: 'accepted' }> }
  | { readonly kind: 'error'; readonly code: string; readonly message: string; readonly exit: number }
  | Finished
  /** No peer is left that knows of the plan; `silent`: names of those that may, and can't be reached. */
  | { readonly kind: 'lost'; readonly silent: readonly string[] }

type Finished = { readonly kind: 'finished' } & Pick<
  Extract<NodeDocument, { type: 'finished' }>,
  'status' | 'ending' | 'unilateral'
>
/** The peer continued without a quorum; the others may know more. */
type Alone = { readonly kind: 'alone' }

/** A peer that continued alone, and the last common decision, from which the others continue. */
interface Only {
  readonly peer: string
  readonly agreed: { readonly after: number; readonly members: readonly Member[] }
}

/** How long to wait for a peer after losing all of them. */
const LOST_AFTER_MS = 10_000
/** How long connected peers may be silent: they may be overloaded, or stopped for good. */
const SILENT_MAX_MS = 60_000
/** By then other peers have been asked as well. Also the longest wait for a single answer. */
const TELL_SILENCE_AFTER_MS = 8000
/** Pause before a peer that couldn't be reached is tried again. */
const RETRY_AFTER_MS = 500
/** Time for connected peers to answer before one that continued alone is followed. */
const ALONE_AFTER_MS = 2000
const OPEN_TIMEOUT_MS = 3000
/** If an abort isn't decided after this time, all agents are told. */
const TELL_ALL_AFTER_MS = 500

/**
 * Submits a plan, or joins one that runs, passes its documents to `onDocument`, and returns how it ended. If the followed peer dies or
 * stops answering, it continues with another one. With `detach`, it returns once the plan is accepted.
 */
export async function followPlan(options: FollowOptions): Promise<FollowEnd> {
  return await new PlanFollower(options).run()
}

/** One peer's answer to the request. It is read at once, because the peer may end before the answer is needed. */
interface Source {
  readonly peer: PeerInfo
  readonly backlog: Backlog
  close(): void
}

class PlanFollower {
  readonly #options: FollowOptions
  /** Last sequence whose decision is known. */
  #after = -1
  /** Members after that decision. */
  #members: readonly Member[] = []
  /** The end of the plan for peers that were cut off, or have stopped alone. Others may have continued. */
  #quorumLost: Finished | null = null
  #stages = Number.POSITIVE_INFINITY
  /** The end that follows from the last decision, in case the peers exit before they report it. */
  #decidedEnd: Finished | null = null
  #accepted = false
  readonly #peers: FollowedPeers
  /** When a peer last reported about the plan, and when a peer that may know it was last connected. */
  #heardAt = performance.now()
  #reachedAt = performance.now()
  #isSilenceTold = false
  /** The first member that continued alone, in case no other peer knows more. */
  #kept: { readonly source: Source; readonly since: number } | null = null
  /** The member that continued alone, while it is followed. The decisions of other peers don't fit its own. */
  #only: Only | null = null
  /** A peer that knows more than that member; follow it next. */
  #overruling: Source | null = null

  constructor(options: FollowOptions) {
    this.#options = options
    this.#peers = options.peers ?? new FollowedPeers()
    this.#accepted = options.plan.isAccepted ?? false
  }

  async run(): Promise<FollowEnd> {
    const { abortPlan } = this.#options
    using over = new Scope()
    const onAbort = (): void => {
      sleep(TELL_ALL_AFTER_MS + this.#crowdedMs(), undefined, { signal: over.signal }).then(
        () => this.#tellAll(over.signal),
        () => {},
      )
    }
    abortPlan.addEventListener('abort', onAbort, { signal: over.signal })

    try {
      return await this.#run()
    } finally {
      this.#kept?.source.close()
    }
  }

  async #run(): Promise<FollowEnd> {
    while (this.#options.isUnwanted?.() !== true && this.#mayHearMore()) {
      if (this.#isStoppedEverywhere()) break
      const overruling = this.#overruling
      this.#overruling = null
      const peer = overruling === null ? this.#pickPeer() : null
      const source = overruling ?? (peer === null ? this.#takeKept() : await this.#open(peer))
      const asked = source?.peer ?? peer
      if (asked === null) {
        // Peers that failed a moment ago may come back. But if the quorum was lost and all others were asked, nothing more
        // will come.
        if (this.#quorumLost !== null && this.#candidates().length === 0) return this.#lostFor(this.#quorumLost)
        await nextArrival(this.#options.mesh, RETRY_AFTER_MS)
        continue
      }
      const known = this.#peers.of(asked.peerId)
      known.hasEnd = false
      if (source === null) known.seemsCutOff = true
      const end = source === null ? null : await this.#listenUnlessOverruled(source)
      if (end === null && this.#decidedEnd !== null) return this.#decidedEnd
      if (end === null) known.retryAt = performance.now() + RETRY_AFTER_MS
      // An excluded peer doesn't know how the plan ended for the others.
      else if (end.kind === 'alone' || (end.kind === 'finished' && end.status === 'excluded')) known.isDone = true
      else if (end.kind === 'finished' && (end.status === 'quorum_lost' || hasStoppedAlone(end))) {
        // A majority may still decide, or go on without this peer.
        known.isDone = true
        this.#quorumLost = end
      } else return end
    }
    return this.#quorumLost === null ? { kind: 'lost', silent: this.#silent() } : this.#lostFor(this.#quorumLost)
  }

  /** Sends the abort to every agent that may be alive, and records their answers. */
  async #tellAll(over: AbortSignal): Promise<void> {
    const { mesh, plan, abortPlan } = this.#options
    const request = { type: 'abort', ending: abortPlan.reason as StopRequest, submission: plan.submission } as const
    const stopper = new AgentStopper(mesh, over)

    const tell = async (peer: PeerInfo): Promise<void> => {
      const onDocument = (document: NodeDocument): void => {
        if (document.type === 'editions') this.#passOn(document, peer)
      }
      const mayAnswer = (): boolean =>
        this.#peers.mayStillWork(peer.name) && this.#mayBeAlive().some(({ peerId }) => peerId === peer.peerId)
      const answer = await stopper.ask(peer, { request, patienceMs: this.#stopPatienceMs(), mayAnswer, onDocument })
      if (answer === null) this.#peers.of(peer.peerId).hasMissedAbort = true
      if (answer?.type === 'no_plan') this.#peers.of(peer.peerId).isStranger = true
      if (answer?.type === 'finished' && isDecided(answer)) this.#peers.of(peer.peerId).hasEnd = true
      if (answer?.type !== 'finished' || !hasStoppedAlone(answer)) return

      // Its process may end before it is asked again.
      this.#peers.of(peer.peerId).isDone = true
      this.#quorumLost = { kind: 'finished', status: answer.status, ending: answer.ending, unilateral: true }
      this.#passOn(answer, peer)
    }
    await Promise.all(this.#mayBeAlive().map(tell))
  }

  /** Tells whether all reachable agents have stopped without a decision. */
  #isStoppedEverywhere(): boolean {
    if (this.#quorumLost === null || !hasStoppedAlone(this.#quorumLost)) return false
    return this.#candidates().every(
      ({ peerId }) => this.#peers.of(peerId).hasMissedAbort || this.#peers.of(peerId).isStranger,
    )
  }

  #mayBeAlive(): PeerInfo[] {
    return agentsOf(this.#options.mesh).filter(({ connected, isSought }) => connected || isSought)
  }

  /** Whether a peer may still answer. Reports connected but silent peers once. */
  #mayHearMore(): boolean {
    const now = performance.now()
    const silentMs = now - this.#heardAt
    const isEndless = this.#quorumLost === null && this.#options.mustWait?.(this.#accepted) === true
    const silent = isEndless && this.#members.length > 0 ? this.#members.map(({ name }) => name) : this.#silent()
    // After a lost quorum there already is an end to report: don't wait as long.
    if (silent.length > 0 && this.#quorumLost === null) this.#reachedAt = now
    if (silentMs < TELL_SILENCE_AFTER_MS) this.#isSilenceTold = false
    else if (silent.length > 0 && !this.#isSilenceTold) {
      this.#isSilenceTold = true
      this.#options.onSilent(this.#triedAmong(silent))
    }
    if (isEndless) return true
    // Several silent agents may still decide an abort. A single one only gets the time that the user was told.
    const isLastWord = this.#options.abortPlan.aborted && this.#members.length === 1
    const usualMs = isLastWord ? this.#stopPatienceMs() : SILENT_MAX_MS
    const patienceMs = this.#accepted ? (this.#options.patienceMs ?? usualMs) : SILENT_MAX_MS
    // The agents that didn't answer the one that has stopped alone may only be starved, and still decide with the work of all.
    const mayDecide = this.#quorumLost !== null && hasStoppedAlone(this.#quorumLost)
    const lostAfterMs = mayDecide ? this.#stopPatienceMs() : LOST_AFTER_MS
    return silentMs < patienceMs && now - Math.max(this.#heardAt, this.#reachedAt) < lostAfterMs
  }

  #stopPatienceMs(): number {
    return stopPatienceMs(this.#members.length, this.#crowdedMs())
  }

  /** Returns those of these agents that have failed to answer. The others haven't been asked yet, unless none of them can be. */
  #triedAmong(names: readonly string[]): readonly string[] {
    const untried = this.#candidates().filter(({ peerId }) => this.#peers.of(peerId).retryAt === 0)
    const unasked = new Set(untried.map(({ name }) => name))
    const tried = names.filter((name) => !unasked.has(name))
    return tried.length === 0 ? names : tried
  }

  /** Agents that may know of the plan, and aren't known to have ended. */
  #silent(): string[] {
    const silent = this.#candidates().filter(({ peerId }) => !this.#peers.of(peerId).isStranger)
    return silent.map(({ name }) => name)
  }

  /**
   * Returns how long to wait for a peer. Overloaded peers answer late, so the time grows with the silence. On a crowded host, changing to
   * another peer makes that worse, because all agents then connect to it to send their progress.
   */
  #patienceMs(atLeast: number): number {
    const silentMs = Math.min(TELL_SILENCE_AFTER_MS, performance.now() - this.#heardAt)
    // `AbortSignal.timeout` only takes whole numbers.
    return Math.ceil(Math.max(atLeast, silentMs, this.#crowdedMs()))
  }

  #crowdedMs(): number {
    return Math.min(SILENT_MAX_MS / 2, this.#options.mesh.crowdedMs())
  }

  /**
   * Adds to an ending that no majority has decided it, and who was missing. After a lost quorum, it names the agents whose fate
   * is unknown: peers that have gone may have completed the plan without those that were cut off.
   */
  #lostFor(end: Finished): Finished {
    const { ending } = end
    if (ending?.code === 'stopped') {
      const tooFew = this.#peers.tooFew()
      return { ...end, ending: { ...ending, isAlone: true, ...(tooFew && { tooFew }) } }
    }

    if (ending?.code !== 'too_few' && ending?.code !== 'path_blocked') return end

    const unheard = this.#members.filter(({ peer }) => !this.#peers.of(peer).isDone).map(({ name }) => name)
    const dead = ending.code === 'too_few' ? ending.agents.filter(({ reason }) => reason === 'dead') : []
    // Dead agents can only have completed the plan if they were a majority.
    const isKnown =
      unheard.length < majorityOf(this.#members.length) && unheard.every((one) => dead.some(({ name }) => name === one))
    return isKnown ? end : { ...end, ending: { ...ending, unheard: firstOf(unheard) } }
  }

  /** Returns the agents that may still have news of the plan, with the most promising first. */
  #candidates(): PeerInfo[] {
    const isWanted = (peerId: string) => !this.#peers.of(peerId).isDone && (this.#only?.peer ?? peerId) === peerId
    const candidates = this.#mayBeAlive().filter(({ peerId }) => isWanted(peerId))
    // Those that can be asked at once come first, and of these the ones that may have a leader.
    const place = ({ connected, peerId }: PeerInfo) =>
      (connected ? 0 : 2) + (this.#peers.of(peerId).seemsCutOff ? 1 : 0)
    return candidates.sort((a, b) => place(a) - place(b))
  }

  /** Returns the peer to ask next. Null if no retry is due, or if it is time to follow the member that continued alone. */
  #pickPeer(): PeerInfo | null {
    const candidates = this.#candidates()
    // Each silent peer that is asked before this one would delay the end by seconds.
    const withEnd = candidates.find(({ peerId }) => this.#peers.of(peerId).hasEnd)
    if (withEnd !== undefined) return withEnd
    const untried = candidates.find(({ peerId }) => this.#peers.of(peerId).retryAt === 0)
    if (untried !== undefined) return untried
    if (this.#kept !== null && performance.now() - this.#kept.since >= ALONE_AFTER_MS) return null
    const now = performance.now()
    const retryAt = ({ peerId }: PeerInfo): number => this.#peers.of(peerId).retryAt
    // The one that has waited longest comes first: two silent peers would otherwise take turns, and hide all others.
    const due = candidates.filter((peer) => retryAt(peer) <= now)
    return due.sort((a, b) => Number(b.connected) - Number(a.connected) || retryAt(a) - retryAt(b))[0] ?? null
  }

  /** The answer of the member that continued alone, once the others have had time to answer. */
  #takeKept(): Source | null {
    if (this.#kept === null) return null
    const { source, since } = this.#kept
    if (this.#candidates().length > 0 && performance.now() - since < ALONE_AFTER_MS) return null
    this.#kept = null
    this.#only = { peer: source.peer.peerId, agreed: { after: this.#after, members: this.#members } }
    this.#peers.of(this.#only.peer).isDone = false
    return source
  }

  /**
   * Does what `#listen` does. While a member that continued alone is followed, it also looks for a peer that knows more; if one returns, it
   * goes back to the last common decision and returns null.
   */
  async #listenUnlessOverruled(source: Source): Promise<FollowEnd | Alone | null> {
    const only = this.#only
    if (only === null) return await this.#listen(source)
    const over = new AbortController()
    let hasEnded = false
    const others = this.#seekOthers(only, over.signal, () => hasEnded)
    const ended = this.#listen(source)
    let first = await Promise.race([ended, others])
    if (first !== null && 'kind' in first && first.kind === 'finished' && first.unilateral) {
      // The others may still be running the plan as a group, whose results count more than those of one peer.
      hasEnded = true
      first = (await others) ?? first
    }
    over.abort()
    if (first === null || 'kind' in first) {
      void others.then((late) => late?.close())
      return first
    }
    source.backlog.stop()
    await ended
    this.#overruling = first
    this.#peers.of(only.peer).isDone = true
    this.#only = null
    this.#after = only.agreed.after
    this.#members = only.agreed.members
    this.#decidedEnd = null
    this.#options.onOverruled(this.#after)
    return null
  }

  /**
   * Resolves to a peer that knows a decision after the last common one. Null once `signal` fires, or if `isLast()` and nobody is
   * known to be running the plan.
   */
  async #seekOthers({ peer: alone, agreed }: Only, signal: AbortSignal, isLast: () => boolean): Promise<Source | null> {
    const dismissed = new Set([alone])
    const silent = new Set<string>()
    let isTold = false
    for (let ticket = 0; !signal.aborted; ticket += 1) {
      const others = agentsOf(this.#options.mesh).filter(
        ({ connected, peerId }) => connected && !dismissed.has(peerId) && !this.#peers.of(peerId).isDone,
      )
      if (isLast() && others.every(({ peerId }) => silent.has(peerId))) return null
      const next = others[ticket % Math.max(1, others.length)]
      const source = next === undefined ? null : await this.#open(next, agreed.after)
      const patience = AbortSignal.any([signal, AbortSignal.timeout(ALONE_AFTER_MS)])
      const word = source === null ? 'nothing' : await firstWord(source, agreed.after, patience)
      if (word === 'running' && isLast() && !isTold) {
        isTold = true
        this.#options.onWaiting(next?.name ?? '')
      }
      if (source !== null && word === 'more') return source
      source?.close()
      // It continued alone too, or isn't a member any more.
      if (next !== undefined && word === 'nothing') silent.add(next.peerId)
      else if (next !== undefined) silent.delete(next.peerId)
      if (next !== undefined && word === 'never') dismissed.add(next.peerId)
      else await nextArrival(this.#options.mesh, RETRY_AFTER_MS)
    }
    return null
  }

  /** Drops the member that continued alone if the others have excluded it: its decisions don't fit theirs. */
  #keepMember(): void {
    if (this.#kept === null || this.#isMember(this.#kept.source.peer)) return
    this.#kept.source.close()
    this.#kept = null
  }

  #isMember({ peerId }: Pick<PeerInfo, 'peerId'>): boolean {
    return this.#members.some(({ peer }) => peer === peerId)
  }

  #request(after: number): ClientRequest {
    const { plan } = this.#options
    // An accepted plan must not be submitted again to a peer that doesn't know it.
    if (this.#accepted) return { type: 'follow', submission: plan.submission, after }
    return { type: 'submit', ...plan, after }
  }

  /** Opens a stream to a peer, and submits or follows the plan on it. Returns null if the peer can't be reached. */
  async #open(peer: PeerInfo, after = this.#after): Promise<Source | null> {
    const { mesh, abortPlan } = this.#options
    let channel: ClientChannel
    try {
      channel = await mesh.openClient(peer.peerId, AbortSignal.timeout(this.#patienceMs(OPEN_TIMEOUT_MS)))
      await channel.send(this.#request(after))
    } catch {
      return null
    }
    const send = (request: ClientRequest) => void channel.send(request).catch(() => {})
    const sendAbort = () => send({ type: 'abort', ending: abortPlan.reason as StopRequest })
    const unwatch = this.#options.watchCommands?.((news) => send({ type: 'commands', news }))
    abortPlan.addEventListener('abort', sendAbort)
    if (abortPlan.aborted) sendAbort()
    const close = () => {
      abortPlan.removeEventListener('abort', sendAbort)
      unwatch?.()
      void channel.close().catch(() => {})
    }
    return { peer, backlog: new Backlog(withSilenceLimit(channel, () => this.#patienceMs(SILENCE_MAX_MS))), close }
  }

  /**
   * Reads a peer's documents until one of them ends the following, and returns that end. Null if the peer was lost, seems cut off or
   * doesn't know the plan.
   */
  async #listen(source: Source): Promise<FollowEnd | Alone | null> {
    const { peer, backlog } = source
    for (let next = await backlog.next(); next !== undefined; next = await backlog.next()) {
      const end = this.#take(next, peer)
      // A peer that doesn't know the plan, after a restart for example, can't tell how it ends.
      this.#peers.of(peer.peerId).isStranger = end === null
      if (end !== null) this.#heardAt = performance.now()
      if (end === 'more' && !this.#isOnWrongSide(next, peer)) continue
      if (end === 'more') break
      if (end?.kind === 'alone' && this.#kept === null && this.#isMember(peer)) {
        backlog.putBack(next)
        this.#kept = { source, since: performance.now() }
      } else source.close()
      return end
    }
    source.close()
    return null
  }

  /** Tells whether this peer may be on the smaller side of a split: it has no leader, and another peer may have one. */
  #isOnWrongSide(document: NodeDocument, { peerId }: PeerInfo): boolean {
    if (document.type === 'decision') this.#peers.forgetCuts()
    if (document.type !== 'alive' || this.#only !== null) return false
    const peer = this.#peers.of(peerId)
    // On a crowded host an election takes this long without any split.
    peer.seemsCutOff = document.leaderless !== null && document.leaderless.sinceMs >= this.#crowdedMs()
    if (!peer.seemsCutOff) return false
    const mayLead = (other: PeerInfo) =>
      !this.#peers.of(other.peerId).seemsCutOff && !this.#peers.of(other.peerId).isStranger
    return this.#candidates().some((other) => other.connected && this.#isMember(other) && mayLead(other))
  }

  /** Handles one document. Returns 'more' to go on reading, null if the peer doesn't know the plan, and otherwise the end. */
  #take(document: NodeDocument, peer: PeerInfo): FollowEnd | Alone | null | 'more' {
    switch (document.type) {
      case 'no_plan':
        return null
      case 'error':
        return { kind: 'error', code: document.code, message: document.message, exit: document.exit }
      case 'outcome':
        if (document.outcome.status !== 'accepted') return { kind: 'rejected', outcome: document.outcome }
        if (!this.#accepted) this.#passOn(document, peer)
        this.#accepted = true
        return this.#options.detach ? { kind: 'accepted' } : 'more'
      case 'decision':
        if (document.decision.sequence <= this.#after) return 'more'
        if (document.unilateral && peer.peerId !== this.#only?.peer) return { kind: 'alone' }
        this.#after = document.decision.sequence
        this.#members = document.decision.members
        this.#keepMember()
        this.#noteEnd(document)
        this.#passOn(document, peer)
        return 'more'
      case 'members':
        if (document.sequence !== this.#after + 1) return 'more'
        // A peer that was excluded may be back.
        for (const { peer } of document.members)
          if (!this.#isMember({ peerId: peer })) this.#peers.of(peer).isDone = false
        this.#members = document.members
        this.#passOn(document, peer)
        return 'more'
      case 'finished': {
        const { status, ending, unilateral } = document
        this.#passOn(document, peer)
        return { kind: 'finished', status, ending, unilateral }
      }
      default:
        this.#passOn(document, peer)
        return 'more'
    }
  }

  #passOn(document: NodeDocument, from: PeerInfo): void {
    this.#peers.take(document, from.peerId)
    this.#options.onDocument(document, from)
  }

  #noteEnd({ decision, unilateral }: Extract<NodeDocument, { type: 'decision' }>): void {
    const end = { kind: 'finished', unilateral } as const
    if (decision.kind === 'start') this.#stages = decision.spec.stages.length
    else if (decision.kind === 'abort') this.#decidedEnd = { ...end, status: 'aborted', ending: decision.ending }
    else if (decision.sequence === this.#stages) this.#decidedEnd = { ...end, status: 'completed', ending: null }
  }
}

/** Whether a peer knows a common decision after `after`: 'more', not yet, or 'never'. 'running': it still works on the plan. */
async function firstWord(
  { backlog }: Source,
  after: number,
  signal: AbortSignal,
): Promise<'more' | 'running' | 'nothing' | 'never'> {
  if (signal.aborted) return 'nothing'
  using _stopListener = addAbortListener(signal, () => backlog.stop())

  let isRunning = false
  for (let next = await backlog.next(); next !== undefined; next = await backlog.next()) {
    if (next.type === 'finished') return 'never'
    if (next.type === 'alive') isRunning = true
    if (next.type !== 'decision' || next.decision.sequence <= after) continue
    if (next.unilateral) return 'never'
    backlog.putBack(next)
    return 'more'
  }
  return isRunning ? 'running' : 'nothing'
}

/** Waits until an agent is connected, and returns true. Returns false if there is none after `timeoutMs`, or at `stop`. */
export async function waitForAgent(mesh: Mesh, timeoutMs: number, stop?: AbortSignal): Promise<boolean> {
  const found = () => agentsOf(mesh).some((peer) => peer.connected)
  if (!found()) await nextArrival(mesh, timeoutMs, stop)
  return found()
}

/** Resolves when the next agent joins, after `timeoutMs`, or at `stop`. */
async function nextArrival(mesh: Pick<Mesh, 'onEvent'>, timeoutMs: number, stop?: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const stopListening = mesh.onEvent((event) => {
    if (event.type === 'peer_joined' && event.peer.role === 'agent') resolve()
  })
  await atMost(timeoutMs, promise, stop)
  stopListening()
}
