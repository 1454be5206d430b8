/** Time limits for a leader that dies or is suspended while all others wait. */

import { describe, expect, it } from 'vitest'
import type { Decision, PlanSpec } from '../../src/barrier/mod.ts'
import { startSpread, startSpreadError } from '../../src/results/figures/start-spread.ts'
import { Cluster } from './cluster.ts'
import { Prng } from './prng.ts'
import type { ClusterOptions, Proc } from './proc.ts'

const HOSTS = ['a', 'b', 'c', 'd', 'e']
const HEARTBEAT_MS = 1000
const MISSED = 3
const DELAY_MIN_MS = 0.5
/** Uneven delays, so that members hear of a decision at different times. */
const UNEVEN_MAX_MS = 12

const plan: PlanSpec = {
  submission: 's',
  hash: 's',
  yaml: 's',
  stages: [1, 2].map((at) => ({
    barrierName: `stage-${at}-s${at}`,
    name: `s${at}`,
    optional: false,
    barrier: {
      policy: 'majority',
      heartbeatIntervalMs: HEARTBEAT_MS,
      missedThreshold: MISSED,
      queryTimeoutMs: 1000,
      queryRetries: 2,
      barrierTimeoutMs: 60_000,
      stragglerGraceMs: 60_000,
    },
  })),
  wanted: { kind: 'count', count: HOSTS.length },
  agentReadyTimeoutMs: 30_000,
}

interface Takeover {
  /** From the fault to the election of another leader. */
  readonly electedMs: number
  /** From the fault to the release that all others have heard of. */
  readonly releasedMs: number
  /** From the first to the last start of the next stage, in simulated time. */
  readonly spreadMs: number
  /** The most that the agents' own reports allow for it; NaN if one doesn't know the error of its clock. */
  readonly spreadMaxMs: number
}

type Fault = (cluster: Cluster, leader: Proc) => void

/** Simulated ms. */
function takeover(seed: number, fault: Fault): Takeover {
  const prng = new Prng(seed)
  const cluster: Cluster = clusterOf(prng, (proc, _, sequence) => {
    const leads = cluster.statusOf(proc).role === 'leader'
    return { durationMs: sequence === 1 && leads ? 3_600_000 : prng.between(50, 400), status: 'ok' }
  })
  const books = bookkeeping(cluster)
  begin(cluster)
  expect(cluster.run(20_000, () => books.waiting.size === HOSTS.length - 1)).toBe(true)
  // At any moment of a heartbeat.
  cluster.run(cluster.now + prng.between(0, 2 * HEARTBEAT_MS))
  const leader = cluster.leaders()[0]
  if (leader === undefined) throw new Error('a plan has a leader')
  const at = cluster.now
  fault(cluster, leader)
  expect(cluster.run(at + 60_000, () => books.released.size === HOSTS.length - 1)).toBe(true)
  return takeoverOf(books, at)
}

function clusterOf(prng: Prng, stage: ClusterOptions['stage']): Cluster {
  const settings = { trace: null, clockOffsetMs: 10_000, clockDrift: 0.00001, copyMessages: false } as const
  const cluster = new Cluster({ prng, hosts: HOSTS, stage, ...settings })
  cluster.network.weather = { ...cluster.network.weather, delayMinMs: DELAY_MIN_MS, delayMaxMs: 4 * DELAY_MIN_MS }
  return cluster
}

/** What happened at barrier 1, by host, in simulated time. */
interface Books {
  readonly waiting: Set<string>
  readonly released: Map<string, number>
  /** When each peer was elected last. */
  readonly elected: Map<string, number>
  readonly starts: Map<string, number>
  /** The same starts as the agents report them. */
  readonly reported: { startedAt: number; offsetMs: number; offsetErrorMs: number | undefined }[]
  readonly decisions: Decision[]
}

function bookkeeping(cluster: Cluster): Books {
  const books: Books = {
    waiting: new Set(),
    released: new Map(),
    elected: new Map(),
    starts: new Map(),
    reported: [],
    decisions: [],
  }
  cluster.watchers.push({
    booted: () => undefined,
    fed: () => undefined,
    carried: ({ host, clock }, output) => {
      if (output.type === 'waiting' && output.sequence === 1) books.waiting.add(host)
      if (output.type === 'leader_elected' && output.ballot.peer === host) books.elected.set(host, cluster.now)
      if (output.type === 'decided' && output.decision.sequence === 1) {
        books.released.set(host, cluster.now)
        books.decisions.push(output.decision)
      }
      if (output.type === 'run_stage' && output.sequence === 2) {
        books.starts.set(host, Math.max(cluster.now, clock.when(output.startAt)))
        const { startAt, offsetMs, offsetErrorMs } = output
        books.reported.push({ startedAt: Math.max(clock.at(cluster.now), startAt), offsetMs, offsetErrorMs })
      }
    },
  })
  return books
}

/** All peers are up, and the plan is submitted. */
function begin(cluster: Cluster): void {
  for (const host of HOSTS) cluster.boot(host)
  cluster.run(3000)
  const submitter = cluster.procOn('a')
  if (submitter === undefined) throw new Error('a is up')
  cluster.submit(submitter, plan)
}

function takeoverOf({ released, elected, starts, reported }: Books, at: number): Takeover {
  return {
    electedMs: Math.max(...elected.values()) - at,
    releasedMs: Math.max(...released.values()) - at,
    spreadMs: Math.max(...starts.values()) - Math.min(...starts.values()),
    spreadMaxMs: (startSpread(reported) ?? Number.NaN) + (startSpreadError(reported) ?? Number.NaN),
  }
}

/** Kills the leader after it has proposed the release and before it announces it. The next leader carries it over. */
function killBeforeDecided(seed: number): Takeover {
  const prng = new Prng(seed)
  const cluster = clusterOf(prng, () => ({ durationMs: prng.between(5, 60), status: 'ok' }))
  const books = bookkeeping(cluster)
  let killedAt: number | null = null
  cluster.watchers.push({
    booted: () => undefined,
    fed: () => undefined,
    carried: (leader, output) => {
      if (killedAt !== null || output.type !== 'send' || output.message.type !== 'propose') return
      if (output.message.decision.sequence !== 1) return
      killedAt = cluster.now
      cluster.network.weather.delayMaxMs = UNEVEN_MAX_MS
      // Earlier than any accept can have arrived.
      cluster.after(prng.between(0, 2 * DELAY_MIN_MS), () => cluster.crash(leader, 'kill'))
    },
  })
  begin(cluster)
  expect(cluster.run(20_000, () => books.starts.size === HOSTS.length - 1)).toBe(true)
  const [decision] = books.decisions
  expect(decision?.ballot.peer).not.toBe(cluster.leaders()[0]?.member.peer)
  return takeoverOf(books, killedAt ?? 0)
}

const kill = (cluster: Cluster, leader: Proc): void => cluster.crash(leader, 'kill')

function sorted(times: readonly number[]): number[] {
  return [...times].sort((a, b) => a - b)
}

describe('while all others wait, the leader', () => {
  const seeds = Array.from({ length: 200 }, (_, at) => at + 1)

  it('is killed: the others continue after less than 100 ms (median) and 500 ms (maximum)', () => {
    const times = sorted(seeds.map((seed) => takeover(seed, kill).releasedMs))
    expect(times[times.length / 2]).toBeLessThan(100)
    expect(times.at(-1)).toBeLessThan(500)
  })

  it("is killed: the others start the next stage together, although they have barely measured the new leader's clock", () => {
    const spreads = sorted(seeds.map((seed) => takeover(seed, kill).spreadMs))
    expect(spreads[spreads.length / 2]).toBeLessThan(1)
    expect(spreads.at(-1)).toBeLessThan(2)
  })

  it('is killed before it announces the release: the others still start the next stage together', () => {
    const spreads = sorted(seeds.map((seed) => killBeforeDecided(seed).spreadMs))
    expect(spreads[spreads.length / 2]).toBeLessThan(1)
    expect(spreads.at(-1)).toBeLessThan(2)
  })

  it('is killed: the true start skew is within the reported one and its uncertainty', () => {
    const all = seeds.slice(0, 10).flatMap((seed) => [takeover(seed, kill), killBeforeDecided(seed)])
    for (const { spreadMs, spreadMaxMs } of all) expect(spreadMs).toBeLessThanOrEqual(spreadMaxMs)
  })

  it('is suspended: the others have a new leader within 4 s, and continue without the old one within 6 s', () => {
    const all = seeds.map((seed) => takeover(seed, (cluster, leader) => cluster.pause(leader)))
    expect(Math.max(...all.map(({ electedMs }) => electedMs))).toBeLessThan(HEARTBEAT_MS * MISSED + 1000)
    // The old leader gets two queries of 1 s, like any other member.
    expect(Math.max(...all.map(({ releasedMs }) => releasedMs))).toBeLessThan(HEARTBEAT_MS * MISSED + 3000)
  })
})
