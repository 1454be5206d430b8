/** Lanes on files keep to their lease and to the common end. test/hosts/mesh-outages.test.ts has object storage. */

import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { now } from '../../../src/io/mod.ts'
import { context, countOf, dataIn, execute, objectSet, onFiles, op, prepare, runStage, tempFolder } from '../helpers.ts'
import type { Held } from './leased-stages.ts'

const script = fileURLToPath(new URL('leased-stages.ts', import.meta.url))

it.each([
  ['the C module', []],
  ['JavaScript', ['--no-addons']],
])(
  'lanes of %s rest without a lease, and go on with the next one',
  (_, flags) => {
    const printed = execFileSync(process.execPath, [...flags, script, tempFolder()], {
      encoding: 'utf8',
      timeout: 80_000,
    })
    const all: Held[] = JSON.parse(printed)

    for (const { counts, result } of all) {
      const [atRest, later, renewed] = counts
      expect(later).toBe(atRest)
      expect(renewed).toBeGreaterThan(later)
      expect([...(result.pauses ?? []), ...(result.partialOutages ?? [])].filter(({ ms }) => ms > 2000)).toEqual([])
      expect(result.diagnostics?.map(({ code }) => code)).toContain('WAITED_FOR_LEASE')
    }
  },
  90_000,
)

it.each([
  [58_000, 1, 40],
  [70_000, 0, 0],
])(
  'a load of a minute that is %i ms late only deletes what is due until the common end',
  async (lateMs, least, most) => {
    const { base, folder, engine } = onFiles()
    const prepared = [objectSet(base, { count: 100 })]
    await runStage(engine, prepare(prepared))

    const rate = { opsPerSecond: 20, arrivals: 'fixed' } as const
    const work = execute([op('delete', `${base}*`)], { prepared, warmupMs: 10_000, durationMs: 50_000, rate })
    const stage = await engine.arm(work, context({ sequence: 2 }))
    const result = await stage.run({
      startAt: now() - lateMs,
      hasMissedStart: true,
      signal: new AbortController().signal,
    })

    const { count } = countOf(result, 'delete')
    expect(result.status).toBe('ok')
    expect(result.lateByMs).toBeGreaterThan(lateMs)
    expect(count).toBeGreaterThanOrEqual(least)
    expect(count).toBeLessThanOrEqual(most)
    expect(dataIn(`${folder}/data`)).toHaveLength(100 - count)
  },
)

it("a load that is a moment late ends with the others, and isn't absent", async () => {
  const { base, engine } = onFiles()
  const work = execute([op('put', base)], { durationMs: 3000, rate: { opsPerSecond: 10, arrivals: 'fixed' } })
  const stage = await engine.arm(work, context())
  const late = { startAt: now() - 1000, hasMissedStart: true, excusedMs: 2000 }
  const result = await stage.run({ ...late, signal: new AbortController().signal })

  expect(result.lateByMs).toBeUndefined()
  expect(countOf(result, 'put').count).toBeGreaterThan(0)
  expect(countOf(result, 'put').count).toBeLessThanOrEqual(20)
})
