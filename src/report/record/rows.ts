/** Puts the judged rows and steps of a record into words. Pure. */

import {
  type Cause,
  type Check,
  checkRuleOf,
  checksFrom,
  describeLimit,
  describeReached,
  isExpectation,
  type LimitValues,
  metricOf,
  readingIn,
  type StageOutline,
  tellingReading,
  valuesOfLimit,
} from '../../criteria/mod.ts'
import { type JudgedRow, type JudgedStep, type Requirement, requirementsOf } from '../../results/mod.ts'
import { formatCount } from '../../shared/format.ts'
import { stepsText } from '../headlines.ts'
import type { RecordRow, RecordStep } from './types.ts'

/** The figures of each step of a curve. */
const STEP_METRICS = ['ops', 'throughput', 'p99', 'errors']

/**
 * Puts a requirement into words: its limit, or else what its check claims. A throughput that is a whole number of MB/s is also given in
 * that unit, so that a contract's figure can be recognized: "throughput above 238 MiB/s (250 MB/s)".
 */
export function describeRequirement({ name, limit }: Requirement): string {
  if (limit === null) return isExpectation({ name }) ? name : checkRuleOf(name).claim

  const text = describeLimit(valuesOfLimit(limit))
  if (name === 'within_limit') return `a step with ${text}`

  const megabytes = (limit.limit * 2 ** 20) / 1e6
  const isDecimal = metricOf(limit.metric)?.unit === 'MiB/s' && Number.isInteger(megabytes)
  return isDecimal ? describeLimit(valuesOfLimit(limit), ` (${formatCount(megabytes)} MB/s)`) : text
}

/**
 * Joins the causes that make a result doubtful into one text; empty if there are none. The name of `stage` is left out of the sentences.
 */
export function describeDoubts(stage: string | null, doubts: readonly Cause[]): string {
  const texts = checksFrom(stage, doubts).map(({ text }) => text)
  return [...new Set(texts)].join('; ')
}

/** Returns what was measured for a requirement whose stage ran, in words and numbers, and why it is unchecked, doubtful or broken. */
export function describeResult(stage: string, row: JudgedRow): Pick<RecordRow, 'measured' | 'why' | 'figures'> {
  const { check } = row
  const doubts = describeDoubts(stage, row.doubts)
  if (check === undefined) return { measured: '', why: doubts || 'the run has no result for it', figures: {} }

  const { limit, value, unit, isLowerBound } = check
  const figures = { limit, value, unit, isLowerBound }
  const measured = measuredIn(check)
  if (check.result === 'held') return { measured, why: doubts, figures }
  if (check.result === 'unchecked') return { measured, why: check.text, figures }

  // The explanations and examples of a broken promise are too long for a cell.
  const [first = '', ...rest] = measured.split('. ')
  return { measured: first, why: [...rest, doubts].filter(Boolean).join('. '), figures }
}

/** `leftOut`: values that the reader knows already. */
function measuredIn(check: Check, leftOut: Partial<LimitValues> = {}): string {
  const values = check.causes[0]?.values
  if (!isExpectation(check) || values?.metric === undefined) return check.result === 'unchecked' ? '' : check.text

  const told = { ...values, ...leftOut } as LimitValues
  return check.value === undefined ? '' : describeReached(told)
}

/** Returns one step of a load curve for a record: its settings, its figures, and the result of each limit that it must meet. */
export function describeStep(stage: StageOutline, { point, limits }: JudgedStep): RecordStep {
  const settings = stepsText(point)
  const readings = STEP_METRICS.flatMap((name) => readingIn(point.metrics, name) ?? [])
  const isJudged = requirementsOf(stage).some(({ limit }) => limit?.metric === 'p99')

  const described = requirementsOf(stage).flatMap((requirement) => {
    const judged = limits.get(requirement.name)
    if (judged === undefined) return []

    const measured = judged.check === undefined ? '' : measuredIn(judged.check, { setting: undefined, part: undefined })
    return { check: requirement.name, limit: describeRequirement(requirement), measured, result: judged.result }
  })

  return {
    stage: stage.name,
    step: point.part === stage.name ? settings : `${point.part}: ${settings}`,
    isChosen: point.isChosen,
    figures: Object.fromEntries(readings.map(({ name, value }) => [name, value])),
    hasFewOps: !isJudged && tellingReading(point, 'p99') === undefined,
    limits: described,
  }
}
