/** The real package for multicast DNS, on a network in memory. */

import dgram from 'node:dgram'
import { EventEmitter } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import multicastDns from 'multicast-dns'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { Multicast } from '../../../src/mesh/discovery/multicast.ts'
import { answerOf, readAnswer, serviceOf } from '../../../src/mesh/discovery/multicast-records.ts'
import { limits } from '../../../src/mesh/limits.ts'

const sockets = new Set<Socket>()
/** What was sent, and from which IP of this host. */
let packets: { readonly from: string; readonly bytes: Buffer }[] = []
/** This host's IP on each interface. */
let interfaces: Record<string, string> = {}
let failing: 'bind' | 'send' | undefined

/** As on Linux, it gets the packets of all interfaces. */
class Socket extends EventEmitter {
  #from = ''

  bind(_port: number, _address: unknown, done: () => void) {
    if (failing === 'bind') return queueMicrotask(() => this.emit('error', systemError('bind', 'EADDRINUSE')))
    sockets.add(this)
    queueMicrotask(() => {
      this.emit('listening')
      done()
    })
  }

  send(bytes: Buffer, _at: number, _length: number, _port: number, _address: string, done: (error?: Error) => void) {
    if (failing === 'send') return done(systemError('send', 'EPERM'))
    packets.push({ from: this.#from, bytes })
    setTimeout(deliver, 1, bytes, this.#from)
    done()
  }

  close(done: () => void) {
    sockets.delete(this)
    done()
  }

  setMulticastInterface(ip: string) {
    this.#from = ip
  }

  addMembership() {}
  setMulticastTTL() {}
  setMulticastLoopback() {}
}

function deliver(bytes: Buffer, address: string): void {
  for (const socket of sockets) socket.emit('message', bytes, { address })
}

function systemError(syscall: string, code: string): Error {
  return Object.assign(new Error(`${syscall} ${code}`), { syscall, code })
}

beforeEach(() => {
  packets = []
  interfaces = { eth0: '10.0.0.1' }
  failing = undefined
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] })
  vi.spyOn(dgram, 'createSocket').mockImplementation(() => new Socket() as unknown as dgram.Socket)
  vi.spyOn(os, 'networkInterfaces').mockImplementation(() => {
    const infoOf = (address: string) => ({ address, cidr: `${address}/24` }) as os.NetworkInterfaceInfo
    return Object.fromEntries(Object.entries(interfaces).map(([device, ip]) => [device, [infoOf(ip)]]))
  })
  syncBuiltinESMExports()
})

afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

async function newPeerId(): Promise<string> {
  return peerIdFromPrivateKey(await generateKeyPair('Ed25519')).toString()
}

/** Agents that know each other, and listen on `ips`. Returns their IDs, the strangers that any of them finds, and their failures. */
async function startMesh(count: number, ips = () => Object.values(interfaces)) {
  const ids = await Promise.all(Array.from({ length: count }, newPeerId))
  const found = new Set<string>()
  const failures: string[] = []

  for (const peerId of ids) {
    const agents = new Set(ids.filter((other) => other !== peerId))
    const multicast = new Multicast(
      { runId: 'run', peerId, agents, isClient: false },
      {
        ownAddresses: () => ips().map((ip) => `/ip4/${ip}/tcp/4001/p2p/${peerId}`),
        onFound: (peer) => found.add(peer),
        onFailure: (device, error) => failures.push(`${device}: ${error}`),
      },
    )
    await multicast.open()
    onTestFinished(() => multicast.close())
  }
  return { ids, found, failures }
}

const senders = (): string[] => [...new Set(packets.map(({ from }) => from))].sort()

test.each([4, 32])('%i idle agents send a few packets for each question', async (count) => {
  await startMesh(count)
  await vi.advanceTimersByTimeAsync(limits.questionMs / 2)

  packets = []
  await vi.advanceTimersByTimeAsync(5 * limits.questionMs)
  expect(packets.length).toBeGreaterThanOrEqual(4 * (1 + limits.answersMax))
  // Agents whose waits end within the same millisecond both send.
  expect(packets.length).toBeLessThanOrEqual(3 * 5 * (1 + limits.answersMax))
})

test('two meshes that have started apart find each other', async () => {
  const first = await startMesh(12)
  const hidden = [...sockets]
  sockets.clear()
  const second = await startMesh(12)
  await vi.advanceTimersByTimeAsync(limits.questionMs / 2)
  for (const { found } of [first, second]) found.clear()

  for (const socket of hidden) sockets.add(socket)
  await vi.advanceTimersByTimeAsync(2 * limits.questionMs)
  expect(second.ids.some((id) => first.found.has(id))).toBe(true)
  expect(first.ids.some((id) => second.found.has(id))).toBe(true)
})

test('a node asks on the interfaces that it listens on, also on one that comes up later', async () => {
  interfaces = { eth0: '10.0.0.1', eth1: '10.1.0.1' }
  await startMesh(1, () => ['10.1.0.1', '11.2.0.1'])
  await vi.advanceTimersByTimeAsync(100)
  expect(senders()).toEqual(['10.1.0.1'])

  interfaces.eth2 = '11.2.0.1'
  await vi.advanceTimersByTimeAsync(limits.questionMs)
  expect(senders()).toEqual(['10.1.0.1', '11.2.0.1'])
})

test("questions on one network don't keep a node from asking on another", async () => {
  interfaces = { eth0: '10.0.0.1', eth1: '10.1.0.1' }
  await startMesh(1)
  await vi.advanceTimersByTimeAsync(100)
  const [{ bytes: question } = { bytes: Buffer.of() }] = packets

  packets = []
  for (let second = 0; second < 15; second += 1) {
    deliver(question, '10.0.0.2')
    await vi.advanceTimersByTimeAsync(1000)
  }
  expect(packets.filter(({ bytes }) => bytes.equals(question)).map(({ from }) => from)).toEqual(['10.1.0.1'])
})

test.each(['bind', 'send'] as const)('a node that fails to %s says so once, and tries again', async (call) => {
  interfaces = { eth0: '10.0.0.1', eth1: '10.1.0.1' }
  failing = call
  const { failures } = await startMesh(1)
  await vi.advanceTimersByTimeAsync(3 * limits.questionMs)
  expect(failures).toEqual([expect.stringMatching(`^eth0: Error: ${call} E`)])

  failing = undefined
  await vi.advanceTimersByTimeAsync(2 * limits.questionMs)
  expect(senders()).toEqual(['10.0.0.1', '10.1.0.1'])
})

test('an unreadable packet is not a failure', async () => {
  const { failures } = await startMesh(1)
  deliver(Buffer.alloc(20, 0xff), '10.0.0.2')
  expect(failures).toEqual([])
})

test('the answer of a host with many long addresses fits into one packet', async () => {
  const peer = await newPeerId()
  const addresses = Array.from({ length: 40 }, (_, at) => `/ip6/${'3fff:'.repeat(7)}${1000 + at}/tcp/65535/p2p/${peer}`)
  const answer = answerOf(serviceOf('run'), peer, addresses)

  const socket = multicastDns()
  onTestFinished(() => socket.destroy())
  await new Promise((resolve) => socket.respond(answer, resolve))
  expect(packets[0]?.bytes.length).toBeLessThanOrEqual(1232)
  expect(readAnswer(serviceOf('run'), answer)).toMatchObject({ peer, addrs: { length: limits.answerAddressesMax } })
})

test('only IP addresses of an answer for this run are used', async () => {
  const peer = await newPeerId()
  const good = '/ip4/11.0.0.2/tcp/4001'
  const answer = answerOf(serviceOf('run'), peer, [good, '/dns/host.example/tcp/80', '/ip4/999', '/unix/%2Ftmp%2Fx'])
  expect(readAnswer(serviceOf('run'), answer)).toEqual({ peer, addrs: [good] })
  expect(readAnswer(serviceOf('another'), answer)).toBeUndefined()
})
