/** Carries asks and answers between the agents of a stage, and gives up on those that are lost or whose agent is silent. */

import type { Channel } from '../../engine/channel.ts'
import { type Caller, type Clock, LEAD_MS_MAX } from './caller.ts'
import { type Answer, type Ask, type Note, roundsTopic } from './topic.ts'

/** An agent that owes an answer for this long is asked whether the call still runs. */
export const PING_MS = 250
/** An agent that answers none of this many pings is left out until it answers one. */
const SILENT_PINGS = 6
/** Two clocks drift apart by at most this share of the time. */
const DRIFT = 1e-4
const NO_WAY = { base: '', host: '', through: '', fileSystem: '' }

/** The answer, with its times by the leader's clock. Only `at` is by the clock of the agent that made the call. */
export interface Timed extends Answer {
  readonly at: number
}

class Peer {
  readonly waiting = new Map<
    number,
    { readonly sent: number; readonly deadline: number; resolve(answer: Timed): void }
  >()
  /** The IDs of its asks that this agent works on. */
  readonly running = new Set<number>()
  /** What will go into the next note. */
  next: { asks: Ask[]; answers: Answer[]; ping?: number; pong?: NonNullable<Note['pong']> } | null = null
  pings = 0
  /** Its clock minus ours, from the quickest recent exchange. It only times races, and tells whether calls overlapped. */
  offset = { ms: 0, errorMs: Number.POSITIVE_INFINITY, at: 0 }
  roundTripMs = 0
}

export interface PeersOptions {
  readonly channel: Channel
  readonly run: string
  readonly agent: string
  readonly agents: readonly string[]
  readonly clock: Clock
  /** Calls `flush` soon. What is asked and answered until then shares one note. */
  soon(flush: () => void): void
}

export class Peers {
  readonly #options: PeersOptions
  /** With this agent. */
  readonly #peers: Map<string, Peer>
  readonly #stopListening: () => void
  readonly #caller = Promise.withResolvers<Caller>()
  #lastId = 0
  #isClosed = false
  #servedAt = 0

  /** Listens from now on, because others may start first. Their asks wait for `serve`. */
  constructor(options: PeersOptions) {
    this.#options = options
    const { channel, agent, agents, run } = options
    this.#peers = new Map((channel.isDirect ? agents : [agent]).map((name) => [name, new Peer()]))
    this.#stopListening = channel.listen(roundsTopic, (note) => note.run === run && this.#hear(note))
  }

  serve(caller: Caller): void {
    this.#caller.resolve(caller)
  }

  /** The other agents that aren't silent, beginning after this one. */
  others(): string[] {
    const all = [...this.#peers]
    const own = all.findIndex(([name]) => name === this.#options.agent)
    return [...all.slice(own + 1), ...all.slice(0, own)].flatMap(([name, { pings }]) =>
      pings < SILENT_PINGS ? name : [],
    )
  }

  /** For how long no agent has needed this one, ms. */
  get idleMs(): number {
    return [...this.#peers.values()].some(({ running }) => running.size > 0)
      ? 0
      : this.#options.clock.now() - this.#servedAt
  }

  /** A moment at which asks that are sent now have reached these agents and their threads. */
  momentFor(agents: readonly string[]): number {
    const tripMs = Math.max(...agents.map((name) => this.#peers.get(name)?.roundTripMs ?? 0))
    return this.#options.clock.now() + Math.min(LEAD_MS_MAX, tripMs + 1)
  }

  /** Whether an ask with this deadline would end as `unknown` at once. */
  isOver(deadline: number): boolean {
    return this.#isClosed || this.#options.clock.now() >= deadline
  }

  /** `ask.at` and `deadline` are by this agent's clock. Never rejects. */
  ask(agent: string, ask: Omit<Ask, 'id'>, deadline: number): Promise<Timed> {
    const peer = this.#peers.get(agent) as Peer
    const id = ++this.#lastId
    return new Promise((resolve) => {
      peer.waiting.set(id, { sent: this.#options.clock.now(), deadline, resolve })
      if (this.isOver(deadline) || peer.pings >= SILENT_PINGS) return this.#giveUp(agent, [id])
      const sent = { ...ask, id, ...(ask.at === undefined ? {} : { at: ask.at + peer.offset.ms }) }
      if (agent === this.#options.agent) void this.#serve(agent, peer, sent)
      else this.#noteTo(agent, peer).asks.push(sent)
    })
  }

  /** Call it every PING_MS. */
  watch(): void {
    const time = this.#options.clock.now()
    for (const [agent, peer] of this.#peers) {
      for (const [id, { deadline }] of peer.waiting) if (this.isOver(deadline)) this.#giveUp(agent, [id])
      const [oldest] = peer.waiting.values()
      const isSilent = peer.pings >= SILENT_PINGS
      if (agent === this.#options.agent || !(isSilent || time - (oldest?.sent ?? time) > PING_MS)) continue
      if (isSilent) this.#giveUp(agent, [...peer.waiting.keys()])
      peer.pings++
      this.#noteTo(agent, peer).ping = this.#lastId
    }
  }

  /** From now on, all asks end as `unknown`. */
  close(): void {
    this.#isClosed = true
    this.#stopListening()
    for (const [agent, { waiting }] of this.#peers) this.#giveUp(agent, [...waiting.keys()])
  }

  #hear({ from, asks, answers, ping, pong }: Note): void {
    const peer = this.#peers.get(from)
    if (peer === undefined) return
    peer.pings = 0
    for (const answer of answers) this.#take(peer, answer, true)
    for (const ask of asks) void this.#serve(from, peer, ask)
    if (ping !== undefined) this.#noteTo(from, peer).pong = { upTo: ping, running: [...peer.running].slice(-1000) }
    if (pong === undefined) return
    // Notes arrive in order, so these asks or their answers were lost.
    const lost = [...peer.waiting.keys()].filter((id) => id <= pong.upTo && !pong.running.includes(id))
    this.#giveUp(from, lost)
  }

  async #serve(leader: string, peer: Peer, ask: Ask): Promise<void> {
    const { agent, agents, clock } = this.#options
    peer.running.add(ask.id)
    const answer = await (await this.#caller.promise).answer(agents.indexOf(leader), ask)
    peer.running.delete(ask.id)
    if (leader === agent) return this.#take(peer, answer, false)
    this.#servedAt = clock.now()
    this.#noteTo(leader, peer).answers.push(answer)
  }

  #take(peer: Peer, answer: Answer, isRemote: boolean): void {
    const waiting = peer.waiting.get(answer.id)
    if (waiting === undefined) return
    peer.waiting.delete(answer.id)
    if (isRemote) {
      const at = this.#options.clock.now()
      const [there, back] = [answer.heard - waiting.sent, at - answer.answered]
      const errorMs = (there + back) / 2
      peer.roundTripMs += (there + back - peer.roundTripMs) / 8
      const isBetter = errorMs <= peer.offset.errorMs + (at - peer.offset.at) * DRIFT
      if (isBetter) peer.offset = { ms: (there - back) / 2, errorMs, at }
    }
    const { ms } = peer.offset
    waiting.resolve({ ...answer, at: answer.began, began: answer.began - ms, ended: answer.ended - ms })
  }

  #giveUp(agent: string, ids: readonly number[]): void {
    const time = this.#options.clock.now()
    const times = { heard: time, answered: time, began: time, ended: time }
    const peer = this.#peers.get(agent) as Peer
    for (const id of ids) {
      const isOver = this.isOver(peer.waiting.get(id)?.deadline ?? 0)
      const reason = isOver ? 'the stage ended before the answer' : `${agent} did not answer`
      this.#take(peer, { ...times, id, is: 'unknown', reason, way: NO_WAY }, false)
    }
  }

  #noteTo(to: string, peer: Peer): NonNullable<Peer['next']> {
    if (peer.next !== null) return peer.next
    const { channel, agent, run, soon } = this.#options
    const next = { asks: [], answers: [] }
    peer.next = next
    soon(() => {
      peer.next = null
      if (!this.#isClosed) channel.send(roundsTopic, { ...next, from: agent, run }, [to])
    })
    return next
  }
}
