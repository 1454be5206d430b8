/**
 * Histories of a bad network: which peers can't reach each other, when and for how long. Sometimes the leader also
 * dies.
 */

import { Prng } from '../sim/prng.ts'
import type { Act, History, HistoryLimits, Step, When } from './history.ts'
import { HELD, policies } from './plan.ts'

export const outageKinds = [
  'nobody reaches anybody',
  'one peer is cut off',
  'pairs are cut',
  'one direction is cut',
  'groups are split',
  'an outage, and a leader that dies',
  'outage after outage',
] as const

export type OutageKind = (typeof outageKinds)[number]

const [HELD_AT] = HELD
const waiting: When = { kind: 'waiting', sequence: HELD_AT }
const working: When = { kind: 'started', sequence: HELD_AT + 1 }
const atOnce: When = { kind: 'at once' }
/** Short enough that another outage can follow. */
const SHORT_MS = 8000

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

/** Derives a history from a seed: five to seven peers on separate hosts. */
export function outageHistoryOf(seed: number, { runtimes }: Pick<HistoryLimits, 'runtimes'>): History {
  const prng = new Prng(seed)
  const kind = outageKinds[seed % outageKinds.length] ?? 'nobody reaches anybody'
  const policy = policies[Math.floor(seed / outageKinds.length) % policies.length] ?? 'majority'
  return {
    seed,
    kind,
    peers: NAMES.slice(0, prng.int(5, 7)).map((name) => ({ name, runtime: prng.pick(runtimes) })),
    once: false,
    network: 'hosts',
    loss: 0,
    delayMs: 0,
    plan: { policy, barrierTimeoutMs: 30_000, stragglerGraceMs: 8000, heartbeatMs: 1000 },
    holds: [{ sequence: HELD_AT, who: prng.pick(['leader', 'other']), pick: prng.next() }],
    fails: [],
    steps: new Draw(prng).steps(kind),
  }
}

class Draw {
  readonly #prng: Prng

  constructor(prng: Prng) {
    this.#prng = prng
  }

  steps(kind: OutageKind): Step[] {
    const prng = this.#prng
    switch (kind) {
      case 'nobody reaches anybody':
        return this.#during(this.#everybody())
      case 'one peer is cut off':
        return this.#during(this.#one('both'))
      case 'pairs are cut':
        return this.#during(this.#pairs())
      case 'one direction is cut':
        return this.#during(this.#one(prng.pick(['in', 'out'])))
      case 'groups are split':
        return this.#during(this.#split())
      case 'an outage, and a leader that dies': {
        const outage = prng.pick([this.#everybody(), this.#pairs(), this.#split()])
        return [this.#step(waiting, outage), this.#step(atOnce, { kind: 'kill', who: 'leader' })]
      }
      case 'outage after outage': {
        const outage = () => prng.pick([this.#everybody(SHORT_MS), this.#pairs(), this.#one('both')])
        return [this.#step(waiting, outage()), this.#letGo(atOnce), this.#step(working, outage())]
      }
    }
  }

  /** While all others wait for the held peer, or during the stage after that. */
  #during(outage: Act): Step[] {
    const isAtBarrier = this.#prng.chance(0.6)
    return isAtBarrier ? [this.#step(waiting, outage)] : [this.#letGo(waiting), this.#step(working, outage)]
  }

  #letGo(when: When): Step {
    return this.#step(when, { kind: 'let go' })
  }

  #everybody(longestMs = 20_000): Act {
    return { kind: 'cut', who: 'all', direction: 'both', forMs: this.#prng.int(2000, longestMs) }
  }

  #one(direction: 'in' | 'out' | 'both'): Act {
    return { kind: 'cut', who: this.#prng.pick(['leader', 'other']), direction, forMs: this.#prng.int(500, 12_000) }
  }

  #pairs(): Act {
    return { kind: 'cut pairs', count: this.#prng.int(1, 5), forMs: this.#prng.int(1000, 12_000) }
  }

  #split(): Act {
    return { kind: 'split', leaderWith: this.#prng.pick(['few', 'most']), forMs: this.#prng.int(500, 14_000) }
  }

  #step(when: When, act: Act): Step {
    return { when, delayMs: this.#prng.int(0, 400), act, pick: this.#prng.next() }
  }
}
