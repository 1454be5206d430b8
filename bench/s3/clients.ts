/** Runs one client with one load, and returns what it achieved in the measured part. */

import { execFile, spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import type { StageSummary } from '../../src/criteria/mod.ts'
import { messagesOf } from '../../test/results/messages.ts'
import { type Cost, costOf } from '../cost.ts'
import { sum } from '../statistics.ts'
import { BUCKET, KEYS, type Server } from './servers.ts'

export interface Figures {
  readonly perSecond: number
  /** Operations per second of CPU time, of all threads of the client's process. */
  readonly perCpuSecond: number
  /** Resident memory of that process. */
  readonly peakMiB: number
}

export interface Load {
  readonly op: 'get' | 'put'
  readonly bytes: number
  readonly isTls: boolean
  readonly lanes: number
  readonly warmupSeconds: number
  readonly seconds: number
  readonly server: Server
  /** For plans, scripts and results. */
  readonly scratch: string
}

/** How a plan differs from the defaults. Like the other clients, it has one thread unless this says otherwise. */
export interface Extras {
  readonly threads?: number
  readonly fill?: 'zero'
  readonly checksum?: 'none'
}

export interface Paceline {
  readonly command: readonly string[]
  /** False for a release whose plans have no key `threads`. */
  readonly knowsThreads: boolean
}

const root = path.resolve(import.meta.dirname, '../..')

/** How often the CPU time of a client is read, ms. */
const SAMPLE_MS = 40
const OBJECTS = 32

export function pacelineIn(folder: string, runtime: 'node' | 'deno'): Paceline {
  const command =
    runtime === 'deno'
      ? [path.join(root, 'node_modules/.bin/deno'), 'run', '-A', path.resolve(folder, 'src/cli/main.ts')]
      : [process.execPath, path.resolve(folder, 'bin/paceline.js')]
  const schema = JSON.parse(readFileSync(path.resolve(folder, 'docs/plan.schema.json'), 'utf8'))
  return { command, knowsThreads: 'threads' in schema.properties }
}

export async function runPaceline({ command, knowsThreads }: Paceline, load: Load, extras: Extras): Promise<Figures> {
  const { op, bytes, scratch } = load
  const { threads = 1, fill, checksum } = extras
  const work = op === 'get' ? { op, path: 'prepared-*' } : { op, path: 'put/', size: bytes, fill }
  const prepares = op === 'get' ? [{ name: 'prepare', type: 'prepare' }] : []
  const plan = {
    target: `s3://${BUCKET}/${bytes}/`,
    concurrency: load.lanes,
    ...(knowsThreads ? { threads } : {}),
    checksum,
    duration: `${1000 * load.seconds}ms`,
    warmup_period: `${1000 * load.warmupSeconds}ms`,
    ...(op === 'get' ? { prepare: { ensure_objects: [{ count: OBJECTS, size: bytes }] } } : {}),
    workload: [work],
    // nginx keeps nothing, so the probe of a validation stage would fail.
    stages: [...prepares, { name: 'load', type: 'execute' }],
  }
  writeFileSync(path.join(scratch, 'plan.yaml'), JSON.stringify(plan))
  const flags = ['--agents', '1', '--endpoint', urlOf(load), '--out', 'results', '--json']
  const { stdout, usageOf } = await runWatched([...command, 'run', 'plan.yaml', ...flags], load)
  rmSync(path.join(scratch, 'results'), { recursive: true })
  const stage = (JSON.parse(stdout).summary.stages as StageSummary[]).findLast(({ name }) => name === 'load')
  const agent = stage?.agents[0]
  if (agent === undefined || agent.ops.some(({ errors }) => errors > 0)) {
    throw new Error(`The stage had errors: ${messagesOf(stage).join(' ')}`)
  }
  const perSecond = sum(agent.ops.map(({ count }) => count)) / agent.seconds
  const { cpus, peakMiB } = usageOf(agent.endedAt - 1000 * agent.seconds, agent.endedAt)
  return { perSecond, perCpuSecond: perSecond / cpus, peakMiB }
}

/** On MinIO, its gets need the object that Paceline has prepared. */
export async function runBare(load: Load): Promise<Figures> {
  const numbers = [load.bytes, load.lanes, load.warmupSeconds, load.seconds].map(String)
  const script = path.join(import.meta.dirname, 'bare-client.ts')
  const { stdout } = await runWatched(
    [process.execPath, script, objectOf(load), load.op.toUpperCase(), ...numbers],
    load,
  )
  return JSON.parse(stdout)
}

export const isInstalled = (program: string): boolean => spawnSync(program, ['--version']).error === undefined

/** wrk signs nothing, needs no warm-up, and only runs for whole seconds. */
export async function runWrk(load: Load): Promise<Figures> {
  const script = load.op === 'put' ? `wrk.method = "PUT"\nwrk.body = string.rep("Z", ${load.bytes})\n` : ''
  writeFileSync(path.join(load.scratch, 'wrk.lua'), script)
  const seconds = Math.ceil(load.seconds)
  const flags = ['-t1', `-c${load.lanes}`, `-d${seconds}s`, '--timeout', '60s', '-s', 'wrk.lua']
  const { stdout, usageOf } = await runWatched(['wrk', ...flags, objectOf(load)], load)
  if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`wrk had errors: ${stdout}`)
  const perSecond = Number(/Requests\/sec:\s*([\d.]+)/.exec(stdout)?.[1])
  const { cpus, peakMiB } = usageOf(Date.now() - 1000 * seconds, Date.now())
  return { perSecond, perCpuSecond: perSecond / cpus, peakMiB }
}

/** warp's own loops, with its cheapest puts: one request, without a signed payload or a checksum. It only runs for whole seconds. */
export async function runWarp(load: Load): Promise<Figures> {
  const seconds = Math.ceil(load.seconds)
  const numbers = [load.bytes, load.lanes, seconds].map(String)
  // With several threads, Go would spend CPU time on looking for work.
  const command = ['env', 'GOMAXPROCS=1', 'warp-load', urlOf(load), load.op, ...numbers, 'lean']
  const { stdout, usageOf } = await runWatched(command, load)
  const [perSecond = 0, perCpuSecond = 0] = stdout.split(' ').map(Number)
  if (!(perSecond > 0 && perCpuSecond > 0)) throw new Error(`warp-load printed no rates: ${stdout}`)

  return { perSecond, perCpuSecond, peakMiB: usageOf(Date.now() - 1000 * seconds, Date.now()).peakMiB }
}

const urlOf = ({ server, isTls }: Load): string => (isTls ? (server.tls?.url ?? '') : server.url)

const objectOf = (load: Load): string =>
  `${urlOf(load)}/${BUCKET}/${load.bytes}/${load.op === 'get' ? 'prepared-00000000.dat' : 'put/bare'}`

interface Watched {
  readonly stdout: string
  /** Of the process that was busiest between these times (ms since 1970): the CPUs that it kept busy then, and its largest memory. */
  usageOf(from: number, to: number): { readonly cpus: number; readonly peakMiB: number }
}

/** Runs a command, and reads the costs of its process and of all that it starts, because an agent is a child of `paceline run`. */
async function runWatched([program = '', ...words]: readonly string[], { server, scratch }: Load): Promise<Watched> {
  const certificate = server.tls?.certificate
  const env = {
    ...process.env,
    ...KEYS,
    AWS_CA_BUNDLE: certificate,
    NODE_EXTRA_CA_CERTS: certificate,
    SSL_CERT_FILE: certificate,
  }
  const running = promisify(execFile)(program, words, { cwd: scratch, env })
  const samples = new Map<number, (Cost & { at: number })[]>()
  const sample = (pid: number): void => {
    try {
      samples.set(pid, [...(samples.get(pid) ?? []), { ...costOf({ pid }), at: Date.now() }])
      for (const child of readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [])
        sample(Number(child))
    } catch {
      // The process has just ended.
    }
  }
  const timer = setInterval(() => sample(running.child.pid ?? 0), SAMPLE_MS)
  const { stdout } = await running.finally(() => clearInterval(timer))
  const usageOf: Watched['usageOf'] = (from, to) => {
    const usages = [...samples.values()].flatMap((all) => {
      const [first, last] = [all.find(({ at }) => at >= from), all.findLast(({ at }) => at <= to)]
      if (first === undefined || last === undefined || last.at <= first.at) return []
      const peakMiB = Math.max(...all.map(({ residentMiB }) => residentMiB || 0))
      return { cpus: (last.cpuMs - first.cpuMs) / (last.at - first.at), peakMiB }
    })
    if (usages.length === 0) throw new Error('The measured part was too short. Raise --seconds')
    return usages.reduce((one, other) => (other.cpus > one.cpus ? other : one))
  }
  return { stdout, usageOf }
}
