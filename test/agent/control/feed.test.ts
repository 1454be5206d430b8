/** What a node sends to clients that follow a plan. */

import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { ALIVE_INTERVAL_MS, type NodeDocument } from '../../../src/agent/control/client-protocol.ts'
import { Source } from '../../../src/agent/control/source.ts'
import { ProgressReports } from '../../../src/agent/progress-reports.ts'
import type { Leaderless } from '../../../src/barrier/mod.ts'
import type { ClientChannel, MeshEvent, PeerInfo } from '../../../src/mesh/mod.ts'
import type { PerfSample } from '../../../src/work/results/rows.ts'
import { ledgerOf } from '../../io/kinds/integrity/sample-ledger.ts'
import { History } from '../../results/histories.ts'
import { madeUpRun } from '../../results/samples.ts'
import { idleFeed } from './idle-feed.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const { start } = madeUpRun({
  agents: ['a'],
  stages: [{ name: 'one', leader: 'a', term: 1, works: { a: { seconds: 1 } } }],
})
const { plan } = start
const finished = { type: 'finished', plan, status: 'completed', ending: null, unilateral: false } as const

/** What a client makes of these documents. */
function sourceOf(sent: readonly unknown[]): Source {
  const channel = { peer: 'a', documents: Readable.from(sent), send: async () => {}, close: async () => {} }
  return new Source({} as PeerInfo, channel, { abortPlan: new AbortController().signal }, () => 1000)
}

it('a plan that ended before its submitter arrived can still be followed', async () => {
  const feed = idleFeed('a')
  const sent: unknown[] = []
  let isDrained = false
  const drained = feed.drain(2000).then(() => {
    isDrained = true
  })
  await vi.advanceTimersByTimeAsync(1500)
  expect(isDrained).toBe(false)
  const channel: ClientChannel = {
    peer: 'client',
    send: async (document) => void sent.push(document),
    documents: (async function* () {})(),
    close: async () => {},
  }
  feed.follow(channel, { plan, start, decisions: [], observed: [], clients: new Set<string>(), finished }, -1)
  await drained
  expect(sent).toEqual([finished])
})

it('a client that attaches after a takeover hears who leads', async () => {
  const feed = idleFeed('a')
  const sent: unknown[] = []
  const send = async (document: unknown) => void sent.push(document)
  const channel: ClientChannel = { peer: 'client', send, documents: (async function* () {})(), close: async () => {} }
  feed.onMeshEvent({ type: 'leader_elected', name: 'b', ballot: { term: 2, peer: 'b' } } as MeshEvent)
  feed.follow(channel, { plan, start, decisions: [], observed: [], clients: new Set<string>(), finished: null }, -1)
  await vi.advanceTimersByTimeAsync(1)
  expect(sent).toEqual([{ type: 'leader', name: 'b' }])
})

it('states that wait together travel as one document, and the client gets each in its place', async () => {
  const feed = idleFeed('a')
  const sent: unknown[] = []
  const send = async (document: unknown) => void sent.push(JSON.parse(JSON.stringify(document)))
  const channel: ClientChannel = { peer: 'client', send, documents: (async function* () {})(), close: async () => {} }
  feed.follow(channel, { plan, start, decisions: [], observed: [], clients: new Set<string>(), finished: null }, -1)
  const posts = Array.from({ length: 20 }, (_, at) => ({ topic: 'ledger', message: ledgerOf(`agent-${at}`, 1) }))
  for (const post of posts) feed.onPost(plan, post)
  feed.onMeshEvent({ ...finished, type: 'plan_finished', reports: [] })
  await feed.drain(1000)
  expect(sent).toMatchObject([{ packed: { length: 16 } }, { packed: { length: 4 } }, finished])
  const source = sourceOf(sent)
  for (const post of posts) expect(await source.next()).toEqual({ type: 'post', post })
  expect(await source.next()).toEqual(finished)
})

it('a client gets the newest progress of each of 1,000 agents, in a few documents', async () => {
  const agents = Array.from({ length: 1000 }, (_, at) => `host-${at}`)
  const members = agents.map((name) => ({ ...start.members[0], peer: name, name })) as typeof start.members
  const feed = idleFeed('a')
  const sent: unknown[] = []
  const send = async (document: unknown) => void sent.push(document)
  const channel: ClientChannel = { peer: 'client', send, documents: (async function* () {})(), close: async () => {} }
  const kept = { plan, decisions: [], observed: [], clients: new Set<string>(), finished: null }
  feed.follow(channel, { ...kept, start: { ...start, members } }, -1)

  const rates = { opsPerSecond: 1, bytesPerSecond: 1, p99Ns: 1, done: null }
  const reportOf = (ops: number) => ({
    sequence: 1,
    progress: { seconds: ops, ops, bytes: 0, errors: 0, ...rates },
    latencies: [{ op: 'get', totalNs: ops, first: 0, counts: [ops] }],
  })
  for (const ops of [1, 2]) for (const peer of agents) feed.onProgress(peer, { uid: plan.uid, ...reportOf(ops) })
  await vi.advanceTimersByTimeAsync(500)

  expect(sent).toHaveLength(4)
  const source = sourceOf(sent)
  for (const peer of agents) expect(await source.next()).toEqual({ type: 'progress', peer, ...reportOf(2) })
})

it('the progress of 200 agents with wide histograms takes less than 100 KB a second', async () => {
  const history = new History({ seed: 1, agents: 200, seconds: 1, shape: 'bursty', opsPerSecond: 2000 })
  const members = history.names.map((name) => {
    return { ...start.members[0], peer: createHash('sha256').update(name).digest('base64'), name }
  }) as typeof start.members
  const feed = idleFeed('a')
  let bytes = 0
  const send = async (document: unknown): Promise<void> => {
    bytes += JSON.stringify(document).length
  }
  const channel: ClientChannel = { peer: 'client', send, documents: (async function* () {})(), close: async () => {} }
  const kept = { plan, decisions: [], observed: [], clients: new Set<string>(), finished: null }
  feed.follow(channel, { ...kept, start: { ...start, members } }, -1)

  for (const [at, { peer }] of members.entries()) {
    const [sample] = history.samplesOf(at)
    const { ops, p50Ns, p99Ns, maxNs, histogram, machine, bins = { first: 0, counts: [] } } = sample as PerfSample
    const latencies = [{ op: 'get' as const, totalNs: p50Ns * ops, ...bins }]
    const counts = { seconds: 1, ops, bytes: 4096 * ops, errors: 0, opsPerSecond: ops, bytesPerSecond: 4096 * ops }
    const host = machine && { sample: machine, ageSeconds: 0.2 }
    const progress = { ...counts, done: 0.5, p50Ns, p99Ns, maxNs, histogram, latencies, host }
    feed.onProgress(
      peer,
      new ProgressReports(plan.uid, members.length, `client-${at}.storage.example.com`).next(1, progress),
    )
    await vi.advanceTimersByTimeAsync(1000 / members.length)
  }
  await vi.advanceTimersByTimeAsync(100)

  // The agent's editions and heartbeats need the rest.
  expect(bytes).toBeLessThan(60_000)
})

it('a node does not wait forever for a submitter', async () => {
  const drained = idleFeed('a').drain(2000)
  await vi.advanceTimersByTimeAsync(2000)
  await drained
})

it('a client gets only news, and a sign of life if there is none', async () => {
  let leaderless: Leaderless | null = null
  const feed = idleFeed('a', () => leaderless)
  const sent: NodeDocument[] = []
  const send = async (document: unknown) => void sent.push(document as NodeDocument)
  const channel = { peer: 'client', send, documents: (async function* () {})(), close: async () => {} }
  feed.follow(channel, { plan, start, decisions: [], observed: [], clients: new Set<string>(), finished: null }, -1)
  let digestSequence = 0
  const second = async (ready: string[]) => {
    digestSequence += 1
    const digest = { plan, sequence: 1, digestSequence, ready, failed: [], waiting: [], dead: [] }
    feed.onMeshEvent({ type: 'progress', digest })
    await vi.advanceTimersByTimeAsync(ALIVE_INTERVAL_MS)
    return sent.splice(0).map(({ type }) => type)
  }
  expect(await second([])).toEqual(['digest', 'alive'])
  expect(await second([])).toEqual(['alive'])
  expect(await second(['a'])).toEqual(['digest'])
  leaderless = { plan, sinceMs: 60_000, members: 3, missing: [], givesUpInMs: null, next: 'quorum_lost' }
  expect(await second(['a', 'b'])).toEqual(['digest', 'alive'])
  leaderless = null
  expect(await second(['a', 'b', 'c'])).toEqual(['digest', 'alive'])
})
