/** `paceline replay` repeats what all agents of an earlier run did. */

import { readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { type RunSummary, readSummary } from '../../src/results/mod.ts'
import { Cluster, hasDeno } from './cluster.ts'

const countsOf = ({ stages }: RunSummary) => {
  const counts = new Map<string, number>()
  for (const { op, count, errors } of stages.flatMap(({ ops }) => ops)) {
    counts.set(op, (counts.get(op) ?? 0) + count)
    expect(errors).toBe(0)
  }
  return Object.fromEntries(counts)
}

it.each(hasDeno ? (['node', 'deno'] as const) : (['node'] as const))('on %s, in a new folder', async (runtime) => {
  await using cluster = await Cluster.create()
  const plan = `
target: ${cluster.target}old/
op_log: true
prepare: { ensure_objects: [{ base_uri: d/, count: 20, size: 8KiB }] }
workload: [{ op: get, path: 'd/*', weight: 8 }, { op: put, path: n/, size: 1KiB }, { op: stat, path: 'd/*' }]
distributed:
  stages:
    - { name: fill, order: 1, type: prepare }
    - { name: work, order: 2, type: hybrid, expected_tasks: 300, max_duration: 1m }
`
  const run = async (name: string, args: readonly string[]): Promise<RunSummary> => {
    const out = path.join(cluster.folder, name)
    const program = cluster.command([...args, '--out', out, '--agents', '2'], { runtime })
    expect(await program.ended, program.stderr).toEqual({ code: 0, signal: null })
    return await readSummary(path.join(out, readdirSync(out)[0] ?? ''))
  }
  const file = path.join(cluster.folder, 'plan.yaml')
  writeFileSync(file, plan)
  const before = await run('first', ['run', file])
  const results = path.join(cluster.folder, 'first', readdirSync(path.join(cluster.folder, 'first'))[0] ?? '')
  const replay = ['replay', results, '--speed', 'max', '--target', `${cluster.target}new/`]
  const after = await run('second', [...replay, '--existing'])
  expect(countsOf(after)).toEqual(countsOf(before))
  expect(readdirSync(`${cluster.folder}/data/new/n`).sort()).toEqual(readdirSync(`${cluster.folder}/data/old/n`).sort())
})
