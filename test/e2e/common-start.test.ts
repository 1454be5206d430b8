/** Agents list existing objects before their common start. A bucket holds back the listing of agent c until the test lets it go. */

import { existsSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { sendError, startScript } from '../io/stores/s3-servers.ts'
import { Cluster, hasDeno } from './cluster.ts'
import { COMPLETED } from './outputs.ts'

const WAIT_MS = 120_000
const LISTING = `<ListBucketResult><IsTruncated>false</IsTruncated>
<Contents><Key>old/1</Key><Size>1</Size></Contents><Contents><Key>old/2</Key><Size>1</Size></Contents>
</ListBucketResult>`

/** Submits a plan of gets with these further keys. `refused`: the agent that may not list. */
async function begin(cluster: Cluster, keys: string, refused = '') {
  const held = Promise.withResolvers<void>()
  const readers = new Set<string>()
  const bucket = await startScript(async ({ url = '', headers }, response) => {
    // Each agent has its name as its access key.
    const agent = /Credential=(\w+)/.exec(headers.authorization ?? '')?.[1] ?? ''
    if (url.includes('/old/')) readers.add(agent)
    if (!url.includes('list-type')) return void response.end('x')
    if (agent === refused) return sendError(response, 403, 'AccessDenied')
    if (agent === 'c') await held.promise
    response.end(LISTING)
  })
  const start = (name: string) => {
    const env = { AWS_ACCESS_KEY_ID: name, AWS_ENDPOINT_URL: bucket.endpoint }
    cluster.start(name, { env, args: ['--allow', 's3://bucket/'], runtime: name === 'b' && hasDeno ? 'deno' : 'node' })
  }
  for (const name of 'abc') start(name)
  await cluster.met(undefined, WAIT_MS)

  const stage = `type: execute, concurrency: 1, io_rate: 20, workload: [{ op: get, path: "old/*" }], ${keys}`
  const submitter = await cluster.submit(`target: s3://bucket/\nstages: [{ ${stage} }]`, ['--agents', '3'])
  return { submitter, readers, start, letGo: held.resolve }
}

it('no load and no command begins before the last listing has ended', async () => {
  await using cluster = await Cluster.create()
  const mark = path.join(cluster.folder, 'mark')
  const during = `during: [{ at: 0s, command: touch, args: [${mark}] }]`
  const { submitter, readers, letGo } = await begin(cluster, `duration: 2s, ${during}`)
  await submitter.says('4 names listed by 2 agents, waiting for c')
  expect([...readers]).toEqual([])
  expect(existsSync(mark)).toBe(false)

  letGo()
  await submitter.ended
  expect(submitter.stdout, submitter.stderr).toMatch(COMPLETED)
  expect([...readers].sort()).toEqual(['a', 'b', 'c'])
  expect(existsSync(mark)).toBe(true)
  expect((await cluster.decisions()).map(({ sequence }) => sequence)).toEqual([0, 1])
})

it('an agent that is restarted while another one lists takes part in the load', async () => {
  await using cluster = await Cluster.create()
  const { submitter, readers, start, letGo } = await begin(
    cluster,
    'duration: 4s, barrier: { type: majority, rejoin: 2m }',
  )
  await submitter.says('waiting for c')
  await cluster.kill('a')
  start('a')
  await submitter.says('a is back')
  expect([...readers]).toEqual([])

  letGo()
  await submitter.ended
  expect(submitter.stdout, submitter.stderr).toMatch(COMPLETED)
  expect([...readers].sort()).toEqual(['a', 'b', 'c'])
})

it("an agent whose listing fails aborts the plan, and ends the others' listing and waiting", async () => {
  await using cluster = await Cluster.create()
  const { submitter, readers } = await begin(cluster, 'duration: 1s', 'a')
  await submitter.ended
  await cluster.until('all have ended the plan', () => cluster.of('run.finished').length === 3)
  const codes = Object.fromEntries(cluster.of('stage.finished').map(({ peer, code }) => [peer, code]))
  expect(codes).toEqual({ a: 'FORBIDDEN', b: 'CANCELLED', c: 'CANCELLED' })
  expect(submitter.stdout + submitter.stderr).toMatch(/list\s+s3:\/\/bucket\/old\/:.*AccessDenied/s)
  expect([...readers]).toEqual([])
})
