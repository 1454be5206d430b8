/** Rates in bytes, against the log of a server and against the files on the disk. */

import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { sum } from '../../../../src/shared/numbers.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { slowGets } from '../../../bucket/faults.ts'
import { planOf, startAgents } from '../../../plan/agents.ts'
import { tempFolder } from '../../helpers.ts'
import { startS3 } from '../../stores/s3-servers.ts'

const BYTES_PER_AGENT = 1_000_000
const GET = '{ op: get, path: "*" }'
const STAT = '{ op: stat, path: "*" }'
const PUT = '{ op: put, path: new/, size_spec: { type: lognormal, mean: 5KB, std_dev: 3KB, max: 10KB } }'
const EXISTING = [100, 2000, 5000, 8000, 9000, 10_000]

async function run(target: string, entries: string, names = ['a']): Promise<StageResult[]> {
  const keys = `type: execute, duration: 2s, concurrency: 64, io_rate: 0.5MB/s, workload: [${entries}]`
  return (await startAgents(planOf(target, [keys]), names)()).results
}

function expectWithinTwoPercent(bytes: number, wanted: number): void {
  expect(Math.abs(bytes / wanted - 1), `${bytes} of ${wanted} bytes`).toBeLessThan(0.02)
}

it.each([
  ['gets of existing objects', GET, 1],
  ['puts of many sizes, gets and stats', `${PUT}, ${GET}, ${STAT}`, 1],
  ['an entry with its own rate', `${GET}, { op: put, path: new/, size: 2KB, io_rate: 100KB/s }`, 1.2],
])('a server gets the rate of each agent with %s', async (_, entries, times) => {
  const { base, bucket } = await startS3()
  for (const bytes of EXISTING) bucket.add(`old-${bytes}`, bytes)

  await run(base, entries, ['a', 'b'])
  expectWithinTwoPercent(
    sum(bucket.transfers(), ({ size }) => size),
    2 * times * BYTES_PER_AGENT,
  )
  expect(bucket.transfers().some(({ op }) => op === 'stat')).toBe(entries.includes('stat'))
})

it('puts of many sizes fill a folder at the rate', async () => {
  const folder = tempFolder()
  await run(`file://${folder}/`, PUT)
  const files = readdirSync(`${folder}/new`).filter((name) => name.startsWith('obj_'))
  expectWithinTwoPercent(
    sum(files, (name) => statSync(`${folder}/new/${name}`).size),
    BYTES_PER_AGENT,
  )
})

it.each([
  ['gets and stats', `${GET}, ${STAT}`],
  ['blocks that are larger than some files', '{ op: read, path: "*", block_size: 8KiB }, { op: read, path: "*" }'],
])('existing files are read at the rate with %s', async (_, entries) => {
  const folder = tempFolder()
  for (const bytes of EXISTING) writeFileSync(`${folder}/old-${bytes}`, Buffer.alloc(bytes))

  const [result] = await run(`file://${folder}/`, entries)
  expectWithinTwoPercent(
    sum(result?.stats ?? [], ({ bytes }) => bytes),
    BYTES_PER_AGENT,
  )
})

it.each([
  ['3KB/s', /Only [01][\d.]* of 3 KB\/s were reached/],
  ['{ iops: 3, distribution: fixed }', /Only 1 of 3 ops\/s were reached/],
])('an entry that misses %s says so in that unit, beside a much faster one', async (rate, warning) => {
  const { base, bucket } = await startS3({ faultOf: slowGets(() => 900) })
  bucket.add('old', 1000)

  const [result] = await run(base, `${PUT}, { op: get, path: "*", concurrency: 1, io_rate: ${rate} }`)
  expect(result?.warnings.join()).toMatch(warning)
  expect(result?.stats.find(({ op }) => op === 'get')?.unanswered).toBeGreaterThan(0)
})

it('empty objects miss any rate', async () => {
  const { base, bucket } = await startS3({ faultOf: slowGets(() => 200) })
  bucket.add('empty', 0)
  const [result] = await run(base, GET)
  expect(result?.warnings).toContain('Only 0 of 0.5 MB/s were reached')
})
