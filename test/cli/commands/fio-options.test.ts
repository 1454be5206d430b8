/** fio's options beside a job file. */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, expect, it, onTestFinished, vi } from 'vitest'
import { parse } from 'yaml'
import type { Options } from '../../../src/cli/arguments/command-table.ts'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { runCommand } from '../../../src/cli/commands/dispatch.ts'
import { withFioOptions } from '../../../src/cli/commands/fio-options.ts'
import { hintOnTypo } from '../../../src/cli/commands/load/fio/options.ts'
import { type Plan, readPlanFile } from '../../../src/plan/mod.ts'
import { hasFio } from '../../io/kinds/fio/fio-program.ts'

const JOB = '[global]\nbs=8k\n[reads]\nrw=read\n[writes]\nrw=write\niodepth=4\n'
const folder = mkdtempSync(path.join(tmpdir(), 'pl-fio-options-'))
writeFileSync(path.join(folder, 'job'), JOB)
writeFileSync(path.join(folder, 'plan'), 'target: null://\n')
afterAll(() => rmSync(folder, { recursive: true }))

/** JOB and PLAN stand for the two files. */
async function planOf(line: string): Promise<Plan> {
  const words = line
    .split(' ')
    .map((word) => (/^(JOB|PLAN)$/.test(word) ? path.join(folder, word.toLowerCase()) : word))
  const { options } = parseCommandLine(await withFioOptions(words), {}) as { options: Options<'run'> }
  return await readPlanFile(options.plan, [], null, options.set)
}

async function jobOf(line: string): Promise<string> {
  return parse((await planOf(line)).yaml).distributed.stages[1].job
}

it('refuses two values for one option, also under its other name', async () => {
  await expect(jobOf('run JOB --size=1m --size=2m')).rejects.toThrow('--size=2m contradicts --size=1m')
  await expect(jobOf('run JOB --io_limit=1m --io_size=2m')).rejects.toThrow('contradicts')
  expect(await jobOf('run JOB --size=1m --size=1m --filename=a --filename=b')).toContain('filename=a\nfilename=b')
})

it.each([
  ['run JOB --filename=/mnt/x/f --agents 2', 'filename=/mnt/x/f'],
  ['run --filename /mnt/x/f --label a JOB', 'filename=/mnt/x/f'],
  [
    'validate --time_based -runtime 5 --numjob=2 --serialize_overlap JOB',
    'time_based=1\nruntime=5\nnumjobs=2\nserialize_overlap=1',
  ],
  ['run JOB --iodepth=2 --bs=8k', 'iodepth=2\nbs=8k'],
  ['run JOB --set fio.size=1m', 'size=1m'],
  ['run JOB --ss=iops:1% --ba=8k', 'ss=iops:1%\nba=8k'],
])('%s puts its options before the job', async (line, options) => {
  expect(await jobOf(line)).toBe(`[global]\n${options}\n${JOB}`)
})

it('the command announces a write to a file that only its line names', async () => {
  const printed = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  onTestFinished(() => printed.mockRestore())

  expect(await runCommand(['validate', path.join(folder, 'job'), '--filename=/mnt/x/f', '--size=1m'])).toBe(0)
  expect(printed.mock.calls.join()).toContain('/mnt/x')
})

it("validate doesn't vouch for an option that it doesn't know, and load names the nearest one", async () => {
  const said = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => said.mockRestore())

  await withFioOptions(['validate', path.join(folder, 'job'), '--iodepht=2', '--size=1m'])
  expect(said.mock.calls.join()).toMatch(
    /^note: Only fio can check the option --iodepht, [^\n]+ --iodepth, write that.\n$/,
  )

  said.mockClear()
  expect(await runCommand(['load', '--name=a', '--rw=read', '--iodepht=2'])).toBe(2)
  expect(said.mock.calls.join()).toContain('If you mean --iodepth')
})

it.runIf(hasFio)('no option that fio lists is called a typo', () => {
  const names = execFileSync('fio', ['--cmdhelp=all'], { encoding: 'utf8' }).match(/(?<=^ *)[\w-]+(?= *:)/gm) ?? []

  expect(names.length).toBeGreaterThan(200)
  expect(names.filter((name) => hintOnTypo(name) !== '')).toEqual([])
})

it("load points from fio's steady state to until_steady, once", async () => {
  const said = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => said.mockRestore())

  expect(await runCommand(['load', '--name=a', '--rw=read', '--ss=iops:1%', '--ss_dur=5', '--ba=8k'])).toBe(2)
  expect(said.mock.calls.join().match(/until_steady|If you mean/g)).toEqual(['until_steady'])
})

it('--section leaves out the other sections', async () => {
  const job = await jobOf('run JOB --section=reads --readonly')
  expect(job).toContain('[reads]')
  expect(job).not.toContain('[writes]')
})

it.each([
  ['run JOB --bs=1m', 'the job file sets bs for every section'],
  ['run JOB --readonly', 'forbids the writes of [writes]'],
  ['run JOB --section=other', 'It has reads, writes'],
  ['run JOB --filename=a#b', "can't be passed on"],
  ['run JOB --name=more', 'would begin another job'],
  ['run JOB --output-format=json', "isn't an option of a job"],
  ['run JOB --exec_prerun=true', 'is not supported'],
  ['run JOB --agnets 2', 'did you mean --agents?'],
  ['run PLAN --filename=/mnt/x/f', 'has no flag --filename'],
])('%s is refused', async (line, why) => {
  await expect(planOf(line)).rejects.toThrow(why)
})
