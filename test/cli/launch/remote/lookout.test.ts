/** When a command stops waiting for hosts whose agents it doesn't hear. */

import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Lookout } from '../../../../src/cli/launch/remote/lookout.ts'
import type { PeerState } from '../../../../src/cli/launch/remote/peer-folder.ts'

const MINUTE = 60_000

beforeEach(() => void vi.useFakeTimers())
afterEach(() => {
  vi.restoreAllMocks()
  vi.useRealTimers()
})

/** The test may change `states` later. */
function watching(...states: (PeerState | 'refused' | 'frozen')[]) {
  const stop = vi.fn(async () => {})
  const look = vi.fn(async (at: number): Promise<PeerState> => {
    const state = states[at] ?? 'unknown'
    if (state === 'frozen') return 'working'
    return state === 'refused' ? 'unknown' : state
  })
  const lookout = new Lookout(
    states.map((_, at) => ({
      look: () => look(at),
      isRefused: () => states[at] === 'refused',
      isFrozen: () => states[at] === 'frozen',
      stop,
    })),
  )
  const orderly = new AbortController()
  lookout.start(orderly.signal)

  const after = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms)
    return await Promise.race([lookout.outcome, 'waits'])
  }
  return { lookout, orderly, states, look, stop, after }
}

it('asks no host while an agent is heard', async () => {
  const { lookout, look, after } = watching('working')
  setInterval(() => lookout.heard(), 2000)
  expect([await after(MINUTE), look.mock.calls]).toEqual(['waits', []])
})

it('gives up 15 minutes after the last host with a working peer has answered', async () => {
  const { states, after } = watching('working', 'ended')
  expect(await after(20 * MINUTE)).toBe('waits')
  states[0] = 'unknown'
  expect(await after(14.8 * MINUTE)).toBe('waits')
  expect(await after(0.3 * MINUTE)).toBe('unreachable')
})

it('gives up once all working peers have been frozen for 15 minutes', async () => {
  const { states, after } = watching('working', 'frozen')
  expect(await after(20 * MINUTE)).toBe('waits')
  states[0] = 'frozen'
  expect([await after(14.8 * MINUTE), await after(0.3 * MINUTE)]).toEqual(['waits', 'unreachable'])
})

it("doesn't count the time in which the machine slept", async () => {
  const { after } = watching('unknown')
  const awake = performance.now.bind(performance)
  vi.spyOn(performance, 'now').mockImplementation(() => awake() + 600 * MINUTE)
  expect(await after(14 * MINUTE)).toBe('waits')
})

it.each([
  [['decided', 'ended', 'gone', 'idle'], 'over', 'over'],
  [['decided', 'unknown'], 'waits', 'over'],
  [['decided', 'working'], 'waits', 'over'],
  [['ended', 'unknown'], 'waits', 'waits'],
  [['refused', 'unknown'], 'refused', 'refused'],
  [['refused', 'working'], 'waits', 'waits'],
] as const)('with the answers %j: %s at once, and %s after a minute', async (states, soon, later) => {
  const { after } = watching(...states)
  expect([await after(5000), await after(MINUTE)]).toEqual([soon, later])
})

it('after Ctrl-C, gives up on silent hosts, and has those that answer stop their peers', async () => {
  const silent = watching('unknown')
  const answering = watching('working')
  for (const { orderly } of [silent, answering]) orderly.abort()
  expect([await silent.after(10_000), await answering.after(MINUTE)]).toEqual(['not stopped', 'waits'])
  expect(answering.stop).toHaveBeenCalled()
})
