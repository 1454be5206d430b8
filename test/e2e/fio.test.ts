/** One fio job on three peers: they start together, and their figures are the sum of what fio reports on each. */

import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { hasFio } from '../io/kinds/fio/fio-program.ts'
import { Cluster, hasDeno } from './cluster.ts'

const plan = (runtime: string, barrier = 'all_or_nothing') => `
distributed:
  barrier_sync: { type: ${barrier} }
  stages:
    - { order: 1, type: validation }
    - name: disk
      order: 2
      type: fio
      job: |
        [global]
        size=1m
        bs=4k
        runtime=${runtime}
        time_based
        [read]
        rw=randread
        [write]
        stonewall
        rw=randwrite
    - { order: 3, type: cleanup }
`

const NAMES = ['a', 'b', 'c']

async function threePeers(): Promise<Cluster> {
  const cluster = await Cluster.create()
  for (const name of NAMES) cluster.start(name, { runtime: name === 'c' && hasDeno ? 'deno' : 'node' })
  await cluster.met()
  return cluster
}

interface Stage {
  readonly name: string
  readonly ops: readonly { op: string; count: number; bytes: number }[]
  readonly jobs: readonly { name: string }[]
  readonly counted: readonly string[]
}

describe.skipIf(!hasFio)('a fio stage', () => {
  it('adds up what fio reports on every peer, at the submitter too', async () => {
    await using cluster = await threePeers()
    const client = await cluster.submit(plan('1s'), ['--agents', '3'])
    expect({ ...(await client.ended), text: client.stderr }).toMatchObject({ code: 0 })
    for (const name of NAMES) expect(client.stderr).toContain(`${name}: fio's working folder is /`)
    const dir = await cluster.results()
    const stages = Object(await cluster.summary()).stages as Stage[]
    for (const [prefix, op] of [
      ['03_disk-read', 'read'],
      ['05_disk-write', 'write'],
    ] as const) {
      const documents = await Promise.all(
        NAMES.map(async (name) =>
          JSON.parse(await readFile(path.join(dir, 'agents', name, `${prefix}_fio.json`), 'utf8')),
        ),
      )
      const sum = (key: string) => documents.reduce((total, { jobs }) => total + jobs[0][op][key], 0)
      const stage = stages.find(({ name }) => `${prefix}`.endsWith(name))
      expect(stage?.ops).toMatchObject([{ op, count: sum('total_ios'), bytes: sum('io_bytes') }])
      expect(stage?.jobs).toMatchObject([{ name: op, ops: stage?.ops.map(({ count }) => ({ op, count })) }])
    }
  })

  it('has a row in the last table for each of its different loads', async () => {
    await using cluster = await threePeers()
    const job = '[global] size=1m rate_iops=20 time_based runtime=1 [a] bs=4k [b] bs=4k [log] bs=64k rw=write'
    const client = await cluster.submit(`stages: [{ name: j, type: fio, job: "${job.replaceAll(' ', '\\n')}" }]`, [
      '--agents',
      '3',
    ])

    expect(await client.ended, client.stderr).toMatchObject({ code: 0 })
    expect(client.stdout).toMatch(/j: a\+b +4 KiB x 2 .*\n +j: log +64 KiB x 1 /)
  })

  it('is out of step if its delay differs between the peers', async () => {
    await using cluster = await threePeers()
    const job = '[read]\\nioengine=null\\nsize=1m\\nrate_iops=100\\ntime_based\\nruntime=1\\nstartdelay=${DELAY}'
    const agents = NAMES.map((id) => `{ id: ${id}, env: { DELAY: "${id === 'c' ? 3 : 0}" } }`).join(', ')
    const stage = `{ name: reads, order: 1, type: fio, job: "${job}" }`
    const client = await cluster.submit(`distributed: { agents: [${agents}], stages: [${stage}] }`, ['--agents', '3'])
    await client.ended
    const { checks } = Object(await cluster.summary())
    expect(checks, client.stderr).toContainEqual(
      expect.objectContaining({ name: 'in_step', result: 'broken', verdict: 'doubtful' }),
    )
  })

  it('continues on the others when the leader is killed while fio runs', async () => {
    await using cluster = await threePeers()
    const client = await cluster.submit(plan('3s', 'majority'), ['--agents', '3'])
    await cluster.until('fio runs everywhere', () =>
      NAMES.every((name) => cluster.of('stage.started', name).some(({ stage }) => stage === 'disk-read')),
    )
    const leader = cluster.leader()
    await cluster.kill(leader)
    expect({ ...(await client.ended), text: client.stderr }).toMatchObject({ code: 0 })
    const others = NAMES.filter((name) => name !== leader)
    const stages = Object(await cluster.summary(others[0])).stages as Stage[]
    expect(
      stages.filter(({ name }) => /^disk-(read|write)$/.test(name)).map(({ counted }) => [...counted].sort()),
    ).toEqual([others, others])
  })
})
