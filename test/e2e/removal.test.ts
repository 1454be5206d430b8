/** Runs that only delete: what `--cleanup-run` and `--delete-data` refuse, and what they say they haven't seen. */

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { expect, it, vi } from 'vitest'
import { isRoot, mountSmall } from '../io/helpers.ts'
import { Cluster, type Program } from './cluster.ts'

const LONG = { timeout: 240_000 }

/** It has no validation, so it takes no lock. */
function planOn(target: string, duration: string, more = ''): string {
  return `
target: ${target}
${more}
stages:
  - { name: fill, type: prepare, ensure_objects: [{ base_uri: set/, count: 4, size: 1KiB }] }
  - { name: load, type: execute, duration: ${duration}, io_rate: 20, workload: [{ op: put, path: new/, object_size: 1 }] }
`
}

/** Each temp folder has its own mesh. */
function start(cluster: Cluster, line: string, temp = cluster.folder): Program {
  return cluster.command(line.split(' '), { env: { TMPDIR: temp } })
}

async function ended(program: Program, code: number): Promise<string> {
  const end = await program.ended
  const text = (program.stdout + program.stderr).replace(/\s+/g, ' ')
  expect(end.code, text).toBe(code)
  return text
}

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true }).flatMap((one) => (one.isFile() ? one.name : []))

it('a mistyped run ID is doubtful although the prepared objects go, and the right one is named', LONG, async () => {
  await using cluster = await Cluster.create()
  writeFileSync(`${cluster.folder}/plan.yaml`, planOn(cluster.target, '300ms'))
  await ended(start(cluster, 'run plan.yaml --agents 1 --run-id monday'), 0)

  const wrong = await ended(start(cluster, 'run plan.yaml --agents 1 --cleanup-run mondya'), 0)
  expect(wrong).toContain('no data with the run ID mondya. These runs have result folders: monday (')
  expect(wrong).toContain('DOUBTFUL')
  expect(filesIn(`${cluster.folder}/data`)).not.toEqual([])

  // Its puts show that the ID is right, even without its result folder. But other hosts may have had more on their own disks.
  const right = await ended(start(cluster, 'run plan.yaml --agents 1 --cleanup-run monday --out other'), 0)
  expect(right).not.toContain('found no data')
  expect(right).toMatch(/only its result folder knows its hosts.*DOUBTFUL/)
  expect(filesIn(`${cluster.folder}/data`)).toEqual([])
})

it('fails if the run had other objects than the plan that it is given', LONG, async () => {
  await using cluster = await Cluster.create()
  writeFileSync(`${cluster.folder}/plan.yaml`, planOn(cluster.target, '300ms'))
  const set = '--set stages.load.workload.1.path=other/'
  await ended(start(cluster, `run plan.yaml --agents 1 --run-id monday ${set}`), 0)

  const text = await ended(start(cluster, 'run plan.yaml --agents 1 --cleanup-run monday'), 1)
  const [, own] = /The run's own plan is (\S+plan\.yaml)/.exec(text) ?? []
  expect(filesIn(`${cluster.folder}/data`)).not.toEqual([])

  expect(await ended(start(cluster, `run ${own} --agents 1 --cleanup-run monday`), 0)).toContain('PASSED')
  expect(filesIn(`${cluster.folder}/data`)).toEqual([])
})

it('a running plan without a lock is seen by its result folder, and by its agents', LONG, async () => {
  await using cluster = await Cluster.create()
  await using other = await Cluster.create()
  writeFileSync(`${cluster.folder}/plan.yaml`, planOn(cluster.target, '1h'))
  const running = start(cluster, 'run plan.yaml --agents 1 --run-id monday')
  await running.says('(load): started')
  // The command writes its folder after it has printed that line.
  await vi.waitFor(() => expect(filesIn(`${cluster.folder}/results`)).toContain('editions-2-a.jsonl'), LONG)

  const cleanup = 'run plan.yaml --agents 1 --cleanup-run monday'
  expect(await ended(start(cluster, cleanup, other.folder), 1)).toMatch(/monday is still running \(\S+ still changes\)/)
  expect(await ended(start(cluster, `${cleanup} --out other`), 1)).toContain('monday is still running (on agent-1)')
  // Prepared objects have no run ID in their names.
  const ofOtherRun = await ended(start(cluster, 'run plan.yaml --agents 1 --cleanup-run sunday'), 1)
  expect(ofOtherRun).toMatch(/monday is still running .* has the same prepared objects/)
  expect(filesIn(`${cluster.folder}/data/set`).filter((name) => name !== '.paceline-in-use')).toHaveLength(4)

  writeFileSync(`${cluster.folder}/other.yaml`, planOn(other.target, '1h'))
  await ended(start(cluster, 'run other.yaml --agents 1 --cleanup-run sunday'), 0)

  running.kill('SIGINT')
  await running.ended
})

it("a cleanup warns if it can't read the folder of another recent run", LONG, async () => {
  await using cluster = await Cluster.create()
  const damaged = `${cluster.folder}/results/monday-1-20260101T000000Z`
  mkdirSync(damaged, { recursive: true })
  for (const folder of [cluster.folder, damaged]) writeFileSync(`${folder}/plan.yaml`, planOn(cluster.target, '1s'))
  writeFileSync(`${damaged}/decisions.jsonl`, 'damaged\n')

  const text = await ended(start(cluster, 'run plan.yaml --agents 1 --cleanup-run sunday'), 0)
  expect(text).toContain("warning: this deletion can't check the run in")
})

it('a cleanup that lacks an agent with objects of its own fails, and deletes those that it reaches', LONG, async () => {
  await using cluster = await Cluster.create()
  const isolated = 'distributed: { shared_filesystem: false }'
  writeFileSync(`${cluster.folder}/plan.yaml`, planOn(cluster.target, '300ms', isolated))
  await ended(start(cluster, 'run plan.yaml --agents 2 --run-id monday'), 0)

  const text = await ended(start(cluster, 'run plan.yaml --agents 1 --cleanup-run monday'), 1)
  expect(text).toContain('agent-2 took no part in the cleanup')
  expect(text).toMatch(/--cleanup-run monday .*--agents 2/)
  expect(filesIn(`${cluster.folder}/data`)).toEqual([])
})

it('a set that one of two folders lacks is deleted in the other, and the sets that exist are named', LONG, async () => {
  await using cluster = await Cluster.create()
  for (const folder of ['a/set', 'b/sets']) {
    mkdirSync(`${cluster.folder}/${folder}/kept-4KiB`, { recursive: true })
    writeFileSync(`${cluster.folder}/${folder}/kept-4KiB/prepared-00000000.dat`, '')
  }
  mkdirSync(`${cluster.folder}/b/photos`)

  const text = await ended(start(cluster, 'load ./a ./b --data set --delete-data --agents 2'), 0)
  expect(text).toMatch(/There is no data set in \S+\/b\/set\/\. These data sets exist: sets \(/)
  expect(text).toContain('DOUBTFUL')
  expect(readdirSync(`${cluster.folder}/a`)).toEqual([])
  expect(readdirSync(`${cluster.folder}/b`).sort()).toEqual(['photos', 'sets'])
})

it("a folder that only has other people's files is no data set", LONG, async () => {
  await using cluster = await Cluster.create()
  const folder = `${cluster.folder}/a/set/kept-4KiB`
  mkdirSync(folder, { recursive: true })
  for (const name of ['prepared-00000000.dat', 'notes.txt']) writeFileSync(`${folder}/${name}`, '')

  expect(await ended(start(cluster, 'load ./a --data set --delete-data'), 0)).toContain('PASSED')
  const again = await ended(start(cluster, 'load ./a --data set --delete-data'), 0)
  expect(again).toMatch(/There is no data set in \S+\. No other data set was found .* DOUBTFUL/)
  expect(readdirSync(folder)).toEqual(['notes.txt'])
})

it('a set is not deleted under a line whose agents have their own files', LONG, async () => {
  await using cluster = await Cluster.create()
  const running = start(cluster, 'load data randread --size 64k --io-rate 10 --duration 5m --data set --not-shared')
  await running.says('(randread): started')

  expect(await ended(start(cluster, 'load data --data set --delete-data'), 1)).toContain('is using the objects')
  expect(filesIn(`${cluster.folder}/data`)).toContain('prepared-00000000.dat')

  running.kill('SIGINT')
  await running.ended
})

it.skipIf(!isRoot)('Ctrl-C ends a line on a frozen disk, and its folder goes after the thaw', LONG, async () => {
  await using cluster = await Cluster.create()
  const disk = mountSmall(64 * 2 ** 20)
  const running = start(cluster, `load ${disk} randread --size 64k --io-rate 10 --duration 1h`)
  await running.says('(randread): started')

  execFileSync('fsfreeze', ['-f', disk])
  try {
    running.kill('SIGINT')
    await vi.waitFor(() => expect(running.stderr).toMatch(/Removing \S+; press Ctrl-C/), { timeout: 90_000 })
    running.kill('SIGINT')
    await vi.waitFor(() => expect(running.end).not.toBeNull(), { timeout: 20_000 })
  } finally {
    spawnSync('fsfreeze', ['-u', disk])
  }

  expect(running.stderr).toContain('rm -r')
  await vi.waitFor(() => expect(readdirSync(disk)).toEqual(['lost+found']), { timeout: 20_000 })
})
