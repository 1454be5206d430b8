/** Runs one case through `paceline run`, on a reference storage of its own. */

import { execFile } from 'node:child_process'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { promisify } from 'node:util'
import type { RunSummary, StageSummary } from '../../src/criteria/mod.ts'
import { totalRowsIn } from '../../src/results/folder/stage-rows.ts'
import type { PerfRow } from '../../src/results/tables/perf-log.ts'
import type { Comparison, Outcome } from './comparison.ts'
import { BUCKET_ENVIRONMENT, startBucket } from './storage/bucket.ts'
import { mountFolder } from './storage/folder.ts'
import { type Served, Service } from './storage/service.ts'
import type { Behavior } from './storage/timetable.ts'

/** How the operations reach the storage. */
export interface Route {
  /** `io_uring`: a loop device on a file of the folder, because lanes only share rings on local disks. */
  readonly on: 'bucket' | 'folder' | 'io_uring'
  readonly runtime?: 'Deno' | 'no C module'
  readonly agents?: number
  readonly threads?: number
}

export interface Observed {
  /** In the order of arrival. */
  readonly log: readonly Served[]
  readonly summary: RunSummary
  /** The first iteration of the stage. */
  readonly stage: StageSummary
  /** The rows over time of all agents together. */
  readonly rows: readonly PerfRow[]
}

export interface Load {
  readonly name: string
  readonly storage: Behavior
  /** The only stage of the plan. */
  readonly stage: Readonly<Record<string, unknown>>
  /** Further keys at the top of the plan. */
  readonly settings?: Readonly<Record<string, unknown>>
  /** The lines of the log that a replay repeats. */
  readonly replayed?: readonly string[]
  /** Throws if the storage didn't get the load that the case is about. */
  compare(observed: Observed): Comparison[]
}

export interface Case {
  readonly route: Route
  readonly load: Load
}

export interface Settings {
  /** The folder with Paceline's sources. */
  readonly checkout: string
  /** Where result folders stay. Default: they are removed. */
  readonly out?: string | undefined
  readonly signal?: AbortSignal
}

const RUN_MS_MAX = 240_000
const execute = promisify(execFile)

export function nameOf({ route: { on, runtime, agents, threads }, load }: Case): string {
  const words = [on, runtime, agents && `${agents} agents`, threads && `${threads} threads`]
  return `${load.name} (${words.filter(Boolean).join(', ')})`
}

type Cleanups = (() => unknown)[]

export async function runCase(one: Case, settings: Settings): Promise<Outcome> {
  const cleanups: Cleanups = []
  try {
    return { name: nameOf(one), comparisons: one.load.compare(await observe(one, settings, cleanups)) }
  } catch (error) {
    return { name: nameOf(one), comparisons: [], obstacle: error instanceof Error ? error.message : String(error) }
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
  }
}

async function observe(
  { route, load }: Case,
  { checkout, out, signal }: Settings,
  cleanups: Cleanups,
): Promise<Observed> {
  const folder = await mkdtemp(path.join(tmpdir(), 'paceline-calibration-'))
  cleanups.push(() => rm(folder, { recursive: true }))
  const service = new Service(load.storage)
  const { target, flags } = await offer(service, route, folder, cleanups)

  // Only the kernel can tell whether a caller has loaded the C module, and only while that caller lives.
  let callerMaps: Promise<string | null> | undefined
  service.onServed = ({ via }) => {
    if (route.on === 'folder') callerMaps ??= readFile(`/proc/${via}/maps`, 'utf8').catch(() => null)
  }

  const replay = load.replayed && { log: path.join(folder, 'replayed.log'), target }
  if (replay !== undefined) await writeFile(replay.log, `${load.replayed?.join('\n')}\n`)
  const plan = {
    target,
    ...load.settings,
    stages: [{ name: 'load', threads: route.threads, ...load.stage, ...replay }],
  }
  await writeFile(path.join(folder, 'plan.yaml'), JSON.stringify(plan))

  const results = await mkdtemp(path.join(out ?? folder, 'results-'))
  const [program = '', ...start] = commandOf(route, checkout)
  const args = [...start, 'run', 'plan.yaml', '--agents', String(route.agents ?? 1), '--out', results, ...flags]
  const env = {
    PATH: process.env.PATH,
    HOME: folder,
    DENO_NO_UPDATE_CHECK: '1',
    ...BUCKET_ENVIRONMENT,
    NODE_OPTIONS: route.runtime === 'no C module' ? '--no-addons' : '',
  }
  signal?.throwIfAborted()
  const running = execute(program, args, { cwd: folder, env, timeout: RUN_MS_MAX })
  const stop = (): boolean => running.child.kill()
  signal?.addEventListener('abort', stop)
  await running.finally(() => signal?.removeEventListener('abort', stop))

  await service.drain()
  const log = service.log.toSorted((a, b) => a.arrivedAt - b.arrivedAt)
  await writeFile(path.join(results, 'storage.jsonl'), log.map((served) => `${JSON.stringify(served)}\n`).join(''))
  if (log.length === 0) throw new Error('No operation has reached the storage')

  const [file = 'summary.json'] = globSync('*/summary.json', { cwd: results })
  const summary: RunSummary = JSON.parse(readFileSync(path.join(results, file), 'utf8'))
  const [stage] = summary.stages
  if (stage === undefined) throw new Error('The results have no stage')

  const rows = (await Array.fromAsync(totalRowsIn(path.join(results, path.dirname(file)), summary))).flat()
  const observed = { log, summary, stage, rows }
  checkRoute(route, observed, await callerMaps)
  return observed
}

async function offer(
  service: Service,
  { on }: Route,
  folder: string,
  cleanups: Cleanups,
): Promise<{ target: string; flags: string[] }> {
  if (on === 'bucket') {
    const { endpoint, close } = await startBucket(service)
    cleanups.push(close)
    return { target: 's3://bucket/', flags: ['--endpoint', endpoint] }
  }

  if (process.getuid?.() !== 0 || !existsSync('/dev/fuse'))
    throw new Error('The folder needs Linux, root and /dev/fuse')
  const mount = path.join(folder, 'mount')
  await mkdir(mount)
  cleanups.push(await mountFolder(service, mount))
  if (on === 'folder') return { target: `file://${mount}/`, flags: ['--allow', folder] }

  const { stdout } = await execute('losetup', ['--find', '--show', '--direct-io=on', `${mount}/data/0`])
  const device = stdout.trim()
  cleanups.push(() => execute('losetup', ['--detach', device]))
  return { target: device, flags: [] }
}

function commandOf({ runtime }: Route, checkout: string): string[] {
  if (runtime !== 'Deno') return [process.execPath, path.join(checkout, 'bin/paceline.js')]
  return [path.join(checkout, 'node_modules/deno/deno'), 'run', '-A', path.join(checkout, 'src/cli/main.ts')]
}

/** Paceline falls back to other ways without a word, and the case would then vouch for code that never ran. */
function checkRoute(route: Route, { summary, stage }: Observed, callerMaps: string | null | undefined): void {
  const expect = (what: string, found: unknown, wanted: unknown): void => {
    if (found !== wanted) throw new Error(`The run took another path. ${what}: ${found} instead of ${wanted}`)
  }

  expect('Agents with operations', stage.agents.filter(({ ops }) => ops.length > 0).length, route.agents ?? 1)
  expect('Runtime', summary.machines[0]?.runtime.split(' ')[0], route.runtime === 'Deno' ? 'deno' : 'node')
  if (route.on === 'folder')
    expect('C module loaded', callerMaps?.includes('/io/native/'), route.runtime !== 'no C module')
  for (const agent of stage.agents) {
    if (route.on === 'io_uring') expect('Lanes share rings of io_uring', agent.threads === 'shared', true)
    if (route.threads !== undefined) expect('Threads', agent.requestThreads, route.threads)
  }
}
