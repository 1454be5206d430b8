/** Nodes with --results reports, and nodes that are killed, leave a journal from which "paceline report" makes the results. */

import { readdir } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { rebuildResults } from '../../src/cli/results/mod.ts'
import { Cluster } from './cluster.ts'

const PLAN = `target: null:///x/
io_rate: { iops: 20 }
workload: [{ op: put, path: a/, size: 4KiB }]
duration: 300ms
expect: { ops_above: 1000 }
`

it('a node with --results reports makes no tables, and still ends with the verdict', async () => {
  await using cluster = await Cluster.create()
  const node = cluster.start('a', { args: ['--results', 'reports', '--once'] })
  const submit = await cluster.submit(PLAN, ['--agents', '1'])
  expect([(await submit.ended).code, (await node.ended).code]).toEqual([7, 7])
  const dir = await cluster.results('a')
  expect((await readdir(dir)).sort()).toEqual(['decisions.jsonl', 'journal.jsonl', 'outline.json', 'plan.yaml'])
  expect((await rebuildResults(dir)).answers).toEqual((await rebuildResults(await cluster.results())).answers)
}, 120_000)
