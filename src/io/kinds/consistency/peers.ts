/** Asks the agents of a stage for calls, and converts the times of these calls between their clocks and this one. */

import { type Answer, type Ask, roundsTopic } from '../../../work/kinds/consistency/topic.ts'
import { writerName } from '../../../work/writers.ts'
import { Asking, type AskingOptions } from '../../engine/channel/asking.ts'
import { nextAgents } from '../../engine/channel/handover.ts'
import { type Caller, LEAD_MS_MAX } from './caller.ts'

/** An agent that answers none of this many pings is left out until it answers one. */
const SILENT_PINGS = 6
/** Two clocks drift apart by at most this share of the time. */
const DRIFT = 1e-4
/** An endpoint hangs if it has calls, and has answered none for this long. */
const HANG_MS = 1000
/** Has the folders of leaders that have entered the running stage. Only a cleanup empties it, because their predecessors can't know them. */
export const RETURNED = 'returned'
const NO_ENDPOINT = { base: '', host: '', through: '', fileSystem: '' }

/** What this agent knows about one other agent. */
export class Peer {
  /** Its clock minus ours, from the quickest recent exchange. It times races, tells whether calls overlapped, and dates them. */
  offset = { ms: 0, errorMs: Number.POSITIVE_INFINITY, at: 0 }
  roundTripMs = 0
  endpointCount: number
  /** By endpoint: its calls without an answer, and since when it has been quiet. */
  readonly #waiting = new Map<number, { calls: number; since: number }>()

  constructor(endpointCount: number) {
    this.endpointCount = endpointCount
  }

  waitingAt(endpoint: number): { calls: number; since: number } {
    return this.#waiting.getOrInsert(endpoint % this.endpointCount, { calls: 0, since: 0 })
  }

  learn(sent: number, { heard, answered }: Pick<Answer, 'heard' | 'answered'>, at: number): void {
    const there = heard - sent
    const back = at - answered
    const ms = (there - back) / 2
    const errorMs = (there + back) / 2
    this.roundTripMs += (there + back - this.roundTripMs) / 8
    const knownErrorMs = this.offset.errorMs + (at - this.offset.at) * DRIFT
    // A restarted agent may have another clock.
    const isContradicted = Math.abs(ms - this.offset.ms) > errorMs + knownErrorMs
    if (errorMs <= knownErrorMs || isContradicted) this.offset = { ms, errorMs, at }
  }
}

export interface PeersOptions extends Pick<AskingOptions<Ask, Answer>, 'channel' | 'clock' | 'soon'> {
  readonly run: string
  /** Default: 0. */
  readonly writerNumber?: number
  readonly agent: string
  readonly agents: readonly string[]
  /** This agent's endpoints. Until another agent answers, it is taken to have the same number. */
  readonly accesses: readonly unknown[]
}

/**
 * Lets the leader of consistency rounds ask any agent for a storage call, and takes the other leaders' asks. It tracks each agent's clock
 * offset, and which of its endpoints hang.
 */
export class Peers {
  readonly asking: Asking<Ask, Answer>
  /** This agent as a leader: its folder below that of the stage, and its name in reports. */
  readonly own: { readonly folder: string; readonly name: string }
  readonly #options: PeersOptions
  /** With this agent. */
  readonly #peers: Map<string, Peer>
  readonly #caller = Promise.withResolvers<Caller>()
  #serving = 0
  #servedAt = 0

  /** Listens from now on, because others may start first. Their asks wait for `serve`. */
  constructor(options: PeersOptions) {
    this.#options = options
    const { clock, agent, agents, run, writerNumber = 0 } = options
    const folderOf = (leader: string, number = 0): string =>
      number === 0 ? `${agents.indexOf(leader)}` : `${RETURNED}/${agents.indexOf(leader)}-${number}`
    this.own = { folder: folderOf(agent, writerNumber), name: writerName(agent, writerNumber) }
    this.#peers = new Map(agents.map((name) => [name, new Peer(options.accesses.length)]))
    this.asking = new Asking({
      ...options,
      topic: roundsTopic,
      scope: run,
      self: agent,
      silentPings: SILENT_PINGS,
      answer: async (ask, leader, id) => {
        this.#serving++
        const answer = await (await this.#caller.promise).answer(folderOf(leader, ask.writerNumber), { ...ask, id })
        this.#serving--
        if (leader !== agent) this.#servedAt = clock.now()
        return answer
      },
    })
  }

  /** Begins to answer asks with `caller`, also those that are waiting. */
  serve(caller: Caller): void {
    this.#caller.resolve(caller)
  }

  /** The other agents that aren't silent, beginning after this one. */
  others(): string[] {
    return nextAgents(this.#options).filter((name) => !this.asking.isSilent(name))
  }

  /** Tells whether an agent's endpoint has calls, and has answered none for HANG_MS. */
  hangs({ agent, endpoint }: { readonly agent: string; readonly endpoint: number }): boolean {
    const { calls, since } = (this.#peers.get(agent) as Peer).waitingAt(endpoint)
    return calls > 0 && this.#options.clock.now() - since > HANG_MS
  }

  /** The agent's first endpoint from this one on that doesn't hang. */
  freeEndpoint(agent: string, from = 0): number | undefined {
    const endpoints = Array.from({ length: (this.#peers.get(agent) as Peer).endpointCount }, (_, step) => from + step)
    return endpoints.find((endpoint) => !this.hangs({ agent, endpoint }))
  }

  /** For how long no agent has needed this one, ms. */
  get idleMs(): number {
    return this.#serving > 0 ? 0 : this.#options.clock.now() - this.#servedAt
  }

  /** A moment at which asks that are sent now have reached these agents and their threads. */
  momentFor(agents: readonly string[]): number {
    const tripMs = Math.max(...agents.map((name) => this.#peers.get(name)?.roundTripMs ?? 0))
    return this.#options.clock.now() + Math.min(LEAD_MS_MAX, tripMs + 1)
  }

  /**
   * Asks an agent for a call, and returns its answer, which is `unknown` if none comes by `deadline`. `ask.at`, `deadline`, and the answer's
   * `began` and `ended` are by this agent's clock. Never rejects.
   */
  async ask(agent: string, ask: Ask, deadline: number): Promise<Answer> {
    const { clock } = this.#options
    const [peer, sent] = [this.#peers.get(agent) as Peer, clock.now()]
    const timed = ask.at === undefined ? ask : { ...ask, at: ask.at + peer.offset.ms }
    const waiting = peer.waitingAt(ask.endpointIndex)
    if (waiting.calls++ === 0) waiting.since = sent
    const { writerNumber } = this.#options
    const answer = await this.asking.ask(agent, writerNumber ? { ...timed, writerNumber } : timed, deadline)
    const at = clock.now()
    waiting.calls--
    waiting.since = at
    if (typeof answer === 'string') {
      const reason = answer === 'over' ? 'the stage ended before the answer' : `${agent} did not answer`
      const times = { heard: at, answered: at, began: at, ended: at }
      return { id: 0, is: 'unknown', reason, endpoint: NO_ENDPOINT, endpointCount: 1, ...times }
    }
    peer.endpointCount = answer.endpointCount
    if (agent !== this.#options.agent) peer.learn(sent, answer, at)
    const { ms } = peer.offset
    return { ...answer, began: answer.began - ms, ended: answer.ended - ms }
  }
}
