/**
 * The web pages of a command such as `paceline run --http`. A command is no agent, so all that they show comes from the documents of the agent
 * that it follows. After `--attach` or a silence, its counters are too low until all agents have reported again, and scrapes wait for that.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { PlanRef, PlanStatus } from '../../barrier/mod.ts'
import type { Outline } from '../../criteria/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import type { MachineHistory } from '../../results/machines/history.ts'
import type { Observation, PlanEnd, ResultFolder } from '../../results/mod.ts'
import { compareNames } from '../../shared/names.ts'
import { now } from '../../shared/system/clock.ts'
import { type AskedMesh, agentsOf, askStatus } from '../control/ask-peers.ts'
import { type NodeDocument, type PeerStatus, SILENCE_MAX_MS } from '../control/client-protocol.ts'
import { isDecided } from '../control/plan-ends.ts'
import type { AgentView } from '../control/progress.ts'
import { silentAfterMs } from '../control/totals.ts'
import { Pages, type PagesOptions } from './pages.ts'
import { type Answer, type HttpServer, plainTextAnswer } from './server.ts'
import type { Standpoint } from './standpoint.ts'

/** Keeps the counters for a command that attaches later. A lost agent can't tell that one how far it had come. Never rejects. */
export interface CounterStore {
  /** What an earlier command has saved, for any plan; null if there is nothing. */
  readonly earlier: unknown
  save(counters: unknown): Promise<void>
}

export interface CommandPagesOptions extends Pick<PagesOptions, 'runId' | 'version' | 'onDefect'> {
  /** Null if the plan is over, and only its results are shown. */
  readonly mesh: AskedMesh | null
  /** The agents that the command has started. */
  readonly names: readonly string[]
  /** The plan was running before this command came. */
  readonly isAttached: boolean
  /** Null if no command can attach to the run. */
  readonly store: CounterStore | null
}

type DecisionDocument = Extract<NodeDocument, { type: 'decision' }>

/** A scrape that would have to wait longer gets no answer. */
const SCRAPE_WAIT_MS = 5000
const POLL_MS = 100
/** The followed agent is asked for its status at most this often. */
const STATUS_EVERY_MS = 1000
const STATUS_TIMEOUT_MS = 2000
/** Prometheus scrapes once a minute by default. Nobody waits for a slower scraper. */
const SCRAPE_GAP_MAX_MS = 65_000
/** A scrape may come this much after its time. */
const SCRAPE_LATE_MS = 1000

export class CommandPages implements Standpoint {
  readonly peerId: string
  readonly #options: CommandPagesOptions
  readonly #pages: Pages
  /** When the first live news came, after the start or a silence. Null while only the decisions of the past have come. */
  #newsSince: number | null = null
  /** When the last document came. It is by the wall clock, because the other one stands still while a laptop sleeps. */
  #lastDocumentAt: number | null = null
  /** The decisions and the outline are kept, so that `overruled` can show the plan again. */
  #decisions: DecisionDocument[] = []
  #outline: Outline | null = null
  /** The observations so far, by `keyOf`. Each newly followed agent repeats those that are known already. */
  readonly #observed = new Map<string, NodeDocument>()
  /** The agent that has sent the last document. */
  #followed: PeerInfo | null = null
  #term = 0
  /** The newest question for /status, and the last answer that any has got. */
  #statusRequest: { readonly askedAt: number; readonly answer: Promise<PeerStatus | null> } | null = null
  #lastStatus: PeerStatus | null = null
  #isOver = false
  /** False while the counters may be too low: see `#hasCaughtUp`. */
  #isCaughtUp: boolean
  /** When the last two scrapes were answered. */
  #lastTwoScrapes: readonly number[] = []

  constructor(server: HttpServer, options: CommandPagesOptions) {
    this.#options = options
    this.peerId = options.mesh?.peerId ?? ''
    this.#isCaughtUp = !options.isAttached
    const scrape = (read: () => Promise<Answer>): Promise<Answer> => this.#scrape(read)
    this.#pages = new Pages(server, { ...options, standpoint: this, agents: 'all', scrape })
  }

  /** Updates the pages with a document of the followed agent. */
  take(document: NodeDocument, from: PeerInfo): void {
    this.#followed = from
    // This document ends a silence, so the counters must catch up again.
    if (this.isCutOff()) {
      this.#newsSince = null
      this.#isCaughtUp = false
    }
    this.#lastDocumentAt = Date.now()
    if (['progress', 'digest', 'alive'].includes(document.type)) this.#newsSince ??= now()

    const { plan } = this.#pages.watch
    switch (document.type) {
      case 'finished':
        // After an end that no quorum has decided, the plan may go on without the followed agent.
        if (isDecided(document)) this.finished(document)
        return
      case 'decision':
        return this.#takeDecision(document)
      case 'observed':
        return this.#observe(document)
      case 'progress':
        if (plan !== null) this.#pages.progress(document.peer, undefined, { ...document, uid: plan.uid })
        return
      default:
        this.#pages.take(document)
    }
  }

  #takeDecision(document: DecisionDocument): void {
    const { decision } = document
    this.#decisions.push(document)
    this.#term = Math.max(this.#term, decision.ballot.term)
    // Count the barrier's longest wait, and not that of the followed agent, which may change.
    this.#pages.take({ ...document, waitedMs: decision.kind === 'release' ? decision.waitedMs : 0 })
    if (decision.kind !== 'start') return

    this.#pages.metrics.restore(this.#options.store?.earlier)
    void this.#askStatus()
  }

  #observe(document: Extract<NodeDocument, { type: 'observed' }>): void {
    const key = keyOf(document.observation)
    if (this.#observed.has(key)) return

    this.#observed.set(key, document)
    this.#term = Math.max(this.#term, document.observation.term ?? 0)
    this.#pages.take(document)
  }

  /** What the clients and the servers did. The command adds what it reads from the servers. */
  get machines(): MachineHistory {
    return this.#pages.watch.machines
  }

  outline(plan: PlanRef, outline: Outline): void {
    this.#outline = outline
    this.#pages.watch.outline(plan, outline)
  }

  /** Shows the plan without the decisions after `sequence`, which one agent has made alone. Counters stay. */
  overruled(sequence: number): void {
    const { watch } = this.#pages
    this.#decisions = this.#decisions.filter(({ decision }) => decision.sequence <= sequence)
    for (const document of [...this.#decisions, ...this.#observed.values()]) watch.take(document)

    const [start] = this.#decisions
    if (start !== undefined && this.#outline !== null) watch.outline(start.decision.plan, this.#outline)
  }

  /**
   * Shows that the plan has ended. Agents may end with their plan, so /status keeps the answer that it gets at this moment, or else an
   * earlier one with this end.
   */
  finished({ status, ending, unilateral }: PlanEnd & { readonly status: PlanStatus }): void {
    const [start] = this.#decisions
    if (start === undefined || this.#isOver) return

    this.#isOver = true
    this.#pages.take({ type: 'finished', plan: start.decision.plan, status, ending, unilateral })
    const answer = this.#askStatus().then(
      (fresh) => fresh ?? (this.#lastStatus && statusAfterEnd(this.#lastStatus, status)),
    )
    this.#statusRequest = { askedAt: performance.now(), answer }
  }

  /** Shows why the command ends, if its plan never started. */
  failed(reason: string): void {
    const { watch } = this.#pages
    if (watch.shown === null && !this.#options.isAttached) watch.failToStart(reason)
  }

  /** Names the result folder on the live page. */
  wroteResults(dir: string): void {
    this.#pages.watch.resultsDir = dir
  }

  /** Shows the results as the command has written or fetched them. */
  conclude(folder: ResultFolder): void {
    this.#isOver = true
    this.#term = Math.max(this.#term, ...folder.decisions.map(({ term }) => term))
    this.#pages.watch.conclude(folder)
    this.#pages.metrics.conclude(folder, this.#options.store?.earlier)
  }

  /**
   * Resolves when nobody needs the pages any more: after `lingerMs`, and once no live page is open. Without that time, a scraper that
   * has come regularly gets the final values.
   */
  async unread(lingerMs: number | null): Promise<void> {
    if (lingerMs === null) await this.#nextScrape()
    else await sleep(lingerMs)
    await this.#pages.unread()
  }

  close(): void {
    this.#pages.close()
  }

  /** Waits for the next scrape if the last two let one expect it, but not much longer than it is due. */
  async #nextScrape(): Promise<void> {
    const [before, last] = this.#lastTwoScrapes
    if (before === undefined || last === undefined || last - before > SCRAPE_GAP_MAX_MS) return

    const dueAt = last + (last - before) + SCRAPE_LATE_MS
    while (this.#lastTwoScrapes[1] === last && performance.now() < dueAt) await sleep(POLL_MS)
  }

  /** Answers a scrape once the counters are current, and saves them for a command that attaches later. */
  async #scrape(read: () => Promise<Answer>): Promise<Answer> {
    for (const end = performance.now() + SCRAPE_WAIT_MS; !this.#hasCaughtUp(); await sleep(POLL_MS)) {
      if (performance.now() > end)
        return plainTextAnswer(503, 'No agent has told the state of the run yet', { 'retry-after': '1' })
    }

    const answer = await read()
    // Before the answer, so that no counter goes back if this process is killed.
    const saved = this.#isOver ? null : this.#pages.metrics.saved()
    if (saved !== null) await this.#options.store?.save(saved)
    this.#lastTwoScrapes = [...this.#lastTwoScrapes.slice(-1), performance.now()]
    return answer
  }

  /**
   * Tells whether all agents have reported since the command attached, or since it was cut off. Until then, counters would be too low. Some
   * stages have no progress, so that wait has a limit.
   */
  #hasCaughtUp(): boolean {
    const agents = this.#pages.watch.plan?.view.agents ?? []
    const since = this.#newsSince ?? Number.POSITIVE_INFINITY
    const isHeard = ({ heardAt }: AgentView): boolean => heardAt !== undefined && heardAt >= since
    const areHeard = agents.some(isHeard) && agents.every((agent) => agent.state !== 'working' || isHeard(agent))
    const hasWaited = now() - since > silentAfterMs(agents)
    this.#isCaughtUp ||= areHeard || hasWaited || this.#isOver
    return this.#isCaughtUp
  }

  /** Returns the name of the first agent. It stands for the command, so that labels stay the same when another agent is followed. */
  name(): string {
    const agents = this.#pages.watch.shown?.view.agents.map(({ name }) => name) ?? this.#options.names
    return (agents.length > 0 ? agents : this.#knownAgents().map(({ name }) => name)).toSorted(compareNames)[0] ?? ''
  }

  source(): string {
    return this.#followed?.name ?? this.name()
  }

  /** Returns the agents of the run. The command has links to only a few, so in a plan the leader's word says who is there. */
  peers(): ReturnType<Standpoint['peers']> {
    const met = this.#knownAgents()
    const view = this.#pages.watch.shown?.view
    if (view === undefined) return met

    const runtimes = new Map(met.map(({ name, runtime }) => [name, runtime]))
    return view.agents.map(({ name, state }) => ({
      name,
      role: 'agent',
      runtime: runtimes.get(name) ?? '',
      version: this.#options.version,
      connected: state !== 'dead',
    }))
  }

  leader(): string | null {
    const view = this.#pages.watch.shown?.view
    if (view === undefined || view.leaderless !== null || view.leader === '') return null
    return view.agents.some(({ name, state }) => name === view.leader && state === 'dead') ? null : view.leader
  }

  isLeader(): boolean {
    return this.leader() === this.name()
  }

  isCutOff(): boolean {
    return !this.#isOver && this.#lastDocumentAt !== null && Date.now() - this.#lastDocumentAt > SILENCE_MAX_MS
  }

  newsSince(): number {
    return (this.isCutOff() ? null : this.#newsSince) ?? Number.POSITIVE_INFINITY
  }

  state(): ReturnType<Standpoint['state']> {
    return { term: this.#term, clock: null, isInPlan: this.#pages.watch.shown?.view.end === null }
  }

  async status(): Promise<PeerStatus | null> {
    const askedAt = performance.now()
    if (!this.#isOver && (this.#statusRequest === null || askedAt - this.#statusRequest.askedAt > STATUS_EVERY_MS))
      this.#statusRequest = { askedAt, answer: this.#askStatus() }
    return (await this.#statusRequest?.answer) ?? null
  }

  async #askStatus(): Promise<PeerStatus | null> {
    const { mesh } = this.#options
    const peer = this.#followed ?? this.#knownAgents().find(({ connected }) => connected)
    if (mesh === null || peer === undefined) return null

    const status = await askStatus(mesh, peer, STATUS_TIMEOUT_MS)
    this.#lastStatus = status ?? this.#lastStatus
    return status
  }

  /** Returns the agents that this command has had a connection to, or has heard of. */
  #knownAgents(): PeerInfo[] {
    return this.#options.mesh === null ? [] : agentsOf(this.#options.mesh)
  }
}

/** Returns an earlier status as it would be after the plan's end. */
function statusAfterEnd({ work: _, core, plan, ...rest }: PeerStatus, status: PlanStatus): PeerStatus {
  return { ...rest, core: { ...core, plan: null }, plan: plan && { ...plan, status } }
}

/** Returns a key that is equal for repeats of an observation. All agents see the same elections, each at its own time. */
function keyOf({ event, name, term, by, at }: Observation): string {
  return JSON.stringify(term === null ? [event, name, by, at] : [event, name, term])
}
