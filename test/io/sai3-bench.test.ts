/** Operations and sizes that mean what they mean to sai3-bench. */

import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { sizeOf } from '../../src/work/objects/sizes.ts'
import { decodeResult, encodeResult } from '../../src/work/results/result-codec.ts'
import { listFiles } from './engine/list-files.ts'
import { countOf, objectSet, onFiles, op, operations, prepare, runStage, tempFolder } from './helpers.ts'

function folderWith(...files: readonly string[]): string {
  const folder = tempFolder()
  for (const file of files) {
    mkdirSync(`${folder}/${file.slice(0, file.lastIndexOf('/') + 1)}`, { recursive: true })
    writeFileSync(`${folder}/${file}`, 'x')
  }
  return folder
}

describe('a path with a wildcard matches', () => {
  const files = ['data/a.dat', 'data/b.txt', 'data/sub/a.dat', 'data/sub/deep/a.dat']
  it.each([
    ['data/*', ['a.dat', 'b.txt']],
    ['data/', ['a.dat', 'b.txt']],
    ['data/*.dat', ['a.dat']],
    ['data/a*', ['a.dat']],
    ['data/**/*.dat', ['a.dat', 'sub/a.dat', 'sub/deep/a.dat']],
    ['data/**', ['a.dat', 'b.txt', 'sub/a.dat', 'sub/deep/a.dat']],
    ['data/s*/*', ['sub/a.dat', 'sub/deep/a.dat']],
  ])('%s: %j', async (pattern, expected) => {
    const folder = folderWith(...files)
    const { names } = await listFiles(folder, pattern)
    expect(names).toEqual(expected)
  })

  it('sharded objects and files of a tree, but no prepared objects in a subfolder', async () => {
    const { base, engine } = onFiles()
    const near = objectSet(base, { count: 20, prefixShards: 4, size: { kind: 'fixed', bytes: 10 } })
    const far = objectSet(`${base}sub/`, { count: 20, size: { kind: 'fixed', bytes: 1000 } })
    await runStage(engine, prepare([near, far]))
    const ran = await runStage(
      engine,
      operations([op('get', `${base}*`, { pattern: '*' })], 200, { prepared: [near, far] }),
    )
    expect(countOf(ran, 'get')).toEqual({ count: 200, bytes: 2000, errors: 0 })
  })
})

it('operations are counted by endpoint', async () => {
  const { folder, engine } = onFiles()
  const endpoints = [`file://${folder}/m1/`, `file://${folder}/m2`]
  const baseUris = endpoints.map((uri) => `${uri.replace(/\/$/, '')}/d/`)
  const set = { ...objectSet(''), baseUris, count: 10, size: { kind: 'fixed', bytes: 100 } } as const
  await runStage(engine, prepare([set]))
  rmSync(`${folder}/m2/d/prepared-00000001.dat`)
  const gets = op('get', '', { uris: baseUris.map((uri) => `${uri}*`), pattern: '*' })
  const ran = await runStage(engine, operations([gets], 1000, { prepared: [set], endpoints }))
  const { count, bytes, errors } = countOf(ran, 'get')
  expect(ran.endpoints).toEqual([
    { uri: endpoints[0], ops: expect.any(Number), bytes: expect.any(Number), times: expect.any(Object), errors: 0 },
    { uri: endpoints[1], ops: expect.any(Number), bytes: expect.any(Number), times: expect.any(Object), errors },
  ])
  const [first, second] = ran.endpoints ?? []
  expect((first?.ops ?? 0) + (second?.ops ?? 0)).toBe(count)
  expect((first?.bytes ?? 0) + (second?.bytes ?? 0)).toBe(bytes)
  expect(first?.ops).toBeGreaterThan(400)
  expect(errors).toBeGreaterThan(0)
  expect(decodeResult(encodeResult(ran)).endpoints).toEqual(ran.endpoints)
})

it('lognormal sizes out of bounds are drawn again, not moved to the bound', () => {
  const spec = { kind: 'lognormal', mean: 1e6, stdDev: 1e6, min: 5e5, max: 2e6 } as const
  const sizes = Array.from({ length: 20_000 }, (_, number) => sizeOf(spec, 7, number))
  expect(Math.min(...sizes)).toBeGreaterThanOrEqual(spec.min)
  expect(Math.max(...sizes)).toBeLessThanOrEqual(spec.max)
  expect(sizes.filter((size) => size === spec.min || size === spec.max).length).toBeLessThan(20)
  const below = sizes.filter((size) => size < 1e6).length / sizes.length
  expect(below).toBeCloseTo(shareBelow(1e6) / shareBelow(spec.max), 1)

  function shareBelow(bytes: number): number {
    const variance = Math.log(2)
    const at = (value: number) => normalShare((Math.log(value / 1e6) + variance / 2) / Math.sqrt(variance))
    return at(bytes) - at(spec.min)
  }
})

/** Share of a normal distribution below `x`, by Simpson's rule. */
function normalShare(x: number): number {
  const [from, steps] = [-8, 2000]
  const width = (x - from) / steps
  let sum = 0
  for (let i = 0; i <= steps; i++) {
    const factor = i === 0 || i === steps ? 1 : i % 2 === 0 ? 2 : 4
    sum += factor * Math.exp(-((from + i * width) ** 2) / 2)
  }
  return (sum * width) / 3 / Math.sqrt(2 * Math.PI)
}
