/**
 * The cost of a message between two peers. src/mesh/transport/encryption.ts reduces it, partly through a private member of noise.
 * This test fails if a new version no longer has that.
 */

import { Buffer } from 'node:buffer'
import crypto from 'node:crypto'
import { Socket } from 'node:net'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { barrierPlan } from '../barriers.ts'
import { led, met, type TestPeer, World } from '../helpers.ts'

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllGlobals()
})

/** Counts every error of this class that is created. */
function counted(kind: RangeErrorConstructor, onMade: () => void): RangeErrorConstructor {
  const make = (target: RangeErrorConstructor, values: unknown[]): RangeError => {
    onMade()
    return Reflect.construct(target, values)
  }
  return new Proxy(kind, { apply: (target, _, values) => make(target, values), construct: make })
}

/** Longer than what noise encrypts with its own code, and than one frame of yamux or noise. */
const payload = 'result '.repeat(12_000)

async function goThrough(peers: readonly TestPeer[], stages: number): Promise<void> {
  for (const { mesh } of peers) {
    mesh.onEvent((event) => {
      if (event.type === 'run_stage') mesh.ready(event.plan, event.sequence, 'ok', payload)
    })
  }
  peers[0]?.mesh.submit(
    barrierPlan(
      peers.map(({ name }) => name),
      stages,
    ),
  )
  await Promise.all(peers.map((peer) => peer.until('the plan is over', () => peer.of('plan_finished').length > 0)))
}

describe('a message', () => {
  test('is written at once, encrypted with prepared keys, and read without throwing errors', async () => {
    await using world = await World.create()
    // Only b knows an address. If both dialled, the handshake of the second connection could be counted as a message.
    const a = await world.peer('a')
    const b = await world.peer('b', { join: [a.address], rendezvousDir: `${world.folder}/of-b` })
    const peers = [a, b]
    await met(peers)
    await led(peers)
    const write = vi.spyOn(Socket.prototype, '_write')
    const writeList = vi.spyOn(Socket.prototype, '_writev')
    const fromBytes = vi.spyOn(crypto, 'createCipheriv')
    const errors = vi.fn()
    vi.stubGlobal('RangeError', counted(RangeError, errors))

    await goThrough(peers, 3)

    for (const peer of peers) {
      expect(peer.of('plan_finished')[0]?.status).toBe('completed')
      const reports = peer.of('decided').flatMap(({ decision }) => ('reports' in decision ? decision.reports : []))
      expect(reports.map((report) => report.payload)).toEqual(Array.from({ length: 6 }, () => payload))
    }
    // The socket has replaced each entry of the list with its bytes.
    const lists = writeList.mock.calls.map(([parts]) => Buffer.concat(parts as unknown as Buffer[]).length)
    // A long message isn't copied into one piece.
    expect(Math.max(...lists)).toBeGreaterThan(60_000)
    const sizes = [...write.mock.calls.map(([data]) => data.length), ...lists]
    // Two bytes of length, a yamux header and a tag. Anything shorter is only part of a message.
    expect(Math.min(...sizes)).toBeGreaterThanOrEqual(2 + 12 + 16)
    expect(fromBytes).not.toHaveBeenCalled()
    expect(errors).not.toHaveBeenCalled()
  })
})
