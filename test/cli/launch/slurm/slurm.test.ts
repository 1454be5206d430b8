/** What Paceline reads from Slurm, and the time that it asks for. test/clusters runs it on a real Slurm. */

import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { cpusOn, type Job, nodesUpIn, readJob, whyEnded } from '../../../../src/cli/launch/slurm/job.ts'
import { SlurmLauncher } from '../../../../src/cli/launch/slurm/slurm.ts'
import { minutesToAsk, timeNotice } from '../../../../src/cli/launch/slurm/time-limit.ts'
import { parsePlan, timeNeeded } from '../../../../src/plan/mod.ts'

const jobOf = (text: string, id = '7') => readJob(text, id) as Job

describe('a job', () => {
  it('in an array is only that task, also if it has the number of the array', () => {
    const text = '8|7_1|RUNNING|5:00|4:00|n1|None\n7|7_2|RUNNING|5:00|4:30|n[2-3]|None\n'
    const task = { id: '7_2', secondsLeft: 270, nodes: new Map(['n2', 'n3'].map((node) => [node, ['--jobid=7']])) }
    expect([jobOf(text), jobOf(text, '7_2')]).toMatchObject([task, task])
    expect(readJob(text, '9')).toBeNull()
  })

  it('that is heterogeneous has the nodes of all components, and the shortest time', () => {
    const job = jobOf('7|7+0|RUNNING|UNLIMITED|UNLIMITED|n1|None\n8|7+1|RUNNING|2-00:00:00|1-01:00:01|n2|None\n')
    expect(job).toMatchObject({
      id: '7',
      secondsLeft: 90_001,
      nodes: new Map([0, 1].map((at) => [`n${at + 1}`, ['--jobid=7', `--het-group=${at}`]])),
    })
  })

  it.each([
    ['TIMEOUT', 'TimeLimit', /time limit of 5:00.*SALLOC_TIMELIMIT/],
    ['COMPLETING', 'TimeLimit', /time limit of 5:00/],
    ['CANCELLED', 'None', /cancelled with scancel/],
    ['COMPLETING', 'None', /scancel or preemption/],
    ['NODE_FAIL', 'NodeDown', /NODE_FAIL/],
    ['RUNNING', 'None', /^null$/],
    ['SUSPENDED', 'None', /^null$/],
  ])('in the state %s with the reason %s is explained as %s', (state, reason, words) => {
    expect(String(whyEnded(jobOf(`7|7|${state}|5:00|0:00|n1|${reason}`)))).toMatch(words)
  })

  it('has its own number of CPUs on each node', () => {
    const counts = ['n1', 'n2', 'n3', 'other'].map((node) => cpusOn(node, 'n[1-3]', '72(x2),36'))
    expect(counts).toEqual([72, 72, 36, null])
  })
})

const NO_TIME = { seconds: 0, limitedSeconds: 0, estimatedSeconds: 0, unknown: [] }

describe('the time limit', () => {
  const timed = { ...NO_TIME, seconds: 1800 }
  const open = { ...timed, unknown: ['script'] }
  const day = { ...NO_TIME, estimatedSeconds: 86_400 }
  const partitions = [
    'PartitionName=main Default=YES DefaultTime=00:10:00 MaxTime=10:00:00',
    'PartitionName=debug Default=NO DefaultTime=NONE MaxTime=00:20:00',
    'PartitionName=long Default=NO DefaultTime=NONE MaxTime=UNLIMITED',
  ].join('\n')

  it('counts every run of a stage', () => {
    const stage =
      '{ name: a, order: 1, type: execute, duration: 10m, repeat: 3, workload: [{ op: put, path: a/, size: 1 }] }'
    const plan = parsePlan(`target: null://x/\ndistributed: { stages: [${stage}] }`, 'plan.yaml')
    expect(timeNeeded(plan, ['a'])).toEqual(timed)
  })

  it.each([
    ['covers the plan', timed, '', 43],
    ['covers the timeouts of stages without a duration', { ...NO_TIME, limitedSeconds: 60 }, '', 12],
    ['has an hour for a stage whose work is unknown', open, '', 109],
    ['covers estimated work', day, 'other', 1654],
    ['is all that the partition allows for more work', day, '', 600],
    ['stays within the partition', timed, 'debug', 20],
    ['is short if the plan says how long it takes', timed, 'long', 43],
    ["is the partition's if that is longer and the plan doesn't say", open, 'long', null],
    ['covers the plan in an unknown partition', open, 'other', 109],
  ])('%s', (_, needed, chosen, minutes) => {
    expect(minutesToAsk(needed, partitions, chosen)).toBe(minutes)
  })

  it.each([
    ['ALL', 20],
    ['ANY', 43],
    ['NO', 43],
  ])('fits two partitions with EnforcePartLimits=%s', (value, minutes) => {
    expect(minutesToAsk(timed, partitions, 'debug,long', `EioTimeout = 60\nEnforcePartLimits       = ${value}\n`)).toBe(
      minutes,
    )
  })

  const neededFor = (stages: string) => {
    const objects = 'prepare: { ensure_objects: [{ base_uri: data/, count: 100000000, size: 1MiB }] }'
    return timeNeeded(parsePlan(`target: file:///x/\nconcurrency: 10\n${objects}\nstages: [${stages}]`), ['a', 'b'])
  }
  const PUTS = 'workload: [{ op: put, path: new/, size: 1MiB }]'
  const FILL = '{ type: prepare, timeout_secs: 1 }'

  // Each of the two agents does 500 operations and 50 MiB per second.
  it.each([
    ['{ type: prepare }', 1_100_000],
    [`${FILL}, { type: cleanup }`, 100_000],
    [`${FILL}, { type: execute, duration: 1h, ${PUTS} }, { type: cleanup }`, 103_600],
    [`${FILL}, { type: execute, epochs: 2, workload: [{ op: get, path: "data/*" }] }`, 2_200_000],
    [`{ type: hybrid, expected_tasks: 1000000, ${PUTS} }`, 22_000],
    [`{ type: hybrid, expected_tasks: 1000000, io_rate: 10, ${PUTS} }`, 100_000],
    ['{ type: checkpoint, size: 1000GiB, count: 2, every: 1h }', 44_560],
    ['{ type: integrity, duration: 1m, objects: 50000, size: 1MiB, concurrency: 10 }', 4400],
    ['{ type: fio, job: "[a]\\nsize=5000m\\nruntime=8h\\ntime_based" }', 28_900],
    ['{ type: custom, command: x, timeout: 5h }', 18_000],
  ])('is estimated for %s', (stages, seconds) => {
    expect(neededFor(stages)).toMatchObject({ estimatedSeconds: expect.closeTo(seconds, 0), unknown: [] })
  })

  it('is not estimated for commands and existing objects', () => {
    const epoch = '{ name: read, type: execute, epochs: 1, workload: [{ op: get, path: "other/*" }] }'
    expect(neededFor(`{ type: custom, command: x }, ${epoch}`).unknown).toEqual(['custom', 'read-epoch-1'])
  })

  it.each([
    ['10:00:00', day, /^warning: .* in 10h.*estimated.*SALLOC_PARTITION/],
    ['2-00:00:00', day, /^note: .* left, .*estimated/],
    ['10:00:00', open, /^note: .*how long script may take/],
  ])('of %s is said before the start', (left, needed, text) => {
    expect(timeNotice(jobOf(`7|7|RUNNING|x|${left}|n1|None`), needed)).toMatch(text)
  })

  it('causes a warning only if it comes before the end of the plan', () => {
    const warnings = ['10:00', '31:00', 'UNLIMITED'].map((left) =>
      timeNotice(jobOf(`7|7|RUNNING|x|${left}|n1|None`), timed),
    )
    expect(warnings).toEqual([expect.stringMatching(/time limit in 10m 00s.*takes 30m 00s/), null, null])
  })
})

it("nodes that are down or drained, or in another partition, don't count for a cleanup", () => {
  const rows =
    'n1 main* idle\nn2 main* down*\nn3 main* alloc\nn4 main* idle*\nn5 main* drain\nn6 main* idle~\nn1 gpu mix\n'

  expect(['', 'gpu', 'main,gpu', 'other'].map((partitions) => nodesUpIn(rows, partitions))).toEqual([3, 1, 3, 0])
})

describe('after --attach', () => {
  const BUSY = 'echo "Socket timed out" >&2; exit 1'
  let bin: string
  const fake = (program: string, script: string) =>
    writeFileSync(path.join(bin, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const attached = (job: string | null) =>
    new SlurmLauncher({ runId: 'a', nodes: null, usualNodes: 1, time: () => NO_TIME, job })

  beforeEach(() => {
    bin = mkdtempSync(path.join(tmpdir(), 'pl-slurm-'))
    vi.stubEnv('PATH', `${bin}:${process.env.PATH}`)
    fake('scontrol', 'echo "$3"')
    fake('srun', "printf '\\002paceline\\003step'")
    fake('scancel', 'touch "$0.called"')
  })
  afterEach(() => {
    vi.unstubAllEnvs()
    rmSync(bin, { recursive: true })
  })

  it.each([null, '7'])("the nodes of the job %s are unknown if squeue doesn't answer", async (job) => {
    fake('squeue', BUSY)
    await expect(attached(job).find()).rejects.toThrow(/Slurm did not answer.*Socket timed out/)
  })

  it.each([
    ['echo RUNNING n1', 'step'],
    ['echo SUSPENDED n1', 'step'],
    ['echo RUNNING n2', 'yes'],
    ['echo TIMEOUT n1', 'yes'],
    ['echo "Invalid job id specified" >&2; exit 1', 'yes'],
    [BUSY, ''],
  ])(
    "a node's script runs on this machine only if Slurm says that the job has left it: %s",
    async (squeue, printed) => {
      fake('squeue', 'true')
      const launcher = attached('7')
      await launcher.find()
      fake('squeue', squeue)
      const { code, stdout } = await (await launcher.connect('n1')).run('printf "$every_host"')
      expect([stdout.toString(), code]).toEqual([printed, printed === '' ? 1 : 0])
    },
  )

  it('a cleanup takes the nodes that its job still has', async () => {
    vi.stubEnv('SLURM_JOB_ID', '7')
    fake('squeue', "echo '7|7|RUNNING|UNLIMITED|UNLIMITED|n[1,3]|None'")
    const options = { runId: 'a', nodes: 3, usualNodes: 3, time: () => NO_TIME, job: null }

    await expect(new SlurmLauncher(options).acquire()).rejects.toThrow('only 2 of the 3 nodes')
    expect(await new SlurmLauncher({ ...options, isCleanup: true }).acquire()).toEqual(['n1', 'n3'])
  })

  it('the job is cancelled only if no peer may still work', async () => {
    fake('squeue', 'echo 7')
    const launcher = attached('7')
    await launcher.find()
    await launcher.release(['n1'])
    expect(existsSync(path.join(bin, 'scancel.called'))).toBe(false)
    await launcher.release([])
    expect(existsSync(path.join(bin, 'scancel.called'))).toBe(true)
  })
})
