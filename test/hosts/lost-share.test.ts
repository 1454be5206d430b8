/** The host h3 is lost in a prepare or a cleanup, and the others finish its share. The server's log shows what they have done. */

import { describe, expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { startBucketOnHub } from '../bucket/process.ts'
import { Cluster, namedKey } from '../e2e/cluster.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const OBJECTS = 90
const FILL = { name: 'fill', type: 'prepare', ensure_objects: [{ base_uri: 'data/', count: OBJECTS, size: 64 }] }
const WORKLOAD = [
  { op: 'get', path: 'data/*' },
  { op: 'put', path: 'new/', size: 16 },
]
const LOAD = { name: 'load', type: 'execute', duration: '2s', io_rate: 10, workload: WORKLOAD }
const CLEAN = { name: 'clean', type: 'cleanup' }

interface Setting {
  /** h3 is lost in its puts of the prepare, or in its deletes of the cleanup. */
  readonly op: 'put' | 'delete'
  readonly plan?: object
  readonly flags?: readonly string[]
  readonly isApart?: boolean
  /** Default: all hosts. */
  readonly hosts?: readonly Host[]
}

/** Resolves when h3 is in the middle of its share. */
async function begin(network: HostNetwork, cluster: Cluster, setting: Setting) {
  const { op, plan, flags = [], isApart = false, hosts = network.hosts } = setting
  const on = ({ namespace }: Host) => ({ prefix: ['ip', 'netns', 'exec', namespace] })
  const bucket = await startBucketOnHub(network, { habit: { is: 'slow agent', op, isApart } })

  for (const host of hosts) {
    const mesh = [...namedKey(), '--no-rendezvous', '--listen', '0.0.0.0:4001', '--join', 'host1:4001']
    const storage = ['--allow', 's3://bucket/', '--endpoint', bucket.endpoint]
    const env = { AWS_ACCESS_KEY_ID: host.name, AWS_SECRET_ACCESS_KEY: 'made-up', AWS_EC2_METADATA_DISABLED: 'true' }
    cluster.start(host.name, { ...on(host), args: [...mesh, ...storage], env })
  }
  await cluster.met()

  const usual = { target: 's3://bucket/', concurrency: 1, barrier: { type: 'majority' }, stages: [FILL, LOAD, CLEAN] }
  const args = ['--peer', 'host1:4001', '--agents', `${hosts.length}`, ...flags]
  const submitter = await cluster.submit(JSON.stringify({ ...usual, ...plan }), args, on(network.host(0)))

  const log = () =>
    bucket.log
      .filter(({ op, name }) => ['put', 'get', 'delete', 'held'].includes(op) && !name.includes('.paceline'))
      .map(({ accessKey, op, name, found }) => ({ agent: accessKey, op: found ? op : 'miss', key: name }))
  const keys = (op: string, start = '', agent?: string): string[] =>
    log()
      .filter((one) => one.op === op && one.key.startsWith(start) && one.agent === (agent ?? one.agent))
      .map(({ key }) => key)
      .sort()

  const isUnderWay = (): boolean => (op === 'put' ? keys('put', 'data/', 'h3').length > 2 : keys('held').length > 0)
  await expect.poll(isUnderWay, { timeout: 60_000 }).toBe(true)
  return { submitter, log, keys }
}

type Run = Awaited<ReturnType<typeof begin>>

async function expectFinishedJob(cluster: Cluster, { submitter, log, keys }: Run, lost = ['h3']): Promise<void> {
  const { code } = await submitter.ended
  const said = submitter.stdout + submitter.stderr
  expect(code, said).toBe(0)

  // Each object is put once, before the load, and deleted once.
  const loadAt = log().findIndex(({ op, key }) => op === 'get' || key.startsWith('new/'))
  expect(log().findLastIndex(({ op, key }) => op === 'put' && key.startsWith('data/'))).toBeLessThan(loadAt)
  expect(new Set(keys('put', 'data/')).size).toBe(OBJECTS)
  expect(keys('delete')).toEqual(keys('put'))
  // A listing that lacks what a lost host has deleted might only lag, so the others try those names once more.
  const deletedByLost = lost.flatMap((name) => keys('delete', '', name))
  expect(keys('miss').filter((key) => !deletedByLost.includes(key))).toEqual([])
  expect(new Set(keys('miss')).size).toBe(keys('miss').length)
  expect(said).not.toContain('--cleanup-run')

  const { stages, verdict } = (await cluster.summary()) as unknown as RunSummary
  expect(verdict).toBe('doubtful')
  expect(stages.flatMap(({ madeUp = [] }) => madeUp).sort()).toEqual(lost.toSorted())
  expect(stages.flatMap(({ causes }) => causes.map(({ code }) => code))).not.toContain('SHARE_UNFINISHED')
  expect((await cluster.decisions()).map(({ sequence }) => sequence)).toEqual([0, ...stages.map((_, at) => at + 1)])

  for (const [stage, op, start] of [
    ['fill', 'put', 'data/'],
    ['clean', 'delete', ''],
  ] as const) {
    for (const { name, ops } of stages.find((one) => one.name === stage)?.agents ?? []) {
      const counted = ops[0]?.count ?? 0
      const served = keys(op, start, name).length
      if (lost.includes(name)) expect(counted, `${name} in ${stage}`).toBeLessThanOrEqual(served)
      else expect(counted, `${name} in ${stage}`).toBe(served)
    }
  }
}

describe.skipIf(whyNoNamespaces() !== null)('the share of a lost host', { timeout: 180_000 }, () => {
  it.each([
    ['dies', 'put'],
    ['dies', 'delete'],
    ['is cut off', 'put'],
    ['is cut off', 'delete'],
  ] as const)('is finished if it %s in a %s', async (fate, op) => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    // The lock file of a validation proves one storage, and the cleanup then divides the objects in another way.
    const stages = [...(fate === 'dies' ? [{ type: 'validation' }] : []), FILL, LOAD, CLEAN]
    const run = await begin(network, cluster, { op, plan: { stages } })

    if (fate === 'dies') await cluster.kill('h3')
    else network.split([network.host(2)], network.hosts.slice(0, 2))
    await expectFinishedJob(cluster, run)
  })

  it('is finished after rejoin has run out, although the leader dies while it helps', async () => {
    await using network = HostNetwork.create({ hosts: 4 })
    await using cluster = await Cluster.create()
    const run = await begin(network, cluster, { op: 'put', plan: { barrier: { type: 'majority', rejoin: '2s' } } })

    await cluster.kill('h3')
    await cluster.until('the others help', () => cluster.of('share.taken').length === 3)
    const leader = cluster.leader()
    await cluster.kill(leader)
    await expectFinishedJob(cluster, run, ['h3', leader])
  })

  it('is finished by the last of two hosts under best_effort', async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    const stages = [FILL, LOAD, { ...CLEAN, barrier: { type: 'best_effort' } }]
    const run = await begin(network, cluster, {
      op: 'delete',
      plan: { stages },
      hosts: [network.host(0), network.host(2)],
    })

    await cluster.kill('h3')
    await expectFinishedJob(cluster, run)
  })

  it('fails --prepare-only with its number if each host has a storage, and is created on no other', async () => {
    await using network = HostNetwork.create({ hosts: 3 })
    await using cluster = await Cluster.create()
    const { submitter, keys } = await begin(network, cluster, { op: 'put', isApart: true, flags: ['--prepare-only'] })

    await cluster.kill('h3')
    const { code } = await submitter.ended
    const said = submitter.stdout + submitter.stderr
    expect(code, said).toBe(1)
    expect(said).toContain('--cleanup-run')
    for (const agent of ['h1', 'h2']) expect(keys('put', '', agent)).toHaveLength(OBJECTS / 3)

    const missing = Number(/lacks up to (\d+) objects/.exec(said)?.[1])
    expect(missing, said).toBeGreaterThanOrEqual(OBJECTS - keys('put').length)
    expect(missing).toBeLessThanOrEqual(OBJECTS / 3)
  })
})
