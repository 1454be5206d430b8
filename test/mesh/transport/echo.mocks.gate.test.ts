/** The trial of a path with a large message tells lost packets from slowness. */

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, vi } from 'vitest'
import { limits } from '../../../src/mesh/limits.ts'
import { generateSecret } from '../../../src/mesh/mod.ts'
import { type Echo, echoToken, tryEcho } from '../../../src/mesh/transport/echo.ts'
import { World } from '../helpers.ts'

vi.mock('../../../src/mesh/limits.ts', async (load) => {
  const real = await load<typeof import('../../../src/mesh/limits.ts')>()
  return { ...real, limits: { ...real.limits, echoAgainMs: 50 } }
})

const TOKEN = echoToken(Buffer.from(generateSecret()), 'peer')
const never = new AbortController().signal

async function tryServer(answer: (socket: Socket, data: Buffer) => unknown): Promise<Echo> {
  await using server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => {}).on('data', (data: Buffer) => answer(socket, data))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return await tryEcho(`/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`, TOKEN, never)
}

it('a peer answers only its own token with the secret, and logs no refusal for that', async () => {
  await using world = await World.create()
  const secret = Buffer.from(generateSecret())
  const a = await world.peer('a', { secret, listen: ['/ip4/127.0.0.1/tcp/0'] })

  expect(await tryEcho(a.address, echoToken(secret, a.mesh.peerId), never)).toBe('passed')
  expect(a.of('refused')).toEqual([])
  expect(await tryEcho(a.address, echoToken(Buffer.from(generateSecret()), a.mesh.peerId), never)).not.toBe('passed')
  expect(await tryEcho(a.address, echoToken(secret, 'another'), never)).not.toBe('passed')
})

it('large packets are lost if only small messages come back', async () => {
  const echo = await tryServer((socket, data) => data.equals(TOKEN) && socket.write(data))
  expect(echo).toMatchObject({ kind: 'large_packets' })
})

it('a busy peer passes', async () => {
  const busyMs = 2 * limits.echoStallsMax * limits.echoAgainMs
  expect(await tryServer((socket, data) => setTimeout(() => socket.write(data), busyMs))).toBe('passed')
})

it('a slow line passes', async () => {
  const echo = await tryServer(async (socket, data) => {
    for (let at = 0; at < data.length; at += 1000) {
      socket.write(data.subarray(at, at + 1000))
      await sleep(limits.echoAgainMs)
    }
  })
  expect(echo).toBe('passed')
})

it('a peer that ends leaves the path unknown', async () => {
  expect(await tryServer((socket) => socket.destroy())).toBe('unknown')
})
