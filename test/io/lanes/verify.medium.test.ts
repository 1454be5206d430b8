/** `verify`: intact data passes whatever wrote it, and damaged data fails. */

import { appendFileSync, readdirSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { ContentPool, contentKey } from '../../../src/io/contents/content.ts'
import { copySuffix } from '../../../src/io/contents/content-key.ts'
import { context, countOf, objectSet, onFiles, op, operations, prepare, RANDOM, runStage } from '../helpers.ts'

const SIZE = { kind: 'fixed', bytes: 10_000 } as const

describe.each([null, 4096])('with range_size %s', (rangeBytes) => {
  it('counts what was verified, and finds files that have grown', async () => {
    const { base, folder, engine } = onFiles()
    const prepared = [objectSet(base, { count: 3, size: SIZE })]
    await runStage(engine, prepare(prepared))
    const work = operations([op('get', `${base}*`, { rangeBytes })], 20, { prepared, verify: true })
    expect((await runStage(engine, work)).verified).toEqual({ reads: 20, bytes: 20 * (rangeBytes ?? SIZE.bytes) })
    for (const name of readdirSync(`${folder}/data`)) appendFileSync(`${folder}/data/${name}`, 'more')
    const grown = await runStage(engine, work)
    expect([countOf(grown, 'get').errors, grown.verified?.reads]).toEqual([20, 0])
    expect(grown.failures[0]?.reason).toBe('has 10004 bytes, but 10000 were written')
  })

  it('accepts what the puts of the plan wrote with other factors, but not zeros', async () => {
    const { base, folder, engine } = onFiles()
    const puts = [2, 4].map((compressFactor) => op('put', base, { size: SIZE, data: { ...RANDOM, compressFactor } }))
    await runStage(engine, operations(puts, 30))
    const work = operations([op('get', `${base}*`, { rangeBytes })], 100, { verify: true })
    const intact = await runStage(engine, work, context({ sequence: 2 }))
    expect([intact.failures, intact.verified?.reads]).toEqual([[], 100])
    for (const name of readdirSync(`${folder}/data`)) writeFileSync(`${folder}/data/${name}`, Buffer.alloc(SIZE.bytes))
    expect(countOf(await runStage(engine, work, context({ sequence: 3 })), 'get').errors).toBe(100)
  })
})

it('compares a copy with its source, also a copy of a copy', () => {
  const pool = new ContentPool(RANDOM)
  const source = contentKey('s3://b/data/', 'a')
  const data = Buffer.from(pool.open(source).slice(0, 5000))
  const copy = contentKey('s3://b/other/', `obj_1${copySuffix(source)}`)
  const second = contentKey('s3://b/other/', `obj_2${copySuffix(copy)}`)
  const wrong = contentKey('s3://b/other/', `obj_3${copySuffix(contentKey('s3://b/data/', 'b'))}`)
  expect([copy, second, wrong].map((key) => pool.findWrong(key, 0, data))).toEqual([-1, -1, 0])
})

it.each([0, 0x9e3779b9])('with the known variant %i, no byte has a second value', (variant) => {
  const pool = new ContentPool(RANDOM)
  const key = contentKey('file:///a/', 'x')
  const data = Buffer.from(pool.open(key, 0, variant).slice(0, 4200))
  // A file's second page may have been written through another path.
  const mixed = Buffer.from(pool.open(contentKey('direct:///b/', 'x'), 0, variant).slice(0, 4200))
  data.copy(mixed, 0, 0, 4096)
  for (const isFile of [false, true]) {
    const bytes = isFile ? mixed : data
    const isRight = (): boolean => pool.findWrong(key, 0, bytes, { isFile, variant }) === -1
    const flip = (at: number): Buffer => bytes.fill((bytes[at] ?? 0) ^ 0x6d, at, at + 1)
    const missed = [...bytes.keys()].filter((at) => [flip(at), isRight(), flip(at)][1])
    expect([isRight(), missed]).toEqual([true, []])
  }
})
