/** The reference storage keeps data and a true log, and the calibration runs on it. Only the benchmark judges speed. */

import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import process from 'node:process'
import { expect, it } from 'vitest'
import { CASES } from '../../bench/calibration/cases.ts'
import { isWithin, verdictOf } from '../../bench/calibration/comparison.ts'
import { unqueued } from '../../bench/calibration/loads.ts'
import { nameOf, type Route, runCase } from '../../bench/calibration/run.ts'
import { startBucket } from '../../bench/calibration/storage/bucket.ts'
import { mountFolder } from '../../bench/calibration/storage/folder.ts'
import { now, Service } from '../../bench/calibration/storage/service.ts'
import { onCleanup } from '../cleanups.ts'
import { read, root } from '../docs/pages.ts'
import { tempFolder } from '../io/helpers.ts'

const canMount = process.getuid?.() === 0 && existsSync('/dev/fuse')
const THIRD_FAILS = { ms: 20, failEvery: 3 }

function expectLog({ log }: Service, since: number, readBytes: number): void {
  expect(log).toMatchObject([
    { op: 'put', key: 'a/b', bytes: 5, status: 200 },
    { op: 'get', key: 'a/b', bytes: readBytes, status: 200 },
    { op: 'get', key: 'a/b', bytes: 0, status: 500 },
  ])
  const times = [since, ...log.flatMap(({ arrivedAt, endedAt }) => [arrivedAt, arrivedAt + 20, endedAt]), now()]
  expect(times).toEqual(times.toSorted((a, b) => a - b))
}

it('the bucket keeps objects, never answers early, and logs each transfer', async () => {
  const service = new Service(THIRD_FAILS)
  const { endpoint, close } = await startBucket(service)
  onCleanup(close)
  const url = `${endpoint}/bucket/a/b`
  const since = now()

  await fetch(url, { method: 'PUT', body: 'hello' })
  expect(await (await fetch(url, { headers: { range: 'bytes=1-3' } })).text()).toBe('ell')
  expect((await fetch(url)).status).toBe(500)
  expect(await (await fetch(`${endpoint}/bucket?prefix=a/`)).text()).toContain('<Key>a/b</Key><Size>5</Size>')
  await fetch(url, { method: 'DELETE' })
  expect((await fetch(url)).status).toBe(404)
  expectLog(service, since, 3)
})

it.skipIf(!canMount)('the folder keeps files, never answers early, and logs each transfer (needs root)', async () => {
  const service = new Service({ ...THIRD_FAILS, objects: { count: 3000, bytes: 1 } })
  const folder = tempFolder()
  onCleanup(await mountFolder(service, folder))
  const since = now()

  await mkdir(`${folder}/a`)
  await writeFile(`${folder}/a/b`, 'hello')
  expect(await readFile(`${folder}/a/b`, 'utf8')).toBe('hello')
  await expect(readFile(`${folder}/a/b`)).rejects.toMatchObject({ code: 'EIO' })
  await rm(`${folder}/a`, { recursive: true })
  expect(await readdir(folder)).toEqual(['data'])
  expect(await readdir(`${folder}/data`)).toHaveLength(3000)
  expectLog(service, since, 5)
})

const load = unqueued('short', { storage: { ms: 20, failEvery: 30, failStatus: 403 }, seconds: 1, lanes: 2 })

async function expectExactCounts(route: Route): Promise<void> {
  const { obstacle, comparisons } = await runCase({ route, load }, { checkout: root })
  expect(obstacle).toBeUndefined()
  expect(comparisons.filter(({ kind }) => kind === 'count').map(isWithin)).toEqual([true, true, true])
  expect(comparisons.filter(({ truth, figure }) => !Number.isFinite(truth + figure))).toEqual([])
}

it('Paceline counts what the bucket logs', () => expectExactCounts({ on: 'bucket' }))

it.skipIf(!canMount)('Paceline counts what the folder logs (needs root)', () =>
  expectExactCounts({ on: 'folder', runtime: 'no C module' }),
)

it('a case that takes another path than it claims has not run', async () => {
  const other = { ...load, stage: { ...load.stage, threads: 1 } }
  const outcome = await runCase({ route: { on: 'bucket', threads: 2 }, load: other }, { checkout: root })
  expect([verdictOf(outcome), outcome.obstacle]).toEqual([
    'NOT RUN',
    expect.stringContaining('Threads: 1 instead of 2'),
  ])
})

it('the table of deviations has each case', () => {
  const page = read('bench/calibration/README.md')
  expect(CASES.map(nameOf).filter((name) => !page.includes(`| ${name} `))).toEqual([])
})
