/** Turns a history into one of a small run that loses its majority: processes end, launchers say so early or late, and firewalls reject. */

import type { Cluster } from './cluster.ts'
import { Prng } from './prng.ts'
import type { Proc } from './proc.ts'
import type { PlannedTrouble, Scenario } from './scenario.ts'

/** Cases that must occur in a large number of these histories. */
export const rareWithEnds = [
  'waits ended by a late proof',
  'waits ended by lasting refusals',
  'waits ended by the word of a launcher',
  'waits ended with another member left',
  'trouble reject',
] as const

/** Longer than the wait through refusals, so that a wait in vain shows. */
const TIMEOUT_MS = 50_000

/** Returns the number of hosts: often two. */
export function fewMembers(seed: number): number {
  return new Prng(seed + 37).pick([1, 2, 2, 2, 3, 4, 5])
}

/** Uses its own random numbers, so that the rest of the history stays the same. */
export function withEnds(scenario: Scenario): Scenario {
  if (scenario.calm) return scenario
  const prng = new Prng(scenario.seed + 31)
  const submits = scenario.submits.map((one) => {
    const stages = one.spec.stages.map((stage) => ({
      ...stage,
      barrier: { ...stage.barrier, barrierTimeoutMs: TIMEOUT_MS },
    }))
    return { ...one, spec: { ...one.spec, stages } }
  })

  const { length } = scenario.hosts
  const troubles = Array.from(
    { length: Math.ceil(length / 2) + prng.int(0, 1) },
    (): PlannedTrouble => ({
      at: prng.between(2000, 7000),
      trouble: prng.pick(['crash', 'power', 'leave', 'reject', 'reject'] as const),
      victim: prng.pick(['leader', 'anyone'] as const),
      lastsMs: prng.between(1000, 11_000),
    }),
  )
  const isKept = (): boolean => prng.chance(0.3)
  return {
    ...scenario,
    submits,
    areHostsApart: true,
    healAt: Math.max(scenario.healAt, ...troubles.map(({ at }) => at + 1)),
    longMs: prng.pick([3000, 9000]),
    troubles: [...scenario.troubles.filter(isKept), ...troubles],
    triggers: scenario.triggers.filter(isKept),
    launcherMs: prng.chance(0.7) ? prng.pick([0, 300, 9000, 30_000]) : undefined,
  }
}

/** Tells all processes after `delayMs` that `ended` is gone, as a launcher does that has got its exit code. */
export function tellEnd(cluster: Cluster, ended: Proc, delayMs: number): void {
  const { peer, incarnation } = ended.member
  cluster.after(delayMs, () => {
    for (const proc of cluster.live())
      cluster.arrive(proc, { type: 'evidence', peer, incarnation, evidence: { kind: 'gone' } })
  })
}
