/** CI doesn't run the engine benchmark, so this notices if its plans become invalid. */

import { expect, it } from 'vitest'
import { allCases } from '../../bench/engine/cases.ts'
import { planOf } from '../../bench/engine/paceline.ts'
import { parsePlan } from '../../src/plan/mod.ts'

it.each(allCases([16]).flatMap((one) => (one.kind === 'start' ? [] : [one])))('"$name" is a valid plan', (one) => {
  const plan = planOf(one, '/mnt/bench/', { seconds: 1, warmupSeconds: 0.3 })
  expect(() => parsePlan(JSON.stringify(plan))).not.toThrow()
})
