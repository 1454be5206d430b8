/**
 * What ten times the objects cost in a prepare, a read of existing names and a cleanup of puts. See README.md.
 *
 *   npm run bench -- scale [--n 100000] [--only files|s3] [--dir FOLDER]
 */

import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { putNames } from '../../src/work/objects/collections.ts'
import { type Counts, countsAt, type ListedKeys, withListedBucket } from '../listed-bucket.ts'
import { runPlan, type Usage } from './run.ts'

const { values } = parseArgs({
  options: {
    n: { type: 'string', default: '100000' },
    only: { type: 'string' },
    dir: { type: 'string', default: tmpdir() },
  },
})

/** What ten times the objects may cost. */
const WORK_TIMES_MAX = 12
const MEMORY_TIMES_MAX = 1.5
/** Runs with the same ID on one machine would join each other. */
const RUN_ID = `scale-${process.pid}`
const READ = 'read of existing names'

interface Row extends Usage {
  readonly what: string
  readonly objects: number
  /** Not for files. */
  readonly requests?: number
}

const prepare = (count: number): object => ({
  type: 'prepare',
  ensure_objects: [{ base_uri: 'data/', count, size: 1 }],
})
const read = { type: 'hybrid', expected_tasks: 100, workload: [{ op: 'get', path: 'data/*' }] }
const put = (count: number): object => ({
  type: 'hybrid',
  expected_tasks: count,
  workload: [{ op: 'put', path: 'new/', size: 1 }],
})

/** A run that leaves work out would look cheap. */
function check(what: string, found: number, wanted: number): void {
  if (found !== wanted) throw new Error(`${what}: expected ${wanted} objects, but found ${found}`)
}

async function onFiles(folder: string, objects: number): Promise<Row[]> {
  const run = (stage: object, ...flags: string[]): Promise<Usage> =>
    runPlan(folder, { target: `file://${folder}/`, stages: [stage] }, flags)
  const filesIn = (dir: string): number => readdirSync(path.join(folder, dir)).length

  const rows = [{ what: 'prepare', objects, ...(await run(prepare(objects))) }]
  check('prepare', filesIn('data'), objects)
  rows.push({ what: 'prepare, all exist', objects, ...(await run(prepare(objects))) })
  rows.push({ what: READ, objects, ...(await run(read)) })
  rmSync(path.join(folder, 'data'), { recursive: true })

  await run(put(objects), '--run-id', RUN_ID)
  check('puts', filesIn('new'), objects)
  rows.push({ what: 'cleanup of puts', objects, ...(await run(put(objects), '--cleanup-run', RUN_ID)) })
  check('cleanup', filesIn('new'), 0)
  return rows
}

/** Listed names cost far less than real objects, so there are ten times as many. */
async function onServer(folder: string, real: number): Promise<Row[]> {
  const run = (keys: ListedKeys, stage: object, ...flags: string[]): Promise<Usage & Counts> =>
    withListedBucket(keys, async (endpoint) => {
      const usage = await runPlan(folder, { target: 's3://bucket/', stages: [stage] }, [
        '--endpoint',
        endpoint,
        ...flags,
      ])
      return { ...usage, ...(await countsAt(endpoint)) }
    })
  const objects = 10 * real
  const prepared = { prefix: 'data/prepared-', suffix: '.dat' }

  const resumed = await run({ ...prepared, count: objects - real }, prepare(objects))
  check('prepare', resumed.puts, real)

  const listed = await run({ ...prepared, count: objects }, read)

  const { agentTag } = putNames({ run: RUN_ID }, 'agent-1')
  const cleaned = await run({ prefix: `new/${agentTag}1_1_0_`, count: objects }, put(objects), '--cleanup-run', RUN_ID)
  check('cleanup', cleaned.deleted, objects)

  return [
    { what: 'prepare, 90 % exist', objects, ...resumed },
    { what: READ, objects, ...listed },
    { what: 'cleanup of puts', objects, ...cleaned },
  ]
}

function print(title: string, cells: readonly (string | number)[]): void {
  console.log(title.padEnd(32) + cells.map((cell) => String(cell).padStart(12)).join(''))
}

function compare(storage: string, small: Row, large: Row): void {
  for (const row of [small, large]) {
    const title = row === small ? `${storage}: ${row.what}` : ''
    print(title, [row.objects, row.requests ?? '-', row.cpuSeconds.toFixed(1), row.peakMiB.toFixed(0)])
  }

  const requests = small.requests === undefined ? null : (large.requests ?? 0) / small.requests
  const cpu = large.cpuSeconds / small.cpuSeconds
  const memory = large.peakMiB / small.peakMiB
  // A read has to keep the names.
  const isWithin = Math.max(requests ?? 0, cpu) <= WORK_TIMES_MAX && (small.what === READ || memory <= MEMORY_TIMES_MAX)

  const times = [10, requests, cpu, memory].map((ratio) => (ratio === null ? '-' : `${ratio.toFixed(2)} x`))
  print(isWithin ? '' : '  OVER THE BUDGET', times)
  if (!isWithin) process.exitCode = 1
}

async function inNewFolder(measure: typeof onFiles, objects: number): Promise<Row[]> {
  const folder = mkdtempSync(path.resolve(values.dir, 'paceline-scale-'))
  try {
    return await measure(folder, objects)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const n = Number(values.n)
const storages = Object.entries({ files: onFiles, s3: onServer }).filter(([name]) => name === (values.only ?? name))
if (!Number.isInteger(n) || n < 1 || n > 1_000_000) throw new Error('--n must be a whole number from 1 to 1000000')
if (storages.length === 0) throw new Error('--only must be files or s3')

print('', ['objects', 'requests', 'CPU s', 'peak MiB'])
for (const [storage, measure] of storages) {
  const small = await inNewFolder(measure, n)
  const large = await inNewFolder(measure, 10 * n)
  for (const [at, row] of small.entries()) compare(storage, row, large[at] as Row)
}
