/** Which storage takes ranges, pages and signed payloads, and how sizes may be written. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'

const [S3, AZ, GS, FILES] = ['s3://bucket/', 'az://account/container/', 'gs://bucket/', 'file:///mnt/x/']

const planOf = (target: string, entry: string, top = '') =>
  parsePlan(`target: ${target}\n${top}\nworkload: [{ ${entry} }]`)

it.each([
  ...[S3, AZ, GS].map((target) => [target, 'op: get, part_size: 64KiB, part_concurrency: 8']),
  [S3, 'op: versions, page_size: 1'],
  [AZ, 'op: list, page_size: 5000'],
  [S3, 'op: put, size: 1, sign_payload: true'],
  [FILES, 'op: put, size: [{ size: 0 }, { size: { type: log_uniform, min: 1, max: 1MiB }, weight: 2.5 }]'],
])('%s takes %s', (target = '', entry = '') => {
  expect(planOf(target, entry).notices).toEqual([])
})

it.each([
  [FILES, 'op: get, part_size: 8MiB', 'part_size needs s3://, az:// or gs://'],
  [S3, `op: get, path: "${FILES}*", part_size: 8MiB`, 'part_size needs s3://'],
  [S3, 'op: get, part_size: 8', 'at least 64 bytes'],
  [S3, 'op: get, part_size: 8MiB, range_size: 1MiB', 'keep one'],
  [FILES, 'op: list, page_size: 100', 'page_size needs s3://'],
  [S3, 'op: list, page_size: 1001', 'at most 1000'],
  [S3, 'op: list, page_size: 0', 'page_size must be'],
  [GS, 'op: put, size: 1, sign_payload: true', 'sign_payload needs s3://'],
  [S3, 'op: put, size: { type: log_uniform, min: 0, max: 9 }', 'min must be'],
  [S3, 'op: put, size: { type: log_uniform, min: 9 }', 'max is missing'],
  [S3, 'op: put, size: { type: log_uniform, min: 9, max: 8 }', 'min is larger than max'],
  [S3, 'op: put, size: { type: loguniform, min: 1, max: 9 }', 'log_uniform or fixed, not "loguniform"'],
  [S3, 'op: put, size: []', 'a weight above 0'],
  [S3, 'op: put, size: [{ size: 1, weight: 0 }]', 'a weight above 0'],
  [S3, 'op: put, size: [{ size: 1, weight: -1 }]', 'weight must be'],
  [S3, 'op: put, size: [{ size: 1, wieght: 1 }]', 'did you mean "weight"'],
  [S3, 'op: put, size: [{ size: [{ size: 1 }] }]', 'size must be a size'],
  [S3, 'op: put, size: [4KiB, 1MiB]', 'use steps'],
])('%s refuses %s', (target, entry, words) => {
  expect(() => planOf(target, entry)).toThrow(words)
})

it.each([AZ, GS, FILES])('a plan for %s cannot sign payloads', (target) => {
  expect(() => planOf(target, 'op: put, size: 1', 'sign_payload: true')).toThrow('sign_payload needs s3://')
})

it("a get doesn't take the plan's part_size", () => {
  const { notices } = planOf(S3, 'op: get, part_concurrency: 8', 'part_size: 8MiB')
  expect(notices).toMatchObject([{ message: expect.stringContaining('needs a part_size in its own entry') }])
})
