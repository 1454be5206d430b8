/** The judge of hosts and endpoints against the planted truth of seeded clusters, in a diagnosis and in an ordinary run. */

import { describe, expect, it } from 'vitest'
import { isCulprit } from '../../../src/criteria/mod.ts'
import { CLUSTERS, CONDITIONS } from './clusters.ts'
import { diagnose, namedInRun, type World } from './model.ts'

const SEEDS = 15

function blamedInDiagnosis(world: World, seed: number): string[] {
  const culprits = diagnose(world, seed).filter(isCulprit)
  return culprits.map(({ agents, endpoints }) => [...agents, ...endpoints].join(' ').replace(':9000', ''))
}

/** A run names a host that is 20 % slower, so its hosts must vary less than that. */
function namedInThreeRuns(world: World, seed: number): string[] {
  return namedInRun({ ...world, noise: 0.04 }, seed, '{ type: execute, repeat: 3 }')
}

describe.each([
  { name: 'a diagnosis', named: blamedInDiagnosis, wrongMax: 0.02, missedMax: 0.03 },
  { name: 'a stage with three runs', named: namedInThreeRuns, wrongMax: 0.05, missedMax: 0.1 },
])('$name', ({ named, wrongMax, missedMax }) => {
  it.each(CLUSTERS)('names exactly the culprits of: %s', (_, world, culprits) => {
    for (let seed = 0; seed < SEEDS; seed++)
      expect(named(world, seed).sort(), `seed ${seed}`).toEqual(culprits.toSorted())
  })

  it.each(CONDITIONS)('rarely blames the innocent or misses a culprit with %s', (_, condition) => {
    const runs = CLUSTERS.flatMap(([name, world, culprits], at) =>
      Array.from({ length: SEEDS }, (_, run) => {
        const seed = SEEDS * at + run
        return { name, seed, culprits, found: named({ ...world, ...condition }, seed) }
      }),
    )
    const wrong = runs.filter(({ culprits, found }) => found.some((one) => !culprits.includes(one)))
    const missed = runs.filter(({ culprits, found }) => culprits.some((one) => !found.includes(one)))

    expect(wrong.length, JSON.stringify(wrong)).toBeLessThanOrEqual(wrongMax * runs.length)
    expect(missed.length, JSON.stringify(missed)).toBeLessThanOrEqual(missedMax * runs.length)
  })
})
