/** What each kind of stage does when its run is resumed, and what is refused. */

import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { readSummary } from '../../../src/results/mod.ts'
import { hasDeno } from '../cluster.ts'
import { CLEAN, expectRefusal, FILL, filesIn, killAll, objections, offeredIn, planOf, Runs, until } from './runs.ts'

const BACK = '{ name: back, type: execute, epochs: 1, workload: [{ op: get, path: "data/*" }] }'
/** It fails until the test makes the file. */
const gate = ({ cluster }: Runs): string =>
  `{ name: gate, type: custom, command: test, args: [-e, ${cluster.folder}/open] }`
const open = ({ cluster }: Runs): void => writeFileSync(path.join(cluster.folder, 'open'), '')

it('a prepare and a strict cleanup do what is left, and deletes start again', async () => {
  await using runs = await Runs.create()
  const { bucket } = runs
  const fill =
    '{ name: fill, type: prepare, cleanup_mode: strict, ensure_objects: [{ base_uri: data/, count: 200, size: 4KiB }] }'
  const thin = '{ name: thin, type: hybrid, expected_tasks: 20, workload: [{ op: delete, path: "data/*" }] }'
  bucket.faultOf = () => ({ delayMs: 30 })

  await runs.killAt(runs.start(planOf([fill, thin, BACK, CLEAN])), () => bucket.served('put', 'data/').length === 150)
  await runs.killAt(runs.resume(), () => bucket.served('delete', 'data/').length === 20)
  const third = runs.resume()
  await runs.killAt(
    third,
    ({ op, name }) => op === 'delete' && name.includes('prepared') && bucket.served('get', 'data/').length > 0,
  )

  expect(objections(await runs.end(runs.resume(), 0))).toEqual([])
  // Each of the three other lanes may have had a delete under way at the kill.
  const [puts, gets] = ['put', 'get'].map((op) => bucket.served(op, 'data/').length)
  // The resumed cleanup also deletes by name what may be left, in case the listing lags.
  const deletes = bucket.served('delete', 'data/').filter(({ found }) => found).length
  expect(puts).toBeOneOf([220, 221, 222, 223])
  expect([gets, deletes]).toEqual([160, puts])
  expect(bucket.names()).toEqual([])
})

it('a search goes on from its steps so far, with the endpoint that the environment had', async () => {
  await using runs = await Runs.create()
  const search = `{ name: search, type: execute, duration: 1s, workload: [{ op: get, path: "data/*" }],
      io_rate: { iops: 10, distribution: fixed }, steps: { io_rate: auto }, stop_when: { p99_above: 5s } }`
  writeFileSync(path.join(runs.cluster.folder, 'plan.yaml'), planOf([FILL, search, CLEAN]))
  const first = runs.command(['run', 'plan.yaml', '--agents', '1'], { env: { AWS_ENDPOINT_URL: runs.bucket.endpoint } })
  await first.says('stage 5 of')
  first.kill('SIGINT')
  await runs.end(first, 130)

  const second = runs.resume()
  await second.says('stage 7 of')
  second.kill('SIGINT')
  const { stages } = await runs.end(second, 130)
  expect(stages.slice(2, 6).map(({ ioRate }) => ioRate)).toEqual([10, 20, 40, 80])
  expect(runs.other.log).toEqual([])
})

it('checkpoints are restored, and the cleanup removes what consistency and integrity stages have left', async () => {
  await using runs = await Runs.create()
  const stages = [
    '{ name: safe, type: integrity, duration: 1s, objects: 10 }',
    '{ name: same, type: consistency, duration: 3s, promises: [read_after_write] }',
    '{ name: save, type: checkpoint, size: 2MiB, count: 2, every: 2s }',
    CLEAN,
  ]
  const first = runs.start(planOf(stages, runs.cluster.target))
  await until(async () => (await runs.soFar())?.summary.stages.length === 4 || first.end !== null)
  expect(first.end, first.stderr).toBeNull()
  killAll(first)

  const second = runs.resume()
  await second.says('stage 6 of')
  second.kill('SIGINT')
  await runs.end(second, 130)

  await runs.resume().ended
  const run = await readSummary(runs.newest)
  // A busy machine may have too few rounds to check the promise.
  expect(objections({ ...run, checks: run.checks.filter(({ name }) => name !== 'read_after_write') })).toEqual([])
  expect(filesIn(path.join(runs.cluster.folder, 'data'))).toEqual({})
})

it.skipIf(spawnSync('fio', ['--version']).status !== 0)(
  'a fio job starts again, and its files are removed',
  async () => {
    await using runs = await Runs.create()
    const data = path.join(runs.cluster.folder, 'data')
    const job = `[job]\ndirectory=${data}\nrw=randwrite\nsize=1m\nrate_iops=50\ntime_based\nruntime=3\n`
    writeFileSync(path.join(runs.cluster.folder, 'job.fio'), job)
    const first = runs.start(
      `stages: [{ name: check, type: validation }, { name: fio, type: fio, job_file: job.fio }, ${CLEAN}]`,
    )
    await Promise.race([first.says('stage 3 of'), first.ended])
    first.kill('SIGINT')
    await runs.end(first, 130)

    expect(objections(await runs.end(runs.resume(), 0))).toEqual([])
    expect(filesIn(data)).toEqual({})
  },
)

it.skipIf(spawnSync('fio', ['--version']).status !== 0)(
  'removes the files of an interrupted fio layout, and no others',
  async () => {
    await using runs = await Runs.create()
    const { folder } = runs.cluster
    const data = path.join(folder, 'data')
    mkdirSync(data, { recursive: true })
    writeFileSync(path.join(data, 'theirs'), Buffer.alloc(65_536))
    writeFileSync(
      path.join(folder, 'job.fio'),
      `[global]\ndirectory=${data}\nsize=64k\n[new]\nfilename=ours\n[old]\nfilename=theirs\n`,
    )

    // This fio hangs in its layout, after a part of the file.
    const real = spawnSync('sh', ['-c', 'command -v fio'], { encoding: 'utf8' }).stdout.trim()
    const script = `#!/bin/sh\n[ -e ${folder}/validated ] || exec ${real} "$@"\necho half > ${data}/ours\nexec sleep 60\n`
    writeFileSync(path.join(folder, 'fio'), script, { mode: 0o755 })
    writeFileSync(
      path.join(folder, 'plan.yaml'),
      `stages: [{ type: validation }, { type: custom, command: touch, args: [${folder}/validated] }, { type: fio, job_file: job.fio }, ${CLEAN}]`,
    )
    const first = runs.command(['run', 'plan.yaml', '--agents', '1'], {
      env: { PATH: `${folder}:${process.env.PATH}` },
    })
    await until(() => existsSync(path.join(data, 'ours')) || first.end !== null)
    first.kill('SIGINT')
    await runs.end(first, 130)

    const { resumed } = await runs.end(runs.resume(), 0)
    expect([resumed?.[0]?.sequence, Object.keys(filesIn(data))]).toEqual([3, ['theirs']])
  },
)

it('refuses if a part of a checkpoint that will be read is gone', async () => {
  await using runs = await Runs.create()
  const first = runs.start(planOf(['{ name: save, type: checkpoint, size: 64KiB, ranks: 4, count: 2, every: 60s }']))
  await until(async () => (await runs.soFar())?.past.releases.length === 2)
  first.kill('SIGINT')
  await runs.end(first, 130)

  runs.bucket.lose(runs.bucket.names('checkpoints/obj_')[0] ?? '')
  const lacking = runs.resume()
  await expectRefusal(lacking, 1, 'lacks at least 1 of the objects that the plan needs')
  expect(lacking.stderr).toContain('--cleanup-run')
})

it('a failed command runs again, also on Deno, and --no-cleanup stays', async () => {
  await using runs = await Runs.create()
  const first = runs.start(planOf([FILL, gate(runs), BACK, CLEAN]), '--no-cleanup')
  const { run: id } = await runs.end(first, 1)

  open(runs)
  const second = runs.command(offeredIn(first.stderr), { runtime: hasDeno ? 'deno' : 'node' })
  const run = await runs.end(second, 0)
  expect(second.stderr).toContain('Stage "gate" runs again: test\n')
  expect(second.stderr).not.toContain('This plan writes')
  expect([run.run, objections(run), runs.bucket.names().length]).toEqual([id, [], 20])
})

it('refuses other agents, places and releases, and objects that are gone', async () => {
  await using runs = await Runs.create()
  await runs.end(runs.start(planOf([FILL, gate(runs), BACK, CLEAN])), 1)
  const old = runs.newest
  open(runs)

  await expectRefusal(runs.resume('--agents', '3'), 2, 'it needs 2 agents as before')
  await expectRefusal(runs.resume('--run-id', 'other'), 2, 'the run keeps its ID')
  await expectRefusal(runs.resume('--endpoint', runs.other.endpoint), 2, 'the run keeps its endpoint')
  await expectRefusal(runs.resume('--no-cleanup'), 2, 'the folder has the plan')
  await expectRefusal(runs.resume('--allow', 's3://bucket/other/'), 1, '[NOT_ALLOWED]')

  runs.bucket.lose(runs.bucket.names('data/prepared')[7] ?? '')
  await expectRefusal(runs.resume(), 1, 'lacks at least 1 of the objects that the plan needs')
  expect([runs.newest, runs.bucket.names().length, runs.bucket.served('get', 'data/')]).toEqual([old, 19, []])

  const file = path.join(old, 'decisions.jsonl')
  writeFileSync(file, readFileSync(file, 'utf8').replace(/"version":"[^"]+"/, '"version":"99.99.99"'))
  await expectRefusal(runs.resume(), 2, 'Paceline 99.99.99 has written it')
})

it('refuses a run that is still running, and an interrupted integrity stage', async () => {
  await using runs = await Runs.create()
  const wait = `{ name: wait, type: custom, command: sh, args: [-c, "until [ -e ${runs.cluster.folder}/open ]; do sleep 0.1; done"] }`
  const first = runs.start(planOf([wait, '{ name: safe, type: integrity, duration: 60s }'], runs.cluster.target))
  await until(async () => (await runs.soFar())?.past.releases.length === 1)
  await expectRefusal(runs.resume(), 4, '[STILL_RUNNING]')

  open(runs)
  await first.says('stage 3 of')
  first.kill('SIGINT')
  await first.ended
  expect(first.stderr).not.toContain('--resume')
  await expectRefusal(runs.resume(), 2, `"paceline verify ${runs.newest}"`)
})

it('refuses a run of check', async () => {
  await using runs = await Runs.create()
  const first = runs.command(['check', path.join(runs.cluster.folder, 'data'), '--agents', '2'])
  await first.says('stage 2 of')
  first.kill('SIGINT')
  await first.ended

  expect(first.stderr).not.toContain('--resume')
  await expectRefusal(runs.resume(), 2, 'Run that command again')
})
