/** Consistency stages with real agents, on storage that lies, on honest storage, and while servers and agents die. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import type { RunSummary } from '../../src/results/mod.ts'
import { orElse } from '../../src/shared/io-errors.ts'
import { promisesOn } from '../../src/work/kinds/consistency/data.ts'
import { type Lies, LyingS3 } from '../bucket/lying-s3.ts'
import { bindfs, hasBindfs } from '../io/kinds/consistency/bindfs.ts'
import { AZURE_KEY, hasProgram, startAzurite } from '../io/stores/store-servers.ts'
import { Cluster, hasDeno } from './cluster.ts'

const env = { AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret', AWS_REGION: 'us-east-1' }
const RACES = ['exclusive_create', 'compare_and_swap', 'upload_in_parts']
const all = (names: readonly string[], result: string) => Object.fromEntries(names.map((name) => [name, result]))
const HELD = { files: all(promisesOn('files'), 'held'), objects: all(promisesOn('objects'), 'held') }

vi.setConfig({ testTimeout: 120_000 })

const server = new LyingS3()
let cluster: Cluster
let gateways: string[]
/** Agents must be allowed these ports before their servers start, and MinIO must come back on the same one. */
const reserved = { minio: createServer(), azurite: createServer() }
let ports: { minio: number; azurite: number }

/** It listens until the real server starts, so that no other suite gets the port. */
async function reserve(name: keyof typeof reserved): Promise<number> {
  await once(reserved[name].listen(0, '127.0.0.1').unref(), 'listening')
  return (reserved[name].address() as AddressInfo).port
}

beforeAll(async () => {
  gateways = [await server.listen(), await server.listen()].map((url) => `${url.replace('http', 's3')}/bucket/`)
  ports = { minio: await reserve('minio'), azurite: await reserve('azurite') }
  const args = [...gateways, `s3://127.0.0.1:${ports.minio}/bucket/`, 'az://account/box/'].flatMap((uri) => [
    '--allow',
    uri,
  ])
  const endpoints = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${ports.minio}`,
    AZURE_STORAGE_KEY: AZURE_KEY,
    AZURE_STORAGE_ENDPOINT: `http://127.0.0.1:${ports.azurite}/account`,
  }
  cluster = await Cluster.create()
  for (const name of ['a', 'b', 'c'])
    cluster.start(name, { args, env: { ...env, ...endpoints }, runtime: name === 'b' && hasDeno ? 'deno' : 'node' })
  await cluster.met()
})

afterAll(async () => {
  server.close()
  await cluster?.[Symbol.asyncDispose]()
})

/** With two `uris`, agent c takes the second one. */
async function check([target, other]: readonly string[], stage: object, keys: object = {}) {
  const agents = [{ id: 'a' }, { id: 'b' }, { id: 'c', ...(other !== undefined && { target_override: other }) }]
  const distributed = { barrier_sync: { type: 'majority' }, agents }
  const plan = { target, ...keys, distributed, stages: [{ type: 'consistency', ...stage }] }
  const program = await cluster.submit(JSON.stringify(plan), ['--json'])
  const { code } = await program.ended
  const { summary } = JSON.parse(program.stdout) as { summary?: RunSummary }
  const promises = summary?.stages[0]?.consistency?.promises
  if (summary === undefined || promises === undefined) throw new Error(program.stdout + program.stderr)
  const checks = summary.checks.filter(({ name }) => promises.some((one) => one.name === name))
  const results = Object.fromEntries(checks.map(({ name, result }) => [name, result]))
  return { code, results, promises }
}

/**
 * On a busy machine, calls may not meet in a short stage. So a promise that shows too little gets a longer one; an alarm always counts.
 * Returns the exit code of the first stage, and each promise from its last one.
 */
async function expectResults(uris: readonly string[], wanted: Record<string, string>, keys: object = {}) {
  const first = await check(uris, { duration: '2s', max_duration: '40s', promises: Object.keys(wanted) }, keys)
  const results = { ...first.results }
  const tested = [...first.promises]
  for (const duration of ['8s', '25s']) {
    const promises = Object.keys(wanted).filter((name) => results[name] !== wanted[name] && results[name] !== 'broken')
    if (promises.length === 0) break
    const longer = await check(uris, { duration, promises }, keys)
    Object.assign(results, longer.results)
    tested.push(...longer.promises)
  }
  expect(results).toEqual(wanted)
  return { code: first.code, of: (name: string) => tested.findLast((one) => one.name === name) }
}

function folder(name: string): string {
  const dir = path.join(cluster.folder, 'data', name)
  mkdirSync(dir)
  return dir
}

it('a local folder keeps all promises between Node and Deno, and is empty afterwards', async () => {
  const dir = folder('local')
  await expectResults([`file://${dir}/`], HELD.files)
  expect(readdirSync(dir)).toEqual([])
})

it.skipIf(!hasBindfs)('two bindfs mounts of one folder break both locks, and keep O_EXCL', async () => {
  const dir = folder('behind')
  const mounts = ['1', '2'].map((name) => path.join(cluster.folder, 'data', name))
  for (const mount of mounts) await bindfs(dir, mount)
  const uris = mounts.map((mount) => `file://${mount}/`)
  const { code } = await expectResults(uris, { exclusive_create: 'held', flock: 'broken', range_lock: 'broken' })
  expect(code).toBe(7)
})

it('a server that ignores conditions and lists 500 ms late breaks exactly those promises', async () => {
  server.reset({ conditions: 'ignored', listsAfterMs: 500 })
  const wanted = { ...HELD.objects, ...all([...RACES, 'list_after_write'], 'broken') }
  const { of } = await expectResults(gateways.slice(0, 1), wanted)
  expect(of('exclusive_create')?.examples[0]?.calls[0]?.requestId).toMatch(/^R\d+$/)
  // On a busy machine, a reader may end its stage during the last round of another agent.
  expect(of('list_after_write')?.visible?.never).toBeLessThan(Math.min(3, of('list_after_write')?.broken ?? 0))
  expect(of('list_after_write')?.visible?.longestMs).toBeGreaterThan(250)
})

it('a server that answers 501 leaves the races unchecked, and objects that return break delete_stays', async () => {
  server.reset({ conditions: 'refused', returnsAfterMs: 200 })
  const wanted = { ...HELD.objects, ...all(RACES, 'unchecked'), delete_stays: 'broken' }
  const { of } = await expectResults(gateways.slice(0, 1), wanted)
  expect(of('exclusive_create')?.refusal).toContain('501')
})

it('a server that refuses ETags with quotes breaks compare_and_swap, and the example says why', async () => {
  server.reset({ refusesQuotes: true })
  const { promises } = await check(gateways.slice(0, 1), { duration: '1s', promises: ['compare_and_swap'] })
  expect(promises[0]?.examples[0]?.what).toMatch(/only takes an ETag without its quotes$/)
})

it.each<[string, Lies, 'override' | 'endpoints' | 'one gateway', string]>([
  ['a server that checks, waits 2 ms and writes', { conditions: 'unlocked' }, 'one gateway', 'broken'],
  ['two gateways with a lock each', { conditions: 'locked by gateway' }, 'override', 'broken'],
  ['the same gateways in multi_endpoint', { conditions: 'locked by gateway' }, 'endpoints', 'broken'],
  ['one such gateway that drops answers', { conditions: 'locked by gateway', mutesEvery: 7 }, 'one gateway', 'held'],
])('%s: the races are judged', async (_, lies, given, result) => {
  server.reset(lies)
  const keys = given === 'endpoints' ? { multi_endpoint: { endpoints: gateways } } : {}
  const uris = given === 'override' ? gateways : gateways.slice(0, 1)
  await expectResults(uris, all(RACES, result), keys)
})

it.skipIf(!hasProgram('azurite-blob'))('Azurite keeps all promises', async () => {
  reserved.azurite.close()
  await startAzurite(ports.azurite)
  await expectResults(['az://account/box/'], HELD.objects, { create_bucket: true })
})

it.skipIf(!hasProgram('minio'))('MinIO breaks no promise while it is killed and restarted', async () => {
  const address = `127.0.0.1:${ports.minio}`
  const words = ['server', folder('minio'), '--address', address, '--certs-dir', folder('certificates')]
  const settings = {
    MINIO_ROOT_USER: 'AKTEST',
    MINIO_ROOT_PASSWORD: 'a-secret',
    MINIO_UPDATE: 'off',
    MINIO_BROWSER: 'off',
  }
  const start = (): ChildProcess => spawn('minio', words, { env: { ...process.env, ...settings }, stdio: 'ignore' })
  reserved.minio.close()
  let minio = start().once('exit', () => {
    minio = start()
  })
  onTestFinished(() => void minio.removeAllListeners('exit').kill('SIGKILL'))
  const isReady = async () => (await fetch(`http://${address}/minio/health/cluster`)).ok
  await expect.poll(isReady, { timeout: 30_000 }).toBe(true)
  const during = [{ at: '2s', command: 'sh', args: ['-c', `kill -KILL ${minio.pid}`] }]
  const { promises } = await check([`s3://${address}/bucket/`], { duration: '7s', during }, { create_bucket: true })
  expect(promises.filter(({ broken }) => broken > 0)).toEqual([])
  expect([promises.some(({ undecided }) => undecided > 0), promises.some(({ contested }) => contested > 0)]).toEqual([
    true,
    true,
  ])
})

/** It stops the process to look, so that the lock is still there at the kill. */
async function killWithLock(pid: number): Promise<void> {
  const info = (fd: string): string => orElse(() => readFileSync(`/proc/${pid}/fdinfo/${fd}`, 'utf8'), '')
  const holds = (): boolean => readdirSync(`/proc/${pid}/fdinfo`).some((fd) => info(fd).includes('\nlock:'))
  for (; ; await sleep(2)) {
    if (!holds()) continue
    process.kill(pid, 'SIGSTOP')
    await sleep(20)
    const isCaught = holds()
    process.kill(pid, isCaught ? 'SIGKILL' : 'SIGCONT')
    if (isCaught) return
  }
}

it('an agent that is killed while it holds a lock raises no alarm, and the others finish', async () => {
  const locks = ['flock', 'range_lock']
  const checked = check([`file://${folder('kill')}/`], { duration: '4s', max_duration: '40s', promises: locks })
  await killWithLock(cluster.peers.get('c')?.process.pid ?? Number.NaN)
  const { results } = await checked
  expect({ results, living: cluster.living() }).toEqual({ results: all(locks, 'held'), living: ['a', 'b'] })
})
