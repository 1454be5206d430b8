/** `rejoin`: agents that are killed and started again take part again. */

import { readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { LyingS3 } from '../bucket/lying-s3.ts'
import { Cluster, hasDeno } from './cluster.ts'
import { expectPassed } from './outputs.ts'
import { holdUntil } from './plans.ts'

const THREE = ['a', 'b', 'c']
const LOAD = 'concurrency: 1\nio_rate: { iops: 20 }'

function untilStarted(cluster: Cluster, name: string, sequence: number, plan = 1): Promise<void> {
  const has = () => cluster.of('stage.started', name).some((one) => one.sequence === sequence && one.plan === plan)
  return cluster.until(`${name} starts stage ${sequence}`, has, 60_000)
}

it('three agents on object storage are killed and started again in turn, the leader first', async () => {
  const server = new LyingS3()
  onTestFinished(() => server.close())
  const args = ['--once', '--allow', 's3://bucket/', '--endpoint', await server.listen()]
  const options = { args, env: { AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' } }
  await using cluster = await Cluster.of(THREE, options)
  const plan = `
target: s3://bucket/data/
${LOAD}
barrier: { type: majority, rejoin: 2m, agent_barrier_timeout: 30s }
workload: [{ op: put, path: new/, size: 1KiB }]
stages:
  - { type: validation }
  - { name: turn, type: execute, duration: 1s, repeat: 3 }
  - { name: last, type: execute, duration: 1500ms }
  - { type: cleanup }
`
  const submit = await cluster.submit(plan, ['--agents', '3'])
  const leader = cluster.leader()
  const order = [leader, ...THREE.filter((name) => name !== leader)]
  for (const [at, name] of order.entries()) {
    await untilStarted(cluster, name, at + 2)
    await cluster.kill(name)
    // On a busy machine, it could otherwise be back before the barrier waits for it.
    await submit.says(`for ${name} to come back`)
    cluster.start(name, { ...options, runtime: at === 1 && hasDeno ? 'deno' : 'node' })
  }
  expect((await submit.ended).code, submit.stdout + submit.stderr).toBe(0)
  const { verdict, checks, stages } = (await cluster.summary()) as unknown as RunSummary
  expectPassed({ verdict, checks, stages }, ['rate_reached'])
  expect(stages.slice(-2).map(({ counted }) => counted)).toEqual([THREE, THREE])
  const decisions = await cluster.decisions()
  expect(decisions.map(({ returned }) => returned ?? [])).toEqual([[], [], ...order.map((name) => [name]), [], []])
  for (const name of THREE) {
    expect((await cluster.ended(name)).code).toBe(0)
    expect(await readdir(cluster.outOf(name))).toHaveLength(1)
    expect(await readdir(path.join(await cluster.results(name), 'former-1'))).toContain('plan.yaml')
    expect(await cluster.decisions(name)).toEqual(decisions)
    expect(await cluster.summary(name)).toMatchObject({ verdict, stages: stages.map(({ counted }) => ({ counted })) })
    expect(submit.stderr).toMatch(new RegExp(`^waiting up to .* for ${name} to come back$[^]*^${name} is back$`, 'm'))
  }
  expect([...server.objects.keys()]).toEqual([])
}, 180_000)

it('the others continue without a host that stays away, and Ctrl-C ends the wait for one', async () => {
  await using cluster = await Cluster.of(THREE)
  const planOf = (rejoin: string) => `
stages:
  - name: first
    type: custom
    command: sh
    args: [-c, 'test $PACELINE_PEER != c || while kill -0 $PPID; do sleep 0.1; done']
    barrier: { type: majority, rejoin: ${rejoin} }
  - { name: second, type: custom, command: sh, args: [-c, 'until test -e ${cluster.folder}/go; do sleep 0.1; done'] }
`
  const first = await cluster.submit(planOf('1s'), ['--agents', '3'])
  await untilStarted(cluster, 'c', 1)
  await cluster.kill('c')
  await untilStarted(cluster, 'a', 2)
  // No later barrier has rejoin.
  cluster.start('c')
  await cluster.until('c knows of the plan', () => cluster.of('plan.running', 'c').length > 0)
  expect(cluster.of('plan.running', 'c')[0]?.message).toContain('waits for the next plan')
  const status = cluster.command(['status', '--run-id', cluster.runId, '--no-mdns'])
  await status.ended
  expect(status.stdout.match(/^c +\w+/gm)).toEqual([expect.stringMatching(/idle$/)])
  await writeFile(path.join(cluster.folder, 'go'), '')
  await first.ended
  expect(await cluster.summary()).toMatchObject({ status: 'completed', verdict: 'doubtful' })
  expect((await cluster.decisions())[1]).toMatchObject({ members: ['a', 'b'], excluded: [{ name: 'c' }] })

  const second = await cluster.submit(planOf('1h'), ['--agents', '3'])
  await untilStarted(cluster, 'c', 1, 2)
  await cluster.kill('c')
  await second.says('for c to come back')
  const waiting = cluster.command(['status', '--run-id', cluster.runId, '--no-mdns'])
  await waiting.ended
  expect(waiting.stdout).toMatch(/^waiting up to .* for c to come back$/m)
  second.kill('SIGINT')
  expect((await second.ended).code).toBe(130)
  expect(await cluster.summary()).toMatchObject({ status: 'aborted' })
}, 180_000)

it('run starts a local peer again after --back-after, and after a command has killed it', async () => {
  await using cluster = await Cluster.create()
  const plan = `
target: null://x/
${LOAD}
barrier: { type: majority, rejoin: 2m }
workload: [{ op: put, size: 1 }]
stages:
  - { name: first, type: custom, command: sh, args: [-c, 'echo $PPID > ${cluster.folder}/$PACELINE_PEER'] }
  - type: execute
    duration: 1500ms
    during:
      - { at: 100ms, command: sh, args: [-c, 'kill $(cat ${cluster.folder}/agent-1)'] }
      - ${JSON.stringify(holdUntil('agent-3', `! kill -0 $(cat ${cluster.folder}/agent-1)`))}
  - { name: last, type: execute, duration: 300ms }
`
  await writeFile(path.join(cluster.folder, 'plan.yaml'), plan)
  const run = cluster.command(['run', 'plan.yaml', '--kill', 'agent-2@first', '--back-after', '200ms', '--json'])
  await run.ended
  const { exit, killed, summary, results } = JSON.parse(run.stdout)
  expect(exit, run.stderr).toBe(0)
  expect(killed).toMatchObject({ agent: 'agent-2', sequence: 1, returnedAt: 1 })
  expect(summary.stages[2].counted).toHaveLength(3)
  const logOf = (file: string) => readFile(path.join(results, 'agents/agent-1', file), 'utf8')
  expect(await logOf('events.1.jsonl')).toContain('"reason":"SIGTERM"')
  expect(await logOf('events.jsonl')).toContain('"returning":true')
}, 180_000)
