/** `paceline load` starts the process of its agent before it has checked its line. */

import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { orElse } from '../../src/shared/io-errors.ts'
import { Cluster, type Program } from './cluster.ts'

const LONG_LOAD = ['put', '--size', '4k', '--duration', '5m', '--set', 'io_rate=10']

/** The early agents that work in the cluster's folder. */
function agentsOf({ folder }: Cluster): number[] {
  const isAgent = (pid: string): boolean =>
    readlinkSync(`/proc/${pid}/cwd`) === folder &&
    readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('\0--arguments-follow\0')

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

it('an agent ends without a word if its command is gone before the arguments come', async () => {
  await using cluster = await Cluster.create()
  const agent = cluster.command(['node', '--stop-on-eof', '--arguments-follow'], { env: { TMPDIR: cluster.folder } })

  expect((await agent.ended).code).toBe(130)
  expect(agent.stdout + agent.stderr).toBe('')
  expect(readdirSync(cluster.folder, { recursive: true })).toEqual(['data'])
})

it('the early process runs the load, keeps its log, and ends at Ctrl-C', async () => {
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
