import { expect, it } from 'vitest'
import { summaryOf } from '../../results/runs.ts'
import { statsOf } from '../../results/samples.ts'

it("a cleanup by itself isn't judged as a measurement", () => {
  const yaml = 'target: s3://bucket/\nstages: [{ type: cleanup }]\n'
  const { verdict, checks } = summaryOf(yaml, [{ seconds: 1, result: { stats: [statsOf('delete', [1e6])] } }])
  expect([verdict, checks.filter(({ result }) => result !== 'held')]).toEqual(['passed', []])
})
