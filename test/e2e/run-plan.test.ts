/** `runPlan` with real local peers. */

import { readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { readSummary } from '../../src/cli/mod.ts'
import { type RunPlanOptions, type RunResult, runPlan } from '../../src/mod.ts'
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

it('rejects with the results if the plan fails', async () => {
  const plan = "distributed: { stages: [{ name: broken, order: 1, type: custom, command: 'false' }] }"
  await expect(run(plan)).rejects.toMatchObject({
    code: 'RUN_FAILED',
    result: { exit: 1, stages: [{ name: 'broken' }] },
  })
})

it('starts nothing for a wrong plan, a wrong option or an aborted signal', async () => {
  await expect(run('\ntaget: x')).rejects.toMatchObject({ code: 'PLAN_INVALID', problems: [{ line: 2, column: 1 }] })
  for (const options of [{ agents: 0 }, { runId: 'a b' }, { allow: ['data'] }]) {
    const message = expect.stringContaining(Object.keys(options).join())
    await expect(run(LOAD, options)).rejects.toMatchObject({ code: 'BAD_OPTION', message })
  }
  await expect(run(LOAD, { signal: AbortSignal.abort('early') })).rejects.toBe('early')
  expect(await readdir(cluster.folder)).not.toContain('out')
})
