/** Every recipe of the manual works as it is written, with less work and on this machine. */

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import type { RunSummary } from '../../src/cli/mod.ts'
import { pacelineArguments, read } from '../docs/pages.ts'
import { Cluster } from './cluster.ts'
import { folderInMemory } from './integrity.ts'
import { expectPassed } from './outputs.ts'
import { holdUntil } from './plans.ts'

const recipes = read('docs/guide/plans.md#recipes').split(/^### /m).slice(1)

let cluster: Cluster
/** A limit on stale data is only checked if the rate is reached, which a busy disk prevents. */
let replica: string
beforeAll(async () => {
  cluster = await Cluster.create()
  replica = folderInMemory()
  mkdirSync(path.join(cluster.folder, 'bench'))
})
afterAll(async () => {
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
    .replace('objects: 2000', 'objects: 5')
    .replace(/duration: \d+s/g, 'duration: 500ms')
    .replace(/at: \d+s/g, 'at: 0s')
    .replace(/count: \d+/g, 'count: 20')
    .replace(/size: \d+[GM]iB/g, 'size: 256KiB')
    .replace(/(pause_below|stale_below): \d+m?s/g, '$1: 1h')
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

/** What a recipe promises. */
interface Promised {
  /** Checks that must have held. */
  readonly held?: readonly string[]
  /** Checks that depend on how fast this machine is. */
  readonly bySpeed?: readonly string[]
  /** Part of summary.json. */
  readonly summary?: object
  readonly says?: RegExp
}

const RATE = ['rate_reached']
/** On a busy machine, a command may outlast so short a load. `ran` checks that it succeeded. */
const OUTLASTED = ['commands_ran']
const NO_LOSS = ['no_loss', 'no_corruption']
const NONE_LOST = /[1-9][\d,]* acknowledged writes: none lost, none corrupt/
const ran = (name: string) => expect.arrayContaining([expect.objectContaining({ name, on: 'submitter', exitCode: 0 })])
const stageWith = (fields: object) => ({ stages: expect.arrayContaining([expect.objectContaining(fields)]) })

const PROMISES: Readonly<Record<string, Promised>> = {
  'When is this SSD in its steady state?': {
    bySpeed: ['steady'],
    summary: { answers: [{ points: [{ steady: { window: 5, allowedRange: 0.2, allowedSlope: 0.1 } }] }] },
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
  'How far does a replica lag behind?': { held: [...NO_LOSS, 'stale_below'], bySpeed: RATE, says: NONE_LOST },
}

function expectPromised(summary: RunSummary, { held = [], bySpeed = [], summary: part = {} }: Promised): void {
  expectPassed(summary, ['reached_storage', ...bySpeed])
  const resultsOf = (name: string) => summary.checks.flatMap((one) => (one.name === name ? one.result : []))
  for (const name of held) expect([name, ...new Set(resultsOf(name))]).toEqual([name, 'held'])
  expect(summary).toMatchObject(part)
}

it('each recipe has its promises here', () => {
  expect(recipes.map((recipe) => recipe.split('\n')[0])).toEqual(Object.keys(PROMISES))
})

it.for(recipes.map((recipe) => [recipe.split('\n')[0], recipe] as const))(
  '%s',
  { timeout: 180_000 },
  async ([title = '', recipe]) => {
    const command = blockOf(recipe, 'sh')?.trim() ?? ''
    const args = pacelineArguments(command) ?? []
    writeFileSync(path.join(cluster.folder, args[1] ?? ''), held(small(blockOf(recipe, 'yaml') ?? '')))
    const hosts = args.indexOf('--hosts')
    const own = hosts < 0 ? args : args.toSpliced(hosts, 2, '--agents', '2')
    const program = cluster.command(own)
    expect((await program.ended).code, program.stdout + program.stderr).toBe(0)
    const promised = PROMISES[title] ?? {}
    if (promised.says !== undefined) expect(program.stdout).toMatch(promised.says)
    const [, folder = ''] = /(\S+)report\.html$/m.exec(program.stdout) ?? []
    expectPromised(JSON.parse(readFileSync(path.resolve(cluster.folder, folder, 'summary.json'), 'utf8')), promised)
  },
)
