/**
 * What the agents have done, as counters for metrics: from their progress, and then from their results. No clock.
 *
 * Counters come in lists, which are added position by position. A list named `work` is always [operations, bytes, errors].
 */

import { z } from 'zod'
import type { ResultFolder } from '../../results/mod.ts'
import type { AgentStage } from '../../results/reports/plan-record.ts'
import { sumOf } from '../../results/reports/stage-result.ts'
import { sum } from '../../shared/numbers.ts'
import { decodeHistogram } from '../../work/results/histogram.ts'
import { BIN_BOUNDS_NS, binsByOp } from '../../work/results/latency-bins.ts'
import { timedIn } from '../../work/results/stats.ts'
import type { LatencyBins } from '../../work/types.ts'
import { latenciesSchema, OPS_MAX } from '../control/client-protocol.ts'
import type { AgentProgress } from '../control/feed.ts'
import { reportSecondsOf } from '../control/totals.ts'
import { isOutdated } from './live-samples.ts'

/** Limit on label values; further agents aren't counted. */
export const AGENTS_MAX = 1024

export interface StageLatency {
  readonly sequence: number
  readonly op: string
  readonly totalNs: number
  /** Operations below each of BIN_BOUNDS_NS, and then all of them. */
  readonly below: readonly number[]
}

/** How counters get to new values: evenly, for `ms` from the time `at` on, or with a jump. */
type Rise = { readonly at: number; readonly ms: number } | 'jump'

/**
 * Counters that rise evenly to the last report until the next one is due. If they jumped, two scrapes that are 10 s apart would
 * see the work of 9 to 11 s.
 */
class Counters {
  #from: readonly number[] = []
  #to: readonly number[] = []
  #rise: Rise = 'jump'

  raise(values: readonly number[], rise: Rise): void {
    const to = values.map((value, at) => Math.max(value, this.#to[at] ?? 0))
    this.#from = rise === 'jump' ? to : this.read(rise.at)
    this.#to = to
    this.#rise = rise
  }

  read(now: number): number[] {
    const share = this.#rise === 'jump' ? 1 : Math.min(1, (now - this.#rise.at) / this.#rise.ms)
    return this.#to.map((to, at) => {
      const stillToRise = (to - (this.#from[at] ?? 0)) * (1 - share)
      return Math.floor(to - stillToRise)
    })
  }
}

const workSchema = z.array(z.number().min(0)).max(3).readonly()

/** What one process has reported in a stage. `work`: in its last report. `total`: with what it did before its counts began again. */
const processSchema = z.object({
  peer: z.string().max(256),
  seconds: z.number(),
  work: workSchema,
  total: workSchema,
  latencies: latenciesSchema,
})
type Process = z.infer<typeof processSchema>

/** What results haven't confirmed yet. */
export const savedWorkSchema = z.array(processSchema.extend({ agent: z.string().max(256), sequence: z.number().int() }))
type SavedWork = z.infer<typeof savedWorkSchema>

/** One agent in one stage. It has done at least what its processes have reported, and at least what its results say. */
class AgentInStage {
  isFinal = false
  readonly work = new Counters()
  /** By op: `totalNs`, then `below`. */
  readonly latencies = new Map<string, Counters>()
  /** By peer ID. An agent that comes back has a new one, and counts from 0. */
  readonly processes = new Map<string, Process>()

  take(process: Process, rise: Rise): void {
    if (this.isFinal) return
    this.processes.set(process.peer, process)

    const all = [...this.processes.values()]
    const work = all.reduce((soFar: readonly number[], { total }) => added(soFar, total), [])
    const latencies = all.flatMap((one) => one.latencies)
    this.raise(work, latencies, rise)
  }

  raise(work: readonly number[], latencies: readonly LatencyBins[], rise: Rise): void {
    this.work.raise(work, rise)
    for (const [op, ofOp] of Map.groupBy(latencies, (one) => one.op)) {
      if (this.latencies.size >= OPS_MAX && !this.latencies.has(op)) continue
      this.latencies.getOrInsertComputed(op, () => new Counters()).raise(ofOp.map(countersOf).reduce(added), rise)
    }
  }

  /** Marks the counts as final. Drops the live progress, unless it counted more operations than the final result. */
  finish([ops = 0]: readonly number[]): void {
    this.isFinal = true
    if (ops >= sum([...this.processes.values()], ({ total }) => total[0] ?? 0)) this.processes.clear()
  }
}

/** Returns a histogram as a list of counters: the total time, and then the operations below each bound. */
function countersOf({ totalNs, first, counts }: LatencyBins): number[] {
  const below: number[] = []
  for (let bin = 0; bin <= BIN_BOUNDS_NS.length; bin++) below.push((below.at(-1) ?? 0) + (counts[bin - first] ?? 0))
  return [totalNs, ...below]
}

interface Account {
  readonly earlierPlans: readonly number[]
  /** By sequence. */
  readonly stages: Map<number, AgentInStage>
}

/** Has the counters of all agents. They never decrease. */
export class WorkTally {
  readonly #accounts = new Map<string, Account>()
  /** Each result is only counted once, because decoding its histograms takes time. */
  readonly #countedResults = new WeakSet<AgentStage['result']>()

  /** Keeps only the totals of the last plan. */
  beginPlan(): void {
    for (const [agent, earlierPlans] of this.totals(Infinity))
      this.#accounts.set(agent, { earlierPlans, stages: new Map() })
  }

  progress(agent: string, { sequence, progress, latencies = [] }: AgentProgress, now: number, peer = agent): void {
    const inStage = this.#agentInStage(agent, sequence)
    const last = inStage?.processes.get(peer)
    if (last !== undefined && isOutdated(progress, { seconds: last.seconds, ops: last.work[0] ?? 0 })) return

    const { seconds, ops, bytes, errors } = progress
    const work = [ops, bytes, errors]
    // Only growth counts, because fio starts again from 0 after its ramp time.
    const growth = work.map((value, at) => Math.max(0, value - (last?.work[at] ?? 0)))
    const reportSeconds = reportSecondsOf(this.#accounts.size)
    // Work that nobody has watched, as before an `--attach`, wasn't done in the next second.
    const isAfterGap = seconds - (last?.seconds ?? 0) > 2 * reportSeconds
    inStage?.take(
      { peer, seconds, work, total: added(last?.total ?? [], growth), latencies },
      isAfterGap ? 'jump' : { at: now, ms: 1000 * reportSeconds },
    )
  }

  /** Raises an agent's counters in a stage to its result, which covers all its processes together. */
  result(sequence: number, { agent, result }: Pick<AgentStage, 'agent' | 'result'>): void {
    const inStage = this.#agentInStage(agent, sequence)
    if (inStage === null || this.#countedResults.has(result)) return
    this.#countedResults.add(result)

    const { stats, warmup } = result
    const { ops, bytes, errors } = sumOf(stats)
    const work = [ops + warmup.ops, bytes + warmup.bytes, errors + warmup.errors]
    const histograms = stats.map(({ op, totalNs, histogram }) => ({ op, totalNs, counts: decodeHistogram(histogram) }))
    inStage.raise(work, binsByOp(histograms), 'jump')
    // A result with `soFar` is only an edition: its agent was late, and works on.
    if (result.soFar === undefined) inStage.finish(work)
  }

  /** Raises the counters to those of a result folder, which also has unheard stages, and reports that no decision contained. */
  folder({ summary, latencies }: ResultFolder): void {
    const logs = Map.groupBy(latencies, ({ sequence, agent }) => `${sequence} ${agent}`)

    for (const { sequence, agents } of summary.stages) {
      for (const { name, ops: figures, warmup } of agents) {
        const inStage = this.#agentInStage(name, sequence)
        if (inStage === null || inStage.isFinal) continue

        const { ops, bytes, errors } = sumOf(figures)
        const work = added(warmup === undefined ? [] : [warmup.ops, warmup.bytes, warmup.errors], [ops, bytes, errors])
        const histograms = (logs.get(`${sequence} ${name}`) ?? []).map(({ op, histogram }) => {
          const totalNs = sum(figures, (one) => (one.op === op ? 1000 * one.meanUs * timedIn(one) : 0))
          return { op, totalNs, counts: decodeHistogram(histogram) }
        })
        inStage.raise(work, binsByOp(histograms), 'jump')
      }
    }
  }

  saved(): SavedWork {
    return [...this.#accounts].flatMap(([agent, { stages }]) =>
      [...stages].flatMap(([sequence, inStage]) =>
        [...inStage.processes.values()].map((one) => ({ ...one, agent, sequence })),
      ),
    )
  }

  /** Takes over the progress that `saved` has returned. Call it before any progress or result of the plan. */
  restore(saved: SavedWork): void {
    for (const { agent, sequence, ...process } of saved) this.#agentInStage(agent, sequence)?.take(process, 'jump')
  }

  /** Operations, bytes and errors in all stages and plans, with their warm-ups. They never decrease. */
  totals(now: number): [agent: string, work: readonly number[]][] {
    return [...this.#accounts].map(([agent, { earlierPlans, stages }]) => [
      agent,
      [...stages.values()].reduce((soFar, { work }) => added(soFar, work.read(now)), earlierPlans),
    ])
  }

  /** Returns the latency histograms of the chosen agents together, for the last `count` stages of this plan that had operations. */
  latencies(isChosen: (agent: string) => boolean, count: number, now: number): StageLatency[] {
    const chosen = [...this.#accounts].flatMap(([agent, { stages }]) => (isChosen(agent) ? [...stages] : []))
    const measured = chosen.filter(([, { latencies }]) => latencies.size > 0).sort(([a], [b]) => a - b)
    return [...Map.groupBy(measured, ([sequence]) => sequence)].slice(-count).flatMap(([sequence, ofStage]) => {
      const sums = new Map<string, number[]>()
      for (const [, { latencies }] of ofStage) {
        for (const [op, counters] of latencies) sums.set(op, added(sums.get(op) ?? [], counters.read(now)))
      }
      return [...sums].map(([op, [totalNs = 0, ...below]]) => ({ sequence, op, totalNs, below }))
    })
  }

  #agentInStage(agent: string, sequence: number): AgentInStage | null {
    if (this.#accounts.size >= AGENTS_MAX && !this.#accounts.has(agent)) return null
    const { stages } = this.#accounts.getOrInsertComputed(agent, () => ({ earlierPlans: [], stages: new Map() }))
    return stages.getOrInsertComputed(sequence, () => new AgentInStage())
  }
}

/** Adds two lists of counters, position by position. */
function added(soFar: readonly number[], more: readonly number[]): number[] {
  return more.map((value, at) => value + (soFar[at] ?? 0))
}
