/** A connection that silently went dead, as in an outage, is replaced by a new one. */

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Connection } from '@libp2p/interface'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { limits } from '../../../src/mesh/limits.ts'
import { Answers, Renewal } from '../../../src/mesh/links/renewal.ts'
import { barrierPlan, Walk } from '../barriers.ts'
import { led, met, World } from '../helpers.ts'

/** Forwards the data of connections until it is told to drop it. The connections stay open. */
class Wire implements AsyncDisposable {
  readonly #server = createServer((socket) => this.#onConnection(socket))
  readonly #sockets: Socket[] = []
  readonly #port: number
  #isDead = false

  constructor(port: number) {
    this.#port = port
  }

  async open(): Promise<string> {
    this.#server.listen(0, '127.0.0.1')
    await once(this.#server, 'listening')
    const { port } = this.#server.address() as AddressInfo
    return `/ip4/127.0.0.1/tcp/${port}`
  }

  die(): void {
    this.#isDead = true
  }

  #onConnection(near: Socket): void {
    const far = connect(this.#port, '127.0.0.1')
    this.#sockets.push(near, far)
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on('data', (data) => {
        if (!this.#isDead) to.write(data)
      })
      from.on('error', () => {})
      from.on('close', () => to.destroy())
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
  }
}

it('two peers whose connection went dead talk over a new one, and their plan completes', async () => {
  await using world = await World.create()
  const a = await world.peer('a', { rendezvousDir: null })
  const [, port = ''] = /\/tcp\/([0-9]+)/.exec(a.address) ?? []
  await using wire = new Wire(Number(port))
  const b = await world.peer('b', { rendezvousDir: null, join: [await wire.open()] })
  await met([a, b])
  await led([a, b])
  wire.die()
  const walk = new Walk([a, b])
  a.mesh.submit(barrierPlan(['a', 'b'], 3))
  await walk.completed()

  // Gossip has to leave the dead connection too.
  await vi.waitUntil(
    () => {
      for (const peer of [a, b]) peer.mesh.publishProgress('moved', true)
      return [a, b].every((peer) => peer.of('agent_progress').length > 0)
    },
    { timeout: 20_000, interval: 200 },
  )
  expect([a, b].flatMap((peer) => peer.of('peer_left'))).toEqual([])
})

/** A peer that never answers, and the actions that follow. */
function silentPeer() {
  const peer = { isUp: true, addrs: ['/ip4/192.0.2.1/tcp/1'], answers: new Answers() }
  const acts = {
    ask: vi.fn(),
    connectAgain: vi.fn(async () => ({ close: async () => {} }) as unknown as Connection),
    link: vi.fn(async () => peer.answers.heard()),
    hangUp: vi.fn(),
    onBadLine: vi.fn(),
    slowness: () => 1,
  }
  return { peer, acts, renewal: new Renewal<typeof peer>(acts) }
}

describe('a peer that does not answer', () => {
  beforeEach(() => void vi.useFakeTimers())
  afterEach(() => void vi.useRealTimers())

  it('gets a new connection after 1.5 s, not before', async () => {
    const { peer, acts, renewal } = silentPeer()
    renewal.onAsked(peer)
    await vi.advanceTimersByTimeAsync(limits.unansweredMs - 1)
    expect(acts.connectAgain).not.toHaveBeenCalled()
    await vi.advanceTimersByTimeAsync(100)
    expect(acts.link).toHaveBeenCalledTimes(1)
  })

  it('keeps its connection if it answers the second question, as a former leader does', async () => {
    const { peer, acts, renewal } = silentPeer()
    acts.ask.mockImplementation(() => setTimeout(() => peer.answers.heard(), 10))
    renewal.onAsked(peer)
    await vi.advanceTimersByTimeAsync(10 * limits.unansweredMs)
    expect(acts.ask).toHaveBeenCalledTimes(1)
    expect(acts.connectAgain).not.toHaveBeenCalled()
  })

  it('is reported once if its connection keeps failing', async () => {
    const { peer, acts, renewal } = silentPeer()
    for (let at = 0; at < limits.dropoutsMax + 2; at += 1) {
      renewal.onAsked(peer)
      await vi.advanceTimersByTimeAsync(limits.unansweredMs + 100)
      renewal.onAsked(peer)
      await vi.advanceTimersByTimeAsync(0)
    }
    expect(acts.onBadLine).toHaveBeenCalledExactlyOnceWith(peer, limits.dropoutsMax)
  })
})
