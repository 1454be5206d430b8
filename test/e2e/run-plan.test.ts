/** `runPlan` with real local peers. */

import { readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { readSummary } from '../../src/cli/mod.ts'
import { type RunEvent, type RunPlanOptions, type RunResult, runPlan } from '../../src/mod.ts'
import { Cluster } from './cluster.ts'

const LOAD = 'target: null://x/\nio_rate: { iops: 100 }\nworkload: [{ op: put, path: d/, size: 1KiB }]\n'

let cluster: Cluster
beforeEach(async () => {
  cluster = await Cluster.create()
})
afterEach(async () => await cluster[Symbol.asyncDispose]())

async function run(plan: string, options: RunPlanOptions = {}): Promise<RunResult> {
  const file = path.join(cluster.folder, 'plan.yaml')
  await writeFile(file, plan)
  return await runPlan(file, { agents: 1, out: cluster.outOf('program'), ...options })
}

it('resolves to the summary, also if an expectation is not met', async () => {
  const stages = new Set<string>()
  const plan = `${LOAD}duration: 1s\nexpect: { ops_above: 100000 }`
  const { results, exit, ...summary } = await run(plan, { agents: 2, onProgress: ({ stage }) => stages.add(stage) })
  expect(summary).toEqual(await readSummary(results ?? ''))
  expect([exit, summary.agents, [...stages]]).toEqual([7, ['agent-1', 'agent-2'], ['validation', 'execute']])
})

it.each(['a signal', 'an error in onProgress'])('%s aborts the plan, and keeps its results', async (cause) => {
  const [stop, reason] = [new AbortController(), new Error('enough')]
  const running = run(`${LOAD}duration: 1h`, {
    signal: stop.signal,
    onProgress: ({ ops }) => {
      if (ops === 0) return
      if (cause !== 'a signal') throw reason
      stop.abort(reason)
    },
  })
  await expect(running).rejects.toBe(reason)
  expect(await cluster.summary('program')).toMatchObject({ status: 'aborted' })
})

it('passes on the events of every process, also of a killed leader and of its restart', async () => {
  const events: RunEvent[] = []
  const { kills } = await run(`${LOAD}duration: 1h\nbarrier: majority`, {
    agents: 3,
    set: ['duration=1s', 'barrier.rejoin=1m'],
    kill: ['leader@execute'],
    backAfter: '100ms',
    onEvent: (event) => events.push(event),
  })

  const victim = events.find((one) => one.event === 'node.warning' && one.code === 'KILLED')?.peer
  expect(kills).toMatchObject([{ outcome: 'killed', agent: victim }])
  const peersOf = (name: string) => events.flatMap(({ event, peer }) => (event === name ? peer : [])).sort()
  expect(peersOf('node.listening')).toEqual(['agent-1', 'agent-2', 'agent-3', victim].sort())
  expect(peersOf('run.finished')).toEqual(['agent-1', 'agent-2', 'agent-3'])
})

it('an error in onEvent aborts the plan', async () => {
  const reason = new Error('enough')
  const onEvent = ({ event }: RunEvent) => (event === 'stage.started' ? Promise.reject(reason) : null)
  await expect(run(`${LOAD}duration: 1h`, { onEvent })).rejects.toBe(reason)
})

it('rejects with the results if the plan fails', async () => {
  const plan = "distributed: { stages: [{ name: broken, order: 1, type: custom, command: 'false' }] }"
  await expect(run(plan)).rejects.toMatchObject({
    code: 'RUN_FAILED',
    result: { exit: 1, stages: [{ name: 'broken' }] },
  })
})

it('starts nothing for a wrong plan, a wrong option or an aborted signal', async () => {
  await expect(run('\ntaget: x')).rejects.toMatchObject({ code: 'PLAN_INVALID', problems: [{ line: 2, column: 1 }] })
  await expect(run(LOAD, { set: ['taget=x'] })).rejects.toMatchObject({ code: 'PLAN_INVALID' })
  const faults = [{ kill: ['leader@execute'] }, { slow: ['leader@execute'] }, { backAfter: '1s' }]
  for (const options of [{ agents: 0 }, { runId: 'a b' }, { allow: ['data'] }, ...faults]) {
    const message = expect.stringContaining(Object.keys(options).join())
    await expect(run(LOAD, options)).rejects.toMatchObject({ code: 'BAD_OPTION', message })
  }
  await expect(run(LOAD, { signal: AbortSignal.abort('early') })).rejects.toBe('early')
  expect(await readdir(cluster.folder)).not.toContain('out')
})
