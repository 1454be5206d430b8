/**
 * Made-up histories of one long stage, on up to 1,000 agents. Their rows go through the real joining into a real result folder. Each row can
 * be made again from the seed, so a history knows the truth about any time without keeping its operations.
 */

import type { Decision, StartDecision } from '../../src/barrier/mod.ts'
import { keptSamplesName, SampleFile } from '../../src/results/folder/kept-samples.ts'
import { outlineOfPlan } from '../../src/results/folder/reader.ts'
import { openResults, rebuildResults } from '../../src/results/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import type { MachineSample } from '../../src/work/machines/sample.ts'
import { machineInText, machineText } from '../../src/work/machines/sample-text.ts'
import { FailureLog } from '../../src/work/results/failing.ts'
import { cellOf, type FineHistogram, trimmed } from '../../src/work/results/fine-histogram.ts'
import { countsOf, encodeHistogram } from '../../src/work/results/histogram.ts'
import { histogramOfLoads, type LoadSample } from '../../src/work/results/load-samples.ts'
import { SampleList, samplesMax } from '../../src/work/results/measuring.ts'
import { type PerfSample, withTruePercentiles } from '../../src/work/results/rows.ts'
import { samplesThatFit } from '../../src/work/results/sample-cells.ts'
import { longest, PAUSE_MS_MIN } from '../../src/work/results/spans.ts'
import type { StageResult } from '../../src/work/types.ts'
import { Prng } from '../sim/prng.ts'
import { madeUpRun, type Work } from './samples.ts'

/** Times are seconds after the start of the stage. `agents`: their positions; default: all. */
export type Plant = { readonly from: number; readonly until: number; readonly agents?: readonly number[] } & (
  | { readonly kind: 'stall' }
  /** `share` of the operations fail. */
  | { readonly kind: 'errors'; readonly share: number }
  /** `share` of the rate remains. */
  | { readonly kind: 'dip'; readonly share: number }
  | { readonly kind: 'latency'; readonly factor: number }
)

export interface MadeUpLoad {
  readonly name: string
  /** The median, outside of bursts. */
  readonly latencyMs: number
  /** Of each agent. */
  readonly opsPerSecond: number
}

export interface HistorySketch extends Partial<Omit<MadeUpLoad, 'name'>> {
  readonly seed: number
  readonly agents: number
  /** Including the warm-up. */
  readonly seconds: number
  /** In a burst, all agents do 40 % of their operations, and those take 30 times as long. Bursts take about a fifth of the seconds. */
  readonly shape?: 'steady' | 'bursty'
  readonly loads?: readonly MadeUpLoad[]
  /** It is rounded up to whole rows. */
  readonly warmupSeconds?: number
  /** Default: 1 s, or as much longer as it takes for the rows to be joined at most twice. */
  readonly intervalSeconds?: number
  readonly plants?: readonly Plant[]
  /** Default: 4 KiB. */
  readonly bytesOfOp?: number
  /** Returns what the host of an agent did between two seconds. Default: a client of NFS. */
  machineOf?(host: string, from: number, until: number): MachineSample
}

export interface Truth {
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  readonly meanNs: number
  readonly maxNs: number
  /** 0 without operations. */
  percentileNs(percent: number): number
}

/** Each latency is one of these, 1 % apart, from 1 µs to an hour. */
const LEVEL_FACTOR = 1.01
const LEVELS_NS = Array.from({ length: 2210 }, (_, level) => Math.round(1000 * LEVEL_FACTOR ** level))
const CELL_OF_LEVEL = LEVELS_NS.map(cellOf)
const levelsIn = (factor: number): number => Math.log(factor) / Math.log(LEVEL_FACTOR)

/** The latencies of a calm second are log-normal: p99 is about 2.5 times p50. */
const SPREAD_LEVELS = 40
/** A time with more operations draws this many latencies, and repeats them. */
const DRAWS_MAX = 48
const BURST = { chance: 0.2, rate: 0.4, factor: 30 }
const WAITING_OPS = 4
const REASON = 'the server is busy (503 SlowDown)'

/** What one load of one agent did in one row. Each of `levels` occurred `times` times. */
interface Done {
  readonly levels: number[]
  readonly times: number[]
  errors: number
}

export class History {
  readonly names: readonly string[]
  readonly intervalSeconds: number
  /** Of each agent, before any joining. */
  readonly rows: number
  readonly #sketch: HistorySketch
  readonly #loads: readonly MadeUpLoad[]
  readonly #warmRows: number
  readonly #bytesOfOp: number
  /** For each second, how many seconds before it were in a burst. */
  readonly #burstsBefore: Int32Array

  constructor(sketch: HistorySketch) {
    const { seed, agents, seconds, latencyMs = 20, opsPerSecond = 100 } = sketch
    this.#sketch = sketch
    this.names = Array.from({ length: agents }, (_, at) => `host-${at + 1}`)
    const doublings = Math.max(0, Math.ceil(Math.log2(seconds / (4 * samplesMax(agents)))))
    this.intervalSeconds = sketch.intervalSeconds ?? 2 ** doublings
    this.rows = Math.ceil(seconds / this.intervalSeconds - 1e-9)
    this.#loads = sketch.loads ?? [{ name: '', latencyMs, opsPerSecond }]
    this.#warmRows = Math.ceil((sketch.warmupSeconds ?? 0) / this.intervalSeconds)
    this.#bytesOfOp = sketch.bytesOfOp ?? 4096

    const prng = new Prng(seed)
    this.#burstsBefore = new Int32Array(Math.ceil(seconds) + 2)
    for (let at = 1; sketch.shape === 'bursty' && at < this.#burstsBefore.length; at++) {
      this.#burstsBefore[at] = (this.#burstsBefore[at - 1] ?? 0) + Number(prng.next() < BURST.chance)
    }
  }

  /** Yields the rows of an agent before any joining. */
  *samplesOf(agent: number): Generator<PerfSample> {
    for (let row = 0; row < this.rows; row++) yield this.#sampleOf(agent, row, this.#doneIn(agent, row))
  }

  /** Returns what an agent reports: its joined rows, its totals, and its pauses and failures. */
  resultOf(agent: number): Partial<StageResult> {
    const reported = new SampleList(samplesMax(this.names.length))
    const failures = new FailureLog()
    const counters = { succeeded: 0, failed: 0 }
    const [warm, measured] = [new Tally(this.#bytesOfOp), new Tally(this.#bytesOfOp)]
    for (let row = 0; row < this.rows; row++) {
      const loads = this.#doneIn(agent, row)
      const sample = this.#sampleOf(agent, row, loads)
      reported.add(sample)
      for (const done of loads) (sample.warm ? warm : measured).add(done)

      // The engine reads its counters often, so it knows when within a row operations have failed.
      const times = sample.errors === 0 ? [sample.second] : this.#failingSeconds(agent, row)
      for (const second of times) {
        counters.succeeded += sample.ops / times.length
        counters.failed += sample.errors / times.length
        failures.read(1000 * second, [
          { succeeded: Math.round(counters.succeeded), failed: Math.round(counters.failed) },
        ])
      }
    }

    const { ops, bytes, errors, meanNs } = measured.truth()
    const totals = { op: 'get', bucket: '1B-8KiB', bucketIndex: 1, count: ops, bytes, errors } as const
    const warmup = warm.truth()
    const failing = failures.failing()
    const pauses = this.#plantsOf(agent)
      .filter(({ kind, from, until }) => kind === 'stall' && 1000 * (until - from) >= PAUSE_MS_MIN)
      .map(({ from, until }) => ({ op: 'get', fromMs: 1000 * from, ms: 1000 * (until - from) }))
    return {
      seconds: this.#sketch.seconds - this.#warmRows * this.intervalSeconds,
      perf: samplesThatFit(reported.all(), this.names.length),
      stats: [{ ...totals, totalNs: meanNs * ops, histogram: measured.histogramText() }],
      warmup: { ops: warmup.ops, bytes: warmup.bytes, errors: warmup.errors },
      pauses: longest(pauses),
      partialOutages: [],
      ...(failing && { failing }),
      failures: failing ? [{ op: 'get', reason: REASON, class: 'busy', count: errors + warmup.errors }] : [],
    }
  }

  /** Returns the decisions of a run with this one stage, "read". */
  run(): { start: StartDecision; decisions: Decision[] } {
    const { seconds } = this.#sketch
    const works = this.names.map((name, at): [string, Work] => [name, { seconds, result: this.resultOf(at) }])
    const stage = { name: 'read', leader: 'host-1', term: 1, works: Object.fromEntries(works) }
    return madeUpRun({ yaml: this.#yaml(), agents: this.names, stages: [stage] })
  }

  /** Writes a result folder into `out`, and returns its path. `keepsAll`: its logs have all rows, from the agents' own files. */
  async writeFolder(out: string, { keepsAll = false } = {}): Promise<string> {
    const { start, decisions } = this.run()
    const outline = await outlineOfPlan(this.#yaml(), this.names)
    const results = await openResults({ out, runId: 'long', start, outline })
    for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 1 })
    await results.finish({ status: 'completed', ending: null, unilateral: false })
    if (!keepsAll) return results.dir

    await this.writeAgentsFiles(results.dir)
    await rebuildResults(results.dir)
    return results.dir
  }

  /** Brings the agents' own files with all rows into a result folder, as a launcher does. */
  async writeAgentsFiles(dir: string): Promise<void> {
    for (const [agent, name] of this.names.entries()) {
      const file = new SampleFile(async () => `${dir}/agents/${name}/${keptSamplesName(1, `peer-${name}`)}`)
      let [from, count] = [0, 0]
      for (const sample of this.samplesOf(agent)) {
        file.add({ ...sample, from })
        from = sample.second
        if (++count % 1000 === 0) await file.flush()
      }
      await file.flush()
    }
  }

  /** Returns the true figures of the rows whose middle lies in this time. Default: of all agents and all loads. */
  truth(from: number, until: number, only: { readonly agent?: number; readonly load?: string } = {}): Truth {
    const tally = new Tally(this.#bytesOfOp)
    const agents = only.agent === undefined ? this.names.keys() : [only.agent]
    for (const agent of agents) {
      for (let row = Math.max(0, Math.floor(from / this.intervalSeconds) - 1); row < this.rows; row++) {
        const middle = (this.#endOf(row - 1) + this.#endOf(row)) / 2
        if (middle >= until) break
        if (middle < from) continue
        for (const [at, done] of this.#doneIn(agent, row).entries()) {
          if (only.load === undefined || only.load === this.#loads[at]?.name) tally.add(done)
        }
      }
    }
    return tally.truth()
  }

  #yaml(): string {
    const warmup = this.#warmRows * this.intervalSeconds
    const duration = `duration: ${this.#sketch.seconds - warmup}s`
    return `
target: s3://bench/
concurrency: ${WAITING_OPS}
${warmup > 0 ? `warmup_period: ${warmup}s` : ''}
workload: [{ op: get, path: 'data/*' }]
distributed:
  stages: [{ name: read, order: 1, type: execute, ${duration} }]
`
  }

  #endOf(row: number): number {
    return Math.min(this.#sketch.seconds, Math.round((row + 1) * this.intervalSeconds * 1e4) / 1e4)
  }

  #plantsOf(agent: number): Plant[] {
    return (this.#sketch.plants ?? []).filter(({ agents }) => agents?.includes(agent) ?? true)
  }

  /** The times in a row, half a second apart, at which operations are planted to fail. */
  #failingSeconds(agent: number, row: number): number[] {
    const times = this.#plantsOf(agent).flatMap(({ kind, from, until }) => {
      const [first, last] = [Math.max(from, this.#endOf(row - 1)), Math.min(until, this.#endOf(row))]
      if (kind !== 'errors' || last <= first) return []
      const steps = Math.ceil(2 * (last - first))
      return Array.from({ length: steps + 1 }, (_, at) => first + (at * (last - first)) / steps)
    })
    return times.sort((a, b) => a - b)
  }

  #burstSecondsUntil(second: number): number {
    const whole = Math.floor(second)
    const [before = 0, after = 0] = [this.#burstsBefore[whole], this.#burstsBefore[whole + 1]]
    return before + (after - before) * (second - whole)
  }

  /** Makes up the operations of one row, for each load. */
  #doneIn(agent: number, row: number): Done[] {
    const prng = new Prng((Math.imul(this.#sketch.seed * 1009 + agent, 0x9e3779b1) + Math.imul(row, 0x85ebca6b)) >>> 0)
    const [start, end] = [this.#endOf(row - 1), this.#endOf(row)]
    const plants = this.#plantsOf(agent).filter(({ from, until }) => from < end && until >= start)
    const inner = plants.flatMap(({ from, until }) => [from, until]).filter((edge) => edge > start && edge < end)
    const edges = [start, ...inner.sort((a, b) => a - b), end]

    return this.#loads.map(({ latencyMs, opsPerSecond }) => {
      const done: Done = { levels: [], times: [], errors: 0 }
      for (let at = 1; at < edges.length; at++) {
        const [from, until] = [edges[at - 1] as number, edges[at] as number]
        const { rate, failing, factor } = effectOf(plants.filter((one) => one.from <= from && one.until >= until))
        const burstSeconds = this.#burstSecondsUntil(until) - this.#burstSecondsUntil(from)
        const draw = (seconds: number, ms: number): void => {
          const count = countAround(opsPerSecond * rate * seconds, prng)
          const errors = Math.round(count * failing)
          done.errors += errors
          addOperations(done, count - errors, levelsIn(1000 * ms * factor), prng)
        }
        draw(until - from - burstSeconds, latencyMs)
        draw(burstSeconds * BURST.rate, latencyMs * BURST.factor)
      }
      // The operations that have waited end with the stall.
      for (const { kind, from, until } of plants) {
        if (kind !== 'stall' || until >= end) continue
        done.levels.push(Math.min(LEVELS_NS.length - 1, Math.round(levelsIn(1e6 * (until - from)))))
        done.times.push(WAITING_OPS)
      }
      return done
    })
  }

  #sampleOf(agent: number, row: number, all: readonly Done[]): PerfSample {
    const loads = all.map((done, at) => loadSampleOf(this.#loads[at]?.name ?? '', done, this.#bytesOfOp))
    const [ops, bytes] = [sum(loads, (load) => load.ops), sum(loads, (load) => load.bytes)]
    const meanNs = ops === 0 ? 0 : Math.round(sum(loads, (load) => load.ops * load.meanNs) / ops)
    const machine = this.#sketch.machineOf?.(`host-of-${this.names[agent]}`, this.#endOf(row - 1), this.#endOf(row))
    return withTruePercentiles({
      second: this.#endOf(row),
      ops,
      bytes,
      errors: sum(loads, (load) => load.errors),
      p50Ns: 0,
      p99Ns: 0,
      get: { ...NOTHING, ops, bytes, meanNs },
      put: NOTHING,
      meta: NOTHING,
      warm: row < this.#warmRows,
      cpu: { user: 0.25, system: 0.125, iowait: 0 },
      machine: machine ?? machineOf(this.#endOf(row) - (row === 0 ? 0 : this.#endOf(row - 1)), ops, bytes),
      histogram: histogramOfLoads(loads),
      maxNs: Math.max(...loads.map(({ maxNs }) => maxNs)) || undefined,
      ...(loads.length > 1 && { loads }),
    })
  }
}

/** A client of NFS, whose samples are the longest usual ones. Its amounts vary with the work, and have the digits that a report keeps. */
function machineOf(seconds: number, ops: number, bytes: number): PerfSample['machine'] {
  const varying = (usual: number, salt: number): number => usual * (0.8 + (0.2 * ((ops * salt) % 101)) / 101)
  const sample = {
    seconds,
    cpu: { cores: 64, busySeconds: varying(24 * seconds, 7), busiestCore: varying(0.9, 13) },
    links: [{ name: 'enp65s0f0np0', receivedBytes: 1.04 * bytes, sentBytes: varying(200 * ops, 29), speed: 12.5e9 }],
    tcp: { sent: Math.round(varying(3 * ops, 31)), retransmitted: ops % 3 },
    nfs: { requests: ops, roundTripMs: Math.round(varying(ops, 37)) },
  }
  return machineInText(machineText(sample)) ?? undefined
}

const NOTHING = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }

/** `rate` and `failing` are shares of the usual operations. */
function effectOf(plants: readonly Plant[]): { rate: number; failing: number; factor: number } {
  const effect = { rate: 1, failing: 0, factor: 1 }
  for (const plant of plants) {
    if (plant.kind === 'stall') effect.rate = 0
    else if (plant.kind === 'dip') effect.rate *= plant.share
    else if (plant.kind === 'errors') effect.failing = Math.max(effect.failing, plant.share)
    else effect.factor *= plant.factor
  }
  return effect
}

/** About normal, with a mean of 0 and a standard deviation of 1. */
function normal(prng: Prng): number {
  return 2 * (prng.next() + prng.next() + prng.next() - 1.5)
}

/** It scatters like the number of random arrivals. */
function countAround(mean: number, prng: Prng): number {
  return mean <= 1e-9 ? 0 : Math.max(0, Math.floor(mean + Math.sqrt(mean) * normal(prng) + prng.next()))
}

function addOperations({ levels, times }: Done, count: number, medianLevel: number, prng: Prng): void {
  const draws = Math.min(count, DRAWS_MAX)
  for (let at = 0; at < draws; at++) {
    levels.push(Math.max(0, Math.min(LEVELS_NS.length - 1, Math.round(medianLevel + SPREAD_LEVELS * normal(prng)))))
    times.push(Math.floor(((at + 1) * count) / draws) - Math.floor((at * count) / draws))
  }
}

function loadSampleOf(name: string, done: Done, bytesOfOp: number): LoadSample {
  const { levels, times, errors } = done
  const ops = sum(times)
  const ns = levels.reduce((total, level, at) => total + (LEVELS_NS[level] as number) * (times[at] as number), 0)
  const maxNs = LEVELS_NS[Math.max(-1, ...levels)] ?? 0
  const meanNs = ops === 0 ? 0 : Math.round(ns / ops)
  return { name, kind: 'get', ops, bytes: ops * bytesOfOp, errors, meanNs, maxNs, histogram: histogramOfLevels(done) }
}

function histogramOfLevels({ levels, times }: Done): FineHistogram | undefined {
  if (levels.length === 0) return undefined

  const first = CELL_OF_LEVEL[Math.min(...levels)] as number
  const counts = new Array<number>((CELL_OF_LEVEL[Math.max(...levels)] as number) - first + 1).fill(0)
  for (let at = 0; at < levels.length; at++) {
    const cell = (CELL_OF_LEVEL[levels[at] as number] as number) - first
    counts[cell] = (counts[cell] as number) + (times[at] as number)
  }
  return trimmed(counts, first)
}

/** Counts operations by their exact latency, without any of the product's histograms. */
class Tally {
  readonly #times = new Float64Array(LEVELS_NS.length)
  readonly #bytesOfOp: number
  #errors = 0

  constructor(bytesOfOp: number) {
    this.#bytesOfOp = bytesOfOp
  }

  add({ levels, times, errors }: Done): void {
    for (let at = 0; at < levels.length; at++) {
      const level = levels[at] as number
      this.#times[level] = (this.#times[level] as number) + (times[at] as number)
    }
    this.#errors += errors
  }

  truth(): Truth {
    const all = this.#times
    const ops = all.reduce((total, times) => total + times, 0)
    const ns = all.reduce((total, times, level) => total + times * (LEVELS_NS[level] as number), 0)
    const percentileNs = (percent: number): number => {
      let left = Math.max(1, Math.ceil((ops * percent) / 100))
      const level = all.findIndex((times) => {
        left -= times
        return left <= 0
      })
      return LEVELS_NS[level] ?? 0
    }
    const meanNs = ops === 0 ? 0 : ns / ops
    return { ops, bytes: ops * this.#bytesOfOp, errors: this.#errors, meanNs, maxNs: percentileNs(100), percentileNs }
  }

  /** As a stage's totals have it. */
  histogramText(): string {
    return encodeHistogram(countsOf(LEVELS_NS.map((ns, level) => [ns, this.#times[level] as number] as const)))
  }
}
