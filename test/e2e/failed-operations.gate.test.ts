/** Failed operations show on the terminal, in the summary and in the exit code. */

import { expect, it } from 'vitest'
import { messagesOf } from '../results/messages.ts'
import { Cluster } from './cluster.ts'

const OBJECTS = 20
const GONE = 8

function plan(target: string, allowed: string): string {
  const gone = Array.from({ length: GONE }, (_, at) => `prepared-${String(at).padStart(8, '0')}.dat`)
  const files = gone.map((name) => `${target.slice('file://'.length)}data/${name}`)
  return `target: ${target}
concurrency: 1
error_handling: { max_error_share: ${allowed} }
prepare: { ensure_objects: [{ base_uri: data/, count: ${OBJECTS}, size: 1000 }] }
distributed:
  barrier_sync: { type: all_or_nothing }
  stages:
    - { name: make, order: 1, type: prepare }
    - { name: lose, order: 2, type: custom, command: rm, args: ${JSON.stringify(['-f', ...files])} }
    - name: read
      order: 3
      type: hybrid
      duration: 60s
      expected_tasks: 500
      workload: [{ op: get, path: 'data/*' }]
`
}

it('below the allowed share a stage is degraded, above it the plan is aborted', async () => {
  await using cluster = await Cluster.of(['a', 'b'])
  const tolerant = await cluster.submit(plan(cluster.target, '0.9'), ['--json'])
  expect(await tolerant.ended).toMatchObject({ code: 0 })
  const { summary } = JSON.parse(tolerant.stdout)
  const read = summary.stages[2]
  const [gets] = read.ops
  // The counts of the engine, which other tests compare with the files themselves.
  const of = gets.count + gets.errors
  expect([gets.count > 0, gets.errors > 0, of]).toEqual([true, true, 1000])
  const share = Number((gets.errors / 10).toFixed(1))
  const note = `${gets.errors} of 1,000 gets failed (${share} %): does not exist (ENOENT)`
  expect([read?.outcome, messagesOf(read)]).toEqual(['degraded', expect.arrayContaining([note])])

  const shown = await cluster.submit(plan(cluster.target, '0.9'))
  expect(await shown.ended).toMatchObject({ code: 0 })
  expect(shown.stdout).toMatch(/\nDOUBTFUL {3}\S+\n$/)

  const strict = await cluster.submit(plan(cluster.target, '0.1'))
  expect(await strict.ended).toMatchObject({ code: 1 })
  expect(strict.stdout).toMatch(/gets failed \(\d+(\.\d)? %\): does not exist \(ENOENT\)/)
  expect(strict.stderr).toMatch(/^Stage \S+ failed.*max_error_share/m)
})
