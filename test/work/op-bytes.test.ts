/** The bytes of one operation, for announcements, threads and estimates. */

import { expect, it } from 'vitest'
import { bytesOfOp } from '../../src/work/objects/amounts.ts'
import { execute, objectSet, op } from '../io/works.ts'

const prepared = [
  objectSet('s3://b/small/', { size: { kind: 'fixed', bytes: 100 } }),
  objectSet('s3://b/large/', { size: { kind: 'fixed', bytes: 9000 } }),
  objectSet('s3://b/large/', { size: { kind: 'fixed', bytes: 50_000 }, isRepeat: true }),
]

it.each([
  ['get', 'small/*', { least: 100, most: 100 }],
  ['get', '*/*', { least: 100, most: 9000 }],
  ['copy', 'large/*', { least: 9000, most: 9000 }],
  ['read', '*/*', { least: 100, most: 4096 }],
  ['read', 'other/*', { least: 4096, most: 4096 }],
  ['stat', 'large/*', { least: 0, most: 0 }],
  ['get', 'other/*', null],
] as const)('a %s of %s has the bytes %o', (name, path, bytes) => {
  const entry = op(name, `s3://b/${path}`)
  expect(bytesOfOp(entry, execute([entry], { prepared }))).toEqual(bytes)
})
