/** Runs in which not all agents are linked. The limits are lowered, so that a dozen real peers behave as a thousand do. */

import { createHash } from 'node:crypto'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { barrierLimits, type PlanSpec } from '../../src/barrier/mod.ts'
import { Dialer } from '../../src/mesh/discovery/dialer.ts'
import { limits } from '../../src/mesh/limits.ts'
import { inRings } from '../../src/mesh/links/neighbours.ts'
import { barrierPlan, Walk } from './barriers.ts'
import { led, met, type TestPeer, World } from './helpers.ts'

const COUNT = 14
const SUCCESSORS = 2
/** The leader, the successors, and four neighbours. */
const LINKS_MAX = 1 + SUCCESSORS + 4
const SLOW = { timeout: 240_000 }
const WAIT = { timeout: 90_000, interval: 100 }

const usual = { barrier: { ...barrierLimits }, mesh: { ...limits } }
beforeAll(() => {
  Object.assign(barrierLimits, { smallRunMax: 4, successors: SUCCESSORS })
  Object.assign(limits, { lookMs: 500, spareLooks: 2, silentLooks: 40, forgottenLooks: 120, helloLooks: 60 })
})
afterAll(() => {
  Object.assign(barrierLimits, usual.barrier)
  Object.assign(limits, usual.mesh)
})

/** As separate hosts do, they all join the first one. */
async function hosts(world: World, count = COUNT, prefix = 'p'): Promise<TestPeer[]> {
  const first = await world.peer(`${prefix}0`, { rendezvousDir: null })
  const peers = [first]
  while (peers.length < count) {
    peers.push(await world.peer(`${prefix}${peers.length}`, { rendezvousDir: null, join: [first.address] }))
  }
  await met(peers, WAIT.timeout)
  await led(peers)
  return peers
}

function linksOf({ mesh }: TestPeer): string[] {
  const linked = mesh.peers().filter(({ connected, isUnlinked }) => connected && !isUnlinked)
  return linked.slice(1).map(({ name }) => name)
}

/** The leader, and then the others in the order in which they would replace it. */
function inLine(peers: readonly TestPeer[]): TestPeer[] {
  const place = ({ mesh }: TestPeer): string => (mesh.status().role === 'leader' ? '' : mesh.peerId)
  return peers.toSorted((a, b) => (place(a) < place(b) ? -1 : 1))
}

async function untilSparse(peers: readonly TestPeer[]): Promise<void> {
  await vi.waitFor(() => {
    const counts = inLine(peers).map((peer) => linksOf(peer).length)
    expect(counts.slice(0, 1 + SUCCESSORS)).toEqual(Array(1 + SUCCESSORS).fill(peers.length - 1))
    expect(Math.max(...counts.slice(1 + SUCCESSORS))).toBeLessThanOrEqual(LINKS_MAX)
  }, WAIT)
}

/** Two agents without a link. */
function strangers(peers: readonly TestPeer[]): [TestPeer, TestPeer] {
  const from = inLine(peers).at(-1) as TestPeer
  return [from, peers.find((one) => one !== from && !linksOf(from).includes(one.name)) as TestPeer]
}

function majorityPlan(peers: readonly TestPeer[], stages: number): PlanSpec {
  const plan = barrierPlan(
    peers.map(({ name }) => name),
    stages,
  )
  const barrier = { policy: 'majority', heartbeatIntervalMs: 1000 } as const
  return { ...plan, stages: plan.stages.map((one) => ({ ...one, barrier: { ...one.barrier, ...barrier } })) }
}

it('only the leader and its successors keep a link to all, and a pair has one connection', SLOW, async () => {
  await using world = await World.create()
  const peers = await hosts(world)

  await untilSparse(peers)

  // Both ends of each connection are in this process.
  const sockets = () => process.getActiveResourcesInfo().filter((name) => name === 'TCPSocketWrap').length
  await vi.waitFor(() => expect(sockets()).toBe(peers.flatMap(linksOf).length), WAIT)
  expect(peers.flatMap((peer) => peer.of('peer_left'))).toEqual([])
})

it('a message opens a link, which ends again without losing a later one', SLOW, async () => {
  await using world = await World.create()
  const peers = await hosts(world)
  await untilSparse(peers)
  const [from, to] = strangers(peers)
  const heard: string[] = []
  to.mesh.posts.onPost((_, text) => heard.push(text))

  for (const text of ['first', 'second', 'third']) {
    from.mesh.posts.send(to.mesh.peerId, text)
    await vi.waitUntil(() => heard.includes(text), WAIT)
    await vi.waitUntil(() => !linksOf(from).includes(to.name), { ...WAIT, interval: 1 })
  }

  expect(heard).toEqual(['first', 'second', 'third'])
  expect([...from.of('peer_left'), ...to.of('peer_left')]).toEqual([])
})

it('an agent behind a firewall is asked to dial, and keeps that link', SLOW, async () => {
  await using world = await World.create()
  const peers = await hosts(world)
  await untilSparse(peers)
  const [from, to] = strangers(peers)
  const { targets } = Dialer.prototype
  const firewall = vi.spyOn(Dialer.prototype, 'targets').mockImplementation(function (this: Dialer, record, isWanted) {
    return record.peer === to.mesh.peerId ? ['/ip4/127.0.0.1/tcp/9'] : targets.call(this, record, isWanted)
  })
  onTestFinished(() => firewall.mockRestore())
  const heard: string[] = []
  to.mesh.posts.onPost((_, text) => heard.push(text))

  from.mesh.posts.send(to.mesh.peerId, 'through the firewall')

  await vi.waitFor(() => expect(heard).toEqual(['through the firewall']), WAIT)
  expect(peers.flatMap((peer) => peer.of('peer_left'))).toEqual([])
  expect(linksOf(from)).toContain(to.name)
})

it('all notice that an agent has ended, also those without a link to it, and that another has come', SLOW, async () => {
  await using world = await World.create()
  const peers = await hosts(world)
  await untilSparse(peers)
  const [lost] = strangers(peers)
  const others = peers.filter((peer) => peer !== lost)

  await lost.mesh.close()

  await Promise.all(others.map((peer) => peer.until('it is gone', () => !peer.connected().includes(lost.name))))
  expect(new Set(others.flatMap((peer) => peer.of('peer_left').map((event) => event.peer.name)))).toEqual(
    new Set([lost.name]),
  )
  const join = [(inLine(others).at(-1) as TestPeer).address]
  await met([...others, await world.peer('late', { rendezvousDir: null, join })])
})

it('another member wins if the leader and all its successors are lost at a barrier', SLOW, async () => {
  await using world = await World.create()
  const peers = await hosts(world)
  const line = inLine(peers)
  const [lost, rest] = [line.slice(0, 1 + SUCCESSORS), line.slice(1 + SUCCESSORS)]
  const [dying, walk] = [new Walk(lost, 1), new Walk(rest)]
  peers[0]?.mesh.submit(majorityPlan(peers, 3))
  await dying.reached(2)
  await walk.reached(2)

  await Promise.all(lost.map(({ mesh }) => mesh.close()))

  await walk.completed(WAIT.timeout)
  for (const peer of rest) {
    expect(
      peer
        .of('decided')
        .at(-1)
        ?.decision.members.map(({ name }) => name)
        .sort(),
    ).toEqual(rest.map(({ name }) => name).sort())
  }
})

it('every member hears by gossip who is ready', SLOW, async () => {
  await using world = await World.create()
  const peers = await hosts(world)
  await untilSparse(peers)
  const [late, ...others] = inLine(peers).reverse() as [TestPeer, ...TestPeer[]]
  new Walk(others)

  late.mesh.submit(majorityPlan(peers, 1))

  const waitsForOne = (peer: TestPeer) => peer.of('progress').at(-1)?.digest.waiting.join() === late.mesh.peerId
  await Promise.all(peers.map((peer) => peer.until('only one is not ready', () => waitsForOne(peer))))
})

it('two meshes that started apart become one', SLOW, async () => {
  await using world = await World.create()
  const [left, right] = [await hosts(world, 6, 'l'), await hosts(world, 6, 'r')]

  const join = [left, right].map((side) => (side.at(-1) as TestPeer).address)
  const all = [...left, ...right, await world.peer('bridge', { rendezvousDir: null, join })]

  await met(all, WAIT.timeout)
  await led(all)
})

it('1,000 agents each have at most four neighbours, which choose them too, and all are within ten hops', () => {
  // The IDs are fixed, and as unordered as real ones.
  const agents = Array.from({ length: 1000 }, (_, at) => ({ peer: createHash('sha256').update(`${at}`).digest('hex') }))
  const neighboursOf = (self: string) =>
    inRings(
      self,
      agents.filter(({ peer }) => peer !== self),
    ).map(({ peer }) => peer)
  const graph = new Map(agents.map(({ peer }) => [peer, neighboursOf(peer)]))
  for (const [peer, neighbours] of graph) {
    expect(neighbours).toHaveLength(4)
    for (const other of neighbours) expect(graph.get(other)).toContain(peer)
  }

  let reached = new Set([...graph.keys()].slice(0, 1))
  for (let hops = 0; hops < 10; hops += 1)
    reached = new Set([...reached].flatMap((peer) => [peer, ...(graph.get(peer) ?? [])]))
  expect(reached.size).toBe(1000)
})
