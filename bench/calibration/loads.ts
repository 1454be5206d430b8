/** The kinds of load: each makes its stage, and knows where its truth comes from. Pure. */

import { sum } from '../statistics.ts'
import type { Comparison } from './comparison.ts'
import type { Load, Observed } from './run.ts'
import {
  busyShare,
  equalGaps,
  highestRate,
  latencyOf,
  type Search,
  simulateQueue,
  type Training,
} from './simulation.ts'
import type { Served } from './storage/service.ts'
import { type Behavior, Timetable } from './storage/timetable.ts'
import {
  compareCounts,
  compareLatencies,
  comparePause,
  compareRates,
  compareTimes,
  type Latency,
  metricOf,
  percentile,
  timesIn,
} from './truth.ts'

const OBJECTS = { count: 32, bytes: 4096 }
export const GETS = { op: 'get', path: 'data/*' }

export interface Timed {
  readonly storage: Behavior
  readonly seconds: number
  /** Default: 16, as in plans. */
  readonly lanes?: number
  /** Default: gets. */
  readonly workload?: readonly object[]
  readonly warmupMs?: number
}

function execute(name: string, timed: Timed, keys: object, compare: Load['compare']): Load {
  const { storage, seconds, lanes, workload = [GETS], warmupMs = 0 } = timed
  const stage = {
    type: 'execute',
    duration: seconds,
    warmup_period: warmupMs / 1000,
    concurrency: lanes,
    workload,
    ...keys,
  }
  return { name, storage: { objects: OBJECTS, ...storage }, stage, compare }
}

/** The first `warm` requests belong to the warm-up. */
function compareTimed(
  { log, stage }: Observed,
  { seconds, warmupMs = 0 }: Timed,
  warm: number,
  latencies?: Latency[],
): Comparison[] {
  const measured = log.slice(warm)
  return [
    ...compareCounts(measured, stage),
    ...compareRates(log, stage, warmupMs + 1000 * seconds, warmupMs),
    ...compareLatencies(measured, stage, latencies),
  ]
}

/** No operation waits for a lane, so the log has the true latencies. A warm-up must end while all lanes wait for answers. */
export function unqueued(name: string, timed: Timed): Load {
  return execute(name, timed, {}, (observed) => {
    const measuredFrom = (observed.log[0]?.arrivedAt ?? 0) + (timed.warmupMs ?? 0)
    return compareTimed(observed, timed, observed.log.filter(({ arrivedAt }) => arrivedAt < measuredFrom).length)
  })
}

/** The storage can't know when random operations were due. So the load needs so many lanes that far less than 1 % wait for one. */
export function randomGaps(name: string, rate: number, timed: Timed): Load {
  return execute(name, timed, { io_rate: rate }, (observed) => {
    checkRandom(observed.log, rate * timed.seconds * observed.stage.agents.length)
    return compareTimed(observed, timed, 0)
  })
}

/** Of exponential gaps, 39 % are shorter than half of their mean. Both limits are five standard deviations. */
function checkRandom(log: readonly Served[], expected: number): void {
  if (Math.abs(log.length - expected) > 5 * Math.sqrt(expected))
    throw new Error(`The storage got ${log.length} requests instead of about ${expected}`)

  const gaps = log.slice(1).map(({ arrivedAt }, before) => arrivedAt - (log[before]?.arrivedAt ?? 0))
  const mean = sum(gaps) / gaps.length
  const short = gaps.filter((gap) => gap < mean / 2).length
  if (Math.abs(short - 0.39 * gaps.length) > 2.5 * Math.sqrt(gaps.length))
    throw new Error(`The gaps aren't random: ${short} of ${gaps.length} are short`)
}

/**
 * The truth is a simulated queue in which each request takes as long as the log says. Several agents become one queue with all their
 * lanes, which is the same if all answers take equally long, or if no operation waits. `keys`: another way to ask for that rate.
 */
export function queued(
  name: string,
  rate: number,
  timed: Timed,
  keys: object = { io_rate: { iops: rate, distribution: 'fixed' } },
): Load {
  const { seconds, lanes = 16, warmupMs = 0 } = timed
  const deadline = warmupMs + 1000 * seconds

  return execute(name, timed, keys, (observed) => {
    const { log, stage } = observed
    const dues = equalGaps(rate * stage.agents.length, deadline)
    const queue = simulateQueue(dues, lanes * stage.agents.length, timesIn(log), deadline)
    const latencies = queue.map((one, at) => ({ op: log[at % log.length]?.op ?? 'get', ms: latencyOf(one) }))
    const warm = dues.filter((dueAt) => dueAt < warmupMs).length

    // A client that sends too little would still agree with the log.
    const sent = queue.filter(({ isSent }) => isSent).length
    const sending = {
      name: 'requests sent',
      kind: 'rate',
      truth: (1000 * sent) / deadline,
      figure: (1000 * log.length) / deadline,
    } as const
    return [...compareTimed(observed, timed, warm, latencies.slice(warm)), sending]
  })
}

export function withPause(load: Load): Load {
  return { ...load, compare: (observed) => [...load.compare(observed), comparePause(observed.log, observed.stage)] }
}

/** The log only has the rates that Paceline chose to try, so this truth comes from the planned times. */
export function searched(name: string, storage: Behavior, search: Search): Load {
  const timed = { storage, seconds: search.stepMs / 1000, lanes: search.lanes }
  const keys = { steps: { io_rate: 'auto' }, stop_when: { p99_above: `${search.p99Ms}ms` } }

  return execute(name, timed, keys, ({ summary }) => {
    const timetable = new Timetable(storage)
    const times = Array.from({ length: storage.tail?.every ?? 1 }, () => timetable.book(0, 'get', 0).endsAt)
    const timeOf = (position: number): number => times[position % times.length] ?? 0
    const rate = highestRate(search, timeOf)

    // Near the limit, a short step ends with a backlog, so it does less than it was asked for.
    const { lanes, stepMs } = search
    const done = simulateQueue(equalGaps(rate, stepMs), lanes, timeOf).filter(({ endedAt }) => endedAt <= stepMs)
    const chosen = summary.answers[0]?.points.find(({ isChosen }) => isChosen)
    return [
      { name: 'io_rate', kind: 'search', truth: rate, figure: Number(chosen?.steps[0]?.value) },
      {
        name: 'highest rate',
        kind: 'search',
        truth: (1000 * done.length) / stepMs,
        figure: metricOf(chosen ?? { metrics: [] }, 'ops'),
      },
    ]
  })
}

/** Gets at equal gaps. A replay sends all of them, however late. */
export function replay(name: string, rate: number, { storage, seconds, lanes = 16 }: Timed): Load {
  const dues = equalGaps(rate, 1000 * seconds).map(Math.round)
  const rows = dues.map(
    (dueAt, at) => `get\ts3://old/data/${at % OBJECTS.count}\t${new Date(Date.UTC(2026, 0) + dueAt).toISOString()}`,
  )
  return {
    name,
    storage: { objects: OBJECTS, ...storage },
    stage: { type: 'replay', concurrency: lanes, from: 's3://old/' },
    replayed: ['op\tfile\tstart', ...rows],
    compare({ log, stage }) {
      const queue = simulateQueue(dues, lanes * stage.agents.length, timesIn(log))
      const latencies = queue.map((one) => ({ op: 'get', ms: latencyOf(one) }) as const)
      const sending = { name: 'requests sent', kind: 'count', truth: dues.length, figure: log.length } as const
      return [
        ...compareCounts(log, stage),
        sending,
        ...compareRates(log, stage),
        ...compareLatencies(log, stage, latencies),
      ]
    },
  }
}

/** All requests have the same `blocks`. The first one puts them, and gets 1.8 s more for that. */
export function kvCache(name: string, rate: number, blocks: number, { storage, seconds, lanes = 16 }: Timed): Load {
  const arrivals = equalGaps(rate, 1000 * seconds).map((at) => (at === 0 ? 0 : Math.round(at) + 1800))
  const ids = Array.from({ length: blocks }, (_, id) => id)
  return {
    name,
    storage,
    stage: { type: 'replay', concurrency: lanes, block_size: 4096, cache_blocks: 0 },
    replayed: arrivals.map((timestamp) => JSON.stringify({ timestamp, hash_ids: ids })),
    compare({ log, stage }) {
      const dues = arrivals.flatMap((at) => ids.map(() => at))
      const times = simulateQueue(dues, lanes, timesIn(log)).map(latencyOf)
      const latencies = times.map((ms, at): Latency => ({ op: at < blocks ? 'put' : 'get', ms }))
      const prefixes = arrivals.map((_, at) => Math.max(...times.slice(at * blocks, (at + 1) * blocks))).slice(1)
      const shown = stage.kvCache?.prefixes
      return [
        ...compareCounts(log, stage),
        ...compareRates(log, stage),
        ...compareLatencies(log, stage, latencies),
        { name: 'prefixes', kind: 'count', truth: prefixes.length, figure: Number(shown?.count) },
        { name: 'prefix p50', kind: 'latency', truth: percentile(prefixes, 0.5), figure: Number(shown?.p50Us) / 1000 },
        { name: 'prefix p99', kind: 'latency', truth: percentile(prefixes, 0.99), figure: Number(shown?.p99Us) / 1000 },
      ]
    },
  }
}

/** One epoch of two accelerators. */
export function training(name: string, storage: Behavior, epoch: Training): Load {
  const { lanes, steps, samples, computeMs, prefetch } = epoch
  const pace = { accelerators: 2, batch: samples / 2, compute: `${computeMs}ms`, prefetch }
  return {
    name,
    storage: { ...storage, objects: { ...OBJECTS, count: steps * samples } },
    stage: { type: 'execute', concurrency: lanes, workload: [GETS], epochs: 1, pace },
    compare: ({ log, stage }) => [
      ...compareCounts(log, stage),
      ...compareLatencies(log, stage),
      { name: 'busy', kind: 'busy', truth: 100 * busyShare(epoch, timesIn(log)), figure: metricOf(stage, 'busy') },
    ],
  }
}

/** Nobody knows whether an unsent operation would have read or written. So at a fixed rate, this compares the latencies of both together. */
export function integrity(name: string, rate: number | 'max', { storage, seconds, lanes = 16 }: Timed): Load {
  const objects = lanes
  return {
    name,
    storage,
    stage: { type: 'integrity', duration: seconds, concurrency: lanes, objects, size: 4096, io_rate: rate },
    compare({ log, stage }) {
      // The writes of the cold objects come before the load. After it, the audit reads each hot and cold object once.
      const load = log.slice(objects, -2 * objects)
      const queue =
        rate === 'max' ? null : simulateQueue(equalGaps(rate, 1000 * seconds), lanes, timesIn(load), 1000 * seconds)
      const latencies =
        queue === null
          ? compareLatencies(load, stage)
          : compareTimes(queue.map(latencyOf), (name) => metricOf(stage, name))
      return [...compareCounts(load, stage), ...compareRates(load, stage, 1000 * seconds), ...latencies]
    },
  }
}
