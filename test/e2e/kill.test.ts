/** `run --kill`: a peer dies at a barrier, and the plan continues or aborts as its policy says. */

import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { rebuildResults } from '../../src/results/mod.ts'
import { Cluster, hasDeno, type PeerOptions, type Program } from './cluster.ts'

const planOf = (policy: string) => `
target: null://x/
concurrency: 1
io_rate: { iops: 50 }
workload: [{ op: put, size: 1 }]
distributed:
  barrier_sync: { type: ${policy} }
  stages:
    - { name: first, order: 1, type: execute, duration: 300ms }
    - { name: second, order: 2, type: execute, duration: 300ms }
    - { name: third, order: 3, type: execute, duration: 300ms }
`

async function run(
  cluster: Cluster,
  policy: string,
  flags: readonly string[],
  options?: PeerOptions,
): Promise<Program> {
  await writeFile(path.join(cluster.folder, 'plan.yaml'), planOf(policy))
  const program = cluster.command(['run', 'plan.yaml', ...flags], options)
  await program.ended
  return program
}

it('with majority, another leader takes over and the plan completes', async () => {
  await using cluster = await Cluster.create()
  const { stdout, stderr } = await run(cluster, 'majority', ['--kill', 'leader@second', '--json'])
  const { exit, killed, summary, results } = JSON.parse(stdout)
  expect(exit, stderr).toBe(0)
  expect(killed).toMatchObject({ agent: summary.stages[0].leader, sequence: 2, stage: 'second', wasLeader: true })
  expect(summary.stages[1]).toMatchObject({
    leader: killed.successor,
    excluded: [{ name: killed.agent, reason: 'dead' }],
  })
  expect(killed.takeoverMs).toBeGreaterThan(0)
  expect(killed.barrierMs).toBeGreaterThanOrEqual(killed.takeoverMs ?? Number.NaN)
  expect(summary.stages.map(({ counted }: { counted: string[] }) => counted.length)).toEqual([3, 3, 2])
  const log = await readFile(path.join(results, 'agents', killed.agent, 'events.jsonl'), 'utf8')
  const events = log
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  // The others may become ready while this leader hands over its report.
  expect(events.filter(({ event }) => event !== 'barrier.progress').slice(-2)).toMatchObject([
    { event: 'barrier.waiting', sequence: 2 },
    { code: 'KILLED' },
  ])
  // The reports say that the loss was asked for, so every folder knows it.
  await rm(path.join(results, 'summary.json'))
  for (const { checks, stages, events = [] } of [summary as RunSummary, await rebuildResults(results)]) {
    const { agent, successor, takeoverMs } = killed
    const kill = events.find(({ kinds }) => kinds.includes('kill'))
    expect(kill).toMatchObject({ sequence: 2, killed: [agent], successor, takeoverMs })
    expect(stages[1]?.killed).toEqual([killed.agent])
    expect(checks.filter(({ name, result }) => name === 'complete' && result !== 'held')).toEqual([])
  }
})

it('kills an agent at every barrier, also one that has come back, and prints the flags that repeat it', async () => {
  await using cluster = await Cluster.create()
  const kills = ['--kill', 'random@first', '--kill', 'agent-2@2', '--kill', 'agent-2@third', '--back-after', '100ms']
  const { stdout, stderr } = await run(cluster, 'majority, rejoin: 2m', kills)

  const listed = [
    ...stdout.matchAll(/(agent-\d) at the barrier of stage (\d) .* came back in stage \2\. The run went on \d/g),
  ]
  const [drawn, ...named] = listed.map(([, agent]) => agent)
  expect(named, stdout + stderr).toEqual(['agent-2', 'agent-2'])
  expect(stdout).toContain('The decision logs of all 3 agents agree on 4 decisions.')
  expect(stdout).toContain(`  --kill ${drawn}@first --kill agent-2@2 --kill agent-2@third --back-after 100ms\n`)
  expect(stdout).toMatch(/^PASSED/m)
}, 240_000)

it('fails the run if the decision log of an agent differs, also when the results are made again', async () => {
  await using cluster = await Cluster.create()
  // Peers keep their folders in TMPDIR. The edit keeps the file's length, so later lines stay whole.
  const log = `${cluster.folder}/paceline-run-*/results/agent-1/*/decisions.jsonl`
  const edit = `until [ -s ${log} ]; do sleep 0.1; done; printf 7 | dd of=$(echo ${log}) bs=1 seek=8 conv=notrunc`
  const stage = { name: 'edit', type: 'custom', command: 'sh', args: ['-c', edit] }
  await writeFile(
    path.join(cluster.folder, 'plan.yaml'),
    JSON.stringify({ barrier: { type: 'majority' }, stages: [stage] }),
  )
  const program = cluster.command(['run', 'plan.yaml', '--kill', 'agent-3@edit', '--json'], {
    env: { TMPDIR: cluster.folder },
  })
  await program.ended

  const { exit, summary, results, decisionLogs } = JSON.parse(program.stdout)
  expect(decisionLogs.disagreement, program.stderr).toEqual({ sequence: 0, one: 'this command', other: 'agent-1' })
  await rm(path.join(results, 'summary.json'))
  expect([exit, summary.verdict, (await rebuildResults(results)).verdict]).toEqual([1, 'failed', 'failed'])
})

it("an agent that crashes before that barrier wasn't killed, and the run doesn't pass", async () => {
  await using cluster = await Cluster.create()
  const crash = JSON.stringify(['-c', '[ "$PACELINE_PEER" != agent-3 ] || kill -9 $PPID'])
  const stage = `{ name: crash, type: custom, command: sh, args: ${crash} }`
  await writeFile(path.join(cluster.folder, 'plan.yaml'), `barrier: { type: majority }\nstages: [${stage}]`)
  const program = cluster.command(['run', 'plan.yaml', '--kill', 'agent-3@crash', '--json'])
  await program.ended
  const { killed, summary, results } = JSON.parse(program.stdout)
  expect(killed).toBeNull()
  const stored = await rebuildResults(results)
  await rm(path.join(results, 'summary.json'))
  for (const { verdict, stages, kills } of [summary as RunSummary, stored, await rebuildResults(results)]) {
    expect(stages[0]?.excluded).toMatchObject([{ name: 'agent-3', reason: 'dead' }])
    expect(stages[0]?.killed).toBeUndefined()
    expect(kills).toEqual([{ flag: 'agent-3@crash', sequence: 1, outcome: 'missed' }])
    expect(verdict).toBe('doubtful')
  }
})

it('kills the only agent that has read wrong data, and the run ends with DATA LOST', async () => {
  await using cluster = await Cluster.create()
  const damage = `for file in ${cluster.folder}/data/*.dat; do printf wrong | dd of=$file bs=1 seek=2000 conv=notrunc; done`
  const plan = `
target: ${cluster.target}
barrier: { type: majority }
verify: true
prepare: { ensure_objects: [{ count: 3, size: 4KiB }] }
stages:
  - { type: prepare }
  - { type: custom, command: sh, args: ${JSON.stringify(['-c', damage])} }
  - { name: read, type: execute, duration: 300ms, io_rate: 50, workload: [{ op: get, path: "*", agents: [3] }] }
`
  await writeFile(path.join(cluster.folder, 'plan.yaml'), plan)
  const program = cluster.command(['run', 'plan.yaml', '--kill', 'agent-3@read', '--json'])
  await program.ended
  expect(JSON.parse(program.stdout), program.stderr).toMatchObject({ exit: 8, killed: { agent: 'agent-3' } })
})

it("kills an agent whose stage has failed, and the run doesn't pass", async () => {
  await using cluster = await Cluster.create()
  const stage = { name: 'x', type: 'custom', command: 'sh', args: ['-c', '[ "$PACELINE_PEER" != agent-3 ]'] }
  const plan = { barrier: { type: 'majority' }, stages: [stage] }
  await writeFile(path.join(cluster.folder, 'plan.yaml'), JSON.stringify(plan))
  const program = cluster.command(['run', 'plan.yaml', '--kill', 'agent-3@x', '--json'])
  await program.ended
  const { killed, summary } = JSON.parse(program.stdout)
  expect(killed).toMatchObject({ agent: 'agent-3' })
  expect(summary.stages[0].excluded).toMatchObject([{ name: 'agent-3', reason: 'dead' }])
  expect(summary.stages[0].agents).toContainEqual(expect.objectContaining({ name: 'agent-3', status: 'failed' }))
  expect(summary.verdict).not.toBe('passed')
})

/** After `damage`, only agent-3 reads the damaged files. `more`: keys of that stage. */
async function readOnOneAgent(cluster: Cluster, damage: string, more: object, ...flags: string[]) {
  const workload = [
    { op: 'get', path: 'good/*', agents: [1, 2] },
    { op: 'get', path: 'bad/*', agents: [3] },
  ]
  const plan = {
    target: cluster.target,
    barrier: { type: 'majority' },
    verify: true,
    error_handling: { max_error_share: 1 },
    prepare: { ensure_objects: ['good/', 'bad/'].map((base_uri) => ({ base_uri, count: 3, size: '4KiB' })) },
    stages: [
      { type: 'prepare' },
      {
        type: 'custom',
        command: 'sh',
        args: ['-c', `file=${cluster.folder}/data/bad/prepared-00000001.dat; ${damage}`],
      },
      { name: 'read', type: 'execute', duration: '5s', concurrency: 1, io_rate: 30, workload, ...more },
    ],
  }
  await writeFile(path.join(cluster.folder, 'plan.yaml'), JSON.stringify(plan))
  const program = cluster.command(['run', 'plan.yaml', '--json', ...flags])
  await program.ended
  return JSON.parse(program.stdout)
}

it('counts the errors that only the killed agent saw', async () => {
  await using cluster = await Cluster.create()
  // The errors begin before the command that ends them, so that command doesn't excuse them.
  const file = `${cluster.folder}/data/bad/prepared-00000001.dat`
  const more = {
    duration: '7s',
    during: [{ at: '2s', on: 'agent-3', command: 'mv', args: [`${cluster.folder}/away`, file] }],
  }
  const damage = `mv $file ${cluster.folder}/away || true`
  const { killed, summary } = await readOnOneAgent(cluster, damage, more, '--kill', 'agent-3@read')
  expect(killed).toMatchObject({ agent: 'agent-3' })
  expect(summary.checks).toContainEqual(expect.objectContaining({ name: 'no_errors', result: 'broken' }))
  expect(summary.disturbances).toContainEqual(expect.objectContaining({ kind: 'errors', agents: ['agent-3'] }))
  expect(summary.verdict).not.toBe('passed')
})

it.each([
  ['has had errors for less than a second', 'rm -f $file', {}, 'no_errors'],
  ['has broken max_below', '', { expect: { max_below: '1us' } }, 'max_below'],
])('judges the work of a killed agent that %s', async (_, damage, more, name) => {
  await using cluster = await Cluster.create()
  const short = { duration: '900ms', io_rate: 200, ...more }
  const { killed, summary } = await readOnOneAgent(cluster, damage, short, '--kill', 'agent-3@read')
  expect(killed).toMatchObject({ agent: 'agent-3' })
  expect(summary.checks).toContainEqual(expect.objectContaining({ name, result: 'broken' }))
})

it('ends with DATA LOST if the only agent that has read wrong data crashes', async () => {
  await using cluster = await Cluster.create()
  const during = [{ at: '4s', on: 'agent-3', command: 'sh', args: ['-c', 'kill -9 $PPID'] }]
  const damage = 'printf wrong | dd of=$file bs=1 seek=2000 conv=notrunc'
  const { exit, summary } = await readOnOneAgent(cluster, damage, { during })
  expect(summary.stages[2].excluded).toMatchObject([{ name: 'agent-3', reason: 'dead' }])
  expect(exit).toBe(8)
})

it('with all_or_nothing, the plan aborts at that barrier', async () => {
  await using cluster = await Cluster.create()
  const program = await run(cluster, 'all_or_nothing', ['--kill', 'agent-3@1'], { runtime: hasDeno ? 'deno' : 'node' })
  expect(program.end?.code).toBe(1)
  expect(program.stdout).toMatch(/^Killed (the leader )?agent-3 at the barrier of stage 1 \(first\)\./m)
  expect(program.stderr).toContain('agent-3 was killed by --kill')
})

it.each([
  [['--kill', 'leader@fourth'], 'Its stages: first, second, third'],
  [['--kill', 'agent-4@first'], 'Choose leader, random, or one of agent-1, agent-2, agent-3'],
  [['--kill', 'leader@every'], '--set distributed.barrier_sync.rejoin=2m --back-after 1s'],
  [['--kill', 'leader'], 'must be leader@STAGE or AGENT@STAGE'],
  [['--kill', 'leader@first', '--agents', '1'], 'only one agent'],
])('%j is refused before a peer starts', async (flags, message) => {
  await using cluster = await Cluster.create()
  const program = await run(cluster, 'majority', flags)
  expect([program.end?.code, program.stderr]).toEqual([2, expect.stringContaining(message)])
  expect(program.stderr).not.toContain('Starting')
})
