import { expect, it } from 'vitest'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'

it('the description of a stage counts the lanes of entries that have their own rate', () => {
  const plan = parsePlan(`
target: s3://bucket/
duration: 10s
workload:
  - { op: put, path: a/, size: 4KiB, io_rate: { iops: 30 }, concurrency: 4 }
  - { op: put, path: b/, size: 4KiB, io_rate: { iops: 10 }, concurrency: 2 }
`)
  const works = describePlan(plan).stages.map(({ work }) => work)

  expect(works).toContainEqual(expect.stringContaining('up to 6 lanes per agent'))
})
