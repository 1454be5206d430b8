/** Plans with fio stages, and fio job files in place of a plan. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { parsePlan, readPlanFile } from '../../../src/plan/mod.ts'
import { planOfJob } from '../../../src/plan/stages/one-stage.ts'

const JOB = `[global]
directory=\${DIR}
[read]
rw=randread
[write 4k]
stonewall
rw=randwrite
`

let folder: string
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'paceline-plans-'))
  await writeFile(path.join(folder, 'job.fio'), JOB)
})
afterEach(async () => {
  vi.unstubAllEnvs()
  await rm(folder, { recursive: true })
})

const planWith = (stage: string, more = '') => `${more}distributed:\n  stages:\n    - ${stage}\n`

describe('a fio stage', () => {
  it('becomes a layout and a run for each group of its job, each with a barrier', async () => {
    const file = path.join(folder, 'plan.yaml')
    await writeFile(file, planWith('{ name: disks, order: 1, type: fio, job_file: job.fio, env: { DIR: /mnt/x } }'))
    const { stages } = await readPlanFile(file)
    expect(stages.map(({ name, type }) => `${name} ${type}`)).toEqual([
      'disks-read-layout fio',
      'disks-read fio',
      'disks-write_4k-layout fio',
      'disks-write_4k fio',
    ])
    expect(stages.map(({ spec }) => spec.barrier.untimed === true)).toEqual([true, false, true, false])
    expect(stages[3]?.workFor('a')).toEqual({
      type: 'fio',
      phase: 'run',
      silenceMs: 60_000,
      job: JOB.replace('[read]\nrw=randread\n', ''),
      earlierNumjobs: ['1'],
      env: { DIR: '/mnt/x' },
    })
  })

  it('carries the text of its job file to other hosts, and leaves the rest of the plan as typed', async () => {
    const file = path.join(folder, 'plan.yaml')
    const text = `# my disks
distributed:
  stages:
    - order: 1   # first
      type: fio
      job_file: job.fio   # beside this plan
      env: { DIR: /mnt/x }
    - { order: 2, type: fio, job_file: job.fio, env: { DIR: /mnt/y } }
`
    await writeFile(file, text)
    const plan = await readPlanFile(file)
    expect(plan.yaml).toContain('# my disks\n')
    expect(plan.yaml).toContain('order: 1   # first\n')
    const again = parsePlan(plan.yaml)
    expect(again.stages.map((stage) => stage.workFor('a'))).toEqual(plan.stages.map((stage) => stage.workFor('a')))
    expect(again.stages).toHaveLength(8)
  })

  it('gets the variables of its agent, as custom stages do', () => {
    const agents = 'agents: [{ id: h1, env: { DEV: /dev/sda } }, { id: h2, env: { DEV: /dev/sdb } }]'
    const job = 'job: "[a]\\nfilename=${DEV}\\n"'
    const plan = parsePlan(
      `distributed:\n  ${agents}\n  stages:\n    - { order: 1, type: fio, ${job} }\n    - { order: 2, type: custom, command: ls }\n`,
    )
    const env = (agent: string) => plan.stages.map((stage) => Object(stage.workFor(agent)).env)
    expect(env('h1')).toEqual([{ DEV: '/dev/sda' }, { DEV: '/dev/sda' }, { DEV: '/dev/sda' }])
    expect(env('h2')[2]).toEqual({ DEV: '/dev/sdb' })
    expect(plan.notices).toEqual([])
  })

  it.each([
    ['{ order: 1, type: fio }', 'needs either job, with the text of a fio job file, or job_file, with its name'],
    ['{ order: 1, type: fio, job: "[a]\\ngtod_reduce=1" }', 'Line 2 of the fio job: gtod_reduce=1 is not supported'],
    ['{ order: 1, type: fio, job: "[a]\\nfilename=${DEV}" }', '${DEV} is not set; add it to env'],
    ['{ order: 1, type: fio, job_file: x.fio }', 'job files are read by run, submit and validate'],
  ])('%s is refused', (stage, message) => {
    expect(() => parsePlan(planWith(stage))).toThrow(message)
  })

  it('whose job file is missing says where it was looked for', async () => {
    const file = path.join(folder, 'plan.yaml')
    await writeFile(file, planWith('{ order: 1, type: fio, job_file: none.fio }'))
    await expect(readPlanFile(file)).rejects.toThrow(`Cannot read the fio job file ${path.join(folder, 'none.fio')}`)
  })
})

describe('a job file in place of a plan', () => {
  it('is validated, then run, with the variables that are set where the command runs', async () => {
    vi.stubEnv('DIR', '/mnt/it')
    const plan = await readPlanFile(path.join(folder, 'job.fio'))
    expect(plan.stages.map(({ name }) => name)).toEqual([
      'validation',
      'job-read-layout',
      'job-read',
      'job-write_4k-layout',
      'job-write_4k',
    ])
    expect(plan.stages[0]?.workFor('a')).toMatchObject({ jobs: [{ env: { DIR: '/mnt/it' } }, {}] })
  })

  it('needs no variables that only comments mention', async () => {
    const file = path.join(folder, 'commented.fio')
    await writeFile(file, '; directory=${MNT}\n[read]\nbs=8k   # was ${BS}\n')
    expect((await readPlanFile(file)).stages).toHaveLength(3)
  })

  it('that uses a variable which is not set says how to set it', async () => {
    vi.stubEnv('DIR', undefined)
    await expect(readPlanFile(path.join(folder, 'job.fio'))).rejects.toThrow('put DIR=... before the command')
  })
})

it('a job file alone is refused with its own line', () => {
  expect(() => planOfJob('[a]\nsize=1m\ngtod_reduce=1\n', 'a.fio', {})).toThrow(
    expect.objectContaining({
      message: expect.stringMatching(/^a.fio: Line 3 of the fio job: gtod_reduce/),
      problems: [expect.objectContaining({ line: 3 })],
    }),
  )
})
