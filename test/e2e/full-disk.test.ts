/** The result folder of the submitter or of a node can't be written. */

import { existsSync, readdirSync } from 'node:fs'
import { readFile, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { Cluster } from './cluster.ts'

const PLAN = `target: null:///x/
io_rate: 200
workload: [{ op: put, path: 'a/', size: 4KiB }]
distributed:
  stages:
    - { name: first, order: 1, type: execute, duration: 1s }
    - { name: second, order: 2, type: execute, duration: 3s }
`

async function submitted(cluster: Cluster, startNode = (): unknown => cluster.start('a')) {
  const out = path.join(cluster.folder, 'submitter')
  const submit = await cluster.submit(PLAN, ['--wait', '60s', '--agents', '1'])
  // It checks the folder before it looks for peers.
  while (!existsSync(out)) await sleep(20)
  await sleep(200)
  await rm(out, { recursive: true })
  await writeFile(out, 'no folder can be made here')
  await startNode()
  await submit.says('Cannot write the results')
  return { out, submit }
}

it('results are complete if the folder becomes writable later', async () => {
  await using cluster = await Cluster.create()
  const { out, submit } = await submitted(cluster)
  await rm(out)
  const { code } = await submit.ended
  expect(`${code} ${submit.stderr}`).toMatch(/^0 /)
  const dir = await cluster.results()
  const { stages, status } = JSON.parse(await readFile(path.join(dir, 'summary.json'), 'utf8'))
  expect([status, ...stages.map(({ name }: { name: string }) => name)]).toEqual(['completed', 'first', 'second'])
  expect((await readFile(path.join(dir, 'decisions.jsonl'), 'utf8')).trim().split('\n')).toHaveLength(3)
})

it('if the folder never becomes writable, submit shows the tables and where the results are', async () => {
  await using cluster = await Cluster.create()
  const { submit } = await submitted(cluster)
  expect(await submit.ended).toMatchObject({ code: 1 })
  expect(submit.stdout).toMatch(/second/)
  expect(submit.stderr).toContain('Every agent has the results in its own result folder')
})

it('if no agent could write its folder either, submit offers --attach, and that fetches the results', async () => {
  await using cluster = await Cluster.create()
  const { submit } = await submitted(cluster, async () => {
    const own = cluster.outOf('a')
    cluster.start('a')
    while (!existsSync(own) || readdirSync(own).length === 0) await sleep(20)
    await rename(own, `${own}-gone`)
    await writeFile(own, '')
  })
  expect(await submit.ended).toMatchObject({ code: 1 })
  expect(submit.stderr).not.toContain('has the results')

  const [, offer = ''] = /^ {2}paceline (submit --attach .*) FOLDER$/m.exec(submit.stderr) ?? []
  const out = path.join(cluster.folder, 'second')
  expect(await cluster.command([...offer.split(' '), out]).ended).toMatchObject({ code: 0 })
  const [folder = ''] = readdirSync(out)
  const { stages } = JSON.parse(await readFile(path.join(out, folder, 'summary.json'), 'utf8'))
  expect(stages).toMatchObject([
    { name: 'first', counted: ['a'] },
    { name: 'second', counted: ['a'] },
  ])
})

it("a node that can't write its results doesn't end with 0", async () => {
  await using cluster = await Cluster.create()
  const out = cluster.outOf('a')
  const stages = [
    {
      name: 'disk',
      type: 'custom',
      command: 'sh',
      args: [
        '-c',
        `until [ -s '${out}'/*/decisions.jsonl ]; do sleep 0.1; done; mv '${out}' '${out}-gone'; : > '${out}'`,
      ],
    },
    { name: 'write', type: 'execute', duration: '300ms', expect: { ops_below: 0.001 } },
  ].map((stage, at) => ({ ...stage, order: at + 1 }))
  const plan = { target: 'null:///x/', workload: [{ op: 'put', path: 'a/', size: '4KiB' }], distributed: { stages } }
  const node = cluster.start('a', { args: ['--once'] })
  const submit = await cluster.submit(JSON.stringify(plan), ['--wait', '60s', '--agents', '1'])
  expect([(await submit.ended).code, (await node.ended).code]).toEqual([7, 1])
})
