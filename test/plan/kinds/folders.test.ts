import { expect, it } from 'vitest'
import { parsePlan } from '../../../src/plan/mod.ts'

it.each([
  ['op: mkdir, path: tree/', 'object storage has no folders'],
  ['op: stat, path: "tree/*/"', 'names folders, but object storage has none'],
  ['op: rename, path: "tree/*"', 'rename needs files'],
])('object storage refuses the phase %s', (entry, words) => {
  const plan = `target: s3://bucket/\nstages:\n  - { type: execute, workload: [{ ${entry} }] }`
  expect(() => parsePlan(plan)).toThrow(new RegExp(`plan.yaml:3:.*${words}`))
})
