/**
 * A made-up cluster that obeys Little's law. Each part can serve a known rate, the weakest one sets the rate of a step, and all latencies
 * and counters follow from that rate.
 */

import type { RunSummary } from '../../src/criteria/mod.ts'
import { MeasuredMachines } from '../../src/report/machines/rows.ts'
import { shownMachines } from '../../src/report/machines/shown.ts'
import type { ShownMachines } from '../../src/report/shown.ts'
import { timedStagesOf } from '../../src/report/window/run-times.ts'
import { sum } from '../../src/shared/numbers.ts'
import type { DiskSample, MachineSample } from '../../src/work/machines/sample.ts'
import { type AgentCause, causeOf, diagnosedWith } from '../../src/work/results/causes.ts'
import { plainResult } from '../../src/work/results/result.ts'
import type { StageResult } from '../../src/work/types.ts'
import { type Machines, rowsOf } from '../report/machines/made-up.ts'
import type { Dice } from '../results/figures/generated-loads.ts'
import { resultOfLoads } from '../results/loads.ts'
import { summaryOf } from '../results/runs.ts'
import { statsOf, type Work } from '../results/samples.ts'

/** `core`, `serverCpu` and `serverLink` are those of the server store2. `slots`: a limit in the storage that no counter shows. */
export type Part =
  'clientCpu' | 'quota' | 'thread' | 'clientLink' | 'serverCpu' | 'core' | 'serverLink' | 'slowDisk' | 'disks' | 'slots'

export interface World {
  readonly hosts: number
  readonly bytes: number
  /** The time of an operation that waits nowhere. */
  readonly ms: number
  /** The lanes of each agent, for each step. */
  readonly depths: readonly number[]
  /** The operations per second that a part can serve, for all hosts together. The other parts have plenty of room. */
  readonly most: Readonly<Partial<Record<Part, number>>>
  readonly readsServers: boolean
  /** For all hosts together. */
  readonly fixedRate?: number
  /** The host h2, or the endpoint gw2, takes this many times as long. */
  readonly slowHost?: number
  readonly slowEndpoint?: number
  /** Three equal gateways serve one request at a time, so their queues wander. Only for one host. */
  readonly hasEqualGateways?: true
  /** The target is ext4, so no connection shows whether the client's link leads to it. */
  readonly isOnDisk?: true
  /** A backup fills the clients' links, which have this many times the speed of the load. The load doesn't use them. */
  readonly backup?: number
  /** The load is stats on NFS, and this share of them reaches the server. Null: on ext4, which has no counters for that. */
  readonly sentStats?: number | null
  /** The share of the reads that the disks deliver. Default: all. */
  readonly fromDisks?: number
  /** What looks like a limit, and is none. A core polls, or another program fills a link, also without the load. */
  readonly decoy?: 'polling core' | 'backup' | 'virtual link' | 'idle slow disk' | 'no link speeds' | 'busy client host'
}

export interface Planted {
  readonly yaml: string
  readonly agents: readonly string[]
  readonly works: readonly (readonly Work[])[]
  /** Null without `--servers`. */
  readonly servers: Machines | null
}

const SECONDS = 10
/** Made-up stages are 0.25 s apart, and the prepare takes 1 s. */
const STEP_SECONDS = SECONDS + 0.25
const FIRST_STEP_AT = 1.25
const SERVERS = ['store1', 'store2', 'store3']
const DISKS = ['sda', 'sdb', 'sdc', 'sdd']
const GATEWAYS = ['gw1', 'gw2', 'gw3'].map((name) => `s3://${name}:9000/bench/`)
const CORES = 16
/** The mean of the made-up latencies, divided by their median. */
const SKEW = 1.14

/** One step, all hosts together. */
interface Flow {
  readonly lanes: number
  readonly rate: number
  /** The operations in flight, and those of them that wait for the weakest part. */
  readonly inFlight: number
  readonly queued: number
  /** How full a part is, 0..1. */
  used(part: Part): number
}

export function plant(world: World, dice: Dice): Planted {
  const agents = Array.from({ length: world.hosts }, (_, at) => `h${at + 1}`)
  const roomy = dice.between(2, 6) * unhinderedRate(world, Math.max(...world.depths))
  const mostOf = (part: Part): number => world.most[part] ?? roomy
  const flows = world.depths.map((lanes) => flowOf(world, lanes, mostOf, dice))

  const works = flows.map((flow) => agents.map((name) => workOf(world, name, flow, mostOf, dice)))
  const flowAt = (end: number): Flow | undefined => flows[Math.floor((end - 0.5 - FIRST_STEP_AT) / STEP_SECONDS)]
  const servers = SERVERS.map((name) => [name, (end: number) => secondOf(world, name, flowAt(end), mostOf)])

  return {
    yaml: planOf(world),
    agents,
    works: [agents.map(() => ({ seconds: 1 })), ...works],
    servers: world.readsServers ? Object.fromEntries(servers) : null,
  }
}

/** Returns the summary of such a run, and what the report reads of its servers. */
export function measure({ yaml, works, agents, servers }: Planted): [RunSummary, ShownMachines | undefined] {
  const summary = summaryOf(yaml, works, { agents })
  const machines = new MeasuredMachines(summary, timedStagesOf(summary, []))
  for (const row of rowsOf(servers ?? {})) machines.add('servers', row)
  return [summary, shownMachines(machines.rows(Object.keys(servers ?? {})))]
}

function planOf({
  depths,
  fixedRate,
  hosts,
  bytes,
  slowEndpoint,
  hasEqualGateways,
  isOnDisk,
  sentStats,
}: World): string {
  const lanes = depths.length === 1 ? `concurrency: ${depths}` : `steps: { concurrency: [${depths}] }`
  const rate = fixedRate === undefined ? '' : `, io_rate: ${Math.round(fixedRate / hosts)}`
  const only = !isOnDisk && sentStats === undefined ? 's3://bench/' : 'file:///mnt/bench/'
  const target =
    slowEndpoint || hasEqualGateways ? `${GATEWAYS[0]}\nmulti_endpoint: { endpoints: [${GATEWAYS}] }` : only

  return `target: ${target}
prepare: { ensure_objects: [{ base_uri: data/, count: 1000, size: ${bytes} }] }
workload: [{ op: ${sentStats === undefined ? 'get' : 'stat'}, path: 'data/*' }]
stages: [{ name: prepare, type: prepare }, { name: get, type: execute, duration: ${SECONDS}s, ${lanes}${rate} }]
`
}

/** The rate of all hosts at this depth, if no part is full. */
export function unhinderedRate(
  world: Pick<World, 'hosts' | 'ms' | 'slowHost' | 'slowEndpoint'>,
  lanes: number,
): number {
  const { hosts, ms, slowHost = 1, slowEndpoint = 1 } = world
  return ((hosts - 1 + 1 / slowHost) * lanes * 1000) / (ms * ((2 + slowEndpoint) / 3))
}

/** The rate of the deepest step, without noise. */
export function highestRate(world: World): number {
  return Math.min(unhinderedRate(world, Math.max(...world.depths)), ...Object.values(world.most))
}

function flowOf(world: World, lanes: number, mostOf: (part: Part) => number, dice: Dice): Flow {
  const open = unhinderedRate(world, lanes)
  const possible = Math.min(open, ...Object.values(world.most)) * dice.between(0.97, 1)
  const rate = Math.min(possible, world.fixedRate ?? possible)

  const inFlight = world.hosts * lanes * (rate < possible ? rate / open : 1)
  const queued = Math.max(0, inFlight - (world.hosts * lanes * rate) / open)
  return { lanes, rate, inFlight, queued, used: (part) => rate / mostOf(part) }
}

function workOf(world: World, name: string, flow: Flow, mostOf: (part: Part) => number, dice: Dice): Work {
  const { hosts, fixedRate, slowHost = 1, isOnDisk, sentStats } = world
  const op = sentStats === undefined ? 'get' : 'stat'
  const bytes = op === 'get' ? world.bytes : 0
  const { lanes, used } = flow
  const share = (name === 'h2' ? 1 / slowHost : 1) / (hosts - 1 + 1 / slowHost)
  const perSecond = flow.rate * share * dice.between(0.99, 1.01)
  const meanUs = (1e6 * flow.inFlight) / hosts / perSecond

  const lags = fixedRate !== undefined && flow.rate < 0.95 * fixedRate
  const wanted = { reached: Math.round(perSecond), planned: Math.round((fixedRate ?? 0) / hosts), lagMs: 4000 }
  const causes: AgentCause[] = [
    ...(lags ? [causeOf('RATE_LAGGED', wanted)] : []),
    ...(used('thread') > 0.9 ? [causeOf('THREAD_BUSY', { percent: Math.round(100 * used('thread')) })] : []),
  ]
  const isThrottled = used('quota') > 0.9

  const result: Partial<StageResult> = {
    ...resultOfLoads(SECONDS, [{ op, perSecond, medianUs: meanUs / SKEW + (lags ? 2e6 : 0), bytes }]),
    ...diagnosedWith(causes),
    ...endpointsOf(world, flow.lanes, perSecond, meanUs, dice),
    ...(sentStats != null && { traffic: trafficOfStats(name, sentStats * perSecond) }),
    measuring: {
      ...plainResult({ startedAt: 0, endedAt: 1 }).measuring,
      lanes,
      requestThreads: 2,
      busyShare: flow.inFlight / hosts / lanes,
      latencyFrom: fixedRate === undefined ? 'start' : 'intended_start',
    },
    room: {
      ...{ cpus: 8, hostCpus: 8, busy: world.decoy === 'busy client host' ? 1 : used('clientCpu') },
      ...{ quota: isThrottled ? 2 : null, throttled: isThrottled ? 0.8 : 0 },
      ...(fixedRate !== undefined && !lags && { waitedMs: 2 }),
    },
    reach: {
      ...({ on: 'objects', reads: 'direct', syncs: 'each', fileSystems: [] } as const),
      ...{ inMemory: null, missingMount: null, hollowFile: null },
      ...(isOnDisk && ({ on: 'files', fileSystems: ['ext4'] } as const)),
      ...(op === 'stat' &&
        ({ on: 'files', reads: 'cached', fileSystems: [sentStats === null ? 'ext4' : 'nfs4'] } as const)),
    },
    network: {
      ...{ interface: 'eth0', id: name, receivedPackets: null, sentPackets: null },
      ...{ retransmitted: 0, outOfOrder: 0, dropped: 0, sentBytes: 1e6 },
      speedMbps:
        world.decoy === 'no link speeds' ? null : Math.round((8 * world.bytes * mostOf('clientLink')) / hosts / 1e6),
      receivedBytes: Math.round(perSecond * bytes * SECONDS),
      ...(isOnDisk && { isAssumed: true }),
      ...(world.backup !== undefined && backupOf(world)),
    },
  }
  return { seconds: SECONDS, result }
}

function trafficOfStats(id: string, perSecond: number): NonNullable<StageResult['traffic']> {
  const requests = { stat: Math.round(perSecond * SECONDS), list: 0, setattr: 0, folders: 0 }
  return { devices: [{ id, read: 0, written: 0, requests }], ownRead: null }
}

function backupOf(world: World): { speedMbps: number; receivedBytes: number } {
  const times = world.backup ?? 0
  const speedMbps = Math.ceil((8 * times * world.bytes * highestRate(world)) / world.hosts / 1e6)
  return { speedMbps, receivedBytes: Math.round((0.97 * speedMbps * 1e6 * SECONDS) / 8) }
}

function endpointsOf(world: World, lanes: number, perSecond: number, meanUs: number, dice: Dice): Partial<StageResult> {
  const { slowEndpoint = 1, hasEqualGateways, bytes } = world
  if (slowEndpoint === 1 && !hasEqualGateways) return {}

  const ops = Math.round((perSecond * SECONDS) / GATEWAYS.length)
  const times = hasEqualGateways
    ? queuedTimes(lanes, ops, dice)
    : GATEWAYS.map((_, at) => Array.from({ length: ops }, () => (at === 1 ? slowEndpoint : 1) * dice.spread(0.75, 1.5)))
  const nsOfUnit = (1000 * meanUs * ops * GATEWAYS.length) / sum(times.flat())

  const endpoints = GATEWAYS.map((uri, at) => {
    const { totalNs, histogram } = statsOf('get', times[at]?.map((time) => Math.round(time * nsOfUnit)) ?? [])
    return { uri, ops, bytes: ops * bytes, errors: 0, times: { totalNs, histogram } }
  })
  return { endpoints, hasEndpointsAlike: true }
}

/** Returns the latencies at each gateway, if lanes use them in turns for a mix of slow and quick requests. */
function queuedTimes(lanes: number, ops: number, dice: Dice): number[][] {
  const gateways = GATEWAYS.map(() => ({ freeAt: 0, times: [] as number[] }))
  const all = Array.from({ length: lanes }, (_, turn) => ({ turn, freeAt: 0 }))

  for (let sent = 0; sent < ops * gateways.length; sent++) {
    const lane = all.reduce((a, b) => (b.freeAt < a.freeAt ? b : a))
    const gateway = gateways[lane.turn++ % gateways.length] as (typeof gateways)[number]
    gateway.freeAt = Math.max(gateway.freeAt, lane.freeAt) + (dice.between(0, 1) < 0.6 ? 50 : 1)
    gateway.times.push(gateway.freeAt - lane.freeAt)
    lane.freeAt = gateway.freeAt
  }
  return gateways.map(({ times }) => times)
}

/** One second of a server. `flow`: undefined while no step runs. */
function secondOf(world: World, name: string, flow: Flow | undefined, mostOf: (part: Part) => number): MachineSample {
  const { bytes, decoy } = world
  const isOdd = name === 'store2'
  const used = (part: Part): number => (flow?.used(part) ?? 0) * (isOdd ? 1 : 0.5)

  const core = isOdd && decoy === 'polling core' ? 1 : Math.max(used('core'), used('serverCpu'))
  const sentBytes = ((flow?.rate ?? 0) * bytes) / SERVERS.length
  const speed = ((isOdd ? 1 : 2) * mostOf('serverLink') * bytes) / SERVERS.length
  const told = decoy === 'virtual link' ? (highestRate(world) * bytes) / SERVERS.length / 1.12 : speed
  const backup = { name: 'eth1', receivedBytes: 1e5, sentBytes: 1.22e8, speed: 1.25e8 }

  return {
    seconds: 1,
    cpu: { cores: CORES, busySeconds: core + (CORES - 1) * used('serverCpu'), busiestCore: core },
    links: [
      { name: 'eth0', receivedBytes: 1e5, sentBytes, ...(decoy !== 'no link speeds' && { speed: told }) },
      ...(isOdd && decoy === 'backup' ? [backup] : []),
    ],
    disks: disksOf(world, isOdd, flow),
  }
}

function disksOf(
  { bytes, ms, most, fromDisks = 1, decoy }: World,
  isOdd: boolean,
  flow: Flow | undefined,
): DiskSample[] {
  const count = SERVERS.length * DISKS.length
  const reads = ((flow?.rate ?? 0) * fromDisks) / count
  // A healthy disk takes a small part of an operation's time, so that even a far slower one is idle most of the time.
  const usualMs = Math.min(ms / 10, 20 / (reads || 1))
  const isFull = (part: Part): boolean => part in most && (flow?.used(part) ?? 0) > 0.9

  return DISKS.map((name) => {
    const isSlow = isOdd && name === 'sdc'
    const waiting = [
      isFull('disks') ? (flow?.queued ?? 0) / count : 0,
      isSlow && isFull('slowDisk') ? 1 + (flow?.queued ?? 0) : 0,
    ]
    const readMs = reads * usualMs * (isSlow && decoy === 'idle slow disk' ? 8 : 1) + 1000 * sum(waiting)
    return { name, reads, writes: 0, readBytes: reads * bytes, writtenBytes: 0, readMs, writeMs: 0 }
  })
}
