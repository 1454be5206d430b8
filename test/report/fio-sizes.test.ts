import { expect, it } from 'vitest'
import { measuredRun, measurementsInCsv } from '../../src/report/mod.ts'
import { gets, summaryOf } from '../results/runs.ts'
import { recordsIn } from './machines/csv-records.ts'

it.each([
  ['bs=4k\\nsize=1m', '4096', '1048576'],
  ['kb_base=1000\\nbs=4k\\nsize=1m', '4000', '1000000'],
])('a CSV file has the sizes of the fio job "%s" in the bytes that fio uses', (options, bs, size) => {
  const yaml = `target: file:///mnt/test/\nstages: [{ type: fio, job: "[a]\\nrw=read\\n${options}" }]\n`
  const csv = measurementsInCsv([measuredRun(summaryOf(yaml, [{ seconds: 1 }, gets(10)]))])
  expect(recordsIn(csv)).toMatchObject([{ 'load.bs': bs, 'load.size': size }])
})
