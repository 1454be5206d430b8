/** What a step of a load curve reached, whether it is within the limit, and whether the curve should go on. Pure. */

import { checksOf, FINDINGS, type Outside } from '../../criteria/mod.ts'
import type { StopRule } from '../../plan/mod.ts'
import { formatNanoseconds, formatShare } from '../../shared/format.ts'
import { isOverload } from '../../shared/io-errors.ts'
import { meanOfAll, medianOf, sumOfCounts } from '../../shared/numbers.ts'
import { countsInTotals } from '../../work/operations.ts'
import { decodeHistogram, isCapped, totalOf, valueAtPercentile } from '../../work/results/histogram.ts'
import { timedIn } from '../../work/results/stats.ts'
import type { StageResult } from '../../work/types.ts'
import type { StepLoad } from '../reports/step-load-schema.ts'
import { mergeIgnoringBucket } from './by-op.ts'
import { steadinessOf } from './steady.ts'

/** Whether the agent, or the iteration, with these causes fell behind its fixed rate. */
export function isBelowRate(causes: readonly { readonly code: string }[]): boolean {
  return causes.some((cause) => checksOf(cause).includes('rate_reached'))
}

/** Whether an agent with these causes had more errors than `max_error_share`. */
export function exceedsErrorShare(causes: readonly { readonly code: string }[]): boolean {
  return causes.some(({ code }) => code === 'ERROR_SHARE_EXCEEDED')
}

/**
 * Reduces an agent's result to what the members need to decide whether a curve goes on: its totals, latencies and signs of overload.
 * Undefined if no operation succeeded, failed or waited.
 */
export function stepLoadOf(result: StageResult): StepLoad | undefined {
  const { stats, seconds, measuring } = result
  const all = mergeIgnoringBucket(stats.filter(({ op }) => countsInTotals(op)))
  if (all === undefined || timedIn(all) + all.errors === 0) return undefined
  const [busy] = FINDINGS.flatMap((kind) => kind.consumers?.busyIn(result) ?? [])
  const [consumers] = FINDINGS.flatMap((kind) => kind.consumers?.countIn(result) ?? [])
  return {
    ops: all.count,
    bytes: all.bytes,
    seconds,
    histogram: all.histogram,
    ...(busy === undefined ? {} : { busy, consumers }),
    ...(all.errors === 0 ? {} : { errors: all.errors }),
    ...(all.errors > 0 && !isOnlyOverloaded(result) ? { hasOtherErrors: true } : {}),
    ...(exceedsErrorShare(result.diagnostics ?? []) ? { exceedsErrorShare: true } : {}),
    ...(isBelowRate(result.diagnostics ?? []) ? { isBelowRate: true } : {}),
    ...(measuring.hungMs === undefined ? {} : { hungMs: measuring.hungMs }),
  }
}

/** A command only counts its errors, so nobody knows their reasons. */
function isOnlyOverloaded({ failures }: StageResult): boolean {
  return failures.length > 0 && failures.every((one) => isOverload(one.class))
}

export interface StepRate {
  /** Of one agent, on average: the steps may have different numbers of them. */
  readonly opsPerSecond: number
  /** Of one operation. */
  readonly meanBytes?: number
  /** Infinite if no operation succeeded. */
  readonly p99Ns: number
  readonly busy?: number
}

/** Joins the loads of all agents in one step into the mean rate of an agent and the p99 of all. Null for an empty list. */
export function stepRateOf(loads: readonly StepLoad[]): StepRate | null {
  if (loads.length === 0) return null
  const ops = loads.reduce((sum, load) => sum + load.ops, 0)
  const bytes = loads.reduce((sum, load) => sum + (load.bytes ?? 0), 0)
  const seconds = loads.reduce((longest, load) => Math.max(longest, load.seconds), 0)
  const counts = sumOfCounts(loads.map(({ histogram }) => decodeHistogram(histogram)))
  const busy = meanOfAll(
    loads.map((load) => load.busy),
    loads.map((load) => load.consumers ?? 1),
  )
  return {
    opsPerSecond: ops === 0 ? 0 : ops / seconds / loads.length,
    ...(bytes > 0 && { meanBytes: bytes / ops }),
    p99Ns: ops === 0 ? Number.POSITIVE_INFINITY : valueAtPercentile(counts, 99, totalOf(counts)),
    ...(busy === null ? {} : { busy }),
  }
}

/**
 * Returns why a load curve or a series of rounds ends after the last of `steps`, as text for the user: the rate is steady or gains too
 * little, p99 is too high, the consumers are too idle, or no operation succeeded. Null if another step is needed.
 */
export function reasonToStop(
  { p99AboveMs, gainBelow, gainSteps, gainsBytes, steady, busyBelow }: StopRule,
  steps: readonly StepRate[],
): string | null {
  const last = steps.at(-1)
  if (last === undefined) return null
  const rates = steps.map(({ opsPerSecond, meanBytes = 0 }) => opsPerSecond * (gainsBytes ? meanBytes : 1))
  if (steady !== undefined && steadinessOf(rates, steady).isSteady) return 'steady'
  if (steady === undefined && !Number.isFinite(last.p99Ns)) return 'no operation succeeded'
  const [idle] = FINDINGS.flatMap((kind) =>
    busyBelow === undefined ? [] : (kind.consumers?.tooIdle(last.busy, busyBelow) ?? []),
  )
  if (idle !== undefined) return idle
  if (p99AboveMs !== null && last.p99Ns > p99AboveMs * 1e6) {
    return `p99 was ${formatNanoseconds(last.p99Ns)}, above ${formatNanoseconds(p99AboveMs * 1e6)}`
  }
  const gains = rates.slice(1).map((rate, before) => rate / Math.max(...rates.slice(0, before + 1)) - 1)
  const latest = gains.slice(-gainSteps)
  if (gainBelow === null || latest.length < gainSteps || latest.some((gain) => gain >= gainBelow)) return null
  const gain = latest.at(-1) ?? 0
  const what = gainsBytes ? 'the throughput' : 'operations per second'
  if (gainSteps > 1) return `${what} grew by less than ${formatShare(gainBelow)} in ${gainSteps} steps`
  if (gain < 0) return `${what} fell by ${formatShare(-gain)}`
  return `${what} grew by ${formatShare(gain)}, less than ${formatShare(gainBelow)}`
}

/** One run of a step, all agents together. */
export interface StepRun {
  /** Null if no operation succeeded. */
  readonly p99Us: number | null
  /** Of all operations, 0..1. */
  readonly errorShare: number
  /** Some errors were neither timeouts nor "busy" answers. */
  readonly hasOtherErrors?: boolean
  /** One agent had more errors than `max_error_share`. */
  readonly exceedsErrorShare?: boolean
  readonly isBelowRate: boolean
  /** The agents that were to work, except those whose loss the user asked for. */
  readonly workers: readonly Worker[]
}

interface Worker {
  readonly name: string
  /** It reported its whole work before the barrier went on, and didn't fail. */
  readonly isDone: boolean
  readonly hungMs?: number | undefined
}

/**
 * Returns the reason `late` for a step to be outside its latency limit, with the agents that hung for longer than `limitUs` or didn't
 * finish in any run; null if there are none. The latencies of the other agents can't speak for them.
 */
export function leftOutOf(runs: readonly StepRun[], limitUs: number): Outside | null {
  const out = runs
    .flatMap(({ workers }) => workers)
    .filter(({ isDone, hungMs = 0 }) => !isDone || 1000 * hungMs > limitUs)
  const names = [...new Set(out.map(({ name }) => name))].sort()
  return names.length === 0 ? null : { why: 'late', late: names }
}

/** A failed operation is later than any limit, and p99 allows for 1 % of those. */
const ERROR_SHARE_MAX = 0.01

/**
 * Returns the first reason why a step of a curve is outside its limit: too many errors, a late agent, a missed fixed rate, or a p99 that is
 * missing or above `limitUs`. Null if it is within. Of several runs, the median counts, but one late agent or one that exceeds
 * `max_error_share` is enough. Members and summaries both use this.
 */
export function outsideOf(runs: readonly StepRun[], limitUs: number): Outside | null {
  return tooManyErrors(runs) ?? leftOutOf(runs, limitUs) ?? missedRate(runs) ?? tooSlow(runs, limitUs)
}

/**
 * Returns why a step was too much for the storage, whatever its search looks for: too many errors, or a missed fixed rate. Null if it
 * wasn't. Errors only count if too much load can explain all of them.
 */
export function overloadIn(runs: readonly StepRun[]): Outside | null {
  const errors = runs.some((run) => run.hasOtherErrors) ? null : tooManyErrors(runs)
  return errors ?? missedRate(runs)
}

/**
 * Tells whether the storage kept up with a step: few operations failed, and it reached its fixed rate. Only overload after such a step
 * shows that the load was the reason.
 */
export function wasCarried(runs: readonly StepRun[]): boolean {
  return (tooManyErrors(runs) ?? missedRate(runs)) === null
}

function tooManyErrors(runs: readonly StepRun[]): Outside | null {
  const errorShare = medianOf(runs.map((run) => run.errorShare))
  if (errorShare > ERROR_SHARE_MAX) return { why: 'errors', errorShare }

  // At the storage's limit, it may refuse only one of three runs, or one of 20 agents. That must not fail the search either.
  const refused = runs.find((run) => run.exceedsErrorShare)
  return refused === undefined ? null : { why: 'errors', errorShare: refused.errorShare }
}

function missedRate(runs: readonly StepRun[]): Outside | null {
  return 2 * runs.filter((run) => run.isBelowRate).length >= runs.length ? { why: 'rate' } : null
}

function tooSlow(runs: readonly StepRun[], limitUs: number): Outside | null {
  const latencies = runs.map((run) => run.p99Us ?? Number.POSITIVE_INFINITY)
  const p99Us = medianOf(latencies)
  if (!Number.isFinite(p99Us)) return { why: 'no_latency' }
  if (p99Us > limitUs) return { why: 'p99', reachedP99Us: p99Us }

  return isMedianCapped(latencies) ? { why: 'no_latency' } : null
}

/** Whether the true median may be higher, because a histogram has capped some of these latencies. */
export function isMedianCapped(latenciesUs: readonly number[]): boolean {
  const highest = latenciesUs.map((us) => (isCapped(1000 * us) ? Number.MAX_SAFE_INTEGER : us))
  return medianOf(highest) > medianOf(latenciesUs)
}

/** The rates of a search are rounded, so two that differ by less than this factor are the same. */
export const SAME_RATE = 1.01

/** A step of a search. */
export interface Tried {
  /** Operations per second of all agents together, because the storage limits their sum. */
  readonly total: number
  readonly isWithin: boolean
}

/**
 * Tells whether a later step of a rate search was outside the limit, although its rate was no higher (within 1 %) than that of this step,
 * `all[at]`. Then this step can't be the search's result.
 */
export function isRefuted({ total }: Tried, at: number, all: readonly Tried[]): boolean {
  return all.slice(at + 1).some((later) => !later.isWithin && later.total < total * SAME_RATE)
}
