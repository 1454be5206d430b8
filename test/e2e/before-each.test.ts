/** By the storage's log, the command runs once before each measured step, and no request falls within it. */

import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, vi } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { isRoot } from '../io/helpers.ts'
import { hasDeno, type Program } from './cluster.ts'
import { CommandScene } from './command-scene.ts'
import { expectPassed } from './outputs.ts'

const THREE = ['a', 'b', 'c']
const WITH_OBJECTS = { ms: 5, objects: { count: 12, bytes: 4096 } }
const SMALL = '--size 8k --count 6'
const GETS = { target: 's3://bucket/', concurrency: 2, workload: [{ op: 'get', path: 'data/*' }] }
const THREE_STEPS = { type: 'execute', name: 'get', duration: '300ms', steps: { concurrency: [1, 2, 3] } }
const PATIENT = { timeout: 120_000 }

const forever = (): Promise<never> => new Promise(() => {})

async function summaryOf(program: Program, code = 0): Promise<RunSummary> {
  expect((await program.ended).code, program.stderr).toBe(code)
  return JSON.parse(program.stdout).summary
}

function expectOnceBeforeEachStep({ runs }: CommandScene, { stages }: RunSummary, count?: number): void {
  const steps = stages.filter(({ name, skipped }) => !skipped && !/^(check|validation|prepare|cleanup)/.test(name))
  expect(runs.map(({ step }) => step)).toEqual(steps.map(({ name }) => name))
  if (count !== undefined) expect(runs).toHaveLength(count)
  expect(runs.flatMap(({ during }) => during)).toEqual([])
  expect(runs.filter(({ after }) => after.length === 0)).toEqual([])
}

async function run(scene: CommandScene, plan: object, agents = 2): Promise<Program> {
  await writeFile(`${scene.cluster.folder}/plan.yaml`, JSON.stringify(plan))
  return scene.cluster.command(['run', 'plan.yaml', '--agents', String(agents), '--json'], { env: scene.env })
}

async function submitToThree(scene: CommandScene, plan: object): Promise<Program> {
  const { cluster, env } = scene
  for (const name of THREE) cluster.start(name, { env, args: ['--allow', 's3://bucket/'] })
  await cluster.met()
  return await cluster.submit(JSON.stringify(plan), ['--agents', '3', '--json'], { env })
}

describe('no request falls within the command', () => {
  it.for<[string, number]>([
    [`put get ${SMALL} --once --concurrency 1,4 --agents 2`, 4],
    ['get --size 4k,8k --count 6 --duration 300ms --warmup 100ms', 2],
    [`randread ${SMALL} --block-size 1k,4k --io-rate 20,40 --duration 300ms`, 4],
    [`get ${SMALL} --agents 1,2 --duration 300ms`, 2],
    [`get ${SMALL} --repeat 3 --duration 300ms`, 3],
    [`get ${SMALL} --repeat 2 --once`, 2],
    [`put get delete ${SMALL} --repeat 2 --once`, 6],
  ])('load %s', async ([line, steps]) => {
    await using scene = await CommandScene.create()
    const load = scene.load(line)
    expectOnceBeforeEachStep(scene, await summaryOf(load), steps)
    expect(load.stderr).toContain(`Before each step, this runs here: ${scene.text}`)
  })

  it('a neighbour waits for it too', async () => {
    await using scene = await CommandScene.create()
    const beside = ['--beside', 'put --size 4k --io-rate 20,40']
    const load = scene.load([...`get ${SMALL} --duration 500ms --repeat 2`.split(' '), ...beside])
    expectOnceBeforeEachStep(scene, await summaryOf(load), 6)
    expect(scene.runs.filter(({ after }) => after.some((text) => /^PUT .*neighbour.*obj_/.test(text)))).toHaveLength(4)
  })

  it('agents list only after it, and for each step again', async () => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    const summary = await summaryOf(scene.load('get --existing --concurrency 1,2 --duration 300ms --agents 2'))
    expectOnceBeforeEachStep(scene, summary, 2)
    for (const { after } of scene.runs) expect(after[0]).toMatch(/^LIST /)
  })

  it.runIf(isRoot && existsSync('/dev/fuse'))('on a folder, jobs open their files only after it', async () => {
    await using scene = await CommandScene.create()
    await scene.mount()
    const summary = await summaryOf(scene.load('randread --size 64k --jobs 1,2 --depth 1,2 --duration 300ms'))
    expectOnceBeforeEachStep(scene, summary, 4)
    for (const { after } of scene.runs) expect(after.find((call) => /^(OPEN|READ) /.test(call))).toMatch(/^OPEN /)
  })

  it.for<[string, object, number?]>([
    ['turns of agents', { steps: { agent: 'each' } }, 2],
    ['turns of a variable', { steps: { 'env.HOST': ['one', 'two'] } }, 2],
    ['a search for the rate', { steps: { io_rate: 'auto' }, io_rate: 200, stop_when: { p99_above: '50ms' } }],
    ['steps that are left out', { steps: { concurrency: [1, 2, 3, 4] }, stop_when: { p99_above: '1ms' } }, 1],
  ])('a plan with %s', async ([, keys, steps]) => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    const program = await run(scene, { ...GETS, duration: '300ms', before: [scene.command], ...keys })
    expect((await program.ended).code, program.stderr).not.toBe(2)
    expectOnceBeforeEachStep(scene, JSON.parse(program.stdout).summary, steps)
  })

  it('commands of the submitter and of agents run one after another', async () => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    const events: string[] = []
    scene.onCommand = async (number) => {
      events.push(`begin ${number}`)
      await sleep(300)
      events.push(`end ${number}`)
    }
    const named = (name: string) => ({ command: 'sh', args: ['-c', `export PACELINE_STAGE=${name}; ${scene.text}`] })
    const before = [{ ...named('second-agent'), on: 'agent-2' }, named('here'), { ...named('first'), on: 'agent-1' }]
    await summaryOf(await run(scene, { ...GETS, duration: '300ms', before }))

    expect(scene.runs.map(({ step }) => step)).toEqual(['second-agent', 'here', 'first'])
    expect(events).toEqual([1, 2, 3].flatMap((number) => [`begin ${number}`, `end ${number}`]))
    expect(scene.runs.flatMap(({ during }) => during)).toEqual([])
  })

  it.for(['in the middle', 'at the end'])('the leader is killed %s of the command', async (moment) => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    const { cluster } = scene
    scene.onCommand = async (number) => {
      if (number !== 2) return
      const leader = cluster.leader()
      await cluster.kill(leader)
      if (moment === 'at the end') return
      await cluster.until('there is a new leader', () => cluster.leader() !== leader, PATIENT.timeout)
      await sleep(2000)
    }
    const stages = [{ ...THREE_STEPS, before: [scene.command] }]
    const summary = await summaryOf(await submitToThree(scene, { ...GETS, barrier: { type: 'majority' }, stages }))
    expectOnceBeforeEachStep(scene, summary, 3)
    expect(summary.stages.at(-1)?.counted).toHaveLength(2)
  })

  it('an agent comes back in the middle of the command', async () => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    const { cluster, env } = scene
    scene.onCommand = async (number) => {
      if (number !== 2) return
      await cluster.kill('c')
      const { pid } = cluster.start('c', { env, args: ['--allow', 's3://bucket/'] }).process
      const isBack = (): boolean => cluster.of('leader.elected', 'c').some((event) => event.pid === pid)
      await cluster.until('c is back', isBack, PATIENT.timeout)
      await sleep(4000)
    }
    const stages = [{ ...THREE_STEPS, before: [scene.command] }]
    const barrier = { type: 'majority', rejoin: '2m' }
    const summary = await summaryOf(await submitToThree(scene, { ...GETS, barrier, stages }))
    expectOnceBeforeEachStep(scene, summary, 3)
    expect(summary.stages.at(-1)?.counted).toHaveLength(3)
  })

  it.for(['prepare', 'cleanup'])('the others finish the %s of a lost agent, and repeat no command', async (type) => {
    await using scene = await CommandScene.create()
    scene.onCommand = () => scene.cluster.kill('c')
    const prepare = { ensure_objects: [{ base_uri: 'data/', count: 12, size: 4096 }] }
    const stages = ['prepare', 'cleanup'].map((one) => ({
      type: one,
      ...(one === type && { before: [scene.command] }),
    }))
    const plan = { target: GETS.target, barrier: { type: 'majority' }, prepare, stages }

    await summaryOf(await submitToThree(scene, plan))
    expect(scene.runs).toMatchObject([{ step: type, during: [] }])
    const requests = scene.runs[0]?.after ?? []
    if (type === 'prepare') expect(new Set(requests.filter((one) => /^PUT .*data\/[^.]/.test(one))).size).toBe(12)
    expect([...scene.service.objects.keys()]).toEqual([])
  })

  it.runIf(hasDeno)('on Deno', async () => {
    await using scene = await CommandScene.create()
    const load = scene.load(`get ${SMALL} --concurrency 1,2 --duration 300ms`, { runtime: 'deno' })
    expectOnceBeforeEachStep(scene, await summaryOf(load), 2)
  })
})

describe('the time of the command', () => {
  it.for(['all_or_nothing', 'majority', 'best_effort'])('counts against no time limit of %s', async (type) => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    // Agents give a silent submitter up after 15 s.
    scene.onCommand = (number) => sleep(number === 2 ? (type === 'majority' ? 18_000 : 7000) : 0)
    const barrier = { type, agent_barrier_timeout: '5s' }
    const stage = { ...THREE_STEPS, timeout_secs: '5s', before: [{ ...scene.command, name: 'drop caches' }] }
    const program = await run(scene, { ...GETS, barrier, stages: [stage] }, 3)

    const summary = await summaryOf(program)
    expectOnceBeforeEachStep(scene, summary, 3)
    expectPassed(summary)
    expect(summary.stages[1]?.seconds).toBeLessThan(7)
  })

  it("doesn't excuse a stall just after it", async () => {
    await using scene = await CommandScene.create()
    scene.onCommand = async () => {
      const hasRequest = (): boolean => scene.runs[0]?.after.some((text) => text.includes('prepared')) === true
      scene.stall = vi.waitUntil(hasRequest, PATIENT).then(() => sleep(4000))
    }
    const { verdict, checks } = await summaryOf(scene.load(`get ${SMALL} --concurrency 2 --duration 7s`))
    expect(verdict).toBe('doubtful')
    expect(checks.find(({ name }) => name === 'no_pause')?.verdict).toBe('doubtful')
  })
})

describe("the step doesn't run", () => {
  const LINE = `get ${SMALL} --concurrency 1,2,3 --duration 300ms --agents 2`
  const getsAfter = ({ runs }: CommandScene): string[] =>
    runs.at(-1)?.after.filter((text) => /^GET [^?]*prepared/.test(text)) ?? []

  it('if the command fails, and load still deletes its data', async () => {
    await using scene = await CommandScene.create()
    scene.onCommand = async (number) => (number === 2 ? 3 : 0)
    const load = scene.load(LINE)

    expect((await summaryOf(load, 1)).verdict).toBe('failed')
    expect(load.stdout).toMatch(/The step didn't run.*exit code 3/)
    expect(load.stderr).toContain('printed: the server said no')
    expect(scene.runs).toHaveLength(2)
    expect(getsAfter(scene)).toEqual([])
    expect([...scene.service.objects.keys()]).toEqual([])
  })

  it('if the command exceeds its timeout, which ends its children', async () => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    scene.onCommand = forever
    const stages = [{ ...THREE_STEPS, before: [{ ...scene.command, timeout: '5s' }] }]

    const program = await run(scene, { ...GETS, stages })
    expect((await summaryOf(program, 1)).verdict).toBe('failed')
    expect(program.stdout).toMatch(/The step didn't run.*stopped after 5000 ms \(its timeout\)/)
    expect(scene.runs).toMatchObject([{ during: [], after: [] }])
    await scene.runs[0]?.ended
  })

  it('if the submitter is killed, so that the outcome is unknown', async () => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    const { cluster } = scene
    scene.onCommand = async (number) => number === 2 && submit.kill('SIGKILL')
    const submit = await submitToThree(scene, { ...GETS, stages: [{ ...THREE_STEPS, before: [scene.command] }] })

    await cluster.until('all have ended', () => cluster.of('run.finished').length === 3, PATIENT.timeout)
    expect(cluster.of('stage.finished')).toContainEqual(
      expect.objectContaining({ code: 'COMMAND_FAILED', reason: expect.stringContaining('unknown outcome') }),
    )
    for (const end of cluster.of('run.finished')) expect(end).toMatchObject({ status: 'aborted' })
    expect(scene.runs).toMatchObject([{}, { during: [], after: [] }])
  })

  it('if the agent that runs the command is killed', async () => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    scene.onCommand = () => scene.cluster.kill('c')
    const stages = [{ ...THREE_STEPS, before: [{ ...scene.command, on: 'c' }] }]
    const submit = await submitToThree(scene, { ...GETS, barrier: { type: 'majority' }, stages })

    expect((await summaryOf(submit, 1)).verdict).toBe('failed')
    expect(submit.stdout).toContain('has an unknown outcome: there is no news of it from c')
    expect(scene.runs).toMatchObject([{ during: [], after: [] }])
  })

  it('if the majority is killed with the agent that runs the command, and best_effort goes on alone', async () => {
    await using scene = await CommandScene.create(WITH_OBJECTS)
    const { cluster } = scene
    scene.onCommand = () => Promise.all([cluster.kill('b'), cluster.kill('c')])
    const stages = [{ type: 'execute', duration: '300ms', before: [{ ...scene.command, on: 'c' }] }]
    const barrier = { type: 'best_effort', agent_barrier_timeout: '1h' }
    await submitToThree(scene, { ...GETS, barrier, stages })

    await cluster.until('a has ended', () => cluster.of('run.finished', 'a').length === 1, PATIENT.timeout)
    expect(cluster.of('stage.finished', 'a')).toContainEqual(expect.objectContaining({ code: 'COMMAND_FAILED' }))
    expect(scene.runs).toMatchObject([{ during: [], after: [] }])
  })

  it.for(hasDeno ? (['node', 'deno'] as const) : (['node'] as const))(
    'after Ctrl-C on %s, which ends the command and its children',
    async (runtime) => {
      await using scene = await CommandScene.create()
      scene.onCommand = forever
      const load = scene.load(LINE, { runtime })
      await vi.waitUntil(() => scene.runs.length > 0, PATIENT)
      load.kill('SIGINT')

      expect((await load.ended).code, load.stderr).toBe(130)
      await scene.runs[0]?.ended
      expect(scene.runs).toHaveLength(1)
      expect(getsAfter(scene)).toEqual([])
      expect([...scene.service.objects.keys()]).toEqual([])
    },
  )
})

it('run --detach refuses a command that the submitter would run during the load', async () => {
  await using scene = await CommandScene.create()
  const plan = { ...GETS, duration: '5s', during: [{ ...scene.command, at: '1s' }] }
  await writeFile(`${scene.cluster.folder}/plan.yaml`, JSON.stringify(plan))

  const withoutSsh = { ...scene.env, PATH: scene.cluster.folder }
  const run = scene.cluster.command(['run', 'plan.yaml', '--hosts', '127.0.0.1', '--detach'], { env: withoutSsh })
  expect((await run.ended).code).toBe(2)
  expect(run.stderr).toContain('--detach: nobody would run the commands in "during"')
})

it('--detach refuses a command that the submitter would run', async () => {
  await using scene = await CommandScene.create()
  const plan = JSON.stringify({ ...GETS, duration: '1s', before: [scene.command] })
  const submit = await scene.cluster.submit(plan, ['--detach'], { env: scene.env })
  expect((await submit.ended).code).toBe(2)
  expect(submit.stderr).toContain('--detach: nobody would run the commands in "before"')

  await writeFile(`${scene.cluster.folder}/plan.yaml`, plan)
  const withoutSsh = { ...scene.env, PATH: scene.cluster.folder }
  const onHosts = scene.cluster.command(['run', 'plan.yaml', '--hosts', '127.0.0.1', '--detach'], { env: withoutSsh })
  expect((await onHosts.ended).code).toBe(2)
  expect(onHosts.stderr).toContain('--detach: nobody would run the commands in "before"')

  const load = scene.load('get --hosts 127.0.0.1 --detach --print-plan')
  expect((await load.ended).code).toBe(2)
  expect(load.stderr).toMatch(/--before-each.*--detach|--detach.*--before-each/)
})
