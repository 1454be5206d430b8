/**
 * Many agents in one process. Each has the real mesh and core, and its own port and connections. It has no engine: it sends a real
 * agent's recorded progress, editions and report, and becomes ready when the benchmark says so.
 */

import process from 'node:process'
import { firstWitnesses } from '../../src/agent/editions/witnesses.ts'
import { describeEnding, type Member, type PlanRef } from '../../src/barrier/mod.ts'
import { createMesh, type Mesh, type MeshEvent } from '../../src/mesh/mod.ts'
import type { NodeOptions } from '../../src/mesh/transport/libp2p-node.ts'
import { ownVersion } from '../../src/shared/system/version.ts'
import { keyBetween } from './keys.ts'
import type { Recording } from './recording.ts'

export interface Pack {
  readonly names: readonly string[]
  readonly runId: string
  readonly host: string
  readonly join: string
  readonly secret: string
  /** Their peer IDs lie between these two, which fixes their places in line. */
  readonly after: string
  readonly before: string
  readonly recording: Recording
  /** The agents that are ordinary processes. Editions to other witnesses would only use up the cores. */
  readonly ordinary: readonly string[]
}

export type Order =
  | { readonly type: 'start'; readonly pack: Pack }
  | { readonly type: 'ready' }
  | { readonly type: 'ask'; readonly countsLinks: boolean }

/** Of all agents of one process. */
export interface PackStatus {
  readonly started: number
  /** The fewest other agents that one of them knows. */
  readonly known: number
  /** The leader that each follows, and the stage that each runs. */
  readonly leaders: readonly (string | null)[]
  readonly sequences: readonly number[]
  /** The links of each. */
  readonly links: readonly number[]
  /** Each ballot that one of them has followed in the plan. */
  readonly ballots: readonly string[]
  readonly troubles: readonly string[]
}

/** Agents that start at once. A host starts only one. */
const STARTS_AT_ONCE = 2

const ballots = new Set<string>()
const troubles = new Set<string>()

class Agent {
  readonly mesh: Mesh
  readonly #pack: Pack
  leader: string | null = null
  known = 0
  stage: { readonly plan: PlanRef; readonly sequence: number } | null = null
  #witnesses: readonly Member[] = []
  #serial = 0
  #isWorking = false

  constructor(mesh: Mesh, pack: Pack) {
    this.mesh = mesh
    this.#pack = pack
    mesh.editions.keep(() => undefined)
    mesh.onEvent((event) => this.#hear(event))
    mesh.onProposed(async ({ members }) => {
      const peers = firstWitnesses(mesh.name, members)
      this.#witnesses = members.filter(({ peer }) => peers.includes(peer))
      mesh.posts.keepLinks(peers)
    })
    setTimeout(() => setInterval(() => this.#tell(), 1000), 1000 * Math.random())
  }

  ready(): void {
    this.#isWorking = false
    if (this.stage !== null) this.mesh.ready(this.stage.plan, this.stage.sequence, 'ok', this.#pack.recording.report)
  }

  #hear(event: MeshEvent): void {
    if (event.type === 'peer_joined' && event.peer.role === 'agent') this.known += 1
    if (event.type === 'peer_left' && event.peer.role === 'agent') this.known -= 1
    if (event.type === 'leader_elected') this.leader = event.name
    if (event.type === 'leader_elected' && this.stage !== null) ballots.add(`${event.ballot.term} ${event.name}`)
    if (event.type === 'leader_lost') this.leader = null
    if (event.type === 'run_stage') {
      this.stage = { plan: event.plan, sequence: event.sequence }
      this.#isWorking = true
      this.mesh.loadArmed(event.plan, event.sequence)
    }
    if (event.type === 'plan_finished') troubles.add(`the plan ended: ${event.status} ${describeEnding(event.ending)}`)
    if (event.type === 'fault' || event.type === 'trouble') troubles.add(event.error.message)
  }

  #tell(): void {
    if (this.stage === null || !this.#isWorking) return
    const { mesh } = this
    const { recording, ordinary } = this.#pack
    const { plan, sequence } = this.stage
    mesh.working(plan, sequence)
    mesh.publishProgress({ ...recording.progress, uid: plan.uid, sequence })

    this.#serial += 1
    const edition = { ...recording.edition, peer: mesh.peerId, name: mesh.name, sequence, serial: this.#serial }
    for (const { peer, name } of this.#witnesses) {
      if (ordinary.includes(name)) mesh.posts.send(peer, JSON.stringify({ uid: plan.uid, edition }))
    }
  }
}

async function start(pack: Pack, name: string): Promise<Agent> {
  const options: NodeOptions = {
    runId: pack.runId,
    name,
    listen: [`/ip4/${pack.host}/tcp/0`],
    join: [pack.join],
    secret: new TextEncoder().encode(pack.secret),
    mdns: false,
    rendezvousDir: null,
    role: 'agent',
    version: ownVersion(),
    watchesProgress: false,
    privateKey: await keyBetween(pack.after, pack.before),
  }
  const agent = new Agent(await createMesh(options), pack)
  const joined = Promise.withResolvers<void>()
  const stop = agent.mesh.onEvent(({ type }) => type === 'peer_joined' && joined.resolve())
  if (agent.known === 0) await joined.promise
  stop()
  return agent
}

const agents: Agent[] = []

function status(countsLinks: boolean): PackStatus {
  const linksOf = ({ mesh }: Agent): number => mesh.peers().filter((one) => one.connected && !one.isUnlinked).length - 1
  return {
    started: agents.length,
    known: Math.min(...agents.map(({ known }) => known)),
    leaders: agents.map(({ leader }) => leader),
    sequences: agents.map(({ stage }) => stage?.sequence ?? 0),
    links: countsLinks ? agents.map(linksOf) : [],
    ballots: [...ballots],
    troubles: [...troubles].slice(0, 5),
  }
}

process.on('message', async (order: Order) => {
  if (order.type === 'ask') process.send?.(status(order.countsLinks))
  if (order.type === 'ready') for (const agent of agents) agent.ready()
  if (order.type !== 'start') return

  const names = [...order.pack.names]
  const startNext = async (): Promise<void> => {
    for (let name = names.shift(); name !== undefined; name = names.shift()) agents.push(await start(order.pack, name))
  }
  await Promise.all(Array.from({ length: STARTS_AT_ONCE }, startNext))
})
// The benchmark has finished or died.
process.once('disconnect', () => process.exit(0))
