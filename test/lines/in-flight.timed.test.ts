/** With several targets, jobs and parts, the storage never has more in flight than the row of a line says. */

import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { mountFolder } from '../../bench/calibration/storage/folder.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { phaseRows } from '../../src/report/load/phases.ts'
import { Cluster } from '../e2e/cluster.ts'
import { requestsIn } from '../generated-plans/oracle/depth-rules.ts'
import { isRoot } from '../io/helpers.ts'
import { mostAtOnce } from './judge.ts'

const canMount = isRoot && existsSync('/dev/fuse')
const PARTS = '--set part_size=5MiB --set part_concurrency'

/** Runs a line with one measured phase, of which `op` is the only kind of request. Returns the cell of its row, and the most in flight. */
async function play(on: 'bucket' | 'folder', targets: number, line: string, op: 'get' | 'put') {
  await using cluster = await Cluster.create()
  const service = new Service({ ms: 150, only: `^${op} `, ...(on === 'bucket' && op === 'put' && { forgets: 'obj' }) })
  const folder = path.join(cluster.folder, 'data')
  const bucket = on === 'bucket' ? await startBucket(service) : null
  const close = bucket?.close ?? (await mountFolder(service, folder))

  try {
    const names = Array.from({ length: targets }, (_, at) => `t${at}`)
    for (const name of bucket === null ? names : []) await mkdir(path.join(folder, name))
    const places = names.map((name) => (bucket === null ? path.join(folder, name) : `s3://bucket/${name}`))
    const env = { ...BUCKET_ENVIRONMENT, ...(bucket && { AWS_ENDPOINT_URL: bucket.endpoint }) }
    const flags = ['--duration', '2s', '--set', 'check_puts=false', '--json']
    const program = cluster.command(['load', ...places, ...line.split(' '), ...flags], { env })
    expect((await program.ended).code, program.stderr).toBe(0)

    const { summary }: { summary: RunSummary } = JSON.parse(program.stdout)
    return { cell: phaseRows(summary)[0]?.load ?? '', most: mostAtOnce(service.log) }
  } finally {
    await close()
  }
}

it.for([
  ['bucket', 3, 'get --size 4k --count 8 --concurrency 2', 'get', '4 KiB x 6'],
  ['bucket', 2, `get --size 11m --count 2 --concurrency 1 ${PARTS}=8`, 'get', '11 MiB x 2 (6 requests)'],
  ['bucket', 1, `put --size 11m --concurrency 2 ${PARTS}=2`, 'put', '11 MiB x 2 (4 requests)'],
  ['bucket', 1, `get --size 4k --count 8 --concurrency 3 ${PARTS}=4`, 'get', '4 KiB x 3'],
  ['folder', 2, 'randread --size 64k --count 4 --jobs 2 --depth 3', 'get', '4 KiB x 3 x 4 jobs'],
] as const)('%s, %i targets: %s', { timeout: 120_000 }, async ([on, targets, line, op, said], { skip }) => {
  skip(on === 'folder' && !canMount)
  const { cell, most } = await play(on, targets, line, op)

  expect(cell).toBe(said)
  expect(most).toBeLessThanOrEqual(requestsIn([cell]))
  // Ranges wait for the first answer of their object, and a busy machine may never have all at once.
  expect(most).toBeGreaterThan(requestsIn([cell]) / 3)
})
