/** The limits of launchers measure silence, so many hosts may take long together. */

import { afterEach, expect, it, vi } from 'vitest'
import { StartProgress } from '../../../src/cli/launch/kubernetes/pod-start.ts'
import { leavePeers, type PeerToLeave } from '../../../src/cli/launch/leave.ts'
import { newAftermath, type Outcome } from '../../../src/cli/session/outcome.ts'

afterEach(() => vi.useRealTimers())

it('hosts may stop one after another, and only a silent one is kept', async () => {
  vi.useFakeTimers()
  const peers = [15, 30, 45, 60, 1000].map(
    (seconds): PeerToLeave => ({
      target: `after-${seconds}`,
      agent: `after-${seconds}`,
      stop: () => new Promise<boolean>((resolve) => setTimeout(resolve, 1000 * seconds, true)),
      hasResults: async () => 'no',
      fetch: async () => {},
      resultFolders: async () => [],
      remove: async () => {},
    }),
  )

  const kept = leavePeers(peers, { started: 'unknown', end: null, aftermath: newAftermath() })
  await vi.advanceTimersByTimeAsync(81_000)
  expect((await kept).map(({ target }) => target)).toEqual(['after-1000'])
})

it.each([
  ['a completed plan', 'completed', [], 60],
  ['an aborted plan', 'aborted', [], 20],
  ['a plan that has gone on without it', 'completed', [{ name: 'c', reason: 'dead', silentMs: 5000 }], 20],
  ['a plan that has waited a minute for it', 'aborted', [{ name: 'c', reason: 'dead', silentMs: 60_000 }], 5],
])('after %s (%s, %j), a silent host gets %i s', async (_, status, excluded, seconds) => {
  vi.useFakeTimers()
  const never = () => new Promise<never>(() => {})
  const peer = {
    target: 'host',
    agent: 'c',
    stop: never,
    hasResults: never,
    fetch: never,
    resultFolders: never,
    remove: never,
  }
  const end = { status, summary: { stages: [{ excluded }] } } as unknown as Outcome
  const hasLeft = vi.fn()
  void leavePeers([peer], { started: 'yes', end, aftermath: newAftermath() }).then(hasLeft)

  await vi.advanceTimersByTimeAsync(1000 * seconds - 1)
  expect(hasLeft).not.toHaveBeenCalled()
  await vi.advanceTimersByTimeAsync(2)
  expect(hasLeft).toHaveBeenCalledWith([peer])
})

it('the wait for pods begins again when one gets further, but not when it falls back', () => {
  const progress = new StartProgress()
  const states = ['starting', 'starting', 'running', 'starting', 'running'] as const
  const waiting = { name: 'b', state: 'starting' } as const
  const waits = states.map((state, at) => progress.stillMs([{ name: 'a', state }, waiting], 1000 * at))
  expect(waits).toEqual([0, 1000, 0, 1000, 2000])
})
