/** `paceline run --slurm` and `srun paceline run` on a real Slurm with three nodes. */

import { existsSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { readmeArguments } from '../docs/readme.ts'
import { expectScaling, SCALING_WORDS } from '../lines/scaling.ts'
import { endsWith, hasStarted, Lab, noLab, planOn, signalToAgent, UP_MS, WAIT, WORK_ADDED } from './lab.ts'

const NODES = ['node1', 'node2', 'node3']
const plan = (duration: string, policy?: string) => planOn('null://x/', duration, policy)

describe.skipIf(noLab !== null)('Slurm', { timeout: 240_000 }, () => {
  let lab: Lab
  const run = (text: string, ...flags: readonly string[]) => lab.start(text, [lab.executable, 'run', ...flags])
  let isNode1Off = false
  const cutPower = async () => {
    isNode1Off = true
    await lab.do('kill', '1')
  }
  const jobs = () => lab.do('run', 'squeue', '-h', '-t', 'pending,running', '-o', '%i')
  const inCache = (...names: readonly string[]) => {
    const folder = path.join(lab.folder, 'cache/paceline', ...names)
    return existsSync(folder) ? readdirSync(folder) : []
  }
  const expectLogs = (agents: readonly string[]) => {
    for (const name of agents) {
      expect(readFileSync(path.join(lab.results(), 'agents', name, 'events.jsonl'), 'utf8')).toContain('run.finished')
    }
  }

  /** With `--disable-status`, srun passes one Ctrl-C on to its tasks. */
  const putUnderSrun = (data: string) =>
    lab.start(planOn(`file://${data}/`, '1h'), [
      'srun',
      '--nodes=3',
      '--disable-status',
      lab.executable,
      'run',
      'plan.yaml',
    ])
  const signalNode3 = (signal: string) => lab.do('on', '3', ...signalToAgent(signal))

  /** The agents may use all CPUs of their nodes, although the cluster binds tasks. */
  const expectAllCpus = async () => {
    const script =
      'for file in $(grep -l -e "--stop-on-e[o]f" /proc/[0-9]*/cmdline); do grep Cpus_allowed_list "${file%/*}/status"; done'
    const all = await lab.do('run', 'grep', 'Cpus_allowed_list', '/proc/self/status')
    expect(new Set((await lab.do('on', '2', 'sh', '-c', `${script}; true`)).split('\n'))).toEqual(new Set([all]))
  }

  beforeAll(async () => {
    lab = new Lab('slurm')
    await lab.do('up')
  }, UP_MS)
  afterAll(async () => await lab?.down())
  afterEach(async () => {
    if (isNode1Off) await lab.do('start', '1')
    isNode1Off = false
    await vi.waitFor(async () => {
      expect(await jobs()).toBe('')
      for (const node of [1, 2, 3]) {
        const commands = await lab.do('on', String(node), 'sh', '-c', 'cat /proc/[0-9]*/cmdline || true')
        expect(commands).not.toContain('--stop-on-eof')
      }
    }, WAIT)
    expect(inCache().filter((name) => name.endsWith('.key'))).toEqual([])
  }, 240_000)

  it('asks for whole nodes, runs a plan and gives them back', async () => {
    const started = lab.start(plan('1s'), [lab.executable, ...readmeArguments('--slurm')])
    await hasStarted(started)
    expect(await lab.do('run', 'scontrol', 'show', 'job')).toMatch(/BatchFlag=0.*TimeLimit=00:11:00.*OverSubscribe=NO/s)
    await endsWith(started, 0)
    expect(lab.summary()).toMatchObject({ status: 'completed', agents: NODES })
    expectLogs(NODES)
    expect(inCache('runs')).toEqual([])
    expect(await lab.do('run', 'scontrol', 'show', 'job')).toContain('JobState=COMPLETED')
    expect(await lab.do('run', 'sh', '-c', 'cat /proc/[0-9]*/comm || true')).not.toContain('salloc')
  })

  it('runs a line on one node, and then on two', async () => {
    const started = lab.start('', [lab.executable, 'load', lab.folder, ...SCALING_WORDS.split(' '), '--slurm'])
    await endsWith(started, 0)
    expectScaling(started.stdout)
    expect(lab.summary()).toMatchObject({ status: 'completed', agents: ['node1', 'node2'] })
    expect(readdirSync(lab.folder).filter((name) => name.startsWith('paceline-load'))).toEqual([])
  })

  it('serves the live view and the metrics on the login host', () => lab.expectServed(['--slurm']))

  it('profiles a folder', async () => {
    const flags = ['--slurm', '--nodes', '2', '--time', '4s', '--size', '64MiB']
    await endsWith(lab.start('', [lab.executable, 'profile', lab.folder, ...flags]), 0)
    expect(lab.summary()).toMatchObject({ status: 'completed', agents: ['node1', 'node2'] })
    expect(readdirSync(lab.folder).filter((name) => name.startsWith('paceline-profile'))).toEqual([])
  })

  it('checks a folder', async () => {
    const flags = ['--slurm', '--nodes', '2', '--duration', '10s']
    await endsWith(lab.start('', [lab.executable, 'check', lab.folder, ...flags]), 0)
    expect(lab.summary().checks).toContainEqual(expect.objectContaining({ name: 'flock', result: 'held' }))
    expect(readdirSync(lab.folder).filter((name) => name.startsWith('paceline-check'))).toEqual([])
  })

  it.each([
    ['--slurm', (paceline: string) => `${paceline} run plan.yaml --slurm --run-id batch`, '--attach'],
    ['srun', (paceline: string) => `srun --no-kill ${paceline} run plan.yaml`, null],
  ])('ends a batch job whose batch node loses power, under %s', { tags: ['soak'] }, async (name, script, attach) => {
    const output = path.join(lab.folder, `${name}.txt`)
    const sbatch = ['sbatch', '--nodes=3', '--no-kill', `--output=${output}`, '--wrap', script(lab.executable)]
    await endsWith(lab.start(plan('4s', 'majority'), sbatch), 0)
    await vi.waitFor(() => expect(readFileSync(output, 'utf8')).toContain('(first): started'), WAIT)
    expect(readFileSync(output, 'utf8')).toContain('Switched off requeueing')
    await cutPower()
    await vi.waitFor(async () => expect(await jobs()).toBe(''), WAIT)
    if (attach !== null) await lab.do('run', lab.executable, 'run', attach, 'batch', '--slurm')
    expect(lab.summary().status).toBe('completed')
    expect(lab.summary().stages.at(-1)?.counted).toEqual(['node2', 'node3'])
  })

  it("reports Slurm's reason for a refused job", async () => {
    const refused = lab.start(plan('1s'), [
      'env',
      'SALLOC_PARTITION=none',
      lab.executable,
      'run',
      'plan.yaml',
      '--slurm',
    ])
    await endsWith(refused, 1)
    expect(refused.stderr).toMatch(/Slurm refused the job: .*invalid partition/i)
  })

  it('uses the task of a job array that it runs in, and switches off requeueing', async () => {
    const script = `srun ${lab.executable} run plan.yaml --out other && ${lab.executable} run plan.yaml --slurm && scontrol show job $SLURM_JOB_ID`
    // The last task has the number of the whole array. The other one ends when the results are there.
    const other = '[ $SLURM_ARRAY_TASK_ID = 2 ] || { until [ -f results/*/summary.json ]; do sleep 1; done; exit; }'
    const sbatch = [
      'sbatch',
      '--array=1-2',
      '--nodes=2',
      '--mem=100',
      '--output=job%a.txt',
      '--wrap',
      `${other}; ${script}`,
    ]
    await endsWith(lab.start(plan('1s'), sbatch), 0)
    await vi.waitFor(async () => expect(await jobs()).toBe(''), WAIT)
    expect(lab.summary().agents).toHaveLength(2)
    expect(readFileSync(path.join(lab.folder, 'job2.txt'), 'utf8')).toMatch(/ArrayTaskId=2 (?:.+\n)+ +Requeue=0/)
  })

  it('leaves nothing running after Ctrl-C or scancel', async () => {
    const interrupted = run(plan('1h'), 'plan.yaml', '--slurm')
    await hasStarted(interrupted)
    await expectAllCpus()
    await lab.interrupt()
    await endsWith(interrupted, 130)
    expect(await jobs()).toBe('')

    const cancelled = run(plan('1h'), 'plan.yaml', '--slurm')
    await hasStarted(cancelled)
    await lab.do('run', 'scancel', await jobs())
    expect([1, 3], cancelled.stderr).toContain((await cancelled.ended).code)
    expect(cancelled.stderr).toContain('scancel')
    expect(cancelled.stderr).not.toContain('reaches its time limit')
  })

  it('adds the work of an agent that was frozen during Ctrl-C', async () => {
    const data = mkdtempSync(path.join(lab.folder, 'data-'))
    const started = run(planOn(`file://${data}/`, '1h'), 'plan.yaml', '--slurm')
    await lab.interruptWithout(started, data, signalNode3)

    await endsWith(started, 130)
    expect(started.stdout).toContain(`The work of node3 ${WORK_ADDED}`)
    expect(started.stderr).not.toContain('may still be working')
    lab.expectAllPuts(data)
  })

  it('names a run whose ID was forgotten, and stops it without its key', async () => {
    await endsWith(run(plan('1h'), 'plan.yaml', '--slurm', '--nodes', '2', '--detach', '--run-id', 'Lost_1'), 0)
    await lab.stopForgotten('Lost_1', ['--slurm'])
  })

  it('stops the load and ends its job after kill -9 of the command', async () => {
    const killed = run(plan('1h'), 'plan.yaml', '--slurm', '--run-id', 'killed')
    await hasStarted(killed)
    await lab.do('run', 'sh', '-c', 'kill -KILL "$(cat pid)"')
    await vi.waitFor(async () => expect(await jobs()).toBe(''), WAIT)
    await run('', '--attach', 'killed').ended
    expectLogs(NODES)
  })

  it('uses all components of a heterogeneous job, warns of its time limit, and names that limit as the cause', {
    tags: ['soak'],
  }, async () => {
    const job = ['salloc', '--nodes=1', '--exclusive', ':', '--nodes=1', '--exclusive']
    const started = lab.start(plan('1h'), [...job, lab.executable, 'run', 'plan.yaml', '--slurm'])
    await hasStarted(started)
    expect(started.stderr).toMatch(/reaches its time limit in [45]m.*Checking 2 hosts/s)
    // scontrol reads the clock, and the controller refuses a time that has passed when the request arrives.
    await lab.do('run', 'scontrol', 'update', `JobId=${(await jobs()).split('+')[0]}`, 'EndTime=now+5')
    await started.ended
    expect(started.stderr).toMatch(/Slurm ended job \d+ at its time limit/)
  })

  it('frees the nodes of a detached run when its plan ends; --attach then reads the shared home', async () => {
    await endsWith(run(plan('1s'), 'plan.yaml', '--slurm', '--detach', '--run-id', 'night'), 0)
    await vi.waitFor(async () => expect(await jobs()).toBe(''), WAIT)
    await endsWith(run('', '--attach', 'night'), 0)
    expect(lab.summary()).toMatchObject({ status: 'completed', agents: NODES })
    expectLogs(NODES)
    expect(inCache('runs').filter((name) => name.startsWith('night@'))).toEqual([])
  })

  it('completes once under majority if a node loses power; --attach adds its log to the same folder', async () => {
    const started = run(plan('4s', 'majority'), 'plan.yaml', '--slurm', '--run-id', 'power')
    await hasStarted(started)
    await cutPower()
    await endsWith(started, 0)
    expect(lab.summary().stages.at(-1)?.counted).toEqual(['node2', 'node3'])
    await lab.do('run', lab.executable, 'run', '--attach', 'power', '--slurm')
    expect(lab.summary().status).toBe('completed')
    expect(existsSync(path.join(lab.results(), 'agents/node1/events.jsonl'))).toBe(true)
  })

  it("doesn't believe Slurm that the agent of a node which it has given up has ended", { tags: ['soak'] }, async () => {
    const started = run(plan('1h', 'majority'), 'plan.yaml', '--slurm')
    await hasStarted(started)
    // From outside, this looks the same as a node that is only cut off.
    await cutPower()
    await vi.waitFor(
      async () => expect(await lab.do('run', 'sinfo', '-h', '-n', 'node1', '-o', '%t')).toMatch(/^down/),
      WAIT,
    )
    await lab.interrupt()

    await endsWith(started, 130)
    expect(started.stderr).toContain("node1 didn't confirm the abort, and may still be working")
    expect(lab.summary().mayStillWork).toMatchObject([{ agent: 'node1' }])
  })

  it('runs one agent with all CPUs on each node under srun', async () => {
    const srun = ['srun', '--nodes=3', '--exclusive', '--ntasks-per-node=2', lab.executable, 'run', 'plan.yaml']
    const started = lab.start(plan('3s'), ['salloc', '--nodes=3', '--exclusive', ...srun])
    await hasStarted(started)
    await expectAllCpus()
    await endsWith(started, 0)
    expect(lab.summary()).toMatchObject({ status: 'completed', agents: NODES })
    expectLogs(NODES)
  })

  it('keeps the work of an agent that was frozen during Ctrl-C under srun, for the command that it prints', async () => {
    const data = mkdtempSync(path.join(lab.folder, 'data-'))
    const started = putUnderSrun(data)
    await lab.interruptWithout(started, data, signalNode3)

    await endsWith(started, 130)
    const advice = `The work of node3 missed the end of the plan. "paceline report ${lab.results()}" adds it`
    expect(started.stderr).toContain(advice)
    expect(started.stderr).not.toMatch(/work of node[12]|stay on its node/)
    expectLogs(NODES)

    expect(await lab.do('run', lab.executable, 'report', lab.results())).toContain(`The work of node3 ${WORK_ADDED}`)
    lab.expectAllPuts(data)
  })

  it('keeps the work of a frozen majority after Ctrl-C under srun', { tags: ['soak'] }, async () => {
    const data = mkdtempSync(path.join(lab.folder, 'data-'))
    const started = putUnderSrun(data)
    // The tasks freeze too. When they wake up, their agents decide an abort that the first task has never seen.
    const everything = '$(grep -lsa -e "--stop-on-e[o]f" -e "plan.y[a]ml" /proc/[0-9]*/cmdline | cut -d / -f 3)'
    await lab.interruptWithout(started, data, (signal) =>
      Promise.all(['2', '3'].map((node) => lab.do('on', node, 'sh', '-c', `kill -${signal} ${everything}`))),
    )

    await endsWith(started, 130)
    expect(started.stderr).toContain("node2, node3 didn't confirm the abort")
    for (const node of ['node2', 'node3']) expect(started.stderr).toContain(`The work of ${node} missed the end`)
    await lab.do('run', lab.executable, 'report', lab.results())
    lab.expectAllPuts(data)
  })

  it('lets another task write the results if the first node loses power', async () => {
    const started = lab.start(plan('4s', 'majority'), [
      'srun',
      '--nodes=3',
      '--no-kill',
      lab.executable,
      'run',
      'plan.yaml',
    ])
    await hasStarted(started)
    // The key is gone while the plan runs, so not even SIGKILL leaves it behind.
    await vi.waitFor(() => expect(inCache().filter((name) => name.endsWith('.key'))).toEqual([]), WAIT)
    expect(started.stderr).not.toContain('(second)')
    await cutPower()
    await endsWith(started, 0)
    expect(started.stdout).toContain('results: ')
    expect(lab.summary().status).toBe('completed')
    expect(lab.summary().stages.at(-1)?.counted).toEqual(['node2', 'node3'])
  })
})
