import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { NodeDocument } from '../../../../src/agent/control/client-protocol.ts'
import { Servers } from '../../../../src/cli/launch/servers/servers.ts'
import { shellReplyIn } from '../../../../src/cli/launch/servers/shell-reply.ts'
import type { PeerInfo } from '../../../../src/mesh/mod.ts'
import { gets, planOf, sketchOf } from '../../../results/runs.ts'
import { shellText } from './texts.ts'

beforeEach(() => void vi.useFakeTimers({ now: 0 }))
afterEach(() => void vi.useRealTimers())

const { decisions } = sketchOf(planOf('type: execute, duration: 1s'), [gets(1)])
const [START, RELEASE] = decisions.map(
  (decision): NodeDocument => ({ type: 'decision', decision, unilateral: false, waitedMs: 0 }),
) as [NodeDocument, NodeDocument]
const AGENT = { name: 'a', peerId: 'a', addrs: [] } as unknown as PeerInfo

/** Follows a plan that has started. `readAt` has the times at which the first server was read. */
function followed(count: number, failure?: string) {
  const [readAt, told]: [number[], string[]] = [[], []]
  const sources = Array.from({ length: count }, (_, at) => {
    const read = async () => {
      if (at === 0) readAt.push(Date.now())
      if (failure !== undefined) throw new Error(failure)
      return shellReplyIn(shellText(10 + Math.floor(Date.now() / 1000)), undefined)
    }
    return { name: `s${at}`, isSsh: true, source: { connect: async () => {}, read, close: async () => {} } }
  })

  const servers = new Servers(sources)
  const mesh = { peerId: 'command', peers: () => [], openClient: () => Promise.reject(new Error('no agent')) }
  servers.follow({ mesh, watcher: undefined, folder: () => null, tell: (line) => told.push(line) })
  servers.take(START, AGENT)
  return { servers, readAt, told }
}

it('reads once a second, and once more at the edge of a stage', async () => {
  const { servers, readAt, told } = followed(2)
  await vi.advanceTimersByTimeAsync(1700)
  servers.take(RELEASE, AGENT)
  await vi.advanceTimersByTimeAsync(1500)
  await servers.close()
  await vi.advanceTimersByTimeAsync(5000)
  expect([readAt, told]).toEqual([[0, 200, 1200, 1700, 2700], []])
})

it('very short stages do not multiply the readings', async () => {
  const { servers, readAt } = followed(1)
  for (let count = 0; count < 6000; count++) {
    servers.take(RELEASE, AGENT)
    await vi.advanceTimersByTimeAsync(10)
  }
  await servers.close()
  expect(readAt.length).toBeLessThan(2 * 60)
})

it('many servers are read less often, and the user is told once', async () => {
  const { servers, readAt, told } = followed(300)
  await vi.advanceTimersByTimeAsync(12_000)
  await servers.close()
  expect(readAt.at(-1)).toBe((readAt.at(-2) ?? 0) + 3000)
  expect(told).toEqual([expect.stringContaining('every 3 s')])
})

it('the terminal names only the first gaps', async () => {
  const { servers, told } = followed(20, 'it is off')
  await vi.advanceTimersByTimeAsync(30_000)
  await servers.close()
  expect(told).toHaveLength(6)
  expect(told[0]).toBe('note: the figures of the server s0 have a gap: it is off')
})
