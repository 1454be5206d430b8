/** Nodes with --results reports, and nodes that are killed, leave a journal from which "paceline report" makes the results. */

import { readdir, readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { rebuildResults } from '../../src/results/mod.ts'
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
})

it('if all peers are killed right after a release, the folder of each has that stage', async () => {
  await using cluster = await Cluster.create()
  const names = ['a', 'b']
  for (const name of names) cluster.start(name)
  const stages = '[{ name: short, order: 1, type: execute }, { name: long, order: 2, type: execute, duration: 10m }]'
  await cluster.submit(`${PLAN.replace(/^expect.*/m, '')}distributed: { stages: ${stages} }`, [
    '--agents',
    '2',
    '--wait',
    '60s',
  ])
  await cluster.until(
    'both are released',
    () => cluster.of('barrier.released').filter(({ sequence }) => sequence === 1).length === 2,
  )
  const dirs = await Promise.all(names.map((name) => cluster.results(name)))
  // The append follows the release at once. On a busy machine, no fixed time would be enough.
  for (const dir of dirs) {
    while (!(await readFile(`${dir}/journal.jsonl`, 'utf8')).includes('"kind":"release"')) await sleep(10)
  }
  await Promise.all(names.map((name) => cluster.kill(name)))
  for (const dir of dirs) {
    expect(await readdir(dir)).not.toContain('summary.json')
    const report = cluster.command(['report', dir, '--json'])
    await report.ended
    expect(JSON.parse(report.stdout)).toMatchObject({
      verdict: 'unfinished',
      stages: [{ name: 'short', outcome: expect.stringMatching(/complete|degraded/), counted: names }],
      notReached: ['long'],
    })
  }
})
