/** `--set` reaches the agents, the stored plan, and every put of the commands that make their own plan. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Bucket, CREDENTIALS } from '../bucket/bucket.ts'
import { Cluster, hasDeno } from './cluster.ts'

const STAGES = `stages:
  - { type: validation }
  - { type: execute, duration: 1s, io_rate: 20, workload: [{ op: put, path: new/, size: 1KiB }], expect: { ops_above: 1 } }
`

function writePlan({ folder }: Cluster, text: string): string {
  const file = path.join(folder, 'own.yaml')
  writeFileSync(file, text)
  return file
}

it.each(hasDeno ? (['node', 'deno'] as const) : (['node'] as const))('%s works in the set target', async (runtime) => {
  await using cluster = await Cluster.create()
  const old = path.join(cluster.folder, 'old')
  const other = path.join(cluster.folder, 'other')
  const file = writePlan(cluster, `target: file://${old}/\n${STAGES}`)

  const run = cluster.command(['run', file, '--agents', '1', '--json', '--set', `target=file://${other}/`], { runtime })
  await run.ended

  const { results, status } = JSON.parse(run.stdout)
  expect(status, run.stderr).toBe('completed')
  expect([existsSync(old), existsSync(path.join(other, 'new'))]).toEqual([false, true])
  expect(readFileSync(path.join(results, 'plan.yaml'), 'utf8')).toBe(`target: file://${other}/\n${STAGES}`)
})

it('accept names the cure for a denied put, sends it with each request, and records it', async () => {
  await using cluster = await Cluster.create()
  await using bucket = await Bucket.start()
  const lacking: string[] = []
  bucket.faultOf = ({ method, url, headers }) => {
    const isDenied = method === 'PUT' && headers['x-amz-server-side-encryption'] === undefined
    if (isDenied || headers['x-team'] !== 'a') lacking.push(`${method} ${url}`)
    return isDenied ? 'denied' : null
  }
  const env = {
    AWS_ENDPOINT_URL: bucket.endpoint,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  }
  const file = writePlan(cluster, `${STAGES}  - { type: cleanup }\n`)
  const words = ['accept', 's3://bucket/', '--for', file, '--agents', '1']

  const denied = cluster.command(words, { env })
  await denied.ended
  expect(denied.stderr).toContain('--set encryption=sse-kms')

  lacking.length = 0
  const cured = cluster.command([...words, '--set', 'encryption=sse-kms', '--set', 'headers.x-team=a'], { env })
  await cured.ended
  expect(lacking).toEqual([])
  expect(bucket.asked.put, cured.stdout + cured.stderr).toBeGreaterThan(3)
  expect(cured.stdout).toContain('requests with encryption=sse-kms, headers.x-team=...')
})
