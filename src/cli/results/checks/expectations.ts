/** Compares the answer of a stage with what its plan expects. Each limit is a check. Pure. */

import { countsInTotals } from '../../../io/mod.ts'
import {
  type Answer,
  type AnswerPoint,
  type Cause,
  causeOf,
  type Doubt,
  describeLimit,
  describeReached,
  isNarrow,
  isReleased,
  type LimitValues,
  type MetricExpectation,
  metricOf,
  pathOfLimit,
  readingIn,
  type StageSummary,
  stepValues,
  valuesOfLimit,
} from '../../model/mod.ts'
import { listed } from '../../shared/format.ts'
import { unwatchedIn, withReplaced } from './format-5.ts'
import { unreported } from './iteration.ts'
import {
  type Evidence,
  hidesLatency,
  narrowEvidence,
  type Scaled,
  scalingEvidence,
  unlessRounded,
} from './limit-evidence.ts'
import { unseenDoubt, unseenGain } from './unseen-limits.ts'

/** A point that the answer is made from. */
export interface Chosen extends Pick<AnswerPoint, 'part' | 'metrics' | 'steps' | 'isWhole'> {
  /** The iterations that its metrics are made from. */
  readonly results: readonly StageSummary[]
  /** All iterations of its part and step that ran: also earlier rounds, and those that were cut short. */
  readonly all: readonly StageSummary[]
}

export interface Gaps {
  /** Names of the iterations that the plan has, and the results don't. */
  readonly lacking: readonly string[]
  /** Agents whose work nobody expects in an iteration. */
  excusedIn(result: StageSummary): readonly string[]
  /** No step of the curve was within its limit. */
  readonly isUnanswered?: boolean
  /** All steps with `agents` that the plan has. */
  readonly scaled?: readonly Scaled[]
}

export interface Judged {
  readonly cause: Cause
  /** The same as an entry of `expectations`, and the iteration that gets it. None if no iteration ran to its end. */
  readonly entry: Answer['expectations'][number]
  readonly into: StageSummary | undefined
}

/** "p99_below", "get.p99_below". */
export function keyOf(expectation: MetricExpectation): string {
  return pathOfLimit(expectation).join('.')
}

/** Judges each part that has the operation or the metric. If no part has it, the limit is unchecked. */
export function judgeExpectations(
  expectations: readonly MetricExpectation[],
  chosen: readonly Chosen[],
  gaps: Gaps,
): Judged[] {
  return expectations.flatMap((expectation) => {
    if (expectation.metric === 'efficiency') {
      const found = scalingEvidence(expectation, gaps.scaled ?? [])
      const judged = judge(
        expectation,
        { ...found, doubt: gapIn(chosen, gaps) ?? found.doubt },
        stepValues(found.steps),
      )
      return [{ ...judged, into: chosen.at(-1)?.results.at(-1) }]
    }
    const concerned = chosen.filter((point) => isConcerned(expectation, point))
    // A part that didn't run to its end may be the one that has it.
    const last = chosen.every(({ isWhole }) => isWhole) ? chosen.at(-1) : undefined
    if (concerned.length === 0) {
      const nothing: Doubt = gaps.isUnanswered ? { code: 'LIMIT_NO_STEP' } : nothingFor(expectation)
      const [iteration] = gaps.lacking
      const doubt: Doubt = iteration === undefined ? nothing : { code: 'LIMIT_NOT_RUN', values: { iteration } }
      return [{ ...judge(expectation, { doubt }, {}), into: last?.results.at(-1) }]
    }
    return concerned.map((point) => {
      const measured = isNarrow(expectation)
        ? narrowEvidence(expectation, point)
        : withReplaced(evidenceOf(expectation, point), expectation, point.results)
      const found = unlessRounded(measured, expectation, point.results)
      // Several parts may have the same metrics, so each result names its part.
      const part = found.worstIn ?? (concerned.some((other) => other.part !== point.part) ? point.part : undefined)
      const where = { ...stepValues(point.steps), part }
      const gain = unseenGain(expectation, found.value, point.results)
      const unseen = gain ?? unseenDoubt(expectation, point.all)
      const doubt = unseen ?? found.doubt ?? gapIn(chosen, gaps) ?? unwatchedIn(expectation, point.all)
      const judged = judge(expectation, { ...found, doubt, ...(gain && { isLowerBound: true }) }, where)
      return { ...judged, into: point.isWhole ? point.results.at(-1) : undefined }
    })
  })
}

/** Formats 1 and 2 lack the percentiles that their runs judged, so their entries stand. */
export function recordedCauses(expectations: readonly MetricExpectation[], results: readonly StageSummary[]): Cause[] {
  const entries = results.flatMap((one) => one.expectations)
  return entries.map(({ text, value, isMet }, at): Cause => {
    const known = expectations.find((one) => describeLimit(valuesOfLimit(one)) === text) ?? expectations[at]
    const name =
      known === undefined ? `expectation_${at + 1}_${text.includes(' above ') ? 'above' : 'below'}` : keyOf(known)
    return causeOf(isMet ? 'RECORDED_MET' : 'RECORDED_MISSED', { limit: text, value }, { check: name })
  })
}

function isConcerned({ metric, op }: MetricExpectation, { metrics, all }: Chosen): boolean {
  const { ofOp, atLeast } = metricOf(metric) ?? {}
  // Every part with the operation has `errors`, also if none of them succeeded.
  const signs = ofOp === undefined ? [metric] : [metric, 'errors']
  return (
    signs.some((sign) => readingIn(metrics, sign, op) !== undefined) || all.some((one) => atLeast?.(one, op) != null)
  )
}

function nothingFor({ metric, op }: MetricExpectation): Doubt {
  if (metricOf(metric)?.ofOp === undefined) return { code: 'LIMIT_NOT_MEASURED' }
  return { code: 'LIMIT_NO_SUCCESS', values: { failedOp: op ?? 'operation' } }
}

function evidenceOf(expectation: MetricExpectation, point: Chosen): Evidence {
  const { metric, op, side } = expectation
  const { atLeast, ofOp, better } = metricOf(metric) ?? {}
  if (atLeast !== undefined) return faultsIn(expectation, point.all)
  // Syncs aren't in the totals, because they would count each write twice. Their latencies and errors must meet the limit too.
  const apart = op === null && ofOp !== undefined && better === 'lower' && side === 'below'
  const others = point.metrics.flatMap((one) =>
    apart && one.name === 'errors' && !countsInTotals(one.op ?? '') ? one.op : [],
  )
  const found = [op, ...others].map((own): Evidence => {
    const reading = readingIn(point.metrics, metric, own)
    const named = own === op || own === null ? {} : { op: own }
    if (reading === undefined) return { doubt: nothingFor({ ...expectation, op: own }) }
    const without = point.results.find(({ metrics }) => readingIn(metrics, metric, own) === undefined)
    const { value, worstIn } = reading
    const cut = point.results.find((one) => hidesLatency(one, metric, own))
    if (cut !== undefined) {
      return {
        value,
        worstIn,
        ...named,
        isLowerBound: true,
        doubt: { code: 'LIMIT_TIMED_OUT', values: { iteration: cut.name } },
      }
    }
    const doubt: Doubt | undefined = without && { code: 'LIMIT_NO_VALUE', values: { iteration: without.name } }
    return { value, worstIn, ...named, doubt }
  })
  const [worst] = found.filter(({ value }) => value !== undefined).sort((a, b) => Number(b.value) - Number(a.value))
  return { ...worst, doubt: found.find(({ doubt }) => doubt !== undefined)?.doubt }
}

/** The worst of all iterations. One that doesn't know its value still gives a lower bound. */
function faultsIn(expectation: MetricExpectation, all: readonly StageSummary[]): Evidence {
  const { metric, op, side, limit } = expectation
  const { atLeast, resolution = 0, unnoticed, ofStage, whyUnknown, leftOut } = metricOf(metric) ?? {}
  const values = all.map((one) => atLeast?.(one, op) ?? 0)
  const value = Math.max(...values)
  const worstIn = values.some((one) => one < value) ? all[values.indexOf(value)]?.name : undefined
  const open = all.find((one) => (ofStage?.(one, op) ?? null) === null)
  if (open !== undefined) {
    const { code, values }: Doubt = whyUnknown?.(open) ?? { code: 'LIMIT_STILL_OPEN' }
    return { value, worstIn, isLowerBound: true, doubt: { code, values: { ...values, iteration: open.name } } }
  }
  if (op !== null && !all.some(({ ops }) => ops.some((one) => one.op === op)))
    return { doubt: { code: 'LIMIT_NO_OPERATION' } }
  const missed = Math.max(resolution, ...all.map((one) => unnoticed?.(one, op) ?? 0))
  if (side === 'below' && value < limit && limit < missed) {
    return { doubt: { code: 'LIMIT_TOO_FINE', values: { missed } } }
  }
  return { value, worstIn, leftOut: all.map((one) => leftOut?.(one)).find((text) => text !== undefined) }
}

/** Work that is missing may have been the worst. */
function gapIn(points: readonly Chosen[], { lacking, excusedIn }: Gaps): Doubt | undefined {
  if (lacking[0] !== undefined) return { code: 'LIMIT_NOT_RUN', values: { iteration: lacking[0] } }
  const all = points.flatMap((point) => point.all)
  const stopped = all.find((one) => !isReleased(one) || one.outcome === 'failed')
  if (stopped !== undefined) return { code: 'LIMIT_CUT_SHORT', values: { iteration: stopped.name } }
  // `unseenDoubt` judges what nobody saw, for each limit.
  const others = all.map((one) => (one.unseen === undefined ? one : { ...one, unseen: [] }))
  const agents = [...new Set(others.flatMap((one) => unreported(one, excusedIn(one))))]
  return agents.length === 0 ? undefined : { code: 'LIMIT_LACKS_AGENTS', values: { missing: listed(agents) } }
}

function judge(expectation: MetricExpectation, evidence: Evidence, where: Partial<LimitValues>): Omit<Judged, 'into'> {
  const { metric, side, limit } = expectation
  const { value, isLowerBound = false, op, worstAgent, doubt, leftOut } = evidence
  // "Below 0" means none.
  const isWithin = value !== undefined && (side === 'above' ? value > limit : value < limit || value === 0)
  const isBroken = value !== undefined && !isWithin && !(isLowerBound && side === 'above')
  const isKnown = value !== undefined && !(isLowerBound && value === 0)
  const open = isBroken ? undefined : (doubt ?? (isWithin ? undefined : nothingFor(expectation)))
  const values: LimitValues = {
    ...valuesOfLimit(expectation),
    ...(isKnown && { [isLowerBound ? 'atLeast' : 'value']: value, worstOp: op, worstAgent, ...where }),
    ...(isBroken || open ? open?.values : { leftOut }),
  }
  const figures = { limit, unit: metricOf(metric)?.unit ?? 'count', ...(isKnown && { value, isLowerBound }) }
  const code = open === undefined ? (isBroken ? 'LIMIT_MISSED' : 'LIMIT_MET') : open.code
  return {
    cause: causeOf(code, values, { check: keyOf(expectation), ...figures }),
    entry: { text: describeLimit(values), value: describeReached(values), isMet: code === 'LIMIT_MET' },
  }
}
