/**
 * Fetches the editions that the live page lacks for the past. With more than 12 agents, a peer only holds the editions of a few. So after
 * a gap, the page's server asks each other agent once for its own, or a witness if the agent is lost.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { ToldEdition } from '../../results/mod.ts'
import { type AskedMesh, agentsOf, askPeer } from '../control/ask-peers.ts'
import type { NodeDocument } from '../control/client-protocol.ts'
import type { AgentView } from '../control/progress.ts'
import { witnessesOf } from '../editions/witnesses.ts'
import type { LiveStage } from './live-stage.ts'
import type { WatchedPlan } from './watch.ts'

/** At most 40 agents are asked in a second, so 1,000 agents take half a minute or more. */
const ASKED_AT_ONCE = 4
const PAUSE_MS = 100
const ANSWER_TIMEOUT_MS = 10_000
/** An agent is asked again after this time, if it still has a gap or nobody has answered for it. */
const AGAIN_MS = 60_000
/** An edition that comes by itself fills a gap within this time. They stop coming if the command follows another agent. */
const HELD_MS = 5000

/** Asks agents for the editions that a running stage lacks, a few at a time, and gives them to that stage. */
export class MissedEditions {
  readonly #mesh: AskedMesh
  readonly #onDefect: (error: unknown) => void
  readonly #closing = new AbortController()
  /** By `keyOf`: when it may be asked again, own clock. Never, for one that has stopped and whose last edition has come. */
  readonly #dueAt = new WeakMap<LiveStage, Map<string, number>>()
  /** By name: since when an agent has a gap although its editions have come by themselves, own clock. */
  #heldSince = new Map<string, number>()
  #isAsking = false

  constructor(mesh: AskedMesh, onDefect: (error: unknown) => void) {
    this.#mesh = mesh
    this.#onDefect = onDefect
  }

  /** Begins to ask for what the running stage lacks, unless it is still asking. Call it regularly while somebody reads the page. */
  fetch(plan: WatchedPlan): void {
    const { stage } = plan
    if (this.#isAsking || !stage.samples.hasMissed) return

    const dueAt = this.#dueAt.getOrInsertComputed(stage, () => new Map<string, number>())
    const wanted = this.#lacking(plan).filter((agent) => (dueAt.get(keyOf(agent)) ?? 0) <= performance.now())

    const askOneByOne = async (): Promise<void> => {
      for (let agent = wanted.shift(); agent !== undefined; agent = wanted.shift()) {
        if (plan.stage !== stage || this.#closing.signal.aborted) return
        const editions = await this.#editionsOf(agent, plan)
        const isLast = editions.length > 0 && agent.state !== 'working'
        dueAt.set(keyOf(agent), isLast ? Number.POSITIVE_INFINITY : performance.now() + AGAIN_MS)
        stage.readTold(editions)
        await sleep(PAUSE_MS, undefined, { ref: false })
      }
    }
    this.#isAsking = true
    void Promise.all(Array.from({ length: ASKED_AT_ONCE }, askOneByOne))
      .catch(this.#onDefect)
      .finally(() => {
        this.#isAsking = false
      })
  }

  close(): void {
    this.#closing.abort()
  }

  /** Returns the agents that have a gap, or may have stopped while nobody listened, unless their editions come by themselves. */
  #lacking({ view, stage, editions }: WatchedPlan): AgentView[] {
    const now = performance.now()
    const gaps = stage.samples.gaps()
    const isHeld = ({ peer }: AgentView): boolean => editions.get({ sequence: stage.sequence, peer }) !== undefined
    const waiting = view.agents.filter((agent) => isHeld(agent) && gaps.has(agent.name))
    this.#heldSince = new Map(waiting.map(({ name }) => [name, this.#heldSince.get(name) ?? now]))

    return view.agents.filter((agent) => {
      const { name, state } = agent
      if (isHeld(agent)) return now - (this.#heldSince.get(name) ?? now) > HELD_MS
      return stage.members.has(name) && (gaps.has(name) || state !== 'working')
    })
  }

  /** Returns the editions of all processes of an agent, from the first peer that has any. Empty if none answers. */
  async #editionsOf({ name }: AgentView, plan: WatchedPlan): Promise<readonly ToldEdition[]> {
    const present = new Map(
      plan.view.agents.flatMap((one) => (one.state === 'dead' ? [] : [[one.name, one.peer] as const])),
    )
    const holders = [name, ...witnessesOf(name, plan.roster, (other) => present.has(other))]
    const peers = new Map(agentsOf(this.#mesh).map((peer) => [peer.peerId, peer]))
    const request = { type: 'editions', uid: plan.uid, sequence: plan.stage.sequence, name } as const
    const read = (answer: NodeDocument) => (answer.type === 'editions' ? answer.editions : null)

    for (const holder of holders) {
      const peer = peers.get(present.get(holder) ?? '')
      if (peer === undefined || this.#closing.signal.aborted) continue

      const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(ANSWER_TIMEOUT_MS)])
      // The page says whose past is missing.
      const editions = await askPeer(this.#mesh, peer, request, signal, read).catch(() => null)
      if (editions !== null && editions.length > 0) return editions
    }
    return []
  }
}

/** A lost agent may come back, and is then asked anew. */
function keyOf({ peer, state }: AgentView): string {
  return `${peer} ${state}`
}
