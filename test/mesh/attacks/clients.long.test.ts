/** Clients that ask for nothing, or too much, are refused and reported, and others are still served. */

import type { Stream } from '@libp2p/interface'
import { describe, expect, it } from 'vitest'
import { limits, protocols } from '../../../src/mesh/limits.ts'
import { encodeFrame } from '../../../src/mesh/messages/frames.ts'
import { stopWith } from '../../barrier/stops.ts'
import { Cluster } from '../../e2e/cluster.ts'
import { World } from '../helpers.ts'
import { Attacker, pour } from './attacker.ts'
import { closed, finished, refusedBy, underWay } from './attacks.ts'

describe.concurrent('clients', () => {
  it('are disconnected if they never finish their request', async () => {
    await using cluster = await Cluster.of(['a'])
    const [address] = JSON.parse(JSON.stringify(cluster.of('node.listening', 'a')[0]?.addrs))
    await using silent = await Attacker.create()
    await using slow = await Attacker.create()
    for (const attacker of [silent, slow]) await attacker.join(address, cluster.runId, { role: 'client' })
    const [mute, endless] = [
      await silent.stream(address, protocols.client),
      await slow.stream(address, protocols.client),
    ]
    endless.send(new Uint8Array([0, 0, 1, 0, ...new Uint8Array(100)]))
    const isRequest = ({ reason }: Record<string, unknown>) => reason === 'request'
    const refused = (from: string) =>
      cluster.of('message.rejected', 'a').find((event) => isRequest(event) && event.from === from)
    for (const { peerId } of [silent, slow]) {
      await cluster.until('it is refused', () => refused(peerId) !== undefined)
      expect(refused(peerId)?.got).toContain('no data for')
    }
    await Promise.all([ended(mute), ended(endless)])
  })

  it('are refused above the limit, until others have left', async () => {
    await using world = await World.create()
    const { walk, leader } = await underWay(world)
    leader.mesh.onClient(() => {})
    await using crowd = new AsyncDisposableStack()
    const come = async () => crowd.use(await Attacker.create())
    const attackers = await Promise.all(
      Array.from({ length: limits.clientsMax / limits.clientStreamsPerConnection }, () => come()),
    )
    const ask = async (attacker: Attacker) => {
      const stream = await attacker.stream(leader.address, protocols.client)
      stream.send(encodeFrame({ type: 'status' }))
      return stream
    }
    const streams: Stream[] = []
    for (const attacker of attackers) {
      for (let at = 0; at < limits.clientStreamsPerConnection; at += 1) streams.push(await ask(attacker))
    }
    const last = await come()
    await ask(last).catch(() => {})
    expect((await refusedBy(leader, 'clients', last.peerId)).expected).toBe(`at most ${limits.clientsMax} at once`)
    const served = new Promise<string>((resolve) => leader.mesh.onClient(({ peer }) => resolve(peer)))
    streams[0]?.abort(new Error('had enough'))
    const again = setInterval(() => void ask(last).catch(() => {}), 100)
    expect(await served).toBe(last.peerId)
    clearInterval(again)
    await finished(walk)
  })

  it('are disconnected if they keep sending documents', async () => {
    await using world = await World.create()
    const { walk, leader } = await underWay(world)
    leader.mesh.onClient(({ documents }) => {
      void (async () => {
        for await (const _ of documents);
      })().catch(() => {})
    })
    await using attacker = await Attacker.create()
    const stream = await attacker.stream(leader.address, protocols.client)
    await pour(
      stream,
      Array.from({ length: 10 * limits.clientDocumentBurst }, () =>
        encodeFrame({ type: 'abort', ending: stopWith('again') }),
      ),
    )
    expect((await refusedBy(leader, 'request', attacker.peerId)).expected).toBe('few documents')
    await closed(stream)
    await finished(walk)
  })
})

/** The other side sends nothing more. */
const ended = (stream: Stream): Promise<void> =>
  stream.remoteWriteStatus === 'closed'
    ? Promise.resolve()
    : new Promise((resolve) => {
        for (const event of ['remoteCloseWrite', 'close'] as const) {
          stream.addEventListener(event, () => resolve(), { once: true })
        }
      })
