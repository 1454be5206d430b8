/** Network outages: hosts that are alive stay members if they are reachable again before the policy's time limits. */

import { describe, expect, it } from 'vitest'
import type { Policy } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { Prng } from './prng.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'

/** Few histories have a member that is still silent when its time is up; 61 is one. */
const seeds = Array.from({ length: 70 }, (_, index) => index + 1)
const policies: readonly Policy[] = ['all_or_nothing', 'majority', 'best_effort']

/** A cluster at work: stages take 1 to 7 s, so that an outage hits all moments of a plan. */
function atWork(seed: number, policy: Policy): { show: Rehearsal; leader: Proc; prng: Prng } {
  const prng = new Prng(seed)
  const count = prng.pick([3, 5, 7])
  const show = new Rehearsal({ count, seed, stageMs: () => prng.between(1000, 7000) })
  const leader = show.start(planOf({ submission: 'p', stages: 4, barrier: barrierSpec(policy), agents: count }))
  show.cluster.run(show.cluster.now + prng.between(0, 15_000))
  return { show, leader, prng }
}

describe.each(policies)('%s', (policy) => {
  it('nobody is lost if the network fails for everybody for 2 to 20 s', () => {
    for (const seed of seeds) {
      const { show, prng } = atWork(seed, policy)
      const everybody = show.cluster.live()
      const lastsMs = prng.between(2000, 20_000)
      show.separate(everybody, everybody, prng.pick(['drop', 'hold']), lastsMs)
      show.cluster.run(show.cluster.now + lastsMs)
      show.cluster.heal()
      show.until(90_000, () => everybody.every(({ host }) => show.endings()[host] !== undefined))
      const about = `seed ${seed}, ${everybody.length} hosts, ${lastsMs.toFixed(0)} ms`
      expect(new Set(Object.values(show.endings())), about).toEqual(new Set(['completed']))
      expect(show.exclusions(), about).toEqual([])
    }
  })
})

describe.each(['majority', 'best_effort'] as const)('%s', (policy) => {
  it('the others continue within 6 s if a minority with the leader is cut off', () => {
    for (const seed of seeds) {
      const { show, leader, prng } = atWork(seed, policy)
      const size = Math.floor((show.cluster.live().length - 1) / 2)
      const lost = [leader, ...prng.shuffled(show.others(leader)).slice(0, prng.int(0, size - 1))]
      const rest = show.cluster.live().filter((proc) => !lost.includes(proc))
      const position = () => Math.min(...rest.map((proc) => show.cluster.statusOf(proc).sequence))
      // Everybody waits for the lost members at the next barrier. The test measures how long.
      const cutAt = show.cluster.now
      show.separate(lost, rest, prng.pick(['drop', 'hold']), 60_000)
      const before = position()
      const about = `seed ${seed}, ${lost.length} of ${lost.length + rest.length} hosts`
      const allWait = () => rest.every(({ stage }) => stage === null)
      const ended = () => rest.every(({ host }) => show.endings()[host] !== undefined)
      show.until(10_000, () => allWait() || position() > before || ended())
      const since = Math.max(cutAt, show.cluster.now)
      show.until(20_000, () => position() > before || ended())
      expect(show.cluster.now, about).toBeLessThan(Math.max(cutAt + 6000, since + 100))
      show.until(90_000, ended)
      expect(new Set(rest.map(({ host }) => show.endings()[host])), about).toEqual(new Set(['completed']))
    }
  })
})
