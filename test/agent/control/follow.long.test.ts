/** Which peers a client follows, and whose decisions it accepts. The peers are simulated. */

import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { NodeDocument } from '../../../src/agent/control/client-protocol.ts'
import { type FollowEnd, followPlan } from '../../../src/agent/control/follow.ts'
import type { Decision, Member, PlanStatus } from '../../../src/barrier/mod.ts'
import type { ClientChannel, PeerInfo } from '../../../src/mesh/mod.ts'
import { stopWith } from '../../barrier/stops.ts'
import { madeUpRun } from '../../results/samples.ts'

const work = { seconds: 1 }
const { decisions } = madeUpRun({
  agents: ['a', 'b', 'c'],
  stages: ['one', 'two', 'three'].map((name) => ({
    name,
    policy: 'best_effort',
    works: { a: work, b: work, c: work },
    leader: 'a',
    term: 1,
  })),
})

/** The answers of a peer in the group; with `of`, those of one that continues alone after that sequence. */
function decided(sequence: number, of: string | null = null): NodeDocument {
  const decision = decisions[sequence]
  if (decision === undefined) throw new Error(`no decision ${sequence}`)
  const own = decision.members.filter(({ name }) => name === of)
  return {
    type: 'decision',
    decision: of === null ? decision : { ...decision, leader: of, members: own },
    unilateral: of !== null,
    waitedMs: 0,
  }
}

function without(name: string, sequence: number): NodeDocument {
  const document = decided(sequence)
  if (document.type !== 'decision') throw new Error('no decision')
  const members = document.decision.members.filter((member) => member.name !== name)
  return { ...document, decision: { ...document.decision, members } }
}

const TOO_FEW = { code: 'too_few', members: 3, agents: [], more: 0 } as const

function finished(status: PlanStatus, unilateral: boolean): NodeDocument {
  return {
    type: 'finished',
    plan: { number: 1, uid: 'made-up' },
    status,
    ending: status === 'quorum_lost' ? TOO_FEW : null,
    unilateral,
  }
}

/**
 * `starved`: no peer answers for the first half minute of the test. `works`: the peer is still running the plan. `leaderless`: it
 * waits for a majority until the client leaves.
 */
type Step = NodeDocument | 'silence' | 'starved' | 'works' | 'leaderless'
const STARVED_MS = 30_000
const leaderless = {
  plan: { number: 1, uid: 'made-up' },
  sinceMs: 3000,
  members: 3,
  missing: [{ name: 'b', reason: 'not connected' }],
  givesUpInMs: 100_000,
  next: 'quorum_lost',
}
/** Longer than the follower waits for one answer. */
const WORK_MS = 3500

/**
 * What each peer answers to any client; then the stream ends. `away` peers can't be reached until the client follows
 * one that continued alone.
 */
async function follow(
  script: Readonly<Record<string, readonly Step[]>>,
  away: Set<string> = new Set(),
  more: Partial<Parameters<typeof followPlan>[0]> = {},
): Promise<{
  end: FollowEnd
  taken: string[]
  progress: number
  silent: (readonly string[])[]
  /** The peers that were asked for the plan's documents, in order. */
  followed: string[]
  seconds: number
}> {
  const startedAt = performance.now()
  const silent: (readonly string[])[] = []
  const taken: string[] = []
  const followed: string[] = []
  let progress = 0
  const openClient = async (peerId: string): Promise<ClientChannel> => {
    const name = peerId.replace('peer-', '')
    const send = async (request: unknown): Promise<void> => {
      if (typeof request === 'object' && request !== null && 'after' in request) followed.push(name)
    }
    return { ...channelOf(peerId, script[name] ?? [], startedAt), send }
  }
  const end = await followPlan({
    mesh: {
      peerId: 'client',
      peers: () => Object.keys(script).map((name) => ({ ...infoOf(name), connected: !away.has(name) })),
      onEvent: () => () => {},
      crowdedMs: () => 0,
      openClient,
    },
    plan: { yaml: 'stages: made up', agents: null, submission: 'made-up-submission' },
    detach: false,
    abortPlan: new AbortController().signal,
    onDocument: (document) => {
      if (document.type === 'progress') progress += 1
      if (document.type !== 'decision') return
      taken.push(show(document.decision, document.unilateral))
      if (document.unilateral) away.clear()
    },
    onOverruled: (sequence) => taken.push(`back to ${sequence}`),
    onSilent: (names) => silent.push(names),
    onWaiting: (name) => taken.push(`waits for ${name}`),
    ...more,
  })
  return { end, taken, progress, silent, followed, seconds: (performance.now() - startedAt) / 1000 }
}

function show({ sequence, leader }: Decision, unilateral: boolean): string {
  return `${sequence} ${unilateral ? 'alone' : 'by'} ${leader}`
}

function infoOf(name: string): PeerInfo {
  const peer: Member = { peer: `peer-${name}`, name, incarnation: '1' }
  return {
    ...peer,
    peerId: peer.peer,
    role: 'agent',
    version: '0.1.0',
    runtime: 'node',
    addrs: [],
    connected: true,
  }
}

function channelOf(peer: string, script: readonly Step[], startedAt: number): ClientChannel {
  let isOpen = true
  async function* documents(): AsyncGenerator<unknown> {
    for (const step of script) {
      if (step === 'silence') await new Promise(() => {})
      else if (step === 'leaderless') {
        while (isOpen) {
          yield { type: 'alive', leaderless }
          await new Promise((resolve) => setTimeout(resolve, 100))
        }
      } else if (step === 'works') {
        while (performance.now() < startedAt + WORK_MS) {
          yield { type: 'alive', leaderless: null }
          await new Promise((resolve) => setTimeout(resolve, 100))
        }
      } else if (step === 'starved') {
        await new Promise((resolve) => setTimeout(resolve, Math.max(0, startedAt + STARVED_MS - performance.now())))
      } else yield step
    }
  }
  const close = async () => {
    isOpen = false
  }
  return { peer, send: () => Promise.resolve(), documents: documents(), close }
}

/** Simulated time passes as fast as possible. */
async function followFast(...args: Parameters<typeof follow>): ReturnType<typeof follow> {
  let isOver = false
  const following = follow(...args).finally(() => {
    isOver = true
  })
  while (!isOver) await vi.advanceTimersByTimeAsync(100)
  return await following
}

it('follows the group if the followed peer continues alone', async () => {
  const { end, taken } = await follow({
    a: [decided(0), decided(1), decided(2, 'a'), decided(3, 'a'), finished('completed', true)],
    b: [decided(0), decided(1), without('a', 2), without('a', 3), finished('completed', false)],
  })
  expect(taken).toEqual(['0 by a', '1 by a', '2 by a', '3 by a'])
  expect(end).toMatchObject({ kind: 'finished', status: 'completed', unilateral: false })
})

it('passes over silent peers for one that has answered the abort with its decision', async () => {
  const abort = new AbortController()
  const { end, followed } = await follow(
    { a: [decided(0), 'silence'], b: ['silence'], c: [finished('aborted', false)] },
    new Set(),
    { abortPlan: abort.signal, onDocument: () => abort.abort(stopWith('by hand')) },
  )
  expect(end).toMatchObject({ kind: 'finished', status: 'aborted', unilateral: false })
  expect(followed).toEqual(['a', 'c'])
})

it('follows the side that has a leader after a split', async () => {
  const { end, taken } = await follow({
    a: [decided(0), 'leaderless'],
    b: [decided(0), decided(1), decided(2), decided(3), finished('completed', false)],
  })
  expect(taken).toEqual(['0 by a', '1 by a', '2 by a', '3 by a'])
  expect(end).toMatchObject({ status: 'completed' })
})

it('stays with its peer on a crowded host, where silence and elections take longer', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const script = [decided(0), { type: 'alive', leaderless }, 'starved', finished('completed', false)] as Step[]
  const openClient = vi.fn(async (peer: string) => channelOf(peer, script, performance.now() - 10_000))
  const peers = () => ['a', 'b'].map(infoOf)
  const mesh = { peerId: 'client', peers, onEvent: () => () => {}, openClient, crowdedMs: () => 25_000 }
  const { end } = await followFast({}, new Set(), { mesh })
  expect(end).toMatchObject({ status: 'completed' })
  expect(openClient).toHaveBeenCalledOnce()
})

it('ignores a peer that was excluded before it continued alone', async () => {
  const { end, taken } = await follow({
    b: [decided(0), without('a', 1), finished('excluded', false)],
    a: [decided(0), decided(1, 'a'), decided(2, 'a'), decided(3, 'a'), finished('completed', true)],
    c: [decided(0), without('a', 1), without('a', 2), without('a', 3), finished('completed', false)],
  })
  expect(taken).toEqual(['0 by a', '1 by a', '2 by a', '3 by a'])
  expect(end).toMatchObject({ status: 'completed', unilateral: false })
})

it('follows a single peer to the end if all remaining peers continue alone', async () => {
  const { end, taken } = await follow({
    a: [decided(0), decided(1), decided(2, 'a'), decided(3, 'a'), finished('completed', true)],
    b: [decided(0), decided(1), decided(2, 'b'), decided(3, 'b'), finished('completed', true)],
  })
  expect(taken).toEqual(['0 by a', '1 by a', '2 alone a', '3 alone a'])
  expect(end).toMatchObject({ status: 'completed', unilateral: true })
})

it('ends when the peer that continued alone stops', async () => {
  const { end, taken } = await follow({
    a: [decided(0), decided(1, 'a'), finished('quorum_lost', true)],
    b: [decided(0), finished('quorum_lost', false)],
  })
  expect(taken).toEqual(['0 by a', '1 alone a'])
  expect(end).toMatchObject({ status: 'quorum_lost', unilateral: true })
})

it('knows that a dead minority has not completed the plan', async () => {
  const ending = { ...TOO_FEW, agents: [{ name: 'b', reason: 'dead' }] } as const
  const gaveUp = { ...finished('quorum_lost', false), ending }
  const { end } = await follow({ a: [decided(0), decided(1), gaveUp], b: [], c: [gaveUp] }, new Set(['b']))
  expect(end).toHaveProperty('ending', ending)
})

it('reports for which agents the end of the plan is unknown', async () => {
  const cutOff = { a: [decided(0), decided(1), finished('quorum_lost', false)] }
  const { end } = await follow({ ...cutOff, b: [] }, new Set(['b']))
  expect(end).toMatchObject({ status: 'quorum_lost' })
  expect(end).toHaveProperty('ending', { ...TOO_FEW, unheard: { agents: ['b', 'c'], more: 0 } })
  const ends = { b: [finished('quorum_lost', false)], c: [finished('excluded', false)] } as const
  expect((await follow({ ...cutOff, ...ends })).end).toHaveProperty('ending', TOO_FEW)
})

it('returns to a peer that continued alone if the others do not know the plan', async () => {
  const { end, taken } = await follow({
    a: [decided(0), decided(1), decided(2, 'a'), decided(3, 'a'), finished('completed', true)],
    w: [{ type: 'no_plan' }],
  })
  expect(taken).toEqual(['0 by a', '1 by a', '2 alone a', '3 alone a'])
  expect(end).toMatchObject({ status: 'completed', unilateral: true })
})

it('switches from a peer that continued alone to the group as soon as it can be reached', async () => {
  const away = new Set(['b', 'c'])
  const { end, taken } = await follow(
    {
      a: [decided(0), decided(1), decided(2, 'a'), 'silence'],
      // It is still waiting for the others.
      b: [decided(0), decided(1), 'silence'],
      c: [decided(0), decided(1), without('a', 2), without('a', 3), finished('completed', false)],
    },
    away,
  )
  expect(taken).toEqual(['0 by a', '1 by a', '2 alone a', 'back to 1', '2 by a', '3 by a'])
  expect(end).toMatchObject({ status: 'completed', unilateral: false })
})

it('waits for the group if a peer completes the plan alone while the others are still at work', async () => {
  const script = {
    a: [decided(0), decided(1), decided(2, 'a'), decided(3, 'a'), finished('completed', true)],
    b: [decided(0), decided(1), 'works', without('a', 2), without('a', 3), finished('completed', false)],
  } as const
  const { end, taken } = await follow(script, new Set(['b']))
  const own = ['0 by a', '1 by a', '2 alone a', '3 alone a']
  expect(taken).toEqual([...own, 'waits for b', 'back to 1', '2 by a', '3 by a'])
  expect(end).toMatchObject({ kind: 'finished', status: 'completed', unilateral: false })
})

it('stays with a peer that continued alone while the others know nothing more', async () => {
  const away = new Set(['b'])
  const { end, taken } = await follow(
    {
      a: [decided(0), decided(1, 'a'), decided(2, 'a'), decided(3, 'a'), finished('completed', true)],
      b: [decided(0), decided(1, 'b'), 'silence'],
    },
    away,
  )
  expect(taken).toEqual(['0 by a', '1 alone a', '2 alone a', '3 alone a'])
  expect(end).toMatchObject({ status: 'completed', unilateral: true })
})

it('keeps all decisions but little progress of a peer that it may return to', async () => {
  const figures = { seconds: 1, ops: 1, bytes: 1, errors: 0, opsPerSecond: 1, bytesPerSecond: 1, p99Ns: 1, done: null }
  const passing: NodeDocument = { type: 'progress', peer: 'peer-a', sequence: 2, progress: figures }
  const own = [decided(2, 'a'), ...Array.from({ length: 1000 }, () => passing), decided(3, 'a')]
  const { end, taken, progress } = await follow({
    a: [decided(0), decided(1), ...own, finished('completed', true)],
    w: [{ type: 'no_plan' }],
  })
  expect(taken).toEqual(['0 by a', '1 by a', '2 alone a', '3 alone a'])
  expect(end).toMatchObject({ status: 'completed', unilateral: true })
  expect(progress).toBeGreaterThan(0)
  expect(progress).toBeLessThan(100)
})

describe('no peer answers', () => {
  beforeEach(() => void vi.useFakeTimers())
  afterEach(() => void vi.useRealTimers())

  it('waits for connected peers, and reports once that they are silent', async () => {
    const rest = [decided(0), decided(1), decided(2), decided(3), finished('completed', false)]
    const { end, taken, silent } = await followFast({ a: ['starved', ...rest], b: ['silence'] })
    expect(taken).toEqual(['0 by a', '1 by a', '2 by a', '3 by a'])
    expect(end).toMatchObject({ kind: 'finished', status: 'completed' })
    expect(silent).toEqual([['a', 'b']])
  })

  it('only names the silent peers that it has asked', async () => {
    const rest = [decided(0), decided(1), decided(2), decided(3), finished('completed', false)]
    const { silent } = await followFast({ a: ['silence'], b: ['silence'], c: ['silence'], d: rest })
    expect(silent).toEqual([['a', 'b']])
  })

  it('asks all peers in turn, so that two silent ones do not hide a third', async () => {
    const peers = () => ['b', 'c', 'a'].map(infoOf)
    let isBack = false
    const openClient = async (peer: string) => {
      const script: Step[] = peer === 'peer-a' && isBack ? [decided(0), finished('completed', false)] : ['silence']
      isBack ||= peer === 'peer-a'
      return channelOf(peer, script, 0)
    }
    const { end } = await followFast({}, new Set(), {
      mesh: { peerId: 'client', peers, onEvent: () => () => {}, openClient, crowdedMs: () => 0 },
    })
    expect(end).toMatchObject({ kind: 'finished', status: 'completed' })
  })

  it('gives up after a minute', async () => {
    const { end, seconds } = await followFast({ a: ['silence'], b: ['silence'] })
    expect(end).toEqual({ kind: 'lost', silent: ['a', 'b'] })
    expect(seconds).toBeGreaterThanOrEqual(60)
    expect(seconds).toBeLessThan(80)
  })

  it('looks for them as long as an accepted plan can run', async () => {
    const plan = { yaml: '', agents: null, submission: 'made-up-submission', isAccepted: true }
    const { end, seconds } = await followFast({ a: ['silence'] }, new Set(), { plan, patienceMs: 600_000 })
    expect(end).toEqual({ kind: 'lost', silent: ['a'] })
    expect(seconds).toBeGreaterThanOrEqual(600)
    expect(seconds).toBeLessThan(620)
  })

  it.each([
    ['is connected', { a: ['silence'] }, ['a']],
    ['knows of the plan', { a: [{ type: 'no_plan' }] }, []],
  ] as const)('is lost after ten seconds when nobody %s', async (_, script, away) => {
    const { end, silent, seconds } = await followFast(script, new Set(away))
    expect(end).toEqual({ kind: 'lost', silent: [] })
    expect(silent).toEqual([])
    expect(seconds).toBeGreaterThanOrEqual(10)
    expect(seconds).toBeLessThan(12)
  })
})
