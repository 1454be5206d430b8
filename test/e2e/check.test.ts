/** `paceline check` gives each promise a result, and leaves the storage as it was. */

import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { promisesOn } from '../../src/work/kinds/consistency/data.ts'
import { Cluster } from './cluster.ts'
import { expectPassed } from './outputs.ts'

const namesIn = ({ folder }: Cluster, name: string) => readdirSync(path.join(folder, name), { recursive: true })

it('two paths to one local folder hold every promise', { timeout: 120_000 }, async () => {
  await using cluster = await Cluster.create()
  writeFileSync(path.join(cluster.folder, 'data/mine'), 'data')
  symlinkSync('data', path.join(cluster.folder, 'link'))
  const program = cluster.command(['check', 'data', 'link', '--json'])
  expect((await program.ended).code, program.stderr).toBe(0)
  const { agents, checks, verdict, stages }: RunSummary = JSON.parse(program.stdout).summary
  const fine = checks.filter(({ result }) => result === 'held')
  expectPassed({ verdict, checks, stages })
  expect(agents).toHaveLength(3)
  expect(fine.map(({ name }) => name)).toEqual(expect.arrayContaining(promisesOn('files')))
  expect(namesIn(cluster, 'data')).toEqual(['mine'])
})

it('two different folders fail, and break no promise', async () => {
  await using cluster = await Cluster.create()
  mkdirSync(path.join(cluster.folder, 'other'))
  const program = cluster.command(['check', 'data', 'other', '--duration', '2s', '--agents', '2'])
  expect((await program.ended).code, program.stderr).toBe(1)
  expect(program.stdout).toContain("doesn't look like one storage")
  expect(program.stdout).not.toContain('is broken')
  expect(program.stdout).toMatch(/\nFAILED .*\n$/)
  expect([namesIn(cluster, 'data'), namesIn(cluster, 'other')]).toEqual([[], []])
})

it.each([
  [['data', 'nowhere'], 'this folder does not exist'],
  [['data', '--promises', 'flock,compare_and_swap'], 'a file system has no compare_and_swap'],
])('check %j says what to do', async (args, advice) => {
  await using cluster = await Cluster.create()
  const program = cluster.command(['check', ...args])
  expect([(await program.ended).code, program.stderr]).toEqual([2, expect.stringContaining(advice)])
})
