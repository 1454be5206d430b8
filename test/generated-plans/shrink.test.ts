import { expect, it } from 'vitest'
import type { Case } from './case.ts'
import { isSound } from './generator/forecast.ts'
import { generate } from './generator/generate.ts'
import { CLEANUP, caseOf, epochOf, PREPARE, tasksOf } from './samples.ts'
import { shrink } from './shrink.ts'

const deletes = ({ plan }: Case): boolean =>
  plan.stages.some(({ workload }) => workload?.some(({ op }) => op === 'delete'))

it('keeps only the wrong stage, and the prepare that it needs', async () => {
  const given = caseOf([PREPARE, epochOf('get'), tasksOf(3, { op: 'delete', path: 'data/*', weight: 2 }), CLEANUP])
  const { agents, plan } = await shrink(given, deletes)

  expect(agents).toBe(1)
  expect(plan.stages).toEqual([
    { ...PREPARE, ensure_objects: [{ base_uri: 'data/', count: 1, size: 4096 }] },
    tasksOf(1, { op: 'delete', path: 'data/*' }),
  ])
})

it('shrinks generated cases to a few sound stages, and leaves the originals as they are', async () => {
  for (const given of Array.from({ length: 30 }, (_, at) => generate(at + 1)).filter(deletes)) {
    const smallest = await shrink(given, deletes)

    expect(isSound(smallest) && deletes(smallest)).toBe(true)
    expect(smallest.plan.stages.length).toBeLessThanOrEqual(4)
    expect(given).toEqual(generate(given.seed))
  }
})
