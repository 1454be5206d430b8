/** What was measured for a limit on one workload entry, on each agent, or on scaling. Pure. */

import { countsInTotals, timedIn } from '../../../io/mod.ts'
import {
  type AnswerPoint,
  type Doubt,
  type Figures,
  type MetricExpectation,
  metricOf,
  type StageSummary,
} from '../../model/mod.ts'
import { listed } from '../../shared/format.ts'
import { medianOf, sum } from '../../shared/numbers.ts'

export interface Evidence {
  readonly value?: number | undefined
  readonly isLowerBound?: boolean
  /** The operation that the value is of, if the limit doesn't name it. */
  readonly op?: string
  /** The agent that the value is of, if there are several. */
  readonly worstAgent?: string | undefined
  /** The run that the value is from, if it is the worst of several. */
  readonly worstIn?: string | undefined
  /** Why the value can't show that the limit is met. */
  readonly doubt?: Doubt | undefined
  /** What nobody has looked for. */
  readonly leftOut?: string | undefined
}

/** Whether so many operations timed out that the latency only shows how long they were allowed to wait. */
export function hidesLatency(
  { ops, agents }: Pick<StageSummary, 'ops' | 'agents'>,
  metric: string,
  op: string | null,
): boolean {
  const own = ops.filter((one) => (op === null ? countsInTotals(one.op) : one.op === op))
  let timedOut = sum(own, ({ unanswered = 0, errors }) => Math.min(unanswered, errors))
  // In an edition, the operations in flight have no answer either.
  if (agents.some(({ processes }) => processes?.some(({ isFinal }) => !isFinal)))
    timedOut = Math.min(
      timedOut,
      sum(agents, (one) => one.timedOut ?? 0),
    )
  return timedOut > (metricOf(metric)?.tail ?? 1) * sum(own, timedIn)
}

/** A p99 of 10.2 ms that was rounded up by up to 3.2 % may be on either side of a limit of 10 ms. */
export function unlessRounded(
  found: Evidence,
  { metric, limit }: MetricExpectation,
  results: readonly StageSummary[],
): Evidence {
  const isPercentile = metricOf(metric)?.unit === 'us' && metric !== 'mean' && metric !== 'max'
  const roundings = results.flatMap(({ causes }) => causes.filter(({ code }) => code === 'LATENCIES_ROUNDED'))
  const editions = results.flatMap(({ agents }) => agents.flatMap(({ processes = [] }) => processes))
  const percent = Math.max(
    0,
    ...roundings.map(({ values }) => Number(values.percent)),
    ...editions.map(({ roundedShare = 0 }) => Math.ceil(1000 * roundedShare) / 10),
  )
  if (!isPercentile || percent === 0 || found.value === undefined) return found

  const isOpen = found.value >= limit && found.value <= limit * (1 + percent / 100)
  return isOpen ? { doubt: { code: 'LIMIT_ROUNDED', values: { percent } } } : found
}

/** The iterations that a step's figures are made from. */
interface Step extends Pick<AnswerPoint, 'steps'> {
  readonly results: readonly StageSummary[]
}

/** The figures of an entry, or those of the worst agent. An agent without figures may have been the worst, even if its loss was planned. */
export function narrowEvidence(expectation: MetricExpectation, { results, steps }: Step): Evidence {
  const working = Number(steps.find(({ setting }) => setting === 'agents')?.value ?? Number.POSITIVE_INFINITY)
  const agents = [...new Set(results.flatMap(({ members, absent }) => [...members, ...absent].slice(0, working)))]
  const hasFigures = ({ counted, partial, agents: rows }: StageSummary, name: string): boolean =>
    counted.includes(name) ||
    (partial.includes(name) && rows.some((row) => row.name === name && row.processes !== undefined))
  const lost = agents.filter((name) => results.some((one) => !hasFigures(one, name)))
  const { entry } = expectation
  const found =
    entry === undefined
      ? agents
          .filter((name) => !lost.includes(name))
          .map((name) => ({
            ...ofRuns(expectation, name, results, (one) => one.agents),
            worstAgent: agents.length > 1 ? name : undefined,
          }))
      : [ofRuns(expectation, entry, results, (one) => one.jobs)]
  const lacks: Doubt | undefined =
    lost.length === 0 ? undefined : { code: 'LIMIT_LACKS_AGENTS', values: { missing: listed(lost) } }
  return { ...worstOf(expectation, found), doubt: lacks ?? found.find(({ doubt }) => doubt)?.doubt }
}

/** The median of the runs, unless the metric takes the worst. `name`: of an agent or an entry in `listIn`. */
function ofRuns(
  expectation: MetricExpectation,
  name: string,
  results: readonly StageSummary[],
  listIn: (result: StageSummary) => readonly { readonly name: string; readonly ops: Figures[] }[],
): Evidence {
  const { metric, op } = expectation
  const runs = results.map((result) => {
    const all = listIn(result).find((one) => one.name === name)?.ops ?? []
    const ops = all.filter((one) => (op ?? one.op) === one.op && timedIn(one) + one.errors > 0)
    const isCut = ops.some((one) => hidesLatency({ ...result, ops }, metric, one.op))
    return { iteration: result.name, isCut, ...ofOperations(expectation, ops) }
  })
  const values = runs.flatMap(({ value }) => value ?? [])
  const worst = worstOf(expectation, runs)
  const value = metricOf(metric)?.takesWorst || values.length === 0 ? worst?.value : medianOf(values)
  const found = { value, ...(worst?.op && { op: worst.op }) }
  const cut = runs.find(({ isCut }) => isCut)?.iteration
  if (cut !== undefined)
    return { ...found, isLowerBound: true, doubt: { code: 'LIMIT_TIMED_OUT', values: { iteration: cut } } }
  const iteration = runs.find((one) => one.value === undefined)?.iteration
  return iteration === undefined
    ? found
    : { ...found, doubt: { code: 'LIMIT_IDLE', values: { idle: name, iteration } } }
}

/** Rates add up. Percentiles can't be joined from figures, so each operation must meet a limit on latency or errors. */
function ofOperations(expectation: MetricExpectation, ops: readonly Figures[]): Evidence {
  const { ofOp, better } = metricOf(expectation.metric) ?? {}
  const all = ops.map((one) => ({ value: ofOp?.(one) ?? undefined, op: one.op }))
  if (better === 'higher') {
    const rates = all.flatMap(({ value, op }) => (expectation.op !== null || countsInTotals(op) ? (value ?? []) : []))
    return rates.length === 0 ? {} : { value: sum(rates) }
  }
  const worst = all.some(({ value }) => value === undefined) ? undefined : worstOf(expectation, all)
  return (ops.length > 1 ? worst : { value: worst?.value }) ?? {}
}

/** A step of `steps: { agents }`. It has no efficiency if it was left out, or lacks the work of an agent. */
export interface Scaled extends Pick<AnswerPoint, 'steps'> {
  readonly efficiency: number | undefined
}

/** The worst step. Those with the fewest agents are the measure of the others, so they always have 100 %. */
export function scalingEvidence(
  expectation: MetricExpectation,
  scaled: readonly Scaled[],
): Evidence & Pick<Scaled, 'steps'> {
  const agentsIn = ({ steps }: Scaled): number => Number(steps.find(({ setting }) => setting === 'agents')?.value)
  const fewest = Math.min(...scaled.map(agentsIn))
  const larger = scaled.filter((one) => agentsIn(one) > fewest)
  const values = larger.map(({ steps, efficiency }) => ({ steps, value: efficiency && 100 * efficiency }))
  const open = scaled.findLast(({ efficiency }) => efficiency === undefined)
  const doubt: Doubt | undefined = open && { code: 'LIMIT_NO_SCALING', values: { agents: agentsIn(open) } }
  return { steps: [], ...worstOf(expectation, values), doubt }
}

function worstOf<T extends Pick<Evidence, 'value'>>({ side }: MetricExpectation, all: readonly T[]): T | undefined {
  const known = all.filter(({ value }) => value !== undefined).sort((a, b) => Number(a.value) - Number(b.value))
  return known.at(side === 'above' ? 0 : -1)
}
