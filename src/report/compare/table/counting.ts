/** The few facts about a step that the rules in across-formats.ts need, so that the table keeps no results of single agents. Pure. */

import { FINDINGS, type StageSummary } from '../../../criteria/mod.ts'
import { isBelowRate } from '../../../results/figures/step-load.ts'
import { medianOf, sum } from '../../../shared/numbers.ts'

export interface Counting {
  /** The result format of its run. */
  readonly format: number
  /** Latencies count from the intended starts of a fixed rate. */
  readonly isPaced: boolean
  readonly isSearch: boolean
  readonly missedRate: boolean
  /** The operations that had errors, and those that lacked answers. */
  readonly errors: readonly string[]
  readonly unanswered: readonly string[]
  /** Of each iteration: its measured seconds, and how long its agents worked. */
  readonly times: readonly { readonly seconds: number; readonly worked: number }[]
  /** Of a single operation. */
  readonly slowestSeconds: number
  readonly lacksWork: boolean
  readonly hadWholeTime: boolean
  /** The share of its time that is left without the wait for the last answers. */
  readonly withoutLastAnswer: number
  /** By what factor operations that ended after the stage may have raised its rate. */
  readonly overstated: number
  /** Only of a fio job: the types of its file systems, and when its last section began. */
  readonly job: { readonly fileSystems: readonly string[]; readonly lastStartMs: number } | null
}

/**
 * Collects the facts about a step's iterations that show whether another result format would have counted its figures differently.
 * `expectedSeconds`: the planned time of one iteration; null if no duration ends it.
 */
export function countingOf(results: readonly StageSummary[], format: number, expectedSeconds: number | null): Counting {
  const agents = results.flatMap((one) => one.agents)
  const ops = results.flatMap((one) => one.ops)

  return {
    format,
    isPaced: agents.some(({ latencyFrom }) => latencyFrom === 'intended_start'),
    isSearch: results.some(({ ioRate }) => ioRate !== undefined),
    missedRate: results.some(({ causes }) => isBelowRate(causes)),
    errors: ops.filter(({ errors }) => errors > 0).map(({ op }) => op),
    unanswered: ops.filter(({ unanswered = 0 }) => unanswered > 0).map(({ op }) => op),
    times: results.map((one) => ({
      seconds: one.seconds,
      worked: Math.max(0, ...one.agents.map(({ startedAt, endedAt }) => (endedAt - startedAt) / 1000)),
    })),
    slowestSeconds: Math.max(0, ...ops.map(({ maxUs }) => maxUs / 1e6)),
    lacksWork: results.some(({ excluded, counted }) => excluded.some(({ name }) => !counted.includes(name))),
    hadWholeTime: results.every(({ counted }) => counted.length > 0),
    withoutLastAnswer: withoutLastAnswer(results, expectedSeconds),
    overstated: Math.max(1, ...results.map(overstated)),
    job: jobOf(agents),
  }
}

/** Each lane ended at most one operation after the duration. With 4 lanes and 1,000 operations, a load of 10 s now has up to 10.04 s. */
function withoutLastAnswer(results: readonly StageSummary[], expectedSeconds: number | null): number {
  const waited = results.filter((one) => FINDINGS.some((kind) => kind.waitedForLastAnswer?.(one)))
  if (expectedSeconds === null || waited.length === 0) return 1

  const factors = waited.map(({ agents, ops, seconds }) => {
    const lateShare = sum(agents, ({ lanes }) => lanes ?? 0) / sum(ops, ({ count }) => count)
    return lateShare < 1 ? expectedSeconds / (1 - lateShare) / seconds : 1
  })
  return medianOf(factors)
}

/** Each lane may have ended one operation after the stage's time, and all were done when the last lane ended. */
function overstated({ agents, seconds, ops }: StageSummary): number {
  const count = sum(ops, (one) => one.count)
  const lanes = sum(agents, (one) => one.lanes ?? 0)
  const untilLast = Math.max(0, ...agents.map(({ lastDone }) => lastDone?.seconds ?? 0))

  return Math.min(untilLast / seconds, count / Math.max(0, count - lanes)) || 1
}

/** Only the agents of a fio job have `parts`. */
function jobOf(all: StageSummary['agents']): Counting['job'] {
  const agents = all.filter(({ parts }) => parts !== undefined)
  if (agents.length === 0) return null

  return {
    fileSystems: [...new Set(agents.flatMap(({ reach }) => reach?.fileSystems ?? []))],
    lastStartMs: medianOf(agents.map(({ parts = [] }) => Math.max(0, ...parts.map(({ afterMs }) => afterMs)))),
  }
}
