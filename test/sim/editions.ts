/** Turns a history into one whose drivers keep editions, with faults while the leader collects them. */

import { Prng } from './prng.ts'
import { planTriggers, type Scenario, type Trigger } from './scenario.ts'
import type { WitnessOptions } from './witnesses.ts'

/** Cases that must occur in a large number of these histories. */
export const rareWithEditions = [
  'editions in a release',
  'editions in an abort',
  'editions that the leader lacked',
  'editions replaced by a newer one',
  'editions replaced by a final report',
  'deposits carried',
  'make-ups',
  'stopped reports carried',
  'decisions after another leader had collected',
]

export function withEditions(scenario: Scenario): Scenario {
  if (scenario.calm) return scenario
  const prng = new Prng(scenario.seed + 13)
  const moments = ['send collect', 'send editions', 'send stop', 'send deposited'] as const
  const triggers = planTriggers(prng).map(
    (one): Trigger => ({ ...one, on: prng.pick(moments), where: 'any', skip: prng.int(0, 3) }),
  )
  const longMs = prng.pick([0, 3000, 9000])
  const submits = scenario.submits.map((one) => {
    const stages = one.spec.stages.map((stage) => ({ ...stage, isMadeUp: prng.chance(0.5) }))
    return { ...one, spec: { ...one.spec, stages } }
  })
  return { ...scenario, longMs, submits, triggers: [...scenario.triggers, ...triggers.slice(0, 2)] }
}

/** Each edition reaches other witnesses, so that they hold different ones. */
export function witnessesOf({ seed, hosts }: Scenario): WitnessOptions {
  const prng = new Prng(seed + 17)
  return {
    everyMs: prng.pick([150, 1000]),
    hostsOf: () => prng.shuffled(hosts).slice(0, prng.int(1, 3)),
    stopMs: () => prng.pick([0, 20, 20, 600, 900, Number.POSITIVE_INFINITY]),
  }
}
