/** The commands in the last lines delete the data that stages name themselves, and nothing else. */

import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import type { Program } from './cluster.ts'
import { CLEAN, FILL, filesIn, killAll, objections, planOf, Runs, until } from './resume/runs.ts'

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

it('the printed cleanup goes to the server that only the environment of the run had named', async () => {
  await using runs = await Runs.create()
  writeFileSync(path.join(runs.cluster.folder, 'plan.yaml'), planOf([FILL, FAIL, CLEAN]))
  const run = runs.command(['run', 'plan.yaml'], { env: { AWS_ENDPOINT_URL: runs.bucket.endpoint } })
  await run.ended
  expect(runs.bucket.names()).not.toEqual([])

  await paste(runs, run, '--cleanup-run')
  expect(runs.bucket.names()).toEqual([])
})

it('refuses the name of a result folder as the ID of its run', async () => {
  await using runs = await Runs.create()
  const name = 'local-1a-1-20270102T153814Z'
  const out = path.join(runs.cluster.folder, 'earlier')
  mkdirSync(path.join(out, name), { recursive: true })
  writeFileSync(path.join(out, name, 'decisions.jsonl'), '')

  const run = runs.start(planOf([INTEGRITY, CLEAN]), '--out', out, '--cleanup-run', name)
  expect((await run.ended).code).toBe(2)
  expect(run.stderr).toContain('Use --cleanup-run local-1a ')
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

it.skipIf(spawnSync('fio', ['--version']).status !== 0).each(['a new file', 'a file that is written in place'])(
  "keeps %s with the name and the size of one of fio's",
  async (kind) => {
    await using runs = await Runs.create()
    const data = path.join(runs.cluster.folder, 'data')
    const job = JSON.stringify(`[new]\ndirectory=${data}\nsize=64k\n`)
    const run = runs.start(planOf([`{ type: fio, job: ${job} }`, FAIL, CLEAN], `file://${data}/`))
    await run.ended

    const [name = ''] = readdirSync(data).filter((one) => one.includes('new'))
    if (kind === 'a new file') rmSync(path.join(data, name))
    writeFileSync(path.join(data, name), Buffer.alloc(65_536, 'theirs'))

    await paste(runs, run, '--cleanup-run', 1)
    expect(readdirSync(data)).toEqual([name])
  },
)

it.skipIf(spawnSync('fio', ['--version']).status !== 0)(
  'after a kill, a file that was written since is neither overwritten by a resume nor deleted',
  async () => {
    await using runs = await Runs.create()
    const data = path.join(runs.cluster.folder, 'data')
    const keys = `directory=${data}\nsize=64k\nrw=randwrite\nrate_iops=10\ntime_based\nruntime=20`
    const job = JSON.stringify(`[global]\n${keys}\n[a]\nfilename=own\n[b]\nfilename=theirs\n`)
    const run = runs.start(planOf([`{ type: fio, job: ${job} }`, CLEAN], `file://${data}/`), '--run-id', 'killed')
    await until(() => /[1-9]\d* ops/.test(run.stderr))
    killAll(run)
    await run.ended

    const [theirs, folder] = [path.join(data, 'theirs'), runs.newest]
    const writtenAt = Date.now() + 3000
    await until(() => Date.now() > writtenAt)
    writeFileSync(theirs, 'my only copy')
    await until(() => Date.now() > writtenAt + 2000)

    const resume = runs.command(['run', '--resume', folder])
    expect((await resume.ended).code).not.toBe(0)
    expect(resume.stderr.replace(/\s+/g, ' ')).toContain(`overwrites ${theirs}`)

    const cleanup = runs.command(['run', path.join(folder, 'plan.yaml'), '--cleanup-run', 'killed'])
    expect((await cleanup.ended).code).toBe(1)
    expect((cleanup.stdout + cleanup.stderr).replace(/\s+/g, ' ')).toContain("since the run's last sign of life")
    expect([readdirSync(data), readFileSync(theirs, 'utf8')]).toEqual([['theirs'], 'my only copy'])
  },
)

it.skipIf(spawnSync('fio', ['--version']).status !== 0).each([
  { how: '--cleanup-run', code: 'REMOVAL_WITHOUT_RECORD', kills: 1 },
  { how: '--cleanup-run', code: 'REMOVAL_WITHOUT_RECORD', kills: 2 },
  { how: '--resume', code: 'FIO_FILES_LEFT', kills: 1 },
  { how: '--resume', code: 'FIO_FILES_LEFT', kills: 2 },
])("$how says that fio's files may stay if their names were lost (kills: $kills)", async ({ how, code, kills }) => {
  await using runs = await Runs.create()
  const data = path.join(runs.cluster.folder, 'data')
  const bin = path.join(runs.cluster.folder, 'bin')
  mkdirSync(bin)
  // This fio creates its file, and never reaches the start.
  const script = [
    '#!/bin/sh',
    `case "$*" in *--eta=never*) ;; *) PATH='${process.env.PATH}' exec fio "$@" ;; esac`,
    `head -c 65536 /dev/zero > ${data}/part && mv ${data}/part ${data}/new`,
    'while kill -0 $PPID; do sleep 0.1; done',
  ]
  writeFileSync(path.join(bin, 'fio'), script.join('\n'), { mode: 0o755 })

  const job = JSON.stringify(`[read]\nfilename=${data}/new\nsize=64k\n`)
  const hold = path.join(runs.cluster.folder, 'hold')
  const wait = `{ type: custom, command: sh, args: [-c, "while [ -e ${hold} ]; do sleep 0.1; done"] }`
  writeFileSync(
    path.join(runs.cluster.folder, 'plan.yaml'),
    planOf([`{ type: fio, job: ${job} }`, wait, CLEAN], `file://${data}/`),
  )
  const env = { PATH: `${bin}:${process.env.PATH}` }
  const run = runs.command(['run', 'plan.yaml', '--agents', '1', '--run-id', 'killed'], { env })
  await until(async () => existsSync(`${data}/new`) && (await runs.soFar())?.past.releases.length === 1)
  killAll(run)
  await run.ended

  for (const file of globSync(`${runs.newest}/**/failover*`)) rmSync(file)

  if (kills === 2) {
    writeFileSync(hold, '')
    const resumed = runs.resume()
    await until(async () => (await runs.soFar())?.past.releases.length === 3)
    killAll(resumed)
    rmSync(hold)
    await resumed.ended
  }

  const folder = runs.newest
  const words = how === '--resume' ? [how, folder] : [path.join(folder, 'plan.yaml'), how, 'killed']
  const command = runs.command(['run', ...words, '--json'])
  await command.ended

  const { summary }: { summary: RunSummary } = JSON.parse(command.stdout)
  expect(objections(summary), command.stderr).toContain(code)
  expect(existsSync(`${data}/new`)).toBe(true)
})

it.skipIf(process.getuid?.() !== 0)('deletes nothing on another volume, unless the user insists', async () => {
  await using runs = await Runs.create()
  const data = path.join(runs.cluster.folder, 'data')
  const run = runs.start(planOf([FILL, FAIL, CLEAN], data), '--run-id', runs.cluster.runId)
  await run.ended
  const prepared = filesIn(data)
  expect(Object.keys(prepared), run.stderr).toHaveLength(20)
  const words = ['run', 'plan.yaml', '--agents', '1', '--cleanup-run', runs.cluster.runId]

  cpSync(data, `${data}-copy`, { recursive: true })
  execFileSync('mount', ['-t', 'tmpfs', 'other', data])
  try {
    cpSync(`${data}-copy`, data, { recursive: true })
    await paste(runs, run, '--cleanup-run', 2)
    const typed = runs.command(words)
    expect((await typed.ended).code).toBe(2)
    expect((typed.stdout + typed.stderr).replace(/\s+/g, ' ')).toContain('is not on its former storage')
    expect(filesIn(data)).toEqual(prepared)

    await runs.command([...words, '--out', 'empty']).ended
    expect(filesIn(data)).toEqual({})
  } finally {
    execFileSync('umount', ['-l', data])
  }

  await paste(runs, run, '--cleanup-run')
  expect(filesIn(data)).toEqual({})
})
