/**
 * What a node sends to clients that follow a plan. It keeps the decisions of the current and the last plan, so that a
 * client whose peer died can continue here.
 */

import { z } from 'zod'
import { type Leaderless, mayReturnAs, type PlanRef, type StartDecision, type Unreported } from '../../barrier/mod.ts'
import type { ClientChannel, MeshEvent } from '../../mesh/mod.ts'
import { EditionCursor, type Editions, OBSERVATIONS_MAX, type ToldEdition } from '../../results/mod.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { now } from '../../shared/system/clock.ts'
import { type Packed, Packer } from '../../shared/system/differences.ts'
import type { Post } from '../../work/channel/topic.ts'
import { stateKeyOf, topicOf } from '../../work/kinds/topics.ts'
import { progressSchema } from '../../work/results/progress.ts'
import {
  ALIVE_INTERVAL_MS,
  enqueue,
  latenciesSchema,
  type NodeDocument,
  recentHostSchema,
  recentRowSchema,
  SEVERAL_MAX,
  severalOf,
} from './client-protocol.ts'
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

const IDLE_AGENT: FedAgent = { stageEnded: async () => {}, stillWorking: () => [] }

const PLANS_KEPT = 2
/** A cancelled stage ends within this time, unless its storage hangs. */
const STOP_MS = 1000

export const PROGRESS_INTERVAL_SECONDS = 1

/** Gossiped by agents during a stage. */
export const agentProgressSchema = z.object({
  uid: z.string().max(256),
  sequence: z.number().int(),
  progress: progressSchema,
  latencies: latenciesSchema.optional(),
  row: recentRowSchema.optional(),
  host: recentHostSchema.optional(),
})
export type AgentProgress = z.infer<typeof agentProgressSchema>

/**
 * Sends a plan's decisions, progress and editions to the clients that follow it on this node. It keeps the decisions of the current and the
 * last plan for clients that come later.
 */
export class PlanFeed {
  readonly #name: string
  readonly #leaderless: () => Leaderless | null
  /** The name of the last one that was elected. */
  #leader: string | null = null
  readonly #agent: FedAgent
  readonly #records: KeptPlan[] = []
  readonly #followers = new Set<Follower>()
  /** Resolves when the first client follows a plan. */
  readonly #followed = Promise.withResolvers<void>()
  /** Latest progress of each agent in the latest plan. */
  readonly #progress = new Map<string, AgentProgress>()
  /** Newest states on the channel of the latest plan. */
  readonly #posts = new Map<string | null, Post>()
  /** The editions that this node holds in its latest plan. */
  #held: { readonly plan: PlanRef; readonly editions: Editions } | null = null
  /** Callers of `started` that are still waiting. */
  readonly #awaited = new Set<{ readonly submission: string; settle(plan: KeptPlan | null): void }>()

  /** `name`: of this node. `leaderless`: its current state. `agent`: the one that runs its stages. */
  constructor(name: string, leaderless: () => Leaderless | null, agent: FedAgent = IDLE_AGENT) {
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
    return this.#records.at(-1) ?? null
  }

  bySubmission(submission: string): KeptPlan | null {
    return this.#records.find((record) => record.start.spec.submission === submission) ?? null
  }

  byUid(uid: string | undefined): KeptPlan | null {
    return this.#records.find(({ plan }) => plan.uid === uid) ?? null
  }

  /** Waits for the start of a submission's plan; null after the timeout. */
  started(submission: string, timeoutMs: number): Promise<KeptPlan | null> {
    const known = this.bySubmission(submission)
    if (known !== null) return Promise.resolve(known)
    return new Promise((resolve) => {
      const settle = (plan: KeptPlan | null) => {
        clearTimeout(timer)
        this.#awaited.delete(waiting)
        resolve(plan)
      }
      const waiting = { submission, settle }
      const timer = setTimeout(() => settle(null), timeoutMs)
      this.#awaited.add(waiting)
    })
  }

  /** Records the event and passes it on to the followers. */
  onMeshEvent(event: MeshEvent): void {
    this.#observe(event)
    switch (event.type) {
      case 'decided':
        this.#onDecided({
          type: 'decision',
          decision: event.decision,
          unilateral: event.unilateral,
          waitedMs: event.waitedMs,
        })
        return
      case 'plan_finished':
        this.#onFinished(event)
        return
      case 'members_changed': {
        const { plan, sequence, members } = event.change
        const document = { type: 'members', sequence, members } as const
        if (this.latest?.plan.uid === plan.uid) this.latest.members = document
        this.#tell(plan, document)
        return
      }
      case 'other_release':
        if (this.latest?.finished === null && mayReturnAs(this.latest.start, event.name))
          this.#tell(this.latest.plan, event)
        return
      case 'progress':
        this.#tell(event.digest.plan, { type: 'digest', digest: event.digest })
        return
      case 'leader_elected':
        this.#leader = event.name
        for (const follower of this.#followers) follower.push({ type: 'leader', name: event.name })
        return
      case 'agent_progress': {
        const parsed = agentProgressSchema.safeParse(event.data)
        if (parsed.success) this.onProgress(event.from, parsed.data)
        return
      }
      default:
        return
    }
  }

  /** Records the progress of any agent, including this one, and sends it to the followers. */
  onProgress(peer: string, { uid, ...report }: AgentProgress): void {
    this.#progress.set(peer, { uid, sequence: report.sequence, progress: report.progress })
    for (const follower of this.#followers) {
      if (follower.plan.uid === uid) follower.push({ type: 'progress', peer, ...report })
    }
  }

  /** Records a state on the channel that is news to this node, and sends it to the followers. */
  onPost(plan: PlanRef, post: Post): void {
    if (plan.uid === this.latest?.plan.uid) this.#posts.set(stateKeyOf(post), post)
    this.#tell(plan, { type: 'post', post })
  }

  /** From now on, followers get all editions that this node holds. */
  onEditions(plan: PlanRef, editions: Editions): void {
    this.#held = { plan, editions }
    editions.listen(() => {
      for (const follower of this.#followers) if (follower.plan.uid === plan.uid) follower.offer(editions)
    })
  }

  /** Returns the editions that this node holds of an agent's last processes in a stage, each with all its samples. */
  editionsOf({ uid, sequence, name }: { uid: string; sequence: number; name: string }): ToldEdition[] {
    const all = this.#held?.plan.uid === uid ? this.#held.editions.all() : []
    const own = all.filter(({ report }) => report.sequence === sequence && report.name === name)
    return own.slice(-EDITIONS_MAX).map((held) => new EditionCursor().tell(held))
  }

  /** Sends all decisions after sequence `after`, then everything new, until the plan ends or the client disconnects. */
  follow(channel: ClientChannel, record: KeptPlan, after: number): void {
    const leaderless = () => {
      const now = this.#leaderless()
      return now !== null && now.plan.uid === record.plan.uid && now.sinceMs >= LEADERLESS_AFTER_MS ? now : null
    }
    const follower = new Follower(channel, record, after, leaderless, () => this.#followers.delete(follower))
    this.#followers.add(follower)
    this.#followed.resolve()
    record.clients.add(channel.peer)
    for (const document of record.decisions) follower.push(document)
    if (record.members !== undefined) follower.push(record.members)
    for (const document of record.observed) follower.push(document)
    // The client's last peer may have died with the writer of one of these.
    if (record === this.latest) for (const post of this.#posts.values()) follower.push({ type: 'post', post })
    if (record.finished !== null) return void this.#end(follower, record.finished)

    // A takeover in the running stage is in no decision yet.
    const name = this.#leader
    if (name !== null && name !== record.decisions.at(-1)?.decision.leader) follower.push({ type: 'leader', name })
    this.#offerEditions(follower)
  }

  #offerEditions(follower: Follower): void {
    if (this.#held?.plan.uid === follower.plan.uid) follower.offer(this.#held.editions)
  }

  /** If no decision has ended the plan, the editions are all that the client gets. The last one comes when the stage has stopped. */
  async #end(follower: Follower, document: FinishedDocument): Promise<void> {
    if (!isDecided(document)) await atMost(STOP_MS, this.#agent.stageEnded())
    this.#offerEditions(follower)
    follower.end(document)
  }

  /**
   * Resolves when all followers have received everything. Waits up to `timeoutMs` for the first one, too: after a short plan,
   * the submitter may still be on its way here.
   */
  async drain(timeoutMs: number): Promise<void> {
    await atMost(timeoutMs, this.#followed.promise)
    await atMost(timeoutMs, Promise.all([...this.#followers].map((follower) => follower.done)))
  }

  #observe(event: MeshEvent): void {
    const record = this.latest
    if (record === null || record.finished !== null || record.observed.length >= OBSERVATIONS_MAX) return
    const observation = observationOf(event, this.#name, now())
    if (observation === null) return
    const document: ObservedDocument = { type: 'observed', observation }
    record.observed.push(document)
    this.#tell(record.plan, document)
  }

  #onDecided(document: DecisionDocument): void {
    const { decision } = document
    if (decision.kind === 'start') {
      // A node that was cut off gets all decisions again when it is admitted.
      const before = this.#records.findIndex((record) => record.plan.uid === decision.plan.uid)
      if (before >= 0) this.#records.splice(before, 1)
      const started: KeptPlan = {
        plan: decision.plan,
        start: decision,
        decisions: [document],
        observed: [],
        clients: new Set(),
        finished: null,
      }
      this.#records.push(started)
      this.#progress.clear()
      this.#posts.clear()
      if (this.#records.length > PLANS_KEPT) this.#records.shift()
      for (const one of this.#awaited) if (one.submission === decision.spec.submission) one.settle(started)
      return
    }
    const record = this.#records.find((one) => one.plan.uid === decision.plan.uid)
    record?.decisions.push(document)
    // The reports in the decisions have the details.
    for (const [key, post] of this.#posts)
      this.#posts.set(key, { ...post, message: topicOf(post)?.state?.thinned?.(post.message) ?? post.message })
    this.#tell(decision.plan, document)
  }

  #onFinished(event: PlanFinished): void {
    const { plan, status, ending, unilateral } = event
    const ofAbort = status === 'aborted' && { stillWorking: this.#agent.stillWorking(event) }
    const document: FinishedDocument = { type: 'finished', plan, status, ending, unilateral, ...ofAbort }
    const record = this.#records.find((one) => one.plan.uid === document.plan.uid)
    if (record !== undefined) record.finished = document
    for (const follower of this.#followers)
      if (follower.plan.uid === document.plan.uid) void this.#end(follower, document)
  }

  #tell(plan: PlanRef, document: NodeDocument): void {
    for (const follower of this.#followers) if (follower.plan.uid === plan.uid) follower.push(document)
  }
}

/** A client gets one of this many equal digests, in case it was too slow for the first. */
const SAME_DIGESTS = 10
/** States in one document. Each has 1 MiB at most, so they fit into a frame. */
const PACKED_MAX = 16
/** Editions in one document. Each has 5 MiB at most. */
const EDITIONS_MAX = 6
/** In a plan with more agents, progress waits for that of others: one write of many reports takes less CPU time, and fewer bytes. */
const UNGATHERED_MAX = 8
const GATHER_MS = 100

/**
 * One client's queue: decisions always arrive, in order; a slow client misses progress. It leaves out what tells the client nothing
 * new, because each document takes CPU time from the lanes.
 */
class Follower {
  readonly plan: PlanRef
  readonly done: Promise<void>
  /** The client only wants the decisions after this sequence. One that asks every agent to abort wants none: each has all reports. */
  readonly #after: number
  readonly #channel: ClientChannel
  readonly #queue: NodeDocument[] = []
  readonly #packer = new Packer()
  readonly #cursor = new EditionCursor()
  /** Set while the queue has a place for editions. */
  #offered: Editions | null = null
  readonly #alive: NodeJS.Timeout
  #wake: () => void = () => {}
  #ended = false
  /** The content of the last digest. */
  #readiness = ''
  /** The last `alive` said that there is a leader. */
  #isLed = false
  #hasSent = false
  readonly #gathers: boolean
  #gathering: NodeJS.Timeout | undefined

  constructor(
    channel: ClientChannel,
    { plan, start }: KeptPlan,
    after: number,
    leaderless: () => Leaderless | null,
    onDone: () => void,
  ) {
    this.plan = plan
    this.#after = after
    this.#gathers = start.members.length > UNGATHERED_MAX
    this.#channel = channel
    this.#alive = setInterval(() => this.#sayAlive(leaderless()), ALIVE_INTERVAL_MS)
    this.#alive.unref()
    this.done = this.#pump()
      // The client has disconnected.
      .catch(() => {})
      .finally(() => {
        clearInterval(this.#alive)
        onDone()
      })
  }

  push(document: NodeDocument): void {
    if (this.#ended || (document.type === 'decision' && document.decision.sequence <= this.#after)) return
    if (document.type === 'digest') {
      const { digest } = document
      const readiness = JSON.stringify({ ...digest, digestSequence: Math.floor(digest.digestSequence / SAME_DIGESTS) })
      if (readiness === this.#readiness) return
      this.#readiness = readiness
    }
    this.#hasSent = true
    enqueue(this.#queue, document)
    if (document.type === 'progress' && this.#gathers) this.#wakeSoon()
    else this.#wake()
  }

  #wakeSoon(): void {
    this.#gathering ??= setTimeout(() => {
      this.#gathering = undefined
      this.#wake()
    }, GATHER_MS).unref()
  }

  /** Keeps a place in the queue. When its turn comes, the client gets the editions that are newest then. */
  offer(editions: Editions): void {
    const hasPlace = this.#offered !== null
    this.#offered = editions
    if (!hasPlace) this.push({ type: 'editions', editions: [] })
  }

  async #sendEditions(): Promise<void> {
    const lacking = this.#offered?.all().filter((held) => this.#cursor.lacks(held)) ?? []
    this.#queue.shift()
    this.#offered = null

    while (lacking.length > 0) {
      const editions = lacking.splice(0, EDITIONS_MAX).map((held) => this.#cursor.tell(held))
      await this.#channel.send({ type: 'editions', editions })
    }
  }

  #sayAlive(leaderless: Leaderless | null): void {
    const isKnown = this.#hasSent && this.#isLed && leaderless === null
    if (!isKnown) this.push({ type: 'alive', leaderless })
    this.#isLed = leaderless === null
    this.#hasSent = false
  }

  end(document: FinishedDocument): void {
    this.push(document)
    this.#ended = true
    this.#wake()
  }

  /** States that follow each other in the queue travel as one document, and so does gathered progress. */
  #take(): unknown {
    if (this.#gathers && this.#queue[0]?.type === 'progress') {
      const end = this.#queue.findIndex(({ type }, at) => type !== 'progress' || at === SEVERAL_MAX)
      return severalOf(this.#queue.splice(0, end === -1 ? this.#queue.length : end))
    }

    const packed: Packed[] = []
    for (const document of this.#queue) {
      if (document.type !== 'post' || packed.length === PACKED_MAX) break
      packed.push(this.#packer.pack(stateKeyOf(document.post) ?? '', document))
    }
    this.#queue.splice(0, packed.length)
    return packed.length === 0 ? this.#queue.shift() : { type: 'packed', packed }
  }

  async #pump(): Promise<void> {
    while (true) {
      if (this.#queue[0]?.type === 'editions') {
        await this.#sendEditions()
        continue
      }
      const document = this.#take()
      if (document !== undefined) await this.#channel.send(document)
      else if (this.#ended) return await this.#channel.close()
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
      }
    }
  }
}
