/**
 * The client's side: submits a plan, or joins a running one, and follows it to its end. If the peer that it follows dies or
 * stops answering, it continues with another one from the last decision it knows. What a peer decided alone, without a
 * quorum, counts only as long as no other peer knows more: then that peer is followed instead, from the last common decision.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { firstOf, type Member, majorityOf, type StopRequest, type SubmitOutcome } from '../../barrier/mod.ts'
import type { Mesh, PeerInfo } from '../../mesh/mod.ts'
import { Scope } from '../../shared/system/scope.ts'
import { agentsOf, nextArrival } from './ask-peers.ts'
import { type ClientRequest, type NodeDocument, SILENCE_MAX_MS } from './client-protocol.ts'
import { FollowedPeers } from './followed-peers.ts'
import { ALONE_AFTER_MS, RETRY_AFTER_MS, seekOverruling } from './overruling.ts'
import { hasStoppedAlone, isDecided } from './plan-ends.ts'
import { type ClientNews, Source } from './source.ts'
import { AgentStopper, stopPatienceMs } from './stop-agents.ts'

export interface FollowOptions extends ClientNews {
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
  /** Gets the name of a peer that is awaited because it still runs the plan with the group, after another has completed it alone. */
  readonly onWaiting: (name: string) => void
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

/** How one peer's stream has ended. */
type StreamEnd =
  | FollowEnd
  /** The peer continued without a quorum; the others may know more. */
  | { readonly kind: 'alone' }
  /** The peer was lost, seems cut off, or doesn't know the plan. */
  | { readonly kind: 'no_news' }

const NO_NEWS = { kind: 'no_news' } as const

/**
 * Whose decisions count. It is `group` until a member decides without a quorum, which makes it `doubting`. It goes back to `group` if the others
 * exclude that member, or on to `alone` if they have no news. From `alone`, a decision of the group leads through `overruled` to `group`.
 */
type Mode =
  | { readonly is: 'group' }
  /** A member has continued alone. Its stream waits, in case no other peer knows more. */
  | { readonly is: 'doubting'; readonly source: Source; readonly since: number }
  /** That member is followed. `after` and `members` are of the last common decision, from which the others may continue. */
  | { readonly is: 'alone'; readonly peer: string; readonly after: number; readonly members: readonly Member[] }
  /** Another peer knows more than that member, and is followed next. */
  | { readonly is: 'overruled'; readonly source: Source }

const GROUP: Mode = { is: 'group' }

/** How long to wait for a peer after losing all of them. */
const LOST_AFTER_MS = 10_000
/** How long connected peers may be silent: they may be overloaded, or stopped for good. */
const SILENT_MAX_MS = 60_000
/** By then other peers have been asked as well. Also the longest wait for a single answer. */
const TELL_SILENCE_AFTER_MS = 8000
const OPEN_TIMEOUT_MS = 3000
/** If an abort isn't decided after this time, all agents are told. */
const ABORT_ALL_AFTER_MS = 500

/** Passes the plan's documents to `onDocument`, and returns how the plan has ended. */
export async function followPlan(options: FollowOptions): Promise<FollowEnd> {
  return await new PlanFollower(options).run()
}

/**
 * Its loop has three steps: choose a peer, listen to it until it has no more to say, and decide whether to go on. `Source` reads one peer's
 * stream, `FollowedPeers` keeps what is known about each peer, and overruling.ts looks for the group while a lone member is followed.
 */
class PlanFollower {
  readonly #options: FollowOptions
  /** Last sequence whose decision is known; -1 before the start. */
  #lastSequence = -1
  /** Members after that decision. */
  #members: readonly Member[] = []
  /** The end of the plan for peers that were cut off, or have stopped alone. Others may have continued. */
  #minorityEnd: Finished | null = null
  /** Unknown until the first decision. */
  #stageCount = Number.POSITIVE_INFINITY
  /** The end that follows from the last decision, in case the peers exit before they report it. */
  #decidedEnd: Finished | null = null
  #isAccepted = false
  readonly #peers: FollowedPeers
  /** When a peer last reported about the plan, and when a peer that may know it was last connected. */
  #heardAt = performance.now()
  #reachedAt = performance.now()
  #isSilenceTold = false
  #mode = GROUP

  constructor(options: FollowOptions) {
    this.#options = options
    this.#peers = options.peers ?? new FollowedPeers()
    this.#isAccepted = options.plan.isAccepted ?? false
  }

  async run(): Promise<FollowEnd> {
    using over = new Scope()
    this.#options.abortPlan.addEventListener('abort', () => void this.#abortOnAllAgents(over.signal), {
      signal: over.signal,
    })
    try {
      return await this.#askInTurn()
    } finally {
      if ('source' in this.#mode) this.#mode.source.close()
    }
  }

  /** Asks one peer after the other, until one tells an end that holds for all. */
  async #askInTurn(): Promise<FollowEnd> {
    while (this.#options.isUnwanted?.() !== true && this.#mayHearMore() && !this.#isStoppedEverywhere()) {
      const next = this.#chooseNext()
      if (next !== null) {
        const end = await this.#follow(next)
        if (end !== null) return end
      } else if (this.#minorityEnd !== null && this.#candidates().length === 0) break
      // Peers that failed a moment ago may come back.
      else await nextArrival(this.#options.mesh, RETRY_AFTER_MS)
    }
    return this.#minorityEnd === null
      ? { kind: 'lost', silent: this.#silentNames() }
      : this.#withMissingAgents(this.#minorityEnd)
  }

  /** Returns the peer to ask next, or its stream if that is open already. Null if no retry is due. */
  #chooseNext(): PeerInfo | Source | null {
    const mode = this.#mode
    if (mode.is === 'overruled') {
      this.#mode = GROUP
      return mode.source
    }

    const candidates = this.#candidates()
    const first = this.#peers.firstToAsk(candidates)
    if (first !== undefined) return first

    const isDoubtOver =
      mode.is === 'doubting' && (candidates.length === 0 || performance.now() - mode.since >= ALONE_AFTER_MS)
    if (!isDoubtOver) return this.#peers.dueAgain(candidates, performance.now()) ?? null

    const peer = mode.source.peer.peerId
    this.#mode = { is: 'alone', peer, after: this.#lastSequence, members: this.#members }
    this.#peers.of(peer).isDone = false
    return mode.source
  }

  /** Follows one peer as long as possible. Returns null if another one must be asked. */
  async #follow(next: PeerInfo | Source): Promise<FollowEnd | null> {
    const source = next instanceof Source ? next : await this.#open(next)
    const known = this.#peers.of((next instanceof Source ? next.peer : next).peerId)
    known.hasEnd = false
    if (source === null) known.seemsCutOff = true

    const streamEnd = source === null ? NO_NEWS : await this.#listenUnlessOverruled(source)
    if (streamEnd.kind === 'no_news') {
      known.retryAt = performance.now() + RETRY_AFTER_MS
      return this.#decidedEnd
    }

    // An excluded peer doesn't know how the plan ended for the others.
    if (streamEnd.kind === 'alone' || (streamEnd.kind === 'finished' && streamEnd.status === 'excluded')) {
      known.isDone = true
      return null
    }
    // A majority may still decide, or go on without this peer.
    if (streamEnd.kind === 'finished' && (streamEnd.status === 'quorum_lost' || hasStoppedAlone(streamEnd))) {
      known.isDone = true
      this.#minorityEnd = streamEnd
      return null
    }
    return streamEnd
  }

  /** If the followed peer doesn't bring the abort about soon, sends it to every agent that may be alive, and records their answers. */
  async #abortOnAllAgents(over: AbortSignal): Promise<void> {
    await sleep(ABORT_ALL_AFTER_MS + this.#crowdedMs(), undefined, { signal: over }).catch(() => {})
    if (over.aborted) return

    const { mesh, plan, abortPlan } = this.#options
    const request = { type: 'abort', ending: abortPlan.reason as StopRequest, submission: plan.submission } as const
    const stopper = new AgentStopper(mesh, over)

    const abortOn = async (peer: PeerInfo): Promise<void> => {
      const onDocument = (document: NodeDocument): void => {
        if (document.type === 'editions') this.#passOn(document, peer)
      }
      const mayAnswer = (): boolean =>
        this.#peers.mayStillWork(peer.name) && this.#mayBeAlive().some(({ peerId }) => peerId === peer.peerId)
      const answer = await stopper.ask(peer, { request, patienceMs: this.#stopPatienceMs(), mayAnswer, onDocument })

      const known = this.#peers.of(peer.peerId)
      if (answer === null) known.hasMissedAbort = true
      if (answer?.type === 'no_plan') known.isStranger = true
      if (answer?.type === 'finished' && isDecided(answer)) known.hasEnd = true
      if (answer?.type !== 'finished' || !hasStoppedAlone(answer)) return

      // Its process may end before it is asked again.
      known.isDone = true
      this.#minorityEnd = { kind: 'finished', status: answer.status, ending: answer.ending, unilateral: true }
      this.#passOn(answer, peer)
    }
    await Promise.all(this.#mayBeAlive().map(abortOn))
  }

  /** Tells whether all reachable agents have stopped without a decision. */
  #isStoppedEverywhere(): boolean {
    const others = this.#candidates().map(({ peerId }) => this.#peers.of(peerId))
    return this.#hasPeerStoppedAlone() && others.every(({ hasMissedAbort, isStranger }) => hasMissedAbort || isStranger)
  }

  #hasPeerStoppedAlone(): boolean {
    return this.#minorityEnd !== null && hasStoppedAlone(this.#minorityEnd)
  }

  #mayBeAlive(): PeerInfo[] {
    return agentsOf(this.#options.mesh).filter(({ connected, isSought }) => connected || isSought)
  }

  /** Whether a peer may still answer. Reports connected but silent peers once. */
  #mayHearMore(): boolean {
    const now = performance.now()
    const silentMs = now - this.#heardAt
    const isEndless = this.#minorityEnd === null && this.#options.mustWait?.(this.#isAccepted) === true
    const silent = isEndless && this.#members.length > 0 ? this.#members.map(({ name }) => name) : this.#silentNames()
    this.#tellSilence(silent, silentMs)
    // After a lost quorum there already is an end to report: don't wait as long.
    if (silent.length > 0 && this.#minorityEnd === null) this.#reachedAt = now
    if (isEndless) return true

    // The agents that didn't answer the one that has stopped alone may only be starved, and still decide with the work of all.
    const unreachedMaxMs = this.#hasPeerStoppedAlone() ? this.#stopPatienceMs() : LOST_AFTER_MS
    const unreachedMs = now - Math.max(this.#heardAt, this.#reachedAt)
    return silentMs < this.#silentMaxMs() && unreachedMs < unreachedMaxMs
  }

  /** Returns how long the agents may be silent, although some are in reach. */
  #silentMaxMs(): number {
    const { abortPlan, patienceMs } = this.#options
    if (!this.#isAccepted) return SILENT_MAX_MS
    // Several silent agents may still decide an abort. A single one only gets the time that the user was told.
    const isAbortOfOne = abortPlan.aborted && this.#members.length === 1
    return patienceMs ?? (isAbortOfOne ? this.#stopPatienceMs() : SILENT_MAX_MS)
  }

  #stopPatienceMs(): number {
    return stopPatienceMs(this.#members.length, this.#crowdedMs())
  }

  /** Names the silent agents, once for each long silence. It leaves out those that haven't been asked yet, unless that leaves none. */
  #tellSilence(names: readonly string[], silentMs: number): void {
    if (silentMs < TELL_SILENCE_AFTER_MS) this.#isSilenceTold = false
    if (silentMs < TELL_SILENCE_AFTER_MS || names.length === 0 || this.#isSilenceTold) return
    this.#isSilenceTold = true

    const untried = this.#candidates().filter(({ peerId }) => this.#peers.of(peerId).retryAt === 0)
    const unasked = new Set(untried.map(({ name }) => name))
    const tried = names.filter((name) => !unasked.has(name))
    this.#options.onSilent(tried.length === 0 ? names : tried)
  }

  /** Agents that may know of the plan, and aren't known to have ended. */
  #silentNames(): string[] {
    const silent = this.#candidates().filter(({ peerId }) => !this.#peers.of(peerId).isStranger)
    return silent.map(({ name }) => name)
  }

  /**
   * Returns how long to wait for a peer. Overloaded peers answer late, so the time grows with the silence. On a crowded host, changing to
   * another peer makes that worse, because all agents then connect to it to send their progress.
   */
  #answerWithinMs(atLeast: number): number {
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
  #withMissingAgents(end: Finished): Finished {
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
    const mode = this.#mode
    // The decisions of other peers don't fit those that a member has made alone.
    return this.#peers.withNews(this.#mayBeAlive().filter(({ peerId }) => mode.is !== 'alone' || mode.peer === peerId))
  }

  /** Like `#listen`. While a lone member is followed, it also looks for a peer that knows a later decision of the group. */
  async #listenUnlessOverruled(source: Source): Promise<StreamEnd> {
    const mode = this.#mode
    if (mode.is !== 'alone') return await this.#listen(source)

    using over = new Scope()
    const aloneEnded = new AbortController()
    const { mesh, onWaiting } = this.#options
    const open = (peer: PeerInfo) => this.#open(peer, mode.after)
    const search = { mesh, peers: this.#peers, alone: mode.peer, after: mode.after, aloneEnded: aloneEnded.signal }
    const other = seekOverruling({ ...search, open, onWaiting }, over.signal)
    const listened = this.#listen(source)

    // `first` and `winner` are the end of the lone member's stream, or the stream of a peer that overrules it.
    const first = (await Promise.race([listened, other])) ?? NO_NEWS
    const isOwnEnd = !(first instanceof Source) && first.kind === 'finished' && first.unilateral
    // The others may still be running the plan as a group, whose results count more than those of one peer.
    if (isOwnEnd) aloneEnded.abort()
    const winner = isOwnEnd ? ((await other) ?? first) : first
    if (!(winner instanceof Source)) {
      void other.then((late) => late?.close())
      return winner
    }

    source.close()
    await listened
    this.#peers.of(mode.peer).isDone = true
    this.#mode = { is: 'overruled', source: winner }
    this.#lastSequence = mode.after
    this.#members = mode.members
    this.#decidedEnd = null
    this.#options.onOverruled(mode.after)
    return NO_NEWS
  }

  /** Drops the member that continued alone if the others have excluded it: its decisions don't fit theirs. */
  #endDoubtIfExcluded(): void {
    if (this.#mode.is !== 'doubting' || this.#isMember(this.#mode.source.peer)) return
    this.#mode.source.close()
    this.#mode = GROUP
  }

  #isMember({ peerId }: Pick<PeerInfo, 'peerId'>): boolean {
    return this.#members.some(({ peer }) => peer === peerId)
  }

  #request(after: number): ClientRequest {
    const { plan } = this.#options
    // An accepted plan must not be submitted again to a peer that doesn't know it.
    if (this.#isAccepted) return { type: 'follow', submission: plan.submission, after }
    return { type: 'submit', ...plan, after }
  }

  /** Opens a stream to a peer, and submits or follows the plan on it. Returns null if the peer can't be reached. */
  async #open(peer: PeerInfo, after = this.#lastSequence): Promise<Source | null> {
    try {
      const signal = AbortSignal.timeout(this.#answerWithinMs(OPEN_TIMEOUT_MS))
      const channel = await this.#options.mesh.openClient(peer.peerId, signal)
      await channel.send(this.#request(after))
      return new Source(peer, channel, this.#options, () => this.#answerWithinMs(SILENCE_MAX_MS))
    } catch {
      return null
    }
  }

  /** Reads a peer's documents until one of them ends the following. */
  async #listen(source: Source): Promise<StreamEnd> {
    const { peer } = source
    for (let document = await source.next(); document !== undefined; document = await source.next()) {
      // A peer that doesn't know the plan, after a restart for example, can't tell how it ends.
      this.#peers.of(peer.peerId).isStranger = document.type === 'no_plan'
      if (document.type === 'no_plan') break

      const streamEnd = this.#take(document, peer)
      this.#heardAt = performance.now()
      if (streamEnd === null && this.#isOnWrongSide(document, peer)) break
      if (streamEnd === null) continue

      if (streamEnd.kind === 'alone' && this.#mode.is === 'group' && this.#isMember(peer)) {
        source.putBack(document)
        this.#mode = { is: 'doubting', source, since: performance.now() }
      } else source.close()
      return streamEnd
    }
    source.close()
    return NO_NEWS
  }

  /** Tells whether this peer may be on the smaller side of a split: it has no leader, and another peer may have one. */
  #isOnWrongSide(document: NodeDocument, { peerId }: PeerInfo): boolean {
    if (document.type === 'decision') this.#peers.forgetCuts()
    if (document.type !== 'alive' || this.#mode.is === 'alone') return false
    const peer = this.#peers.of(peerId)
    // On a crowded host an election takes this long without any split.
    peer.seemsCutOff = document.leaderless !== null && document.leaderless.sinceMs >= this.#crowdedMs()
    if (!peer.seemsCutOff) return false
    const mayLead = (other: PeerInfo) =>
      !this.#peers.of(other.peerId).seemsCutOff && !this.#peers.of(other.peerId).isStranger
    return this.#candidates().some((other) => other.connected && this.#isMember(other) && mayLead(other))
  }

  /** Handles one document. Returns null to go on reading. */
  #take(document: NodeDocument, peer: PeerInfo): StreamEnd | null {
    switch (document.type) {
      case 'error':
        return { kind: 'error', code: document.code, message: document.message, exit: document.exit }
      case 'outcome':
        if (document.outcome.status !== 'accepted') return { kind: 'rejected', outcome: document.outcome }
        if (!this.#isAccepted) this.#passOn(document, peer)
        this.#isAccepted = true
        return this.#options.detach ? { kind: 'accepted' } : null
      case 'decision':
        if (document.decision.sequence <= this.#lastSequence) return null
        if (document.unilateral && this.#mode.is !== 'alone') return { kind: 'alone' }
        this.#lastSequence = document.decision.sequence
        this.#members = document.decision.members
        this.#endDoubtIfExcluded()
        this.#noteDecidedEnd(document)
        this.#passOn(document, peer)
        return null
      case 'members':
        if (document.sequence !== this.#lastSequence + 1) return null
        // A peer that was excluded may be back.
        for (const { peer } of document.members)
          if (!this.#isMember({ peerId: peer })) this.#peers.of(peer).isDone = false
        this.#members = document.members
        this.#passOn(document, peer)
        return null
      case 'finished': {
        const { status, ending, unilateral } = document
        this.#passOn(document, peer)
        return { kind: 'finished', status, ending, unilateral }
      }
      default:
        this.#passOn(document, peer)
        return null
    }
  }

  #passOn(document: NodeDocument, from: PeerInfo): void {
    this.#peers.take(document, from.peerId)
    this.#options.onDocument(document, from)
  }

  #noteDecidedEnd({ decision, unilateral }: Extract<NodeDocument, { type: 'decision' }>): void {
    const end = { kind: 'finished', unilateral } as const
    if (decision.kind === 'start') this.#stageCount = decision.spec.stages.length
    else if (decision.kind === 'abort') this.#decidedEnd = { ...end, status: 'aborted', ending: decision.ending }
    else if (decision.sequence === this.#stageCount) this.#decidedEnd = { ...end, status: 'completed', ending: null }
  }
}
