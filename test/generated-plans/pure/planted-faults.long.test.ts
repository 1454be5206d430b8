/** Generated plans must notice an inventory that is wrong. Each fault changes what `afterStage` is told, or what it gives. */

import { expect, it } from 'vitest'
import { afterStage } from '../../../src/work/inventory/after.ts'
import { generate } from '../generator/generate.ts'
import { judge } from '../oracle/judge.ts'
import { playPure } from './play.ts'

const SEEDS_MAX = 1500
/** These find the faults, which saves a search. After a change of the generator, the others may be needed. */
const LIKELY_SEEDS = [2, 7, 36, 194, 206]
const SEEDS = new Set([...LIKELY_SEEDS, ...Array.from({ length: SEEDS_MAX }, (_, at) => at + 1)])

type ObjectRange = ReturnType<typeof afterStage>['ranges'][number]

const withRanges =
  (change: (range: ObjectRange) => Partial<ObjectRange>): typeof afterStage =>
  (...given) => {
    const next = afterStage(...given)
    return { ...next, ranges: next.ranges.map((range) => ({ ...range, ...change(range) })) }
  }

const FAULTS: Record<string, typeof afterStage> = {
  'forgets deletes': withRanges(({ state }) => (state === 'deleted' ? { state: 'there' } : {})),
  'forgets cleanups': (known, effects, outcome) => (effects.cleans ? known : afterStage(known, effects, outcome)),
  'takes unsure objects for existing': withRanges(({ state }) => (state === 'unsure' ? { state: 'there' } : {})),
  'takes unsure objects for deleted': withRanges(({ state }) => (state === 'unsure' ? { state: 'deleted' } : {})),
  'forgets that puts change sizes': withRanges(() => ({ otherSizes: [] })),
  'takes all hosts for one storage': (known, effects, outcome) => ({
    ...afterStage(known, effects, outcome),
    seeingLocks: outcome.crew.agents,
  }),
}

it.each(Object.entries(FAULTS))('an inventory that %s is found', async (_, fold) => {
  for (const seed of SEEDS) {
    const given = generate(seed)
    if (judge(given, await playPure(given, fold)).length === 0) continue

    expect(judge(given, await playPure(given))).toEqual([])
    return
  }
  expect.fail(`None of ${SEEDS_MAX} plans has noticed it`)
})
