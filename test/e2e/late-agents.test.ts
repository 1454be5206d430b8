/** An abort keeps the work of agents that answer late or not at all, and names those that may still be working. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { type RunSummary, readSummary } from '../../src/results/mod.ts'
import { Cluster, hasDeno, type Program, type Runtime } from './cluster.ts'
import { CountingBucket, counted, putStage } from './counted-puts.ts'

/** An abort cancels the puts in flight, which the bucket may have got. An agent has two lanes. */
const IN_FLIGHT_MAX = 2
const CROWD_MS = 240_000
const RUNTIMES: readonly Runtime[] = hasDeno ? ['node', 'deno'] : ['node']

function planOf(stage: string): string {
  const distributed = { agent_ready_timeout: '2m' }
  return JSON.stringify({
    target: 's3://bucket/',
    distributed,
    stages: [{ ...putStage(stage, '10m'), io_rate: { iops: 5, distribution: 'fixed' } }],
  })
}

async function startNodes(
  cluster: Cluster,
  names: readonly string[],
  runtime: Runtime = 'node',
): Promise<CountingBucket> {
  const bucket = await CountingBucket.start(cluster)
  for (const name of names) cluster.start(name, { ...bucket.access(name), runtime })
  await cluster.until('all listen', () => cluster.of('node.listening').length >= names.length, CROWD_MS)
  return bucket
}

/** Submits a load, and resolves when each agent has put for some seconds. */
async function startLoad(cluster: Cluster, bucket: CountingBucket, stage: string): Promise<Program> {
  const names = cluster.living()
  const submit = await cluster.submit(planOf(stage), ['--agents', String(names.length), '--wait', '60'])
  const leastPuts = () => Math.min(...names.map((name) => bucket.served(stage)[name] ?? 0))
  await expect.poll(leastPuts, { timeout: CROWD_MS, interval: 250 }).toBeGreaterThan(15)
  return submit
}

function abort(cluster: Cluster): Program {
  return cluster.command(['abort', '--run-id', cluster.runId, '--no-mdns'])
}

function signal(cluster: Cluster, names: readonly string[], which: NodeJS.Signals): void {
  for (const name of names) cluster.peers.get(name)?.kill(which)
}

function expectAllWork(inResults: Record<string, number>, served: Record<string, number>): void {
  expect(Object.keys(inResults).sort()).toEqual(Object.keys(served).sort())
  for (const [name, count] of Object.entries(served)) {
    expect(inResults[name], name).toBeLessThanOrEqual(count)
    expect(inResults[name], name).toBeGreaterThanOrEqual(count - IN_FLIGHT_MAX)
  }
}

it('paceline abort and Ctrl-C keep the work of 20 agents, of which 17 get no CPU for 5 s', {
  timeout: 900_000,
}, async () => {
  await using cluster = await Cluster.create()
  const names = Array.from({ length: 20 }, (_, at) => `n${at + 1}`)
  const bucket = await startNodes(cluster, names)

  for (const how of ['abort', 'interrupt']) {
    const submit = await startLoad(cluster, bucket, how)
    const leader = cluster.leader()
    const starved = names.filter((name) => name !== leader).slice(2)
    const stopped = () => cluster.of('stage.finished').some(({ stage }) => stage === how)

    signal(cluster, starved, 'SIGSTOP')
    const command = how === 'abort' ? abort(cluster) : submit
    if (command === submit) submit.kill('SIGINT')
    // The 5 s count from the first agent that has heard the abort.
    await cluster.until('an agent has stopped its load', stopped, CROWD_MS)
    await sleep(5000)
    signal(cluster, starved, 'SIGCONT')

    expect((await command.ended).code, command.stdout + command.stderr).toBe(how === 'abort' ? 0 : 130)
    await submit.ended
    expect(command.stderr).toMatch(/waiting .*for n\d+.* to stop/)
    expect(await cluster.summary()).toMatchObject({ status: 'aborted', unilateral: false, mayStillWork: [] })
    expectAllWork(await counted(cluster, how), bucket.served(how))
  }
})

it.each(RUNTIMES)('an agent on %s that misses an abort is named, and report --join adds its work', async (runtime) => {
  await using cluster = await Cluster.create()
  const bucket = await startNodes(cluster, ['a', 'b', 'c'], runtime)
  const startedAt = Date.now()
  const submit = await startLoad(cluster, bucket, 'load')
  const [late = ''] = cluster.living().filter((name) => name !== cluster.leader())

  signal(cluster, [late], 'SIGSTOP')
  const command = abort(cluster)
  const warning = new RegExp(`${late} didn't confirm the abort, and may still be working until \\d{4}-.* UTC`)
  expect((await command.ended).code, command.stderr).toBe(1)
  expect(command.stdout).toMatch(warning)
  await submit.ended
  expect(submit.stderr).toMatch(warning)

  const { mayStillWork = [] } = (await cluster.summary()) as unknown as RunSummary
  expect(mayStillWork.map(({ agent }) => agent)).toEqual([late])
  expect(mayStillWork[0]?.until).toBeGreaterThan(startedAt + 600_000)
  expect(mayStillWork[0]?.until).toBeLessThan(Date.now() + 600_000)

  signal(cluster, [late], 'SIGCONT')
  await cluster.until('it has ended the plan', () => cluster.of('run.finished', late).length > 0)
  const join = cluster.command(['report', '--join', await cluster.results(), await cluster.results(late)])
  expect((await join.ended).code, join.stderr).toBe(0)
  expect(join.stdout).toContain(`The work of ${late} missed the end of the plan, and was added`)
  expect((await cluster.summary()).mayStillWork).toEqual([])
  expectAllWork(await counted(cluster, 'load'), bucket.served('load'))
})

it('a second Ctrl-C ends submit while the abort waits, and names the agent that it waited for', async () => {
  await using cluster = await Cluster.create()
  const bucket = await startNodes(cluster, ['a', 'b', 'c'])
  const submit = await startLoad(cluster, bucket, 'load')
  const [late = ''] = cluster.living().filter((name) => name !== cluster.leader())

  signal(cluster, [late], 'SIGSTOP')
  submit.kill('SIGINT')
  await submit.says('to stop and report')
  submit.kill('SIGINT')

  expect((await submit.ended).code).toBe(130)
  expect(cluster.of('run.finished')).toEqual([])
  expect(submit.stderr).toMatch(new RegExp(`${late}.* didn't confirm the abort, and may still be working\\.`))
})

it('paceline run adds the work of a local agent that has missed the abort', async () => {
  await using cluster = await Cluster.create()
  const data = path.join(cluster.folder, 'data')
  const out = path.join(cluster.folder, 'out')
  const line = [
    'load',
    `file://${data}`,
    'put',
    '--size',
    '16',
    '--io-rate',
    '20',
    '--concurrency',
    '2',
    '--no-cleanup',
  ]
  const run = cluster.command([...line, '--duration', '10m', '--agents', '3', '--out', out])
  const files = () => readdirSync(data, { recursive: true, withFileTypes: true }).filter((one) => one.isFile()).length
  await expect.poll(files, { timeout: 120_000 }).toBeGreaterThan(200)

  const { pid } = run.process
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ')
  const late = Number(children.find((child) => readFileSync(`/proc/${child}/cmdline`, 'utf8').includes('agent-3')))
  const dir = path.join(out, readdirSync(out)[0] ?? '')
  const decisions = path.join(dir, 'decisions.jsonl')

  process.kill(late, 'SIGSTOP')
  try {
    run.kill('SIGINT')
    const isDecided = () => existsSync(decisions) && readFileSync(decisions, 'utf8').includes('"kind":"abort"')
    await expect.poll(isDecided, { timeout: 60_000 }).toBe(true)
  } finally {
    process.kill(late, 'SIGCONT')
  }

  expect((await run.ended).code).toBe(130)
  expect(run.stdout).toContain('The work of agent-3 missed the end of the plan, and was added')
  expect(run.stderr).not.toContain('may still be working')
  const { stages, mayStillWork } = await readSummary(dir)
  expect(mayStillWork).toEqual([])
  expect(stages.at(-1)?.ops[0]?.count).toBe(files())
})
