/** Gives a history loads with a common start, and leases under `majority`. Some of its stages outlast a lease. */

import type { PlanSpec, StageSpec } from '../../src/barrier/mod.ts'
import { Prng } from './prng.ts'
import { type PlannedTrouble, planTriggers, type Scenario, type Trigger } from './scenario.ts'

export function hasLoads(seed: number): boolean {
  return seed % 5 === 2
}

/** Uses its own random numbers, so that the rest of the history stays the same. */
export function withLoads(scenario: Scenario): Scenario {
  const prng = new Prng(scenario.seed + 17)
  const submits = scenario.submits.map((one) => ({ ...one, spec: withLeases(prng, one.spec) }))
  const loadArmMs = new Map(scenario.hosts.map((host) => [host, prng.between(0, prng.pick([5, 300, 2000]))]))
  if (scenario.calm) return { ...scenario, submits, loadArmMs }

  const isAimed = prng.chance(0.6)
  const healAt = scenario.healAt + 15_000
  const cut: PlannedTrouble = {
    at: prng.between(2000, 7000),
    trouble: prng.pick(['isolate', 'split', 'split', 'blackout', 'stall', 'oneway'] as const),
    victim: prng.pick(['leader', 'anyone'] as const),
    lastsMs: prng.between(4000, 25_000),
  }
  const atStart = planTriggers(prng).map(
    (one): Trigger => ({ ...one, on: prng.pick(['send load_start', 'start_load'] as const), where: 'any' }),
  )
  const atWork: Trigger = {
    on: 'lease',
    where: 'any',
    skip: prng.int(0, 20),
    victim: prng.pick(['sender', 'leader'] as const),
    trouble: prng.pick(['isolate', 'mute', 'split'] as const),
    delayMs: prng.between(0, 100),
    lastsMs: prng.between(8000, 25_000),
  }
  // Each repair ends all cuts, so with many faults none would outlast a lease.
  const isKept = (): boolean => prng.chance(0.4)
  return {
    ...scenario,
    submits,
    loadArmMs,
    healAt,
    longMs: scenario.longMs ?? prng.pick([0, 3000, 9000]),
    troubles: scenario.troubles.filter(isKept).concat(isAimed ? [] : cut),
    triggers: [...scenario.triggers, ...atStart].filter(isKept).concat(isAimed ? atWork : []),
  }
}

function withLeases(prng: Prng, spec: PlanSpec): PlanSpec {
  const stages = spec.stages.map(
    (stage): StageSpec =>
      prng.chance(0.6) ? { ...stage, isLeased: true, barrier: { ...stage.barrier, policy: 'majority' } } : stage,
  )
  return { ...spec, stages }
}
