/** Resuming is no second chance, and the interruption itself is no fault of the storage. */

import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { nextAttempt, readUnfinished, withNewsOf } from '../../../src/cli/session/resume/resumed-run.ts'
import { toPlanSpec } from '../../../src/plan/mod.ts'
import { startOf } from '../../../src/results/folder/restored.ts'
import { inWholeRun, packPast, ResultsSoFar, withNote, withoutFigures } from '../../../src/results/mod.ts'
import type { Fault } from '../../bucket/bucket.ts'
import { CLEAN, FILL, killAll, objections, offeredIn, planOf, Runs, until } from './runs.ts'

const read = (more = ''): string =>
  `{ name: read, type: execute, duration: 4s, io_rate: { iops: 50 }, workload: [{ op: get, path: "data/*" }], ${more} }`
const put = (name: string, more = ''): string =>
  `{ name: ${name}, type: hybrid, expected_tasks: 20, io_rate: { iops: 20 }, workload: [{ op: put, path: new/, size: 8KiB, ${more} }] }`
const back = (folder: string): string =>
  `{ name: back, type: execute, epochs: 1, workload: [{ op: get, path: "${folder}/*" }] }`

/** For the next gets of objects. */
function plant({ bucket }: Runs, fault: Fault, count = 1): void {
  let left = count
  bucket.faultOf = ({ method, url }) =>
    method === 'GET' && /\/(prepared|obj_)[^?]*$/.test(url) && left-- > 0 ? fault : null
}

it('DATA LOST stays after a kill, after a second interruption, and in a rebuilt folder', async () => {
  await using runs = await Runs.create()
  plant(runs, 'corrupt')
  // The cleanup would read a sample, which the bucket logs like the gets of the load.
  const first = runs.start(`check_puts: false\n${planOf([FILL, read(), CLEAN])}`)
  await first.says('(read): started')
  await until(() => runs.bucket.served('get', 'data/').length > 100)
  // On a busy disk, the folder may lag by more than the rest of the load. A get that hangs keeps the stage open.
  plant(runs, { delayMs: 55_000 })
  await until(async () => (await runs.soFar())?.summary.verdict === 'data_lost')
  killAll(first)
  await first.ended
  runs.bucket.faultOf = () => null

  runs.bucket.log.length = 0
  const second = runs.resume()
  await until(() => runs.bucket.served('get', 'data/').length > 10)
  second.kill('SIGINT')
  await runs.end(second, 8)

  runs.bucket.log.length = 0
  const run = await runs.end(runs.command(offeredIn(second.stderr)), 8)
  expect(run).toMatchObject({ status: 'completed', verdict: 'data_lost' })
  expect(run.resumed?.map(({ interrupted }) => interrupted[0]?.name)).toEqual(['read', 'read'])
  expect(run.stages[2]?.ops).toMatchObject([{ count: runs.bucket.served('get', 'data/').length, errors: 0 }])
  expect(runs.bucket.names()).toEqual([])

  for (const file of ['summary.json', 'outline.json']) rmSync(path.join(runs.newest, file))
  await runs.command(['report', runs.newest]).ended
  expect(JSON.parse(readFileSync(path.join(runs.newest, 'summary.json'), 'utf8')).checks).toEqual(run.checks)
})

it("wrong data that only one agent's folder knows stays, although another folder is damaged", async () => {
  await using runs = await Runs.create()
  const first = runs.start(planOf([FILL, read().replace('4s', '60s')]))
  await until(async () => (await runs.soFar())?.past.releases.length === 2)
  const [early, damaged] = [path.join(runs.cluster.folder, 'early'), path.join(runs.cluster.folder, 'damaged')]
  first.kill('SIGSTOP')
  for (const copy of [early, damaged]) cpSync(runs.newest, copy, { recursive: true })
  first.kill('SIGCONT')

  plant(runs, 'corrupt')
  await until(async () => (await runs.soFar())?.summary.verdict === 'data_lost')
  killAll(first)
  for (const name of readdirSync(damaged).filter((one) => one !== 'decisions.jsonl'))
    rmSync(path.join(damaged, name), { recursive: true })

  const unfinished = await readUnfinished(early, { runId: null, agents: null })
  const { summary } = await withNewsOf(unfinished, [damaged, runs.newest])
  expect([unfinished.summary.verdict, summary.verdict]).toEqual(['unfinished', 'data_lost'])
})

it('a limit that was broken for good stays broken, and one that could still be met does not', async () => {
  await using runs = await Runs.create()
  // Of 400 gets, 16 slow ones break the p99 for good. The median of the first 20 says nothing.
  plant(runs, { delayMs: 2000 }, 16)
  const limits = 'concurrency: 8, expect: { max_below: 1500ms, p99_below: 1500ms, p50_below: 900ms, ops_above: 50 }'
  const first = runs.start(planOf([FILL, read(limits), CLEAN]))
  await until(() => runs.bucket.served('get', 'data/').length > 20)
  first.kill('SIGINT')
  await runs.end(first, 130)

  const { checks, answers } = await runs.end(runs.resume(), 7)
  const rows = answers.flatMap(({ expectations }) => expectations)
  expect(rows).toHaveLength(4)
  expect(rows.flatMap(({ isMet, value }) => (isMet ? [] : value))).toEqual(
    Array(2).fill(expect.stringContaining('before the interruption')),
  )
  expect(
    checks
      .filter(({ verdict }) => verdict === 'not_met')
      .map(({ name }) => name)
      .sort(),
  ).toEqual(['max_below', 'p99_below'])
})

it('a failure of the storage stays', async () => {
  await using runs = await Runs.create()
  plant(runs, 'error', 20)
  await runs.end(runs.start(planOf([FILL, back('data'), CLEAN])), 1)

  runs.bucket.faultOf = () => null
  const second = runs.resume()
  const run = await runs.end(second, 1)
  expect(second.stderr).toContain('The best verdict that is still possible is FAILED')
  expect(run).toMatchObject({ status: 'completed', verdict: 'failed' })
  expect(objections(run)).toContain('STORAGE_HAD_FAILED')
})

it.each([
  ['expired', 0],
  ['rejected', 0],
  ['denied', 1],
] as const)('after requests that were %s, a resume ends with %i', async (fault, exit) => {
  await using runs = await Runs.create()
  const mix = read('expect: { errors_below: 1%, pause_below: 2s }').replace('}]', '}, { op: stat, path: "data/*" }]')
  runs.bucket.faultOf = () => (runs.bucket.served('get', 'data/').length > 5 ? fault : null)
  const first = runs.start(planOf([FILL, mix, CLEAN]))
  await runs.end(first, 1)
  expect(first.stderr.replace(/\s+/g, ' ').includes('the run stays FAILED')).toBe(fault === 'denied')

  runs.bucket.faultOf = () => null
  const run = await runs.end(runs.resume(), exit)
  expect(run.resumed?.[0]?.causes.length === 0).toBe(fault === 'expired')
  if (fault === 'rejected') expect(objections(run)).toContain('AGENT_FAILED')
})

it('finds lost and changed puts of the first attempt', async () => {
  await using runs = await Runs.create()
  const first = runs.start(planOf([put('early'), put('late'), back('new'), CLEAN]))
  await runs.killAt(first, () => runs.bucket.served('put', 'new/').length === 60)
  const [lost, changed] = runs.bucket.served('put', 'new/').map(({ name }) => name)

  const second = runs.resume()
  runs.bucket.onServed = ({ op, name }) => op === 'put' && name.startsWith('new/obj_') && runs.bucket.lose(lost ?? '')
  runs.bucket.faultOf = ({ method, url }) => (method === 'GET' && url.endsWith(`/${changed}`) ? 'corrupt' : null)
  expect(objections(await runs.end(second, 8))).toEqual(expect.arrayContaining(['OBJECTS_MISSING', 'WRONG_DATA']))
})

it.each([
  ['prepared files', FILL, 'data', 'WRONG_DATA_UNSURE'],
  ['puts', put('early'), 'new', 'WRONG_DATA_UNSURE'],
  ['synced puts', put('early', 'sync: true'), 'new', 'WRONG_DATA'],
])('after a crash, zeros in %s', async (_, writing, folder, cause) => {
  await using runs = await Runs.create()
  const wait = '{ name: wait, type: custom, command: sleep, args: ["2"] }'
  const first = runs.start(planOf([writing, wait, back(folder)], runs.cluster.target))
  await first.says('(wait): started')
  await until(async () => (await runs.soFar())?.past.releases.length === 2)
  killAll(first)

  const dir = path.join(runs.cluster.folder, 'data', folder)
  const file = path.join(dir, readdirSync(dir).find((name) => !name.startsWith('.')) ?? '')
  // A prepared file whose last page begins with zeros counts as unfinished, and is prepared again.
  writeFileSync(file, readFileSync(file).fill(0, 512))
  const { checks } = await runs.end(runs.resume(), cause === 'WRONG_DATA' ? 8 : 1)
  expect(checks.find(({ name }) => name === 'no_corruption')?.causes[0]?.code).toBe(cause)
})

it('a broken promise stays, also in a folder that lacks the earlier figures', async () => {
  await using runs = await Runs.create()
  runs.bucket.meetsCondition = () => true
  const first = runs.start(
    planOf([FILL, '{ name: race, type: consistency, duration: 60s, promises: [exclusive_create] }']),
  )
  const isBroken = ({ name, result }: { name: string; result: string }) =>
    name === 'exclusive_create' && result === 'broken'
  await until(async () => (await runs.soFar())?.summary.checks.some(isBroken) === true)
  // An edition may reach the folder before the release of the stage before it.
  await until(async () => (await runs.soFar())?.past.releases.length === 2)
  killAll(first)

  const unfinished = await readUnfinished(runs.newest, { runId: null, agents: null })
  const { plan, note, past } = nextAttempt(unfinished)
  const room = (note.past?.length ?? 0) - 1
  expect(packPast(past, room)).toBeNull()

  // In a run this small, the note about the missing figures may be longer than they are.
  const bare = JSON.stringify({ ...note, past: packPast(withoutFigures(past), Number.POSITIVE_INFINITY) })
  const spec = withNote(toPlanSpec(plan, 'submission'), bare, note.origin.version)
  const start = { ...startOf(unfinished.start, spec), spec }
  const results = new ResultsSoFar('run', start, unfinished.summary.outline)
  for (const { decision } of inWholeRun(start, { decision: start, unilateral: false, waitedMs: 0 }))
    results.add(decision, false, 0)

  const run = results.summary({ status: 'running', ending: null, unilateral: false })
  expect(run.stages.map(({ name }) => name)).toEqual(['check', 'fill'])
  expect(run.stages.flatMap(({ ops }) => ops)).toEqual([])
  expect(run.checks.find(isBroken)?.verdict).toBe('not_met')
  expect(objections(run)).toContain('FIGURES_NOT_SENT')
})
