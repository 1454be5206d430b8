/** A run that is cut short says what it has left, and the command that it prints deletes all of it. */

import { readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster, type Program } from './cluster.ts'

const planOf = (target: string, duration = '60s') => `
target: ${target}
duration: ${duration}
concurrency: 1
io_rate: { iops: 20 }
prepare: { cleanup: true, ensure_objects: [{ base_uri: a/, count: 20, size: 4KiB }] }
workload: [{ op: put, path: new/, size: 4KiB }]
`

async function filesOf({ folder }: Cluster): Promise<string[]> {
  const entries = await readdir(path.join(folder, 'data'), { recursive: true, withFileTypes: true })
  return entries.filter((entry) => entry.isFile()).map(({ name }) => name)
}

/** Runs the command that `program` printed. */
async function followAdvice(cluster: Cluster, program: Program): Promise<void> {
  const words = /^ {2}paceline (.* --cleanup-run .*)$/m.exec(program.stderr)?.[1]?.split(' ') ?? []
  const cleanup = cluster.command(words)
  expect((await cleanup.ended).code, cleanup.stderr).toBe(0)
  expect(cleanup.stderr).not.toContain('has left')
}

it.each([[[]], [['--no-cleanup']]])('after Ctrl-C, with %j', async (flags) => {
  await using cluster = await Cluster.create()
  await writeFile(path.join(cluster.folder, 'plan.yaml'), planOf(cluster.target))
  const run = cluster.command(['run', 'plan.yaml', '--agents', '2', ...flags])
  await run.says('(execute): started')
  await expect.poll(async () => (await filesOf(cluster)).length, { timeout: 30_000 }).toBeGreaterThan(30)
  run.kill('SIGINT')
  expect((await run.ended).code).toBe(130)
  expect(run.stderr).toContain(`This run has left about ${(await filesOf(cluster)).length} objects (`)
  expect(run.stderr).toMatch(new RegExp(` (in|below) ${cluster.target}`))
  await followAdvice(cluster, run)
  expect(await filesOf(cluster)).toEqual([])
})

it('after a lost agent, submit names a command for the nodes that are left', async () => {
  await using cluster = await Cluster.of(['a', 'b', 'c'])
  const submit = await cluster.submit(planOf(cluster.target), ['--agents', '3'])
  await submit.says('(execute): started')
  await cluster.kill('c')
  expect((await submit.ended).code).toBe(1)
  expect(submit.stderr).toMatch(/^This run has left at least \d+ objects/m)
  await followAdvice(cluster, submit)
  expect(await filesOf(cluster)).toEqual([])
})

it('submit --cleanup-run deletes the objects of a run with another ID', async () => {
  await using cluster = await Cluster.of(['a'])
  const plan = planOf(cluster.target, '300ms')
  await writeFile(path.join(cluster.folder, 'plan.yaml'), plan)
  const run = cluster.command(['run', 'plan.yaml', '--agents', '1', '--no-cleanup', '--run-id', 'earlier'])
  expect((await run.ended).code).toBe(0)
  expect(run.stderr).not.toContain('has left')
  const { length } = await filesOf(cluster)
  expect(length).toBeGreaterThan(20)
  const submit = await cluster.submit(plan, ['--cleanup-run', 'earlier'])
  expect((await submit.ended).code, submit.stderr).toBe(0)
  expect(submit.stderr).toContain(`The cleanup has deleted ${length} prepared or put objects.`)
  expect(await filesOf(cluster)).toEqual([])
})
