/** Members fail while they pass results on. All times are simulated. */

import { expect, it } from 'vitest'
import type { Message } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'
import { BYTES_PER_MS, Scales, startsAfter } from './scale.ts'

const COUNT = 16
/** As much as 1,000 members have after a stage of one minute. */
const ALL_CHARS = 15_000_000

/** One barrier. `prepare` runs during the stage before it. */
function barrier(prepare: (show: Rehearsal, leader: Proc) => void, charsPerMs = BYTES_PER_MS) {
  const show = new Rehearsal({ count: COUNT, stageMs: () => 2000, chars: ALL_CHARS / COUNT, charsPerMs })
  const leader = show.start(planOf({ submission: 'p', stages: 2, barrier: barrierSpec('majority'), agents: COUNT }))
  const scales = new Scales()
  show.cluster.watchers.push(scales)
  prepare(show, leader)
  show.until(30_000, () => show.cluster.live().every(({ stage }) => stage?.sequence === 2))
  const starts = startsAfter(show, 1)
  return {
    ms: Math.max(...starts),
    skewMs: Math.max(...starts) - Math.min(...starts),
    copies: Math.max(...scales.sent.values()) / ALL_CHARS,
    toldLate: show.seen.filter(
      ({ at, host, output }) =>
        output.type === 'run_stage' && output.startAt < (show.cluster.procOn(host)?.clock.at(at) ?? 0),
    ).length,
    survivors: starts.length,
  }
}

/** Calls `act` when message `number` of these types is sent. */
function onSent(show: Rehearsal, types: readonly Message['type'][], number: number, act: (to: Proc) => void): void {
  let count = 0
  show.cluster.watchers.push({
    booted: () => undefined,
    fed: () => undefined,
    carried: (proc, output) => {
      if (output.type !== 'send' || !types.includes(output.message.type)) return
      count += 1
      const to = proc.links.get(output.to)
      if (count === number && to !== undefined) act(to)
    },
  })
}

it.each([
  ['power', ['pass'], 1000],
  ['power', ['propose', 'relay'], 1000],
  ['kill', ['pass'], 200],
  ['kill', ['propose', 'relay'], 200],
] as const)(
  'a member dies (%s) before it gets %j: all start together, at most %i ms later',
  (ending, types, delayMs) => {
    const usualMs = barrier(() => undefined).ms
    for (const number of types[0] === 'pass' ? [1, 2, 4, 7] : [1, 2, 5, 15]) {
      const seen = barrier((show) => onSent(show, types, number, (to) => show.cluster.crash(to, ending)))
      expect(seen.survivors).toBe(COUNT - 1)
      expect(seen.ms - usualMs, `message ${number}`).toBeLessThan(delayMs)
      expect(seen.toldLate).toBe(0)
      expect(seen.skewMs).toBeLessThan(2)
      expect(seen.copies).toBeLessThan(3)
    }
  },
)

it.each([1, 4, 13])('the leader is killed at copy %i: the next one spreads the results', (number) => {
  const seen = barrier((show, leader) => onSent(show, ['relay'], number, () => show.cluster.crash(leader, 'kill')))
  expect(seen.survivors).toBe(COUNT - 1)
  expect(seen.ms).toBeLessThan(1000)
  expect(seen.skewMs).toBeLessThan(2)
  // Two copies for each leader.
  expect(seen.copies).toBeLessThan(5)
})

it('members that reach only the leader get the results from it', () => {
  const seen = barrier((show, leader) => show.cut(show.others(leader), show.others(leader)))
  expect(seen.survivors).toBe(COUNT)
  expect(seen.ms).toBeLessThan(2000)
})

it("links of 0.4 Gb/s aren't mistaken for dead members", () => {
  const seen = barrier(() => undefined, BYTES_PER_MS / 25)
  expect(seen.copies).toBeLessThan(3)
  expect(seen.skewMs).toBeLessThan(2)
})
