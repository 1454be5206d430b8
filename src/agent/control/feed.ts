/**
 * Sends a plan's decisions, progress and editions (the agents' results so far) to the clients that follow it on this node. It keeps the
 * decisions of the current and the last plan, so that a client whose peer died can continue here.
 */

import { EventEmitter, once } from 'node:events'
import { z } from 'zod'
import { type Leaderless, mayReturnAs, type PlanRef, type StartDecision, type Unreported } from '../../barrier/mod.ts'
import type { ClientChannel, MeshEvent } from '../../mesh/mod.ts'
import { EditionCursor, type Editions, OBSERVATIONS_MAX, type ToldEdition } from '../../results/mod.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { now } from '../../shared/system/clock.ts'
import { Scope } from '../../shared/system/scope.ts'
import type { Post } from '../../work/channel/topic.ts'
import { stateKeyOf, topicOf } from '../../work/kinds/topics.ts'
import { type NodeDocument, progressFields } from './client-protocol.ts'
import { EDITIONS_MAX, Follower } from './follower.ts'
import { LEADERLESS_AFTER_MS } from './leaderless.ts'
import { observationOf } from './observations.ts'
import { isDecided } from './plan-ends.ts'

type DecisionDocument = Extract<NodeDocument, { type: 'decision' }>
type ObservedDocument = Extract<NodeDocument, { type: 'observed' }>
type FinishedDocument = Extract<NodeDocument, { type: 'finished' }>
type PlanFinished = Extract<MeshEvent, { type: 'plan_finished' }>

/** One plan as this node saw it. */
export interface KeptPlan {
  readonly plan: PlanRef
  readonly start: StartDecision
  readonly decisions: DecisionDocument[]
  /** What this node observed about the other peers during the plan. */
  readonly observed: ObservedDocument[]
  /** The newest change of members. */
  members?: Extract<NodeDocument, { type: 'members' }>
  /** The peer IDs of the clients that have followed it here. */
  readonly clients: Set<string>
  finished: FinishedDocument | null
}

/** What the feed asks this node's agent when a plan ends. */
interface FedAgent {
  /** Resolves when it runs no stage. */
  stageEnded(): Promise<void>
  /** The members that may still be working after this end. */
  stillWorking(end: PlanFinished): readonly Unreported[]
}

const PLANS_KEPT = 2
/** A cancelled stage ends within this time, unless its storage hangs. */
const STOP_MS = 1000

export const PROGRESS_INTERVAL_SECONDS = 1

/** Gossiped by agents during a stage. */
export const agentProgressSchema = z.object({ uid: z.string().max(256), sequence: z.number().int(), ...progressFields })
export type AgentProgress = z.infer<typeof agentProgressSchema>

export class PlanFeed {
  readonly #name: string
  readonly #leaderless: () => Leaderless | null
  /** The name of the last leader that was elected. */
  #leader: string | null = null
  readonly #agent: FedAgent
  #plans: readonly KeptPlan[] = []
  readonly #followers = new Set<Follower>()
  /** Resolves when the first client follows a plan. */
  readonly #firstFollower = Promise.withResolvers<void>()
  /** Latest progress of each agent in the latest plan. */
  readonly #progress = new Map<string, AgentProgress>()
  /** The newest states that agents have told each other during the latest plan, by `stateKeyOf`. */
  readonly #posts = new Map<string | null, Post>()
  /** The editions that this node holds in its latest plan. */
  #heldEditions: { readonly plan: PlanRef; readonly editions: Editions } | null = null
  /** Emits `start` for each plan. Any number of clients may wait for that. */
  readonly #starts = new EventEmitter().setMaxListeners(0)

  /** `name`: of this node. `leaderless`: tells how it waits for a leader; null if it has one. `agent`: the one that runs its stages. */
  constructor(name: string, leaderless: () => Leaderless | null, agent: FedAgent) {
    this.#agent = agent
    this.#name = name
    this.#leaderless = leaderless
  }

  /** Latest progress of an agent in the running plan; null if there is none. */
  progressOf(peer: string): AgentProgress | null {
    const { latest } = this
    const progress = this.#progress.get(peer)
    return latest?.finished === null && progress?.uid === latest.plan.uid ? progress : null
  }

  /** The current plan, or the last one. */
  get latest(): KeptPlan | null {
    return this.#plans.at(-1) ?? null
  }

  bySubmission(submission: string): KeptPlan | null {
    return this.#plans.find((kept) => kept.start.spec.submission === submission) ?? null
  }

  byUid(uid: string | undefined): KeptPlan | null {
    return this.#plans.find(({ plan }) => plan.uid === uid) ?? null
  }

  /** Waits for the start of a submission's plan; null after the timeout. */
  async started(submission: string, timeoutMs: number): Promise<KeptPlan | null> {
    using patience = new Scope().limit(timeoutMs)
    while (this.bySubmission(submission) === null && !patience.signal.aborted) {
      await once(this.#starts, 'start', { signal: patience.signal }).catch(() => {})
    }
    return this.bySubmission(submission)
  }

  /** Records the event and passes it on to the followers. */
  onMeshEvent(event: MeshEvent): void {
    this.#observe(event)
    switch (event.type) {
      case 'decided': {
        const { decision, unilateral, waitedMs } = event
        if (decision.kind === 'start')
          return this.#onStart(decision, { type: 'decision', decision, unilateral, waitedMs })
        return this.#onDecided({ type: 'decision', decision, unilateral, waitedMs })
      }
      case 'plan_finished':
        return this.#onFinished(event)
      case 'members_changed': {
        const { plan, sequence, members } = event.change
        const document = { type: 'members', sequence, members } as const
        if (this.latest?.plan.uid === plan.uid) this.latest.members = document
        this.#sendToFollowers(plan, document)
        return
      }
      case 'other_release':
        if (this.latest?.finished === null && mayReturnAs(this.latest.start, event.name))
          this.#sendToFollowers(this.latest.plan, event)
        return
      case 'progress':
        this.#sendToFollowers(event.digest.plan, { type: 'digest', digest: event.digest })
        return
      case 'leader_elected':
        this.#leader = event.name
        for (const follower of this.#followers) follower.push({ type: 'leader', name: event.name })
        return
      case 'agent_progress': {
        const parsed = agentProgressSchema.safeParse(event.data)
        if (parsed.success) this.onProgress(event.from, parsed.data)
      }
    }
  }

  /** Records the progress of any agent, including this one, and sends it to the followers. */
  onProgress(peer: string, { uid, ...report }: AgentProgress): void {
    this.#progress.set(peer, { uid, sequence: report.sequence, progress: report.progress })
    this.#sendToFollowers({ uid }, { type: 'progress', peer, ...report })
  }

  /** Records a state on the channel that is news to this node, and sends it to the followers. */
  onPost(plan: PlanRef, post: Post): void {
    if (plan.uid === this.latest?.plan.uid) this.#posts.set(stateKeyOf(post), post)
    this.#sendToFollowers(plan, { type: 'post', post })
  }

  /** From now on, followers get all editions that this node holds. */
  onEditions(plan: PlanRef, editions: Editions): void {
    this.#heldEditions = { plan, editions }
    editions.listen(() => {
      for (const follower of this.#followersOf(plan)) follower.offer(editions)
    })
  }

  /** Returns the editions that this node holds of an agent's last processes in a stage, each with all its samples. */
  editionsOf({ uid, sequence, name }: { uid: string; sequence: number; name: string }): ToldEdition[] {
    const all = this.#heldEditions?.plan.uid === uid ? this.#heldEditions.editions.all() : []
    const own = all.filter(({ report }) => report.sequence === sequence && report.name === name)
    return own.slice(-EDITIONS_MAX).map((held) => new EditionCursor().tell(held))
  }

  /** Sends all decisions after sequence `after`, then everything new, until the plan ends or the client disconnects. */
  follow(channel: ClientChannel, kept: KeptPlan, after: number): void {
    const leaderless = () => {
      const state = this.#leaderless()
      const isLasting = state !== null && state.plan.uid === kept.plan.uid && state.sinceMs >= LEADERLESS_AFTER_MS
      return isLasting ? state : null
    }
    const follower = new Follower(channel, kept.start, after, leaderless, () => this.#followers.delete(follower))
    this.#followers.add(follower)
    this.#firstFollower.resolve()
    kept.clients.add(channel.peer)
    for (const document of kept.decisions) follower.push(document)
    if (kept.members !== undefined) follower.push(kept.members)
    for (const document of kept.observed) follower.push(document)
    // The client's last peer may have died with the writer of one of these.
    if (kept === this.latest) for (const post of this.#posts.values()) follower.push({ type: 'post', post })
    if (kept.finished !== null) return void this.#finishFollower(follower, kept.finished)

    // A takeover in the running stage is in no decision yet.
    const name = this.#leader
    if (name !== null && name !== kept.decisions.at(-1)?.decision.leader) follower.push({ type: 'leader', name })
    this.#offerEditions(follower)
  }

  #offerEditions(follower: Follower): void {
    if (this.#heldEditions?.plan.uid === follower.plan.uid) follower.offer(this.#heldEditions.editions)
  }

  /** Sends the last editions and the end. Without a deciding quorum, editions are the only results, so it first lets the stage stop. */
  async #finishFollower(follower: Follower, document: FinishedDocument): Promise<void> {
    if (!isDecided(document)) await atMost(STOP_MS, this.#agent.stageEnded())
    this.#offerEditions(follower)
    follower.end(document)
  }

  /**
   * Resolves when all followers have received everything. Waits up to `timeoutMs` for the first one, too: after a short plan,
   * the submitter may still be on its way here.
   */
  async drain(timeoutMs: number): Promise<void> {
    await atMost(timeoutMs, this.#firstFollower.promise)
    await atMost(timeoutMs, Promise.all([...this.#followers].map((follower) => follower.done)))
  }

  /** Keeps and sends what an event says about another peer, such as that it has left. */
  #observe(event: MeshEvent): void {
    const kept = this.latest
    if (kept === null || kept.finished !== null || kept.observed.length >= OBSERVATIONS_MAX) return
    const observation = observationOf(event, this.#name, now())
    if (observation === null) return
    const document: ObservedDocument = { type: 'observed', observation }
    kept.observed.push(document)
    this.#sendToFollowers(kept.plan, document)
  }

  /** Begins the record of a plan, and forgets the oldest one. */
  #onStart(start: StartDecision, document: DecisionDocument): void {
    const { plan } = start
    // A node that was cut off gets all decisions again when it is admitted.
    const others = this.#plans.filter((kept) => kept.plan.uid !== plan.uid)
    const started = { plan, start, decisions: [document], observed: [], clients: new Set<string>(), finished: null }
    this.#plans = [...others, started].slice(-PLANS_KEPT)

    this.#progress.clear()
    this.#posts.clear()
    this.#starts.emit('start')
  }

  #onDecided(document: DecisionDocument): void {
    const { plan } = document.decision
    this.byUid(plan.uid)?.decisions.push(document)
    // The states of the finished stage can lose their details, because the reports in the decision have those.
    for (const [key, post] of this.#posts) {
      const thinned = topicOf(post)?.state?.thinned?.(post.message)
      this.#posts.set(key, { ...post, message: thinned ?? post.message })
    }
    this.#sendToFollowers(plan, document)
  }

  #onFinished(event: PlanFinished): void {
    const { plan, status, ending, unilateral } = event
    const ofAbort = status === 'aborted' && { stillWorking: this.#agent.stillWorking(event) }
    const document: FinishedDocument = { type: 'finished', plan, status, ending, unilateral, ...ofAbort }
    const kept = this.byUid(plan.uid)
    if (kept !== null) kept.finished = document
    for (const follower of this.#followersOf(plan)) void this.#finishFollower(follower, document)
  }

  #followersOf({ uid }: Pick<PlanRef, 'uid'>): Follower[] {
    return [...this.#followers].filter(({ plan }) => plan.uid === uid)
  }

  #sendToFollowers(plan: Pick<PlanRef, 'uid'>, document: NodeDocument): void {
    for (const follower of this.#followersOf(plan)) follower.push(document)
  }
}
