/** Objects that an agent may not have created, in large collections: none of them is chosen. */

import { expect, it } from 'vitest'
import { agentOf, countOf, objectSet, onFiles, op, operations, prepare, runStage } from '../helpers.ts'

const COUNT = 9_000_000

it.each([
  ['stat', 'random'],
  ['stat', 'exclusive'],
  ['delete', 'random'],
] as const)('by %s (%s)', async (name, pathSelection) => {
  const { base, engine } = onFiles()
  const prepared = [objectSet(base, { count: COUNT })]
  // The prepare of a ends at once, and b is lost. No file exists, so each operation names its object in an error.
  const stop = new AbortController()
  await runStage(engine, prepare(prepared), agentOf(['a', 'b'], 0), {
    signal: stop.signal,
    onStarted: () => stop.abort(),
  })
  const chosen = new Set<number>()
  for (let sequence = 2; sequence < 10; sequence++) {
    const work = operations([op(name, `${base}*`)], name === 'stat' ? 1 : 1000, { prepared, pathSelection })
    const result = await runStage(engine, work, agentOf(['a'], 0, { sequence }))
    expect(countOf(result, name).count + countOf(result, name).errors).toBe(work.opsMax)
    for (const { message } of result.errorSamples) chosen.add(Number(/prepared-(\d+)/.exec(message)?.[1]) % 2)
  }
  expect([...chosen]).not.toContain(1)
})
