/** How many agents a command starts without `--agents`, and what its first line says. */

import { existsSync, readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster } from './cluster.ts'

async function withPlan(keys: object = {}): Promise<Cluster> {
  const cluster = await Cluster.create()
  const plan = {
    target: cluster.target,
    duration: '300ms',
    io_rate: 50,
    barrier: { type: 'majority' },
    distributed: { shared_filesystem: false },
    prepare: { ensure_objects: [{ base_uri: 'd/', count: 2, size: '4KiB' }] },
    workload: [{ op: 'get', path: 'd/*' }],
    ...keys,
  }
  writeFileSync(path.join(cluster.folder, 'plan.yaml'), JSON.stringify(plan))
  return cluster
}

async function paceline(cluster: Cluster, line: string) {
  const program = cluster.command(line.split(' '))
  const { code } = await program.ended
  return { code, text: program.stderr + program.stdout }
}

it.each([
  ['', {}, /^Starting 1 agent on this machine\.\n/],
  [' --agents 2', {}, /^Starting 2 agents on this machine\. Each runs the load, so the storage gets it twice\.\n/],
  [' --kill agent-3@execute', {}, /^Starting 3 agents on this machine, because --kill needs /],
  ['', { shift: 1 }, /^Starting 3 agents on this machine, because the plan has shift\./],
])('run%s with %j', async (flags, keys, first) => {
  await using cluster = await withPlan(keys)
  const { code, text } = await paceline(cluster, `run plan.yaml${flags}`)
  expect(text).toMatch(first)
  expect(code, text).toBe(0)
})

it('validate assumes what run would start', async () => {
  await using cluster = await withPlan()
  expect((await paceline(cluster, 'validate plan.yaml')).text).toMatch(/agents: 1\n.*writes 2 objects/s)
  expect((await paceline(cluster, 'validate plan.yaml --set shift=1')).text).toMatch(/agents: 3\n.*writes 6 objects/s)
})

it('a cleanup starts as many agents as its run had', async () => {
  await using cluster = await withPlan()
  const folderOf = (agent: string) => path.join(cluster.folder, 'data/d', agent)
  expect((await paceline(cluster, 'run plan.yaml --prepare-only --agents 2 --run-id fill')).code).toBe(0)
  expect(readdirSync(folderOf('agent-2'))).toHaveLength(2)

  const { code, text } = await paceline(cluster, 'run plan.yaml --cleanup-run fill')
  expect(text).toMatch(/^Starting 2 agents on this machine, because the run had 2\./)
  expect(code, text).toBe(0)
  expect(existsSync(folderOf('agent-2')) ? readdirSync(folderOf('agent-2')) : []).toEqual([])
})

it.each([
  ['--agents 2 --set distributed.agents=[{id:\ta}]', '--set distributed.agents contradicts --agents'],
  ['--agents 2 --set steps.agents=[1,4]', '--set steps.agents contradicts --agents'],
  ['--set before=[{command:\tsync,on:\thost1}]', 'because the run has no agent host1'],
])('run %j is refused before an agent starts', async (flags, why) => {
  await using cluster = await withPlan()
  const { code, text } = await paceline(cluster, `run plan.yaml ${flags}`)
  expect([code, text]).toEqual([2, expect.stringContaining(why)])
  expect(text).not.toContain('Starting')
})
