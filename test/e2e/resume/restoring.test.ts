/** A resumed run has the objects, counts and verdict of an undisturbed one, or is refused. */

import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../../src/results/mod.ts'
import { hasDeno, type Program } from '../cluster.ts'
import {
  CLEAN,
  expectRefusal,
  FILL,
  filesIn,
  killAll,
  objections,
  offeredIn,
  planOf,
  Runs,
  TARGET,
  until,
} from './runs.ts'

const MANY = FILL.replace('count: 20', 'count: 200')
const PUT = '{ op: put, path: new/, size: 4KiB }'
const DELETE = '{ op: delete, path: "data/*" }'

/** Each of the two agents takes two seconds for 30 operations. */
const slow = (name: string, entry: string): string =>
  `{ name: ${name}, type: hybrid, expected_tasks: 30, io_rate: { iops: 15, distribution: fixed }, workload: [${entry}] }`
const quick = (name: string, entry: string): string =>
  `{ name: ${name}, type: hybrid, expected_tasks: 35, workload: [${entry}] }`
const back = (folder: string): string =>
  `{ name: back, type: execute, epochs: 1, workload: [{ op: get, path: "${folder}/**" }] }`

const countsIn = ({ stages }: RunSummary) => stages.flatMap(({ ops }) => ops.map(({ op, count }) => `${count} ${op}`))
const said = ({ stderr }: Program): string => stderr.replace(/\s+/g, ' ')

function namesIn(runs: Runs, folder: string): string[] {
  const dir = path.join(runs.cluster.folder, 'data', folder)
  const entries = existsSync(dir) ? readdirSync(dir, { recursive: true, withFileTypes: true }) : []
  const files = entries.filter((one) => one.isFile()).map((one) => path.join(one.parentPath, one.name))
  return [...files, ...runs.bucket.names(`${folder}/`)].filter((name) => !name.includes('.paceline')).sort()
}

/** When the folder has that many releases, and the storage shows that the next stage is under way. */
async function interrupt(runs: Runs, run: Program, how: string, releases: number, isDue: () => boolean) {
  await until(async () => (await runs.soFar())?.past.releases.length === releases || run.end !== null)
  await until(isDue)
  if (how === 'a kill') killAll(run)
  else run.kill('SIGINT')
  await run.ended
}

const CASES = [
  ['files', 'Ctrl-C'],
  ['files', 'a kill'],
  ['a bucket', 'Ctrl-C'],
  ['a bucket', 'a kill'],
]
const targetOf = (runs: Runs, site: string): string => (site === 'files' ? runs.cluster.target : TARGET)

it.each(CASES)('on %s after %s, only the puts of the interrupted stage are deleted', async (site, how) => {
  await using runs = await Runs.create()
  const put = site === 'files' ? PUT.replace('size', 'folder: per_lane, size') : PUT
  const first = runs.start(planOf([quick('early', put), slow('late', put), back('new')], targetOf(runs, site)))
  await interrupt(runs, first, how, 2, () => namesIn(runs, 'new').length > 75)

  const second = runs.resume()
  const run = await runs.end(second, 0)
  expect([countsIn(run), objections(run)]).toEqual([['70 put', '60 put', '130 get'], []])
  expect(namesIn(runs, 'new')).toHaveLength(130)
  expect(said(second)).toContain('it deletes what the interrupted work has put into')
  if (how === 'Ctrl-C') expect(first.stderr).toMatch(/--resume.*--cleanup-run/s)
})

it.each(CASES)('on %s after %s, only what the interrupted stage has deleted is prepared again', async (site, how) => {
  await using runs = await Runs.create()
  const sevens = '{ name: sevens, type: execute, epochs: 1, workload: [{ op: delete, path: "data/*7.dat" }] }'
  const first = runs.start(planOf([MANY, sevens, slow('thin', DELETE), back('data')], targetOf(runs, site)))
  await interrupt(runs, first, how, 3, () => namesIn(runs, 'data').length < 175)

  const runtime = hasDeno && how === 'Ctrl-C' ? 'deno' : 'node'
  const run = await runs.end(runs.command(['run', '--resume', runs.newest], { runtime }), 0)
  expect([countsIn(run), objections(run)]).toEqual([['200 put', '20 delete', '60 delete', '120 get'], []])
  expect(namesIn(runs, 'data')).toHaveLength(120)
  expect(run.resumed?.[0]?.machines?.map((one) => one.runtime.split(' ')[0])).toEqual(['node', 'node'])
  expect(run.machines.map((one) => one.runtime.split(' ')[0])).toEqual([runtime, runtime])
})

it('restores a plan that was interrupted in its first stage', async () => {
  await using runs = await Runs.create()
  const first = runs.start(`target: ${TARGET}\nconcurrency: 2\nstages: [${slow('write', PUT)}, ${back('new')}]`)
  await interrupt(runs, first, 'Ctrl-C', 0, () => namesIn(runs, 'new').length > 5)

  expect(countsIn(await runs.end(runs.command(offeredIn(first.stderr)), 0))).toEqual(['60 put', '60 get'])
})

it("doesn't hide the loss of an object that the deletes can't have reached", async () => {
  await using runs = await Runs.create()
  const first = runs.start(planOf([MANY, slow('thin', DELETE), back('data')]))
  await interrupt(runs, first, 'Ctrl-C', 2, () => namesIn(runs, 'data').length < 195)

  runs.bucket.lose(namesIn(runs, 'data').at(-1) ?? '')
  await expectRefusal(runs.resume(), 1, '[OBJECTS_GONE]')
  expect(runs.bucket.served('put', 'data/')).toHaveLength(200)
})

it.each([
  ['a kill', 0],
  ['Ctrl-C', 8],
])('after %s, a run with a short prepared file ends with %i', async (how, exit) => {
  await using runs = await Runs.create()
  const first = runs.start(planOf([FILL, slow('write', PUT), back('data')], runs.cluster.target))
  await interrupt(runs, first, how, 2, () => namesIn(runs, 'new').length > 0)

  truncateSync(namesIn(runs, 'data')[3] ?? '')
  await runs.end(runs.resume(), exit)
})

it('neither offers nor begins a resume after deletes of earlier puts', async () => {
  await using runs = await Runs.create()
  const first = runs.start(planOf([quick('write', PUT), slow('thin', DELETE.replace('data', 'new')), CLEAN]))
  await interrupt(runs, first, 'Ctrl-C', 2, () => namesIn(runs, 'new').length < 65)

  expect(first.stderr).not.toContain('--resume')
  await expectRefusal(runs.resume(), 2, 'which earlier workloads had created')
})

it('refuses a timed delete after a kill, because preparing all again would hide lost objects', async () => {
  await using runs = await Runs.create()
  const thin = `{ name: thin, type: execute, duration: 5s, io_rate: 10, workload: [${DELETE}] }`
  const first = runs.start(planOf([MANY, thin, back('data')]))
  await interrupt(runs, first, 'a kill', 2, () => namesIn(runs, 'data').length < 195)

  await expectRefusal(runs.resume(), 2, 'objects that the storage has lost would go unnoticed')
  expect(runs.bucket.served('put', 'data/')).toHaveLength(200)
})

it('never runs a prepare that was skipped', async () => {
  await using runs = await Runs.create()
  const plan = planOf([MANY, slow('thin', DELETE)])
  await runs.end(runs.start(plan, '--prepare-only'), 0)
  rmSync(runs.newest, { recursive: true })
  await interrupt(runs, runs.start(plan, '--skip-prepare'), 'Ctrl-C', 1, () => namesIn(runs, 'data').length < 195)

  await expectRefusal(runs.resume(), 2, "which this run hasn't prepared")
})

it.each([
  [[back('new')], 2, '[NOT_RESTORABLE]'],
  [[], 0, 'No later stage uses it'],
])("with puts that can't be deleted and the later stages %j, it ends with %i", async (later, exit, words) => {
  await using runs = await Runs.create()
  runs.bucket.faultOf = ({ method }) => (method === 'DELETE' || method === 'POST' ? 'denied' : null)
  const first = runs.start(planOf([slow('write', PUT), ...later]))
  await interrupt(runs, first, 'Ctrl-C', 1, () => namesIn(runs, 'new').length > 5)

  const second = runs.resume()
  await runs.end(second, exit)
  expect((second.stdout + second.stderr).replace(/\s+/g, ' ')).toContain(words)
})

it.skipIf(process.getuid?.() !== 0).each(['', '{ type: validation },'])(
  'refuses another file system, and writes nothing to it (%s)',
  async (validation) => {
    await using runs = await Runs.create()
    const data = path.join(runs.cluster.folder, 'data')
    mkdirSync(data, { recursive: true })
    execFileSync('mount', ['-t', 'tmpfs', 'volume', data])
    try {
      const first = runs.start(`target: ${runs.cluster.target}\nstages: [${validation} ${slow('write', PUT)}]`)
      await interrupt(runs, first, 'Ctrl-C', validation === '' ? 0 : 1, () => namesIn(runs, 'new').length > 5)
    } finally {
      execFileSync('umount', ['-l', data])
    }

    const second = runs.resume()
    await expectRefusal(second, 2, 'is not on its former storage: it was on tmpfs')
    expect([filesIn(data), second.stderr.includes('paceline run')]).toEqual([{}, false])
  },
)

it('refuses to move a run from hosts to this machine', async () => {
  await using runs = await Runs.create()
  await runs.end(runs.start(planOf(['{ type: custom, command: "false" }'])), 1)
  const file = path.join(runs.newest, 'decisions.jsonl')
  writeFileSync(file, readFileSync(file, 'utf8').replace('"this machine"', '"hosts"'.padEnd(14)))

  await expectRefusal(runs.resume(), 2, 'would now run on this machine')
})

it.each([
  ['files', 'kept', 1],
  ['files', 'data', 8],
  ['a bucket', 'kept', 1],
  ['a bucket', 'data', 8],
])('on %s, one prepare keeps a set and writes another: wrong data in %s/ ends with %i', async (site, folder, exit) => {
  await using runs = await Runs.create()
  await runs.end(runs.start(planOf([FILL.replace('data/', 'kept/')], targetOf(runs, site))), 0)

  const both = FILL.replace('}]', '}, { base_uri: kept/, count: 20, size: 4KiB }]')
  const name = `${folder}/prepared-00000003.dat`
  const file = site === 'files' ? path.join(runs.cluster.folder, 'data', name) : '/dev/null'
  const spoil = `{ type: custom, command: dd, args: [if=/dev/zero, of=${file}, bs=4k, count=1, conv=notrunc] }`
  runs.bucket.faultOf = ({ method, url }) => (method === 'GET' && url.endsWith(name) ? 'corrupt' : null)

  const run = runs.start(
    planOf([both, spoil, back(folder), '{ name: stop, type: custom, command: "false" }'], targetOf(runs, site)),
  )
  await runs.end(run, exit)
  expect(said(run)).toMatch(/about 20 objects/)
})
