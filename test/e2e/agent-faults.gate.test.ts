/** Agents that are slow, frozen, cut off or killed at a barrier. test/hosts/ssh-faults.logins.test.ts does the same over SSH. */

import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { readSummary } from '../../src/results/mod.ts'
import { expectTrueEnd, FAULT_CASES, type FaultCase, flagsOf, planWith } from './agent-faults.ts'
import { Cluster, hasDeno } from './cluster.ts'

const SOAK = { tags: ['soak'] }
const EXAMPLE = path.resolve(import.meta.dirname, '../../examples/five-stages.yaml')

async function run(cluster: Cluster, args: readonly string[]) {
  const program = cluster.command(['run', ...args])
  const { code } = await program.ended
  const text = program.stderr + program.stdout
  const dir = /^results: (.+)$/m.exec(text)?.[1] ?? expect.fail(text)
  return { code, text, dir, summary: await readSummary(dir) }
}

async function runLocally(one: FaultCase, ...more: readonly string[]) {
  await using cluster = await Cluster.create()
  await writeFile(path.join(cluster.folder, 'plan.yaml'), planWith(one.policy))
  return await run(cluster, ['plan.yaml', ...flagsOf(one), ...more])
}

it('three agents of different speeds pass five stages in step, and the log shows who waited for whom', async () => {
  await using cluster = await Cluster.create()
  const speeds = ['--slow', 'agent-2@every=1s', '--slow', 'agent-3@every=2s']
  const { code, text, dir, summary } = await run(cluster, [EXAMPLE, ...speeds, '--set', `target=${cluster.target}`])
  expect([code, summary.stages.length], text).toEqual([0, 5])

  const logs = await Promise.all(
    summary.agents.map((name) => readFile(path.join(dir, 'agents', name, 'events.jsonl'), 'utf8')),
  )
  const events = logs.flatMap((log) =>
    log
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
  )
  const timesOf = (event: string, sequence: number): number[] =>
    events.filter((one) => one.event === event && one.sequence === sequence).map(({ time }) => time)

  for (const { sequence, name, waitedFor } of summary.stages) {
    expect(waitedFor, text).toBe('agent-3')
    const release = `barrier ${sequence} \\(${name}\\) released by agent-\\d in term \\d+: all 3 ready \\(all_or_nothing\\)`
    expect(text).toMatch(new RegExp(`${release}, after waiting [\\d.]+ s for agent-3`))

    const ready = timesOf('barrier.waiting', sequence)
    expect(ready).toHaveLength(3)
    expect(Math.min(...timesOf('stage.started', sequence + 1))).toBeGreaterThan(Math.max(...ready))
  }
  expect(text).toMatch(/^barrier \d \(\w+\): [12] of 3 ready, waiting for (agent-2, )?agent-3 \(all_or_nothing\)$/m)
  expect(text).toContain('The decision logs of all 3 agents agree on 6 decisions.')
})

it('the others replace a leader that is cut off, and go on without it', async () => {
  const one = { policy: 'majority', kind: 'cut', who: 'leader' } as const
  const { code, text, summary } = await runLocally(one)
  expectTrueEnd(one, code, text, summary)
  expect(text).not.toContain('too few agents remain')
})

describe('with local agents', SOAK, () => {
  it.each(FAULT_CASES)('$policy: $kind the $who', async (one) => {
    const { code, text, summary } = await runLocally(one)
    expectTrueEnd(one, code, text, summary)
  })

  it('a slow agent may show how all_or_nothing aborts', async () => {
    const timeout = ['--set', 'barrier.agent_barrier_timeout=1s', '--slow', 'agent-2@first=1h']
    const { code, text, summary } = await runLocally(
      { policy: 'all_or_nothing', kind: 'slow', who: 'leader' },
      ...timeout,
    )
    expect([code === 0, summary.status, summary.stages[0]?.counted.length], text).toEqual([false, 'aborted', 3])
    expect(text).toContain('Delayed')
    expect(text).toContain('The barrier aborted the run (all_or_nothing).')
    expect(text).toContain('The run ended too early for --slow leader@second=2s.')
  })

  it.each(['slow', 'cut'])('Ctrl-C ends a run while --%s holds an agent up', async (kind) => {
    await using cluster = await Cluster.create()
    await writeFile(path.join(cluster.folder, 'plan.yaml'), planWith('all_or_nothing'))
    const program = cluster.command(['run', 'plan.yaml', `--${kind}`, 'agent-1@first=1h'])
    await program.says(`by --${kind}`)
    program.kill('SIGINT')
    expect((await program.ended).code, program.stderr).toBe(130)
  })
})

describe.skipIf(!hasDeno)('with Node and Deno in one mesh', SOAK, () => {
  it.each(FAULT_CASES)('$policy: $kind the $who', async (one) => {
    await using cluster = await Cluster.create()
    const args = [...flagsOf(one), '--once']
    const out = ['--out', path.join(cluster.folder, 'submitter')]
    for (const [name, runtime] of [
      ['a', 'deno'],
      ['b', 'node'],
      ['c', 'deno'],
    ] as const) {
      cluster.command(
        ['node', '--run-id', cluster.runId, '--name', name, '--no-mdns', '--allow', 'null://', ...out, ...args],
        { runtime },
      )
    }

    const submitter = await cluster.submit(planWith(one.policy), ['--agents', '3', '--wait', '120'])
    const { code } = await submitter.ended
    const text = submitter.stderr + submitter.stdout
    const summary: RunSummary = await readSummary(/^results: (.+)$/m.exec(text)?.[1] ?? expect.fail(text))
    expectTrueEnd(one, code, text, summary)
  })
})
