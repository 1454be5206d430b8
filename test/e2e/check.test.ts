/** `paceline check` gives each promise a result, and leaves the storage as it was. */

import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { planOfCheck } from '../../src/plan/kinds/mod.ts'
import { promisesOn } from '../../src/work/kinds/consistency/data.ts'
import { tempFolder } from '../io/helpers.ts'
import { bindfs, hasBindfs } from '../io/kinds/consistency/bindfs.ts'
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

describe.skipIf(!hasBindfs)('one FUSE mount on one host (needs root)', () => {
  const FLAGS = ['--promises', 'range_lock', '--duration', '2s']

  async function mountIn({ folder }: Cluster): Promise<string> {
    const mount = path.join(tempFolder(), 'mount')
    await bindfs(path.join(folder, 'data'), mount)
    return mount
  }

  it('is refused before an agent starts, also under two names', async () => {
    await using cluster = await Cluster.create()
    const mount = await mountIn(cluster)
    symlinkSync(mount, path.join(cluster.folder, 'link'))

    for (const targets of [[mount], [mount, 'link']]) {
      const program = cluster.command(['check', ...targets, ...FLAGS])
      expect((await program.ended).code, program.stderr).toBe(2)
      expect(program.stderr).toMatch(/^paceline: Cannot check .* one fuse\S* mount .*--one-mount \[ONE_MOUNT_ONLY\]\n$/)
    }
    expect(namesIn(cluster, 'data')).toEqual([])
  })

  it('is refused by the agents too, as it must be on another host', async () => {
    await using cluster = await Cluster.create()
    writeFileSync(
      path.join(cluster.folder, 'plan.yaml'),
      planOfCheck([`file://${await mountIn(cluster)}/`], 2000, null, false),
    )

    for (const agents of ['1', '2']) {
      const program = cluster.command(['run', 'plan.yaml', '--agents', agents])
      expect((await program.ended).code, program.stderr).toBe(1)
      expect(program.stdout + program.stderr).toContain('[ONE_MOUNT_ONLY]')
    }
  })

  it('is checked with --one-mount', async () => {
    await using cluster = await Cluster.create()
    const program = cluster.command(['check', await mountIn(cluster), '--one-mount', '--json', ...FLAGS])
    await program.ended
    const { stages }: RunSummary = JSON.parse(program.stdout).summary
    expect(stages[1]?.consistency).toMatchObject({ ways: 1, promises: [{ name: 'range_lock', broken: 0 }] })
  })
})
