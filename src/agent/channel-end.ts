/** Connects the engine's channel with the other members of a plan, and with this agent's result folder. */

import { z } from 'zod'
import { type Decision, isFinal, type Member, type PeerId, type StartDecision } from '../barrier/mod.ts'
import { Channel } from '../io/mod.ts'
import { decodeReport, ifReadable } from '../results/reports/stage-report.ts'
import { jsonIn } from '../shared/json-in.ts'
import { Packer, Unpacker } from '../shared/system/differences.ts'
import type { Post } from '../work/channel/topic.ts'
import { postSchema, stateKeyOf, topicOf } from '../work/kinds/topics.ts'

/** The links to the other agents. */
export interface Wires {
  /** Directly, and in order. */
  send(peer: PeerId, text: string): void
  /** To all, by gossip. */
  spread(data: unknown): void
  /** True for a member that nobody should wait for. */
  isLost(member: Pick<Member, 'peer' | 'name'>): boolean
}

const envelopeSchema = z.object({
  uid: z.string(),
  post: z.unknown().optional(),
  packed: z.unknown().optional(),
})

/** Agents send their states at the same moment. One waits this long for the others, ms, because each write costs the lanes CPU time. */
const GATHER_MS = 2
/** One agent changes only a few of its states at a time. */
const LINE_KEYS_MAX = 16

/** What this agent remembers about its traffic with one member. */
class MemberTraffic {
  readonly packer = new Packer(LINE_KEYS_MAX)
  readonly unpacker = new Unpacker(LINE_KEYS_MAX)
  readonly name: string

  constructor(name: string) {
    this.name = name
  }
}

/** Carries the posts of the engine's channel between this agent and the other members of one plan. */
export class ChannelEnd {
  readonly channel: Channel
  /** Gets every state that is news to this agent, including its own. Those that arrive together come in one turn of the event loop. */
  onPost: (post: Post) => void = () => {}
  readonly #uid: string
  readonly #wires: Wires
  readonly #lines = new Map<PeerId, MemberTraffic>()
  readonly #self: PeerId
  readonly #gathered: Post[] = []
  #gathering: NodeJS.Timeout | undefined
  /** The final reports of the last barrier, not decoded. An edition would look like a stage that was finished. */
  #reports: readonly string[] = []

  constructor({ plan: { uid }, members }: StartDecision, self: PeerId, wires: Wires) {
    this.#uid = uid
    this.#wires = wires
    this.#self = self
    this.admit(members)
    this.channel = new Channel({
      id: uid,
      publish: (post) => wires.spread({ uid, post }),
      send: (post, to) => this.#send(post, to),
      isLost: (agent) => [...this.#lines].some(([peer, { name }]) => name === agent && wires.isLost({ peer, name })),
      record: (post) => this.#gather(post),
      lastResults: () => this.#reports.flatMap((payload) => ifReadable(decodeReport, payload)?.result ?? []),
    })
  }

  /** Registers the processes of these members. Each replaces the former process of its name, whose posts are then ignored. */
  admit(members: readonly Member[]): void {
    const names = new Set(members.map(({ name }) => name))
    for (const [peer, { name }] of this.#lines) if (names.has(name)) this.#lines.delete(peer)
    for (const { peer, name } of members) if (peer !== this.#self) this.#lines.set(peer, new MemberTraffic(name))
  }

  #gather(post: Post): void {
    if (this.#gathered.push(post) > this.#lines.size) this.#passOn()
    else this.#gathering ??= setTimeout(() => this.#passOn(), GATHER_MS)
  }

  #passOn(): void {
    clearTimeout(this.#gathering)
    this.#gathering = undefined
    for (const post of this.#gathered.splice(0)) this.onPost(post)
  }

  #send(post: Post, to: readonly string[] | undefined): void {
    const [uid, key] = [this.#uid, stateKeyOf(post)]
    for (const [peer, line] of this.#lines) {
      if (to?.includes(line.name) === false) continue
      const content = key === null ? { post } : { packed: line.packer.pack(key, post) }
      this.#wires.send(peer, JSON.stringify({ uid, ...content }))
    }
  }

  /** Passes a post to the channel if it comes from a member of this plan. Call it with all that other agents send (a text) or spread. */
  receive(from: PeerId, data: unknown): void {
    const line = this.#lines.get(from)
    const envelope = envelopeSchema.safeParse(typeof data === 'string' ? jsonIn(data) : data).data
    if (line === undefined || envelope?.uid !== this.#uid) return
    const unchecked = envelope.packed === undefined ? envelope.post : line.unpacker.unpack(envelope.packed)
    const post = unchecked === undefined ? undefined : postSchema.safeParse(unchecked).data
    const topic = post && topicOf(post)
    if (post === undefined || topic === undefined) return
    this.channel.receive(topic, post.message, line.name)
  }

  /** Passes the states that an earlier attempt has left to the channel. */
  inherit(states: readonly Post[]): void {
    for (const post of states) {
      const topic = topicOf(post)
      if (topic !== undefined) this.channel.receive(topic, post.message, topic.authorOf?.(post.message) ?? '')
    }
  }

  /** Gives the waiting states to `onPost`, and keeps the final reports of a release as the channel's last results. */
  note(decision: Decision): void {
    this.#passOn()
    this.#reports = decision.kind === 'release' ? decision.reports.filter(isFinal).map(({ payload }) => payload) : []
  }
}
