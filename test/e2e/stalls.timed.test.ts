/** Real agents against a bucket with known response times: each stall is in the row in which it ended, and in the heat map. */

import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { reportOf } from '../../src/report/data.ts'
import { readResults } from '../../src/results/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { slowGets } from '../bucket/faults.ts'
import { startS3 } from '../io/stores/s3-servers.ts'
import { tableOf } from '../results/long-stage.ts'
import { launcher, Program } from './cluster.ts'

const out = await mkdtemp(path.join(tmpdir(), 'paceline-stalls-'))
afterAll(() => rm(out, { recursive: true, force: true }))

const [USUAL_MS, STALL_MS] = [20, 500]
/** The first get after each of these times stalls, ms after the first of all. */
const STALLS_AT_MS = [700, 2300, 3900]
/** Between an answer and its row: the way to the agent, and the difference between two readings of the time. */
const SLACK_MS = 150

it('three agents with a written interval have each stall once, at the time that the bucket knows', async () => {
  const gets: { readonly endsAt: number; readonly ms: number }[] = []
  const due = [...STALLS_AT_MS]
  let firstAt: number | undefined
  const faultOf = slowGets((key) => {
    if (!key.includes('data/')) return 0
    firstAt ??= Date.now()
    const isStalled = Date.now() - firstAt >= (due[0] ?? Number.POSITIVE_INFINITY)
    if (isStalled) due.shift()
    const ms = isStalled ? STALL_MS : USUAL_MS
    gets.push({ endsAt: Date.now() + ms, ms })
    return ms
  })
  const { base } = await startS3({ faultOf })
  const plan = path.join(out, 'plan.yaml')
  await writeFile(plan, planOf(base))
  const command = new Program(
    [process.execPath, launcher, 'run', plan, '--agents', '3', '--out', path.join(out, 'results')],
    {
      cwd: out,
      env: process.env,
    },
  )
  await command.ended
  const [name = ''] = await readdir(path.join(out, 'results'))
  const dir = path.join(out, 'results', name)
  const folder = await readResults(dir)
  const stage = folder.summary.stages.find((one) => one.name === 'read')
  expect(stage?.ops[0]?.count, command.stderr).toBe(gets.length)

  const rows = (await tableOf(dir, 'perf_log_all.tsv')).filter((row) => row('stage') === 'read')
  const times = rows.map((row, at) => {
    const until = Number(row('timestamp_epoch_ms'))
    const ms = 1000 * (Number(row('elapsed_s')) - Number(rows[at - 1]?.('elapsed_s') ?? 0))
    const around = gets.filter(({ endsAt }) => endsAt > until - ms - SLACK_MS && endsAt < until + SLACK_MS)
    return { ops: Number(row('ops')), isSlow: Number(row('max_us')) >= 1000 * STALL_MS, around }
  })
  expect(sum(times, ({ ops }) => ops)).toBe(gets.length)
  for (const { ops, around } of times) expect(ops).toBeLessThanOrEqual(around.length)
  const slow = times.filter(({ isSlow }) => isSlow)
  expect(slow.map(({ around }) => around.filter(({ ms }) => ms === STALL_MS).length)).toEqual([1, 1, 1])

  const { heatMap } = reportOf(folder, { madeBy: '' })
  const first = heatMap?.edgesUs.findLastIndex((us) => us <= 1000 * STALL_MS) ?? 0
  const columns = heatMap?.stages.find(({ sequence }) => sequence === stage?.sequence)?.bins ?? []
  const stallsIn = columns.map((bins) => sum(bins?.counts.filter((_, at) => bins.first + at >= first) ?? []))
  expect(stallsIn).toEqual(times.map(({ isSlow }) => (isSlow ? 1 : 0)))

  for (const agent of folder.summary.agents) {
    expect(await readdir(path.join(dir, 'agents', agent))).toContainEqual(expect.stringMatching(/^samples_02_/))
  }
})

function planOf(target: string): string {
  return `
target: ${target}
concurrency: 2
perf_log: { interval: 500ms }
prepare:
  ensure_objects: [{ base_uri: data/, count: 12, size: 4KiB }]
workload: [{ op: get, path: 'data/*' }]
distributed:
  shared_filesystem: true
  stages:
    - { name: fill, order: 1, type: prepare }
    - { name: read, order: 2, type: execute, duration: 5s }
`
}
