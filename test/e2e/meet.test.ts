/** `paceline meet` as shell scripts use it. */

import { expect, it } from 'vitest'
import { Cluster, hasDeno, type Program } from './cluster.ts'

function meet(cluster: Cluster, args: readonly string[], runtime: 'node' | 'deno' = 'node'): Program {
  return cluster.command(['meet', 'nightly', ...args], { runtime, env: { TMPDIR: cluster.folder } })
}

it('three scripts pass three barriers of the same name, and each gets the data of all', async () => {
  await using cluster = await Cluster.create()
  const script = async (name: string): Promise<void> => {
    for (const step of [1, 2, 3]) {
      const runtime = name === 'c' && hasDeno ? 'deno' : 'node'
      const call = meet(
        cluster,
        ['--size', '3', '--name', name, ...(name === 'b' ? [] : [`"${name}" ${step}`])],
        runtime,
      )
      expect((await call.ended).code, call.stderr).toBe(0)
      expect(JSON.parse(call.stdout)).toEqual({ a: `"a" ${step}`, b: null, c: `"c" ${step}` })
    }
  }
  await Promise.all(['a', 'b', 'c'].map(script))
}, 180_000)

it('errors have their own exit codes, and print no data', async () => {
  await using cluster = await Cluster.create()
  const alone = meet(cluster, ['--size', '2', '--timeout', '0.5'])
  expect((await alone.ended).code).toBe(4)
  expect(alone).toMatchObject({ stdout: '', stderr: expect.stringMatching(/needs 2 members.*\[NOT_ENOUGH_MEMBERS\]/) })
  const wrong = meet(cluster, ['--size', '2', 'one', 'two'])
  expect((await wrong.ended).code).toBe(2)
  expect(wrong.stderr).toContain('takes one DATA')
})

it('a long wait is explained, and Ctrl-C ends it', async () => {
  await using cluster = await Cluster.create()
  const waiting = meet(cluster, ['--size', '2', '--name', 'a'])
  await waiting.says('still waiting. The group needs 2 members')
  waiting.kill('SIGINT')
  expect((await waiting.ended).code).toBe(130)
})

it('names a member that has come and given up, so that the user sees who never came', async () => {
  await using cluster = await Cluster.create()
  const patient = meet(cluster, ['--size', '3', '--name', 'bravo', '--timeout', '20'])
  const hasty = meet(cluster, ['--size', '3', '--name', 'alpha'])
  await hasty.says('there were only alpha, bravo')
  hasty.kill('SIGTERM')

  expect([(await hasty.ended).code, (await patient.ended).code]).toEqual([143, 4])
  expect(patient.stderr).toContain(
    'within 20 s there were only alpha, bravo. No longer connected: alpha [NOT_ENOUGH_MEMBERS]',
  )
})
