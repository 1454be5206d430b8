/** A peer whose core breaks an invariant reports it and exits, and the others don't wait for it. */

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster, launcher, main } from './cluster.ts'

it('a peer whose core breaks an invariant exits with an error, and the others continue', async () => {
  await using cluster = await Cluster.create()
  const core = path.resolve(path.dirname(launcher), '../src/barrier/core.ts')
  const broken = path.join(cluster.folder, 'broken.mjs')
  await writeFile(
    broken,
    `import { BarrierCore } from '${core}'
const { step } = BarrierCore.prototype
BarrierCore.prototype.step = function (input, ...rest) {
  if (input.type === 'ready') throw new Error('broken on purpose')
  return step.call(this, input, ...rest)
}
`,
  )
  cluster.start('a', { script: main, env: { NODE_OPTIONS: `--import=${broken}` } })
  for (const name of ['b', 'c']) cluster.start(name)
  await cluster.met()
  const plan = `
target: null:///x/
duration: 1s
io_rate: 200
workload: [{ op: put, path: 'a/', size: 4KiB }]
distributed: { barrier_sync: { type: majority } }
`
  const submit = await cluster.submit(plan, ['--agents', '3'])
  expect(await cluster.ended('a')).toEqual({ code: 1, signal: null })
  expect(cluster.of('node.warning', 'a')).toMatchObject([{ code: 'DEFECT', message: 'broken on purpose' }])
  expect(cluster.of('node.leaving', 'a')).toMatchObject([{ reason: 'a defect' }])
  expect((await submit.ended).code).toBe(0)
  expect((await cluster.decisions('b'))[1]?.excluded).toEqual([{ name: 'a', reason: 'dead' }])
})
