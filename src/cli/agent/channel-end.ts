/** Connects the engine's channel with the other members of a plan, and with this agent's result folder. */

import type { Decision, PeerId, StartDecision } from '../../barrier/mod.ts'
import { Channel, type Post, topicOf } from '../../io/mod.ts'
import { type AgentPost, agentPostSchema } from '../control/feed.ts'
import { decodeReport, ifReadable } from '../results/analysis/stage-report.ts'

export class ChannelEnd {
  readonly channel: Channel
  /** Gets every post that is news to this agent, including its own. */
  onPost: (post: Post) => void = () => {}
  readonly #start: StartDecision
  /** The reports of the last barrier, not decoded. */
  #reports: readonly string[] = []

  constructor(start: StartDecision, publish: (sent: AgentPost) => void) {
    const { uid } = start.plan
    this.#start = start
    this.channel = new Channel({
      id: uid,
      publish: (post) => publish({ uid, post }),
      record: (post) => this.onPost(post),
      lastResults: () => this.#reports.flatMap((payload) => ifReadable(decodeReport, payload)?.result ?? []),
    })
  }

  /** Call it with all that other agents publish. It only takes posts from members of this plan. */
  receive(from: PeerId, data: unknown): void {
    const { uid, post } = agentPostSchema.safeParse(data).data ?? {}
    const sender = this.#start.members.find(({ peer }) => peer === from)
    const topic = post && topicOf(post)
    if (uid !== this.#start.plan.uid || topic === undefined || sender === undefined) return
    this.channel.receive(topic, post?.message, sender.name)
  }

  note(decision: Decision): void {
    this.#reports = decision.kind === 'release' ? decision.reports.map(({ payload }) => payload) : []
  }
}
