/** Large decisions travel slowly, so nobody may request them more often than needed. */

import { expect, it } from 'vitest'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { charsOf } from './bandwidth.ts'
import { Rehearsal } from './rehearsal.ts'

const MEBI = 1024 * 1024
const MEMBERS = 8
const CHARS = 3 * MEBI
const STAGES = 2

/** What each host has received. */
function drawn(show: Rehearsal): Map<string, number> {
  const chars = new Map<string, number>()
  show.cluster.watchers.push({
    booted: () => undefined,
    fed: ({ host }, input) => {
      if (input.type === 'message') chars.set(host, (chars.get(host) ?? 0) + charsOf(input.message))
    },
    carried: () => undefined,
  })
  return chars
}

const barrier = barrierSpec('all_or_nothing', { barrierTimeoutMs: 300_000 })

it.each([20_000, 40_000, 100_000])(
  '8 members complete a plan with 3 Mi characters of results each at %i per ms, although leaders seem silent',
  (charsPerMs) => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const show = new Rehearsal({ count: MEMBERS, seed, chars: CHARS, charsPerMs })
      show.start(planOf({ submission: 'p', stages: STAGES, barrier, agents: MEMBERS }))
      const chars = drawn(show)
      show.until(60_000, () => show.cluster.live().every(({ host }) => show.endings()[host] !== undefined))
      expect(new Set(Object.values(show.endings())), `seed ${seed}`).toEqual(new Set(['completed']))
      // A ready isn't repeated while it may still be on its way.
      expect(show.cluster.sent.get('ready'), `seed ${seed}`).toBeLessThan(50)
      // A decision contains all results of a stage. Some members get it twice, from the old and the new leader.
      expect(Math.max(...chars.values()), `seed ${seed}`).toBeLessThan(2.5 * STAGES * MEMBERS * CHARS)
    }
  },
)

it.each([100, 3000, 9000])('a plan is sent once, even if a member needs %i ms to prepare', (armMs) => {
  const show = new Rehearsal({ count: 5, armMs: (host) => (host === 'c' ? armMs : 10) })
  show.start(planOf({ submission: 'p', stages: 1, barrier, agents: 5 }))
  expect(show.cluster.sent.get('propose')).toBe(4)
})
