/** Every recipe of the manual works as it is written, with less work and on this machine. */

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { startFauxqs } from 'fauxqs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import type { RunSummary } from '../../src/cli/mod.ts'
import { pacelineArguments, root } from '../docs/pages.ts'
import { isRoot, startDisk } from '../io/helpers.ts'
import { Cluster } from './cluster.ts'
import { folderInMemory } from './integrity.ts'
import { expectPassed } from './outputs.ts'
import { holdUntil } from './plans.ts'
import { profilesOf } from './tenant-gateway.ts'

const page = readFileSync(path.join(root, 'docs/reference/recipes.md'), 'utf8')
const recipes = page.split(/^## /m).slice(1)
const CREDENTIALS = { AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret', AWS_REGION: 'us-east-1' }
const DEVICE = '/dev/disk/by-id/DEVICE'
const JOB = '[read]\nrw=randread\nsize=1m\nruntime=1\ntime_based\n'

let cluster: Cluster
/** A limit on stale data is only checked if the rate is reached, which a busy disk prevents. */
let replica: string
let storage: Awaited<ReturnType<typeof startFauxqs>>
beforeAll(async () => {
  cluster = await Cluster.create()
  replica = folderInMemory()
  storage = await startFauxqs({ port: 0, logger: false })
  storage.createBucket('bucket')
  for (const name of ['bench', 'results']) mkdirSync(path.join(cluster.folder, name))
  writeFileSync(path.join(cluster.folder, 'job.fio'), JOB)
  writeFileSync(path.join(cluster.folder, 'profiles'), profilesOf('shop', 'backup'))
})
afterAll(async () => {
  await storage?.stop()
  await cluster?.[Symbol.asyncDispose]()
  rmSync(replica, { recursive: true })
})

const blockOf = (recipe: string, language: string) =>
  new RegExp(`\`\`\`${language}\\n([\\s\\S]*?)\`\`\``).exec(recipe)?.[1] ?? null

/**
 * The same plan with little work, which may take any time. The two sites of a replica are one folder. `sync` would reach the disks
 * of other suites, which must lose what they haven't synced.
 */
function small(plan: string): string {
  return plan
    .replace(/\/mnt\/bench\/site-[ab]/g, `file://${replica}/`)
    .replaceAll('/mnt/bench', path.join(cluster.folder, 'bench'))
    .replace(/command: (ssh|sync)\b/, 'command: echo')
    .replace(`'ssh "$HOST"`, `'echo "$HOST"`)
    .replace(/^concurrency: 32$/m, 'concurrency: 2')
    .replace('objects: 2000', 'objects: 5')
    .replace(/duration: \d+s/g, 'duration: 500ms')
    .replace(/at: \d+s/g, 'at: 0s')
    .replace(/count: \d+/g, 'count: 20')
    .replace(/size: \d+[GM]iB/g, 'size: 256KiB')
    .replace(/(p99_below|p99_above|pause_below|stale_below): \d+m?s/g, '$1: 1h')
    .replace(/throughput_above: \d+GiB/, 'throughput_above: 1KiB')
    .replace('size=100g', 'size=1m')
    .replace('runtime=60', 'runtime=1')
    .replace('direct=1', 'direct=0')
    .replace('at_most: 25', 'at_most: 6')
}

/** A short stage could end before a busy submitter has begun its commands, so an agent waits for one of them. */
function held(plan: string): string {
  if (!plan.includes('during:')) return plan
  const parsed: { stages: { during?: object[] }[] } = parse(plan)
  const mark = path.join(cluster.folder, 'begun')
  for (const { during } of parsed.stages)
    during?.push({ at: '0s', command: 'touch', args: [mark] }, holdUntil('agent-1', `rm ${mark}`))
  return JSON.stringify(parsed)
}

/** Names of this test in place of those of the page. */
function inPlace(word: string): string | string[] {
  const folders = readdirSync(path.join(cluster.folder, 'results'))
  const isLogged = (name: string) =>
    existsSync(path.join(cluster.folder, 'results', name, 'agents/agent-1/op_log.tsv.zst'))
  // Copies of one run: real ones may differ by any amount on a busy machine.
  const copied = (to: string): string => {
    const from = path.join(cluster.folder, 'results', folders.find(isLogged) ?? 'none')
    cpSync(from, path.join(cluster.folder, to), { recursive: true })

    // With the same run ID, the copies would count once.
    const file = path.join(cluster.folder, to, 'summary.json')
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), run: path.basename(to) }))
    return to
  }
  if (/^results\/(OLDER|NEWER)$/.test(word)) return copied(word)
  if (word === 'nightly/*') return ['nightly/1', 'nightly/2', 'nightly/3'].map(copied)
  return word
    .replace('direct://', 'file://')
    .replace('RUN', folders.find(isLogged) ?? '')
    .replace('/mnt/bench', path.join(cluster.folder, 'bench'))
    .replace('127.0.0.1:9000', `127.0.0.1:${storage.port}`)
}

/** What a recipe promises. */
interface Promised {
  /** Checks that must have held. */
  readonly held?: readonly string[]
  /** Checks that depend on how fast this machine is. */
  readonly bySpeed?: readonly string[]
  /** The operations that its answers measure. */
  readonly ops?: readonly string[]
  /** Part of summary.json. */
  readonly summary?: object
  readonly says?: RegExp
}

const RATE = ['rate_reached']
/** On a busy machine, a command may outlast so short a load. `ran` checks that it succeeded. */
const OUTLASTED = ['commands_ran']
const NO_LOSS = ['no_loss', 'no_corruption']
const NONE_LOST = /[1-9][\d,]* acknowledged writes: none lost, none corrupt/
const steps = (...values: readonly string[]) => values.map((value) => ({ steps: [{ value }], isWhole: true }))
const ran = (name: string) => expect.arrayContaining([expect.objectContaining({ name, on: 'submitter', exitCode: 0 })])
const stageWith = (fields: object) => ({ stages: expect.arrayContaining([expect.objectContaining(fields)]) })
const bothAgents = stageWith({ counted: ['agent-1', 'agent-2'] })
const scaled = { scaling: { speedUp: expect.any(Number), efficiency: expect.any(Number) } }
const paced = expect.objectContaining({ latencyFrom: 'intended_start' })
const limitOfShop = { expectations: [{ text: expect.stringContaining('shop'), isMet: true }] }

const PROMISES: Readonly<Record<string, Promised>> = {
  'How fast is this disk?': { ops: ['read', 'write'] },
  'How fast is this device?': { ops: ['read'], summary: { answers: [{ points: steps('1', '32') }] } },
  'How much load does it take before latency gets bad?': {
    ops: ['get'],
    // A noisy curve may have no knee, but one of its steps is the answer.
    summary: { answers: [{ points: expect.arrayContaining([expect.objectContaining({ isChosen: true })]) }] },
    says: /^ +concurrency .*\n +1 .*\n +2 /m,
  },
  'What is the highest rate with p99 below 5 ms?': {
    held: ['within_limit'],
    bySpeed: RATE,
    says: /The highest rate with p99 below .* is [\d,]+ ops\/s/,
  },
  'Does the storage scale with more hosts?': { summary: { answers: [{ points: [scaled, scaled] }] } },
  'Is this disk fast enough for etcd?': { held: ['p99_below'], ops: ['write'] },
  'When is this SSD in its steady state?': {
    bySpeed: ['steady'],
    summary: { answers: [{ points: [{ steady: { window: 5, allowedRange: 0.2, allowedSlope: 0.1 } }] }] },
  },
  'What latency do users see at 500 operations per second?': {
    bySpeed: RATE,
    ops: ['get'],
    summary: stageWith({ name: 'execute', agents: [paced, paced] }),
  },
  'Which of my hosts is slow?': { ops: ['get'], summary: bothAgents },
  'How does my fio job run on eight hosts at once?': { ops: ['read'], summary: bothAgents },
  'How does the storage cope with many small files?': { ops: ['get', 'put', 'stat'] },
  'How fast is my S3 server?': { ops: ['get', 'put'] },
  'Does a noisy neighbour slow a tenant down?': {
    held: ['entries.shop.p99_below'],
    bySpeed: RATE,
    ops: ['get', 'put'],
    summary: { answers: [limitOfShop, limitOfShop] },
  },
  'What does a snapshot do to latency?': { bySpeed: OUTLASTED, summary: stageWith({ actions: ran('snapshot') }) },
  'Does the cluster survive a restart of each host?': {
    held: [...NO_LOSS, 'pause_below'],
    bySpeed: OUTLASTED,
    summary: {
      stages: expect.arrayContaining(
        ['host1', 'host2', 'host3'].map((host) =>
          expect.objectContaining({ name: `restart-${host}`, actions: ran('restart') }),
        ),
      ),
    },
    says: NONE_LOST,
  },
  'Does this disk honour fsync?': { held: NO_LOSS, says: NONE_LOST },
  "How does the new cluster cope with last night's load?": { bySpeed: RATE, ops: ['get', 'put'] },
  'Does the new storage meet its contract?': {
    held: [...NO_LOSS, 'throughput_above', 'p99_below', 'errors_below', 'pause_below'],
    bySpeed: [...RATE, ...OUTLASTED],
    summary: stageWith({ actions: ran('restart') }),
  },
  'How far does a replica lag behind?': { held: [...NO_LOSS, 'stale_below'], bySpeed: RATE, says: NONE_LOST },
  'Did the upgrade slow us down?': { says: /^Nothing is worse by more than 10 %/m },
  'Did it get slower this month?': { says: /^No (clear )?change in 3 runs since /m },
}

function expectPromised(summary: RunSummary, { held = [], bySpeed = [], ops, summary: part = {} }: Promised): void {
  expectPassed(summary, ['reached_storage', ...bySpeed])
  const resultsOf = (name: string) => summary.checks.flatMap((one) => (one.name === name ? one.result : []))
  for (const name of held) expect([name, ...new Set(resultsOf(name))]).toEqual([name, 'held'])
  const measured = summary.answers.flatMap(({ metrics }) => metrics.flatMap(({ op }) => op ?? []))
  if (ops !== undefined) expect([...new Set(measured)].sort()).toEqual(ops)
  expect(summary).toMatchObject(part)
}

it('each recipe has its promises here', () => {
  expect(recipes.map((recipe) => recipe.split('\n')[0])).toEqual(Object.keys(PROMISES))
})

it.for(recipes.map((recipe) => [recipe.split('\n')[0], recipe] as const))(
  '%s',
  { timeout: 180_000 },
  async ([title = '', written], { skip }) => {
    const needsDevice = written.includes(DEVICE)
    if (needsDevice && !(isRoot && existsSync('/dev/loop-control'))) skip('A loop device needs root')
    const recipe = needsDevice ? written.replaceAll(DEVICE, startDisk(2 ** 24, 512)) : written
    const command = blockOf(recipe, 'sh')?.trim() ?? ''
    const args = (pacelineArguments(command) ?? []).flatMap(inPlace)
    const plan = blockOf(recipe, 'yaml')
    if (plan !== null) writeFileSync(path.join(cluster.folder, args[1] ?? ''), held(small(plan)))
    const hosts = args.indexOf('--hosts')
    const own = hosts < 0 ? args : args.toSpliced(hosts, 2, '--agents', '2')
    const env = { ...CREDENTIALS, AWS_SHARED_CREDENTIALS_FILE: path.join(cluster.folder, 'profiles') }
    const program = cluster.command(own, { env })
    expect((await program.ended).code, program.stdout + program.stderr).toBe(0)
    const promised = PROMISES[title] ?? {}
    if (promised.says !== undefined) expect(program.stdout).toMatch(promised.says)
    if (args[0] === 'report') return
    const [, folder = ''] = /(\S+)report\.html$/m.exec(program.stdout) ?? []
    expectPromised(JSON.parse(readFileSync(path.resolve(cluster.folder, folder, 'summary.json'), 'utf8')), promised)
  },
)
