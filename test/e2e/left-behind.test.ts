/** The commands in the last lines delete the data that stages name themselves, and nothing else. */

import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { Program } from './cluster.ts'
import { CLEAN, planOf, Runs } from './resume/runs.ts'

const INTEGRITY = '{ type: integrity, duration: 1s, objects: 4, size: 4KiB, concurrency: 2, io_rate: { iops: 40 } }'
const FAIL = '{ type: custom, command: "false" }'

/** Runs the printed command with this word, as a shell splits it. */
async function paste(runs: Runs, { stderr }: Program, word: string, code = 0): Promise<void> {
  const line = stderr.split('\n').find((one) => one.startsWith('  paceline ') && one.includes(word))
  expect(line, stderr).toBeDefined()

  const words = spawnSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' }).stdout.split('\n')
  const command = runs.command(words.slice(1, -1))
  expect((await command.ended).code, command.stdout + command.stderr).toBe(code)
}

it('checks and deletes the objects of an integrity stage in a bucket', async () => {
  await using runs = await Runs.create()
  const run = runs.start(planOf([INTEGRITY, FAIL, CLEAN]))
  await run.ended
  expect(runs.bucket.names('integrity-')).not.toEqual([])

  await paste(runs, run, ' verify ')
  await paste(runs, run, '--cleanup-run')
  expect(runs.bucket.names()).toEqual([])
})

it.skipIf(spawnSync('fio', ['--version']).status !== 0)('deletes the files of three kinds in a folder', async () => {
  await using runs = await Runs.create()
  const data = path.join(runs.cluster.folder, 'data')
  mkdirSync(path.join(data, 'integrity-0123456789ab'), { recursive: true })
  writeFileSync(path.join(data, 'theirs'), Buffer.alloc(65_536))
  const before = readdirSync(data)

  const job = JSON.stringify(`[global]\ndirectory=${data}\nsize=64k\n[new]\n[old]\nfilename=theirs\n`)
  const stages = [INTEGRITY, '{ type: consistency, duration: 1s }', `{ type: fio, job: ${job} }`, FAIL, CLEAN]
  const run = runs.start(planOf(stages, `file://${data}/`), '--out', "it's $HOME")
  await run.ended
  expect(
    readdirSync(data).filter((name) => name.includes('new')),
    run.stderr,
  ).toHaveLength(2)

  await paste(runs, run, '--cleanup-run')
  expect(readdirSync(data)).toEqual(before)
})

it.skipIf(spawnSync('fio', ['--version']).status !== 0)("keeps a new file with the name of one of fio's", async () => {
  await using runs = await Runs.create()
  const data = path.join(runs.cluster.folder, 'data')
  const job = JSON.stringify(`[new]\ndirectory=${data}\nsize=64k\n`)
  const run = runs.start(planOf([`{ type: fio, job: ${job} }`, FAIL, CLEAN], `file://${data}/`))
  await run.ended

  const [name = ''] = readdirSync(data).filter((one) => one.includes('new'))
  rmSync(path.join(data, name))
  writeFileSync(path.join(data, name), 'theirs')

  await paste(runs, run, '--cleanup-run', 1)
  expect(readdirSync(data)).toEqual([name])
})
