/** The trial of a path with a large message tells lost packets from slowness. */

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, vi } from 'vitest'
import { limits } from '../../../src/mesh/limits.ts'
import { generateSecret } from '../../../src/mesh/mod.ts'
import { answerTo, type Echo, echoKey, tryEcho } from '../../../src/mesh/transport/echo.ts'
import { World } from '../helpers.ts'

vi.mock('../../../src/mesh/limits.ts', async (load) => {
  const real = await load<typeof import('../../../src/mesh/limits.ts')>()
  return { ...real, limits: { ...real.limits, echoAgainMs: 50 } }
})

const KEY = echoKey(Buffer.from(generateSecret()), 'peer')
const never = new AbortController().signal

/** `answer` gets what a peer would send back. Without `hasKey`, that is all the server's input. */
async function tryServer(
  answer: (socket: Socket, data: Buffer, isFirst: boolean) => unknown,
  hasKey = true,
): Promise<Echo> {
  await using server = createServer({ noDelay: true }, (socket) => {
    socket
      .on('error', () => {})
      .on('data', (data: Buffer) => {
        const isFirst = socket.bytesRead === data.length
        answer(socket, isFirst && hasKey ? (answerTo(data, [KEY]) ?? data) : data, isFirst)
      })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return await tryEcho(`/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`, KEY, never)
}

it('a peer answers only to its own key, made from the secret, and logs no refusal for that', async () => {
  await using world = await World.create()
  const secret = Buffer.from(generateSecret())
  const a = await world.peer('a', { secret, listen: ['/ip4/127.0.0.1/tcp/0'] })

  expect(await tryEcho(a.address, echoKey(secret, a.mesh.peerId), never)).toBe('passed')
  expect(a.of('refused')).toEqual([])
  expect(await tryEcho(a.address, echoKey(Buffer.from(generateSecret()), a.mesh.peerId), never)).not.toBe('passed')
  expect(await tryEcho(a.address, echoKey(secret, 'another'), never)).not.toBe('passed')
})

it('large packets are lost if only small messages come back', async () => {
  const echo = await tryServer((socket, data, isFirst) => isFirst && socket.write(data))
  expect(echo).toMatchObject({ kind: 'large_packets' })
})

it('a server that only returns its input is no peer, and never sees the key or the same question twice', async () => {
  const questions: string[] = []
  const mirror = (socket: Socket, data: Buffer): void => {
    questions.push(data.toString('hex'))
    socket.write(data)
  }
  for (const _ of [1, 2]) expect(await tryServer(mirror, false)).toMatchObject({ kind: 'other_peer' })

  expect(new Set([...questions, KEY.toString('hex')]).size).toBe(3)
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
