/** The process of a local agent starts before the command has checked its plan. */

import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { orElse } from '../../src/shared/io-errors.ts'
import { Cluster, type Program } from './cluster.ts'

const LONG_LOAD = ['put', '--size', '4k', '--duration', '5m', '--set', 'io_rate=10']

/** The agents that work in the cluster's folder. */
function agentsOf({ folder }: Cluster, name = 'agent-1'): number[] {
  const isAgent = (pid: string): boolean =>
    readlinkSync(`/proc/${pid}/cwd`) === folder &&
    readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(`\0--name\0${name}\0`)

  return readdirSync('/proc')
    .filter((pid) => orElse(() => isAgent(pid), false))
    .map(Number)
}

function load(cluster: Cluster, words: readonly string[]): Program {
  return cluster.command(['load', 'data', ...words, '--out', 'out'], { env: { TMPDIR: cluster.folder } })
}

it('a refused line leaves no process and no file', async () => {
  await using cluster = await Cluster.create()
  const command = load(cluster, [...LONG_LOAD, '--set', 'no_such_key=1'])

  expect((await command.ended).code).toBe(2)
  expect(command.stderr).toContain('no_such_key')
  expect(agentsOf(cluster)).toEqual([])
  expect(readdirSync(cluster.folder, { recursive: true })).toEqual(['data'])
})

it('an agent ends without a word if its command is gone before its start comes', async () => {
  await using cluster = await Cluster.create()
  const agent = cluster.command(['node', '--stop-on-eof', '--await-start'], { env: { TMPDIR: cluster.folder } })

  expect((await agent.ended).code).toBe(130)
  expect(agent.stdout + agent.stderr).toBe('')
  expect(readdirSync(cluster.folder, { recursive: true })).toEqual(['data'])
})

it('the process has its name in the list of processes, runs the load, keeps its log, and ends at Ctrl-C', async () => {
  await using cluster = await Cluster.create()
  const command = load(cluster, LONG_LOAD)
  await command.says('(put): started')
  expect(agentsOf(cluster)).toHaveLength(1)

  command.kill('SIGINT')
  expect((await command.ended).code).toBe(130)
  expect(agentsOf(cluster)).toEqual([])
  expect(readdirSync(path.join(cluster.folder, 'data'))).toEqual([])

  const [results = ''] = readdirSync(path.join(cluster.folder, 'out'))
  const log = readFileSync(path.join(cluster.folder, 'out', results, 'agents/agent-1/events.jsonl'), 'utf8')
  expect(log).toContain('"stage.started"')
})

it('an agent with a name from the plan gets a process of its own', async () => {
  await using cluster = await Cluster.create()
  const plan = { target: 'null://x/', distributed: { agents: [{ id: 'alice' }] }, io_rate: 10, duration: '5m' }
  writeFileSync(path.join(cluster.folder, 'plan.yaml'), JSON.stringify({ ...plan, workload: [{ op: 'put', size: 1 }] }))
  const command = cluster.command(['run', 'plan.yaml', '--out', 'out'])
  await command.says('started on alice')
  expect(agentsOf(cluster, 'alice')).toHaveLength(1)
  expect(agentsOf(cluster)).toEqual([])

  command.kill('SIGINT')
  expect((await command.ended).code).toBe(130)
})

it('an agent has the variables of --env-file from the start of its process', async () => {
  await using cluster = await Cluster.create()
  writeFileSync(path.join(cluster.folder, 'variables'), 'FROM_FILE=yes\n')
  const command = load(cluster, [...LONG_LOAD, '--env-file', 'variables'])
  await command.says('(put): started')
  const environments = agentsOf(cluster).map((pid) => readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0'))
  expect(environments).toEqual([expect.arrayContaining(['FROM_FILE=yes'])])

  command.kill('SIGINT')
  expect((await command.ended).code).toBe(130)
})

it('the command tells the last words of an agent that fails to start', async () => {
  await using cluster = await Cluster.create()
  const failing = path.join(cluster.folder, 'failing.cjs')
  writeFileSync(failing, "if (process.argv[2] === 'node') { console.error('no agent today'); process.exit(2) }")
  const env = { TMPDIR: cluster.folder, NODE_OPTIONS: `--require ${failing}` }
  const command = cluster.command(['load', 'data', ...LONG_LOAD, '--out', 'out'], { env })

  expect((await command.ended).code).toBe(2)
  expect(command.stderr).toContain('agent-1 ended with 2: no agent today')
})
