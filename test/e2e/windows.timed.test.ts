/** `paceline report --window` after a real run against the reference storage, whose log has the true figures of any time. */

import { chmodSync, readdirSync, readFileSync, statSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { Windows } from '../../src/report/window/types.ts'
import { sum } from '../../src/shared/numbers.ts'
import { Cluster } from './cluster.ts'

/** The size and the time of the last change of a folder and of all that it has. */
function stateOf(dir: string): string[] {
  return ['.', ...readdirSync(dir, { recursive: true, encoding: 'utf8' })].map((name) => {
    const { size, mtimeMs } = statSync(path.join(dir, name))
    return `${name} ${size} ${mtimeMs}`
  })
}

it("a window has the figures of the storage's log, and leaves the folder as it is", async ({ onTestFinished }) => {
  await using cluster = await Cluster.create()
  const service = new Service({
    ms: 100,
    tail: { every: 20, ms: 400 },
    pauses: [{ atMs: 3200, ms: 1000 }],
    only: '^get',
  })
  const bucket = await startBucket(service)
  onTestFinished(bucket.close)

  const line = `load s3://bucket get --size 4k --count 20 --agents 2 --duration 8s --interval 500ms --endpoint ${bucket.endpoint}`
  const load = cluster.command([...line.split(' '), '--out', 'soak', '--json'], { env: BUCKET_ENVIRONMENT })
  expect((await load.ended).code, load.stderr).toBe(0)

  const parent = path.join(cluster.folder, 'soak')
  const dir = path.join(parent, readdirSync(parent)[0] ?? '')
  chmodSync(dir, 0o555)
  const before = stateOf(parent)
  const report = cluster.command(
    'report soak --window ..3s --window 3s..5s --window 5s.. --json --csv w.csv'.split(' '),
  )
  const { code } = await report.ended
  const after = stateOf(parent)
  chmodSync(dir, 0o755)
  expect(code, report.stderr).toBe(0)
  expect(after).toEqual(before)
  expect(readFileSync(path.join(cluster.folder, 'w.csv'), 'utf8').trim().split('\n')).toHaveLength(4)

  const parts = (JSON.parse(report.stdout) as Windows).windows.flatMap((window) => window.parts)
  const gets = service.log.filter(({ op }) => op === 'get')
  expect(parts.map(({ stage }) => stage)).toEqual(['get', 'get', 'get'])
  for (const { from, until, window } of parts) {
    const own = gets.filter(({ endedAt }) => endedAt >= from && endedAt < until)
    const times = own.map(({ arrivedAt, endedAt }) => 1000 * (endedAt - arrivedAt)).sort((a, b) => a - b)

    // The answers of all lanes may come in the instant between the storage's edge of a row and the agent's.
    expect(Math.abs((window?.ops ?? 0) - own.length)).toBeLessThanOrEqual(64)

    // On a busy machine, answers wait for the client, and those in the tail wait longest.
    const waitedUs = Math.max(0, (window?.meanUs ?? 0) - sum(times) / times.length)
    for (const [key, share, waits] of [
      ['p50Us', 0.5, 2],
      ['p99Us', 0.99, 10],
    ] as const) {
      const truth = times[Math.floor(share * times.length)] ?? 0
      expect(window?.[key], key).toBeGreaterThan(0.95 * truth)
      expect(window?.[key], key).toBeLessThan(1.05 * truth + waits * waitedUs)
    }
  }
})
