/** Each request is signed by the right tenant, as the server sees it. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { Cluster } from './cluster.ts'
import { expectPassed } from './outputs.ts'
import { profilesOf, type Signed, startGateway } from './tenant-gateway.ts'

interface Outcome {
  readonly code: number | null
  readonly output: string
  readonly summary: RunSummary
}

const inOwnBucket = ({ profile, place }: Signed): boolean => place.split('/')[0] === profile

/** The agents have no credentials but the profiles. No key may be in what the run prints or stores. */
async function run(plan: string, endpoint: string, ...flags: string[]): Promise<Outcome> {
  await using cluster = await Cluster.create()
  const file = path.join(cluster.folder, 'profiles')
  writeFileSync(file, profilesOf('alice', 'bob', 'carol', 'admin'))
  writeFileSync(path.join(cluster.folder, 'plan.yaml'), `create_bucket: true\nconcurrency: 2\n${plan}`)

  const env = { AWS_SHARED_CREDENTIALS_FILE: file, AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' }
  const program = cluster.command(['run', 'plan.yaml', '--agents', '2', '--endpoint', endpoint, ...flags], { env })
  const { code } = await program.ended
  const output = program.stdout + program.stderr

  const files = readdirSync(path.join(cluster.folder, 'results'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => ({ name, text: readFileSync(path.join(parentPath, name), 'utf8') }))
  for (const { name, text } of [...files, { name: 'output', text: output }]) {
    expect(/(KEY|SECRET)-(alice|bob|carol|admin)/.test(text), name).toBe(false)
  }
  return { code, output, summary: JSON.parse(files.find(({ name }) => name === 'summary.json')?.text ?? '') }
}

const ownBuckets = (scheme: string): string => `
target: ${scheme}://alice/
prepare: { ensure_objects: [{ base_uri: data/, count: 10, size: 1KiB }] }
stages:
  - { type: validation }
  - { type: prepare }
  - name: load
    type: execute
    duration: 1s
    io_rate: { iops: 60, distribution: fixed }
    workload:
      - { credentials: [alice], op: get, path: "data/*" }
      - { credentials: [alice], op: put, path: new/, size: 1KiB }
      - { credentials: [bob], op: put, path: "${scheme}://bob/new/", size: 1KiB }
    expect: { entries: { bob: { errors_below: 1% } } }
  - type: execute
    epochs: 1
    workload:
      - { credentials: [alice], op: delete, path: "new/*" }
      - { credentials: [bob], op: read, path: "${scheme}://bob/new/*", block_size: 1KiB }
  - { type: cleanup }
`

it.each(['s3', 'gs'])(
  'tenants create, prepare, list and clean up %s buckets that nobody else may use',
  async (scheme) => {
    await using gateway = await startGateway(inOwnBucket)
    const { code, output, summary } = await run(ownBuckets(scheme), gateway.endpoint)

    expect(code, output).toBe(0)
    expectPassed(summary, ['rate_reached'])
    expect(gateway.refused).toEqual([])
    expect([...(await gateway.keysIn('alice')), ...(await gateway.keysIn('bob'))]).toEqual([])

    const served = (method: string, start: string): number =>
      gateway.served.filter((one) => one.method === method && !one.isListing && one.place.startsWith(start)).length
    const entries = summary.stages.find(({ name }) => name === 'load')?.jobs ?? []
    const counts = entries.flatMap(({ name, ops }) => ops.map(({ op, count }) => [`${name} ${op}`, count]))
    // The cleanup also reads a few of the prepared objects.
    const gets = served('GET', 'alice/data/prepared')
    expect(Object.fromEntries(counts)).toEqual({
      'alice get': expect.toSatisfy((count: number) => count < gets && count >= gets - 16),
      'alice put': served('PUT', 'alice/new/obj'),
      'bob put': served('PUT', 'bob/new/obj'),
    })
  },
)

it('a later cleanup deletes as the same tenants', async () => {
  await using gateway = await startGateway(inOwnBucket)
  await run(ownBuckets('s3'), gateway.endpoint, '--no-cleanup', '--run-id', 'first')
  expect(await gateway.keysIn('alice')).toHaveLength(10)
  expect(await gateway.keysIn('bob')).not.toEqual([])

  const { code, output } = await run(ownBuckets('s3'), gateway.endpoint, '--cleanup-run', 'first')
  expect(code, output).toBe(0)
  expect(gateway.refused).toEqual([])
  expect([...(await gateway.keysIn('alice')), ...(await gateway.keysIn('bob'))]).toEqual([])
})

const READERS = `
target: s3://shared/
credentials: [admin]
duration: 1s
prepare: { cleanup: true, ensure_objects: [{ count: 10, size: 1KiB }] }
workload:
  - { credentials: [alice], op: get, path: "*", io_rate: 20 }
  - { credentials: [bob, carol], op: stat, path: "*", io_rate: 20, concurrency: 1 }
`

it("the plan's credentials prepare for tenants that may only read, and each tenant has its own limits", async () => {
  await using gateway = await startGateway(({ profile, method }) => profile === 'admin' || /GET|HEAD/.test(method))
  const limits = 'expect: { entries: { alice: { ops_above: 1 }, bob+carol: { ops_above: 1000 } } }'
  const { summary } = await run(READERS + limits, gateway.endpoint)

  expect(gateway.refused).toEqual([])
  const onObjects = gateway.served.filter(({ profile, place }) => profile !== 'admin' && place.endsWith('.dat'))
  expect(new Set(onObjects.map(({ profile, method }) => `${profile} ${method}`))).toEqual(
    new Set(['alice GET', 'bob HEAD', 'carol HEAD']),
  )
  expect(summary.verdict).toBe('not_met')
  expect(summary.answers[0]?.expectations).toMatchObject([
    { text: expect.stringContaining('alice'), isMet: true },
    { text: expect.stringContaining('bob+carol'), isMet: false },
  ])
})

it('the validation names a profile that is refused and one that is missing, before anything is prepared', async () => {
  await using gateway = await startGateway(({ profile }) => profile !== 'carol')
  const { code, output } = await run(READERS.replace('alice', 'nobody'), gateway.endpoint)

  expect(code).not.toBe(0)
  expect(output).toMatch(/With\s+profile\s+"carol"/)
  expect(output).toMatch(/profile\s+"nobody",\s+which\s+has\s+no\s+credentials/)
  expect(await gateway.keysIn('shared')).toEqual([])
})

it('the validation says what to do if the owner of a folder may only read', async () => {
  await using gateway = await startGateway(({ method }) => method === 'GET')
  const { code, output } = await run(READERS.replace('credentials: [admin]', ''), gateway.endpoint)

  expect(code).not.toBe(0)
  expect(output.replace(/\s+/g, ' ')).toMatch(/With profile "alice": .* give the set in ensure_objects the credentials/)
})
