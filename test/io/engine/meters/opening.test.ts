/** Lanes on files count the time in which they open files. */

import { expect, it } from 'vitest'
import { sum } from '../../../../src/shared/numbers.ts'
import { execute, objectSet, onFiles, op, prepare, runStage } from '../../helpers.ts'

it.each(['get', 'put'] as const)('opening is a part of the time of each %s, but not in the warm-up', async (name) => {
  const { base, engine } = onFiles()
  await runStage(engine, prepare([objectSet(base, { count: 5 })]))
  const work = execute([op(name, `${base}${name === 'get' ? '*' : 'new/'}`)], {
    concurrency: 1,
    durationMs: 100,
    warmupMs: 400,
  })

  const { measuring, stats } = await runStage(engine, work)
  expect(measuring.openingMs).toBeGreaterThan(0)
  expect(measuring.openingMs).toBeLessThanOrEqual(sum(stats, ({ totalNs }) => totalNs) / 1e6)
})

it('a stat opens nothing', async () => {
  const { base, engine } = onFiles()
  await runStage(engine, prepare([objectSet(base, { count: 5 })]))

  const { measuring } = await runStage(engine, execute([op('stat', `${base}*`)], { durationMs: 50 }))
  expect(measuring).not.toHaveProperty('openingMs')
})
