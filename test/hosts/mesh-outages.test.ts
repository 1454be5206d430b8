/** Hosts lose each other, but not their storage. The server's own log shows who worked when. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { startBucketOnHub } from '../bucket/process.ts'
import { isBookkeeping } from '../bucket/request.ts'
import type { Served } from '../bucket/service.ts'
import { Cluster, namedKey, type PeerOptions, type Program } from '../e2e/cluster.ts'
import { putStage } from '../e2e/counted-puts.ts'
import { type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const test = it.skipIf(whyNoNamespaces() !== null)
const WAIT = { timeout: 60_000 }
const TIMEOUT_MS = 180_000
const OUTAGE_MS = 30_000
const barrier = { type: 'majority' }

interface Lab {
  readonly network: HostNetwork
  readonly cluster: Cluster
  readonly submitter: Program
  served(op: string, agent?: string): Served[]
  /** Waits for the end of the plan. */
  summary(): Promise<RunSummary>
}

const on = ({ namespace }: Host): PeerOptions => ({ prefix: ['ip', 'netns', 'exec', namespace] })

/** The submitter is on the first host. */
async function start(hosts: number, plan: object): Promise<Lab> {
  const network = HostNetwork.create({ hosts })
  onTestFinished(() => network[Symbol.asyncDispose]())
  const cluster = await Cluster.create()
  onTestFinished(() => cluster[Symbol.asyncDispose]())

  const { endpoint, log } = await startBucketOnHub(network, { habit: { is: 'one queue' } })

  const mesh = [...namedKey(), '--no-rendezvous', '--listen', '0.0.0.0:4001', '--join', 'host1:4001']
  for (const host of network.hosts) {
    const env = { AWS_ACCESS_KEY_ID: host.name, AWS_SECRET_ACCESS_KEY: 'made-up', AWS_EC2_METADATA_DISABLED: 'true' }
    cluster.start(host.name, { ...on(host), env, args: ['--allow', 's3://bucket/', '--endpoint', endpoint, ...mesh] })
  }
  await cluster.met()

  const text = JSON.stringify({ target: 's3://bucket/', concurrency: 2, ...plan })
  const submitter = await cluster.submit(text, ['--peer', 'host1:4001', '--agents', `${hosts}`], on(network.host(0)))
  const served = (wanted: string, by?: string): Served[] =>
    log.filter(({ op, name, accessKey }) => op === wanted && accessKey === (by ?? accessKey) && !isBookkeeping(name))
  const summary = async (): Promise<RunSummary> => {
    await submitter.ended
    return (await cluster.summary()) as unknown as RunSummary
  }
  return { network, cluster, submitter, served, summary }
}

async function untilAllPut({ network, served }: Lab): Promise<void> {
  await expect.poll(() => network.hosts.every(({ name }) => served('put', name).length > 5), WAIT).toBe(true)
}

/** Returns when it began. */
async function failMesh(lab: Lab): Promise<number> {
  const { network } = lab
  await untilAllPut(lab)
  for (const [at, host] of network.hosts.entries()) network.split([host], network.hosts.slice(at + 1))
  const from = Date.now()
  await sleep(OUTAGE_MS)
  network.heal()
  return from
}

function timesOf(served: readonly Served[]): number[] {
  return served.map(({ at }) => at)
}

function codesIn({ stages }: RunSummary, stage: string): string[] {
  return stages.find(({ name }) => name === stage)?.causes.map(({ code }) => code) ?? []
}

function prepareOf(count: number): object {
  return { ensure_objects: [{ base_uri: 'data/', count, size: 16 }] }
}

test(
  'a host that is cut off across a common start works until the common end',
  async () => {
    const read = { name: 'read', type: 'execute', duration: '25s', workload: [{ op: 'get', path: 'listed/*' }] }
    const wait = {
      name: 'first',
      type: 'execute',
      duration: '1s',
      workload: [{ op: 'put', path: 'listed/', size: 16 }],
    }
    const { network, cluster, served, summary } = await start(3, { barrier, stages: [wait, read] })
    await cluster.until('h3 lists', () => cluster.of('barrier.released', 'h3').some(({ sequence }) => sequence === 1))
    network.split([network.host(2)], network.hosts.slice(0, 2))
    await expect.poll(() => served('get').length, WAIT).toBeGreaterThan(150)
    expect(served('get', 'h3')).toEqual([])
    network.heal()

    const run = await summary()
    const times = timesOf(served('get'))
    const loggedRate = (1000 * times.length) / (Math.max(...times) - Math.min(...times))
    const [total] = run.stages[1]?.ops ?? []
    expect(served('get', 'h3').length).toBeGreaterThan(0)
    expect(total?.count).toBe(times.length)
    expect(Math.abs((total?.opsPerSecond ?? 0) / loggedRate - 1)).toBeLessThan(0.02)
    expect(codesIn(run, 'read')).toContain('START_MISSED')
    expect(run.verdict).toBe('doubtful')
  },
  TIMEOUT_MS,
)

test(
  'a load with a duration has no gap while the whole mesh fails',
  async () => {
    const lab = await start(3, {
      barrier,
      stages: [{ ...putStage('load', '40s'), io_rate: { iops: 10, distribution: 'fixed' } }],
    })
    await failMesh(lab)

    const run = await lab.summary()
    expect(run.status).toBe('completed')
    expect(run.stages[0]?.ops[0]?.count).toBe(lab.served('put').length)
    for (const { name } of lab.network.hosts) {
      const times = timesOf(lab.served('put', name))
      expect(times.length).toBeGreaterThan(390)
      expect(Math.max(...times.map((at, index) => at - (times[index - 1] ?? at)))).toBeLessThan(2000)
    }
  },
  TIMEOUT_MS,
)

test.each([
  ['sets up', [putStage('next', '1s')], 'held'],
  ['is the measurement', [], 'broken'],
])(
  'a prepare that %s rests while the whole mesh fails, and then completes',
  async (_, later, complete) => {
    const lab = await start(3, {
      barrier,
      prepare: prepareOf(900),
      stages: [{ name: 'fill', type: 'prepare' }, ...later],
    })
    const from = await failMesh(lab)

    const run = await lab.summary()
    const puts = lab.served('put').filter(({ name }) => name.startsWith('data/'))
    expect(puts.filter(({ at }) => at > from + 12_000 && at < from + OUTAGE_MS)).toEqual([])
    expect([puts.length, new Set(puts.map(({ name }) => name)).size]).toEqual([900, 900])
    expect(codesIn(run, 'fill')).toContain('WAITED_FOR_LEASE')
    expect(run.status).toBe('completed')
    expect(run.checks.find(({ name, stage }) => name === 'complete' && stage === null)?.result).toBe(complete)
  },
  TIMEOUT_MS,
)

test(
  'the others start nothing while an excluded host still has its lease',
  async () => {
    const slow = { op: 'put', path: 'slow/', size: 16, agents: ['h3'] }
    const first = { name: 'first', type: 'hybrid', expected_tasks: 100_000, workload: [slow] }
    const { network, served, summary } = await start(3, { barrier, stages: [first, putStage('next', '2s')] })
    await expect.poll(() => served('put', 'h3').length, WAIT).toBeGreaterThan(50)
    network.split([network.host(2)], network.hosts.slice(0, 2))

    const run = await summary()
    expect(run.status).toBe('completed')
    expect(Math.max(...timesOf(served('put', 'h3')))).toBeLessThan(served('put', 'h1')[0]?.at ?? 0)
    expect(codesIn(run, 'first')).toContain('MAY_HAVE_GONE_ON')
  },
  TIMEOUT_MS,
)

test.each([
  ['abort', 'killed'],
  ['abort', 'cut off'],
  ['Ctrl-C', 'killed'],
  ['Ctrl-C', 'cut off'],
])(
  '%s stops one of two hosts after the other was %s',
  async (word, fate) => {
    const lab = await start(2, { stages: [putStage('load', '24h')] })
    const { network, cluster, submitter, served } = lab
    await untilAllPut(lab)
    const flags = ['--run-id', cluster.runId, '--no-mdns', '--peer', 'host1:4001', '--peer', 'host2:4001']
    const before = Date.now()
    await cluster.command(['status', ...flags], on(network.host(0))).ended
    const startMs = Date.now() - before

    if (fate === 'killed') await cluster.kill('h2')
    else network.split([network.host(0)], [network.host(1)])

    const typedAt = Date.now()
    const command = word === 'abort' ? cluster.command(['abort', ...flags], on(network.host(0))) : submitter
    if (word === 'Ctrl-C') submitter.kill('SIGINT')

    expect((await command.ended).code).toBe(word === 'abort' ? 1 : 130)
    const said = `${command.stdout} ${command.stderr}`.replace(/\s+/g, ' ')
    // If h1 has been refused by h2 before it stops, the last screen names that instead.
    const namesDeath = word === 'Ctrl-C' && fate === 'killed' && said.includes('h2 refused connections during')
    expect(said).toContain(namesDeath ? "can't go on alone. Stopped by Ctrl-C" : 'stopped by themselves')
    // So soon after the kill, the refused connections may still be those of a firewall.
    expect(said).toMatch(/h2 (may go on|didn't confirm the abort)/)

    const run = await lab.summary()
    expect(run).toMatchObject({ status: 'aborted', verdict: 'unfinished' })
    expect(await cluster.decisions()).toHaveLength(1)

    // On a busy machine, the command needs seconds to start.
    const askedAt = typedAt + (word === 'abort' ? startMs : 0)
    await sleep(Math.max(0, askedAt + 6000 - Date.now()))
    expect(Math.max(...timesOf(served('put', 'h1'))) - askedAt).toBeLessThan(5000)
  },
  TIMEOUT_MS,
)
