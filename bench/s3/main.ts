/**
 * Compares S3 clients, each in its own process, against a minimal server on loopback, MinIO if it is on the PATH, or any
 * other server. On the minimal one, the client `azure` is Paceline with az://.
 *
 *   npm run bench:s3 -- [--seconds 3] [--repeat 3] [--lanes 32] [--only paceline] [--on node,deno]
 *                       [--loads put] [--servers minimal,minio] [--endpoint URL --bucket NAME]
 *
 * With --endpoint, credentials come from the usual AWS variables. A missing bucket is created, and everything below its
 * `paceline-bench/` is created and deleted. For each load it prints the median operations per second with their range,
 * the CPU time per operation of the client's process, and how both compare with the best other client.
 */

import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs, promisify } from 'node:util'
import { median } from '../statistics.ts'
import type { Figures } from './load.ts'

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '3' },
    repeat: { type: 'string', default: '3' },
    lanes: { type: 'string', default: '32' },
    only: { type: 'string', default: 'paceline,azure,signer+dispatch,aws4+undici,aws-sdk' },
    on: { type: 'string', default: 'node,deno' },
    loads: { type: 'string', default: '' },
    servers: { type: 'string', default: spawnSync('minio', ['--version']).status === 0 ? 'minimal,minio' : 'minimal' },
    endpoint: { type: 'string' },
    bucket: { type: 'string', default: 'paceline-bench' },
  },
})

const LOADS = [
  { name: 'put 4 KiB', op: 'put', bytes: 4096, objects: 1000 },
  { name: 'get 4 KiB', op: 'get', bytes: 4096, objects: 1000 },
  { name: 'put 1 MiB', op: 'put', bytes: 1024 * 1024, objects: 32 },
  { name: 'get 1 MiB', op: 'get', bytes: 1024 * 1024, objects: 32 },
] as const

type Load = (typeof LOADS)[number]
type Environment = Record<string, string>

const folder = import.meta.dirname
const deno = path.join(folder, '../../node_modules/.bin/deno')

const KEYS = {
  AWS_ACCESS_KEY_ID: 'nobody',
  AWS_SECRET_ACCESS_KEY: 'nothing-secret',
  AWS_REGION: 'us-east-1',
  AZURE_STORAGE_CONNECTION_STRING: 'AccountName=bench;AccountKey=bm90aGluZw==',
}

interface Target {
  readonly env: Environment
  stop(): unknown
}

async function measureOn(server: string): Promise<void> {
  console.log(`server: ${server}`)
  const clients = values.only.split(',').filter((client) => client !== 'azure' || server === 'minimal')
  for (const load of LOADS.filter(({ name }) => name.includes(values.loads))) {
    const target = await startTarget(server, load)
    const env = { ...target.env, BENCH_BASE: `s3://${values.bucket}/paceline-bench/${load.bytes}/` }
    try {
      if (server !== 'minimal') await runLoad('node', 'prepare', load, env)
      for (const runtime of values.on.split(',')) print(runtime, load, await compare(runtime, clients, load, env))
      if (values.endpoint !== undefined) await runLoad('node', 'cleanup', load, env)
    } finally {
      await target.stop()
    }
  }
}

async function startTarget(name: string, load: Load): Promise<Target> {
  if (values.endpoint !== undefined) return { env: { AWS_ENDPOINT_URL: values.endpoint }, stop: () => {} }
  if (name === 'minio') return await startMinio()
  if (name !== 'minimal') throw new Error(`--servers: ${name} is neither minimal nor minio`)
  const server = spawn(process.execPath, [path.join(folder, 'server.ts'), String(load.bytes)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const [port] = await once(createInterface(server.stdout), 'line')
  return { env: { ...KEYS, AWS_ENDPOINT_URL: `http://127.0.0.1:${port}` }, stop: () => server.kill() }
}

async function startMinio(): Promise<Target> {
  const cwd = mkdtempSync(path.join(tmpdir(), 'paceline-minio-'))
  const own = {
    MINIO_ROOT_USER: KEYS.AWS_ACCESS_KEY_ID,
    MINIO_ROOT_PASSWORD: KEYS.AWS_SECRET_ACCESS_KEY,
    MINIO_UPDATE: 'off',
    MINIO_BROWSER: 'off',
  }
  const server = spawn('sh', ['-c', 'exec minio server data --address 127.0.0.1:0 --certs-dir certs 2>&1'], {
    cwd,
    env: { ...process.env, ...own },
  })
  const ended = once(server, 'exit').then(() => rmSync(cwd, { recursive: true }))
  const url = await new Promise<string>((resolve, reject) => {
    createInterface(server.stdout).on('line', (line) => line.startsWith('API:') && resolve(line.split(' ')[1] ?? ''))
    void ended.then(() => reject(new Error('MinIO did not start')))
  })
  return { env: { ...KEYS, AWS_ENDPOINT_URL: url }, stop: () => server.kill('SIGKILL') && ended }
}

/** Clients take turns, so that changes in the machine's speed affect all of them. */
async function compare(
  runtime: string,
  clients: readonly string[],
  load: Load,
  env: Environment,
): Promise<Map<string, Figures[]>> {
  const figures = new Map<string, Figures[]>(clients.map((client) => [client, []]))
  for (let turn = 0; turn < Number(values.repeat); turn++) {
    for (const client of clients) {
      const measured = await runLoad(runtime, client, load, env)
      if (measured !== null) figures.get(client)?.push(measured)
    }
  }
  return figures
}

async function runLoad(runtime: string, client: string, load: Load, env: Environment): Promise<Figures | null> {
  const { op, bytes, objects } = load
  const [program, before] = runtime === 'deno' ? [deno, ['run', '-A']] : [process.execPath, process.execArgv]
  const numbers = [bytes, objects, values.seconds, values.lanes].map(String)
  const { stdout } = await promisify(execFile)(
    program,
    [...before, path.join(folder, 'load.ts'), client, op, ...numbers],
    { env: { ...process.env, ...env } },
  )
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? 'null')
}

function print(runtime: string, load: Load, measured: ReadonlyMap<string, readonly Figures[]>): void {
  const medians = [...measured].map(([client, figures]) => ({
    client,
    rates: figures.map(({ opsPerSecond }) => opsPerSecond),
    ops: median(figures.map(({ opsPerSecond }) => opsPerSecond)),
    cpu: median(figures.map(({ cpuUsPerOp }) => cpuUsPerOp)),
    errors: figures.reduce((sum, { errors }) => sum + errors, 0),
  }))
  for (const { client, rates, ops, cpu, errors } of medians) {
    const failed = errors > 0 ? `   ${errors} errors` : ''
    const head = `${runtime.padEnd(5)} ${load.name.padEnd(10)} ${client.padEnd(15)}`
    const range = rangeOf(rates, 0).padEnd(15)
    console.log(
      `${head} ${ops.toFixed(0).padStart(7)} ${range} ops/s ${cpu.toFixed(0).padStart(6)} us CPU an op${failed}`,
    )
  }
  const own = medians.find(({ client }) => client === 'paceline')
  const others = medians.filter((one) => one !== own && one.client !== 'azure')
  const azure = medians.find(({ client }) => client === 'azure')
  if (own !== undefined && azure !== undefined) {
    const ofS3 = azure.rates.map((rate, turn) => rate / (own.rates[turn] ?? Number.NaN))
    console.log(
      `${runtime.padEnd(5)} ${load.name.padEnd(10)} azure / paceline: ${median(ofS3).toFixed(2)} ${rangeOf(ofS3, 2)}`,
    )
  }
  if (own === undefined || others.length === 0) return
  const best = others.reduce((one, other) => (other.ops > one.ops ? other : one))
  const shares = own.rates.map((rate, turn) => rate / (best.rates[turn] ?? Number.NaN))
  const byCpu = Math.min(...others.map(({ cpu }) => cpu)) / own.cpu
  const head = `${runtime.padEnd(5)} ${load.name.padEnd(10)} paceline / best other:`
  console.log(`${head} ${median(shares).toFixed(2)} ${rangeOf(shares, 2)}, by CPU ${byCpu.toFixed(2)}`)
}

function rangeOf(numbers: readonly number[], digits: number): string {
  return `(${Math.min(...numbers).toFixed(digits)}-${Math.max(...numbers).toFixed(digits)})`
}

for (const server of (values.endpoint ?? values.servers).split(',')) await measureOn(server)
