/** The rows of the table of causes for the keys of `expect` and for the limit of a load curve. Pure. */

import { formatCount, formatMicroseconds, formatShare, formatValue, listed, withoutZeros } from '../../shared/format.ts'
import { type CauseValues, fillIn } from '../../work/results/cause-row.ts'
import type { AnswerPoint } from '../answer-schema.ts'
import { describeBounds } from '../bounds.ts'
import { metricOf } from '../metrics.ts'
import type { MetricExpectation } from '../outline.ts'
import { roundedSeconds } from '../pause-fields.ts'
import { rowsAbout } from './cause.ts'

/** Stands for every key of `expect`. */
const expected = rowsAbout('expect')
const curve = rowsAbout('within_limit')

/** A step of a curve has one or two settings. `part`: only if several parts have the same metrics. */
type Where = Partial<Record<'setting' | 'step' | 'otherSetting' | 'otherStep' | 'part', string | undefined>>

/** Returns the one or two settings of a load curve's step as values for the sentence of a cause. */
export function stepValues([first, second]: AnswerPoint['steps']): Where {
  return { setting: first?.setting, step: first?.value, otherSetting: second?.setting, otherStep: second?.value }
}

/** "io_rate 133, block_size 4KiB". `perAgent`: follows a fixed rate. */
function stepsText({ setting, step, otherSetting, otherStep }: Where, perAgent = ''): string {
  const text = (name?: string, value?: string): string[] =>
    name === undefined ? [] : [`${name} ${value}${name === 'io_rate' ? perAgent : ''}`]
  return [...text(setting, step), ...text(otherSetting, otherStep)].join(', ')
}

/** A limit of `expect`, and what was reached. */
export type LimitValues = Where & {
  metric: string
  op?: string | undefined
  entry?: string | undefined
  /** "each_agent" if each agent must meet it. */
  scope?: string | undefined
  /** The agent that the value is of, if there are several. */
  worstAgent?: string | undefined
  side: string
  limit: number
  /** Missing if it is unknown. */
  value?: number | undefined
  /** The lower bound, if only bounds are known. `value` is then the upper one, and missing if that is open. */
  atLeast?: number | undefined
  /** The operation that the value is of, if the limit doesn't name it. */
  worstOp?: string | undefined
  /** What nobody has looked for. Only in folders of format 12 or older. */
  leftOut?: string | undefined
  /** The highest value that the measurement may have missed. */
  missed?: number
}

/** Puts a limit of `expect` into words: "get p99 below 10 ms". */
export function describeLimit({ metric, op, side, limit, entry, scope }: LimitValues, afterValue = ''): string {
  const whose = entry !== undefined ? ` for ${entry}` : scope === undefined ? '' : ' on each agent'
  return `${op === undefined ? '' : `${op} `}${metricOf(metric)?.title ?? metric} ${side} ${shown(limit, metric)}${afterValue}${whose}`
}

/** Returns a limit of `expect` as values for the sentence of a cause, without the value that was reached. */
export function valuesOfLimit({ metric, op, side, limit, entry, isOfEachAgent }: MetricExpectation): LimitValues {
  return { metric, op: op ?? undefined, side, limit, entry, scope: isOfEachAgent ? 'each_agent' : undefined }
}

/**
 * Says which value was measured for a limit, and where: "12 ms for syncs at concurrency 4". Without a value, it says "not measured" or "no
 * operations".
 */
export function describeReached(values: LimitValues): string {
  const { metric, limit, value, atLeast: lower = value, worstOp, worstAgent, setting, part } = values
  if (lower === undefined) return metricOf(metric)?.ofOp === undefined ? 'not measured' : 'no operations'
  const where = `${worstAgent === undefined ? '' : ` on ${worstAgent}`}${setting === undefined ? '' : ` at ${stepsText(values)}`}${part === undefined ? '' : ` in ${part}`}`
  const bounds = { lower, upper: value ?? Number.POSITIVE_INFINITY }
  const figure = describeBounds(bounds, (one) => shown(asTold(one, limit, metric), metric))
  return `${figure}${worstOp ? ` for ${worstOp}s` : ''}${where}`
}

/** A disturbance has the same length in every sentence, unless that would look equal to its limit or cross it. */
function asTold(value: number, limit: number, metric: string): number {
  const rounded = metricOf(metric)?.resolution === undefined ? value : roundedSeconds(1000 * value)
  return Math.sign(rounded - limit) === Math.sign(value - limit) ? rounded : value
}

/** A rate just below its limit must not look equal to it, so it keeps all digits. */
function shown(value: number, metric: string): string {
  const unit = metricOf(metric)?.unit ?? 'count'
  return withoutZeros(formatValue(value, unit === 'ops/s' && value >= 100 ? 'count' : unit))
}

const reached = (values: LimitValues): string =>
  describeReached(values) + (values.leftOut === undefined ? '' : `, without looking for ${values.leftOut}`)

const judged = {
  text: (values: LimitValues) => `${describeLimit(values)}: ${reached(values)}`,
}

/** Formats 1 and 2 have the limit and the value only as texts. */
const recorded = { text: '{limit}: {value}' } as const

/** Puts a limit that is met or missed beside the measured value: "expected p99 below 10 ms, got 12 ms". */
export function describeExpected(values: CauseValues): string {
  // Formats 1 and 2 only have the two texts.
  if (values.metric === undefined) return `expected ${values.limit}, got ${values.value}`

  return `expected ${describeLimit(values as LimitValues)}, got ${reached(values as LimitValues)}`
}

/** `why`: why the value can't show that the limit is met. */
function open(why: string) {
  const text = (values: LimitValues): string => {
    const { metric, value, atLeast, missed = 0 } = values
    const known = (value ?? atLeast) === undefined ? '' : `${describeReached(values)}, but `
    const all = { ...(values as Record<string, string | number>), missed: shown(missed, metric) }
    return `${describeLimit(values)}: ${known}${fillIn(why, all)}`
  }
  return { ...expected.unchecked, when: why, text }
}

/** By the value `why`. */
const NOT_MEASURED = {
  stage: open('this stage did not measure it'),
  range: open('latencies are only told apart up to one hour. Limit the mean instead'),
  lease: open("{iteration} waited for a lease, which isn't the storage's doing. Check the network between the agents"),
  stall: open(
    'an agent was suspended or starved of CPU in {iteration}, which is no fault of the storage. Repeat the test with less load on its host',
  ),
  idle: open(
    'an agent tried no operation for that long in {iteration}, so a pause may have gone unseen. Use a higher rate',
  ),
  space: open('{iteration} ended early, to keep space free. Free some, or write less'),
  rate: open('{iteration} missed its io_rate, so the load was lighter than planned'),
}

type CurveValues = Where & { p99Us: number }

const wanted = ({ p99Us }: CurveValues): string => `p99 below ${withoutZeros(formatMicroseconds(p99Us))}`
const ofPart = ({ part }: CurveValues): string => (part === undefined ? '' : `${part}: `)

export type Outside = NonNullable<AnswerPoint['outsideBy']>
type OutsideValues = Omit<Outside, 'why' | 'late'> & { why?: Outside['why'] | undefined; late?: string | undefined }

/**
 * Turns the reason why a step is outside the limit of its load curve into values for a sentence. The names of late agents become one text.
 */
export function outsideValues(outside: Outside | undefined): OutsideValues {
  return { ...outside, late: outside?.late && listed(outside.late) }
}

/** Says why a step of a load curve doesn't count as within the curve's limit, such as "p99 was 12 ms" or "the rate was not reached". */
export function describeOutside({ why, errorShare = 0, late, reachedP99Us = 0 }: OutsideValues): string {
  return {
    errors: `${formatShare(errorShare)} of the operations failed`,
    late: `${late} did not finish in time`,
    rate: 'the rate was not reached',
    no_latency: 'no latency was measured',
    p99: `p99 was ${formatMicroseconds(reachedP99Us)}`,
    refuted: 'a later step at no higher rate broke the limit',
  }[why ?? 'no_latency']
}

/** The values are those of the last step that ran to its end. */
function noStep(values: CurveValues & OutsideValues): string {
  const step = `at ${stepsText(values, ' per agent')}, ${describeOutside(values)}`
  const why = values.why === undefined ? 'none ran to its end' : step
  return `${ofPart(values)}No step had ${wanted(values)}: ${why}`
}

/** "The highest rate with p99 below 5 ms is 398 ops/s, at io_rate 133 per agent". */
function bestStep(
  values: CurveValues & {
    metric: string
    value?: number | undefined
    atLeast?: number | undefined
    nextRate?: number | undefined
  },
) {
  const { metric, atLeast, value = atLeast, nextRate } = values
  const gap =
    nextRate === undefined ? '' : `. The limit may be higher: the next step outside it had io_rate ${nextRate}`
  const is = `with ${wanted(values)} is${atLeast === undefined ? '' : ' at least'}`
  const said = (best: string): string => `${ofPart(values)}${best} at ${stepsText(values, ' per agent')}${gap}`
  if (value !== undefined && metric === 'throughput')
    return said(`The highest throughput ${is} ${formatValue(value, 'MiB/s')},`)
  if (value === undefined || metric !== 'ops') return said(`The best step with ${wanted(values)} is that`)
  return said(`The highest rate ${is} ${value < 100 ? formatValue(value, 'ops/s') : formatCount(value)} ops/s,`)
}

export const LIMIT_CAUSES = {
  LIMIT_MET: { ...expected.held, ...judged, when: 'The value is within the limit' },
  LIMIT_MISSED: { ...expected.broken, ...judged, when: 'The value is beyond the limit' },
  RECORDED_MET: {
    ...expected.held,
    ...recorded,
    when: 'An older Paceline version wrote these results, and judged the limit as met',
  },
  RECORDED_MISSED: {
    ...expected.broken,
    ...recorded,
    when: 'An older Paceline version wrote these results, and judged the limit as missed',
  },
  LIMIT_NOT_MEASURED: {
    ...expected.unchecked,
    when: "the metric wasn't measured. `values.why` may give one of these reasons:\n  - `range`: latencies exceeded one hour\n  - `rate`: the load missed its `io_rate`\n  - `space`: the load [ended early](../guide/files.md#timed-writes), because the disk was nearly full\n  - `stall`: an agent was suspended or starved of CPU, and the limit lies between the figure with that time and without it\n  - `idle`: an agent tried no operation for longer than the limit on pauses\n  - `lease`: the figures are distorted, because a [cut-off agent](../guide/lost-agents.md#leases) paused its I/O",
    text: (values: LimitValues & { why?: keyof typeof NOT_MEASURED }) =>
      (NOT_MEASURED[values.why ?? 'stage'] ?? NOT_MEASURED.stage).text(values),
  },
  LIMIT_NO_SUCCESS: { ...open('no {failedOp} succeeded'), when: 'no operation of type {failedOp} succeeded' },
  LIMIT_NO_OPERATION: { ...open('there was no {op}'), when: 'no operation of type {op} ran' },
  LIMIT_NO_STEP: {
    ...open('no step was within the limit of stop_when'),
    when: 'no step of the load curve met the latency limit in `stop_when`',
  },
  LIMIT_NO_VALUE: { ...open('{iteration} has no value for it'), when: '{iteration} has no value for the metric' },
  LIMIT_TIMED_OUT: {
    ...open('operations of {iteration} timed out. Raise op_timeout'),
    when: 'operations of {iteration} hit `op_timeout`',
  },
  LIMIT_TOO_FINE: {
    ...open('only values above {missed} are measured. Raise the limit, or limit max instead'),
    when: 'the limit is below {missed}, the smallest value that can be measured',
  },
  LIMIT_OUTAGE_UNSURE: {
    ...open(
      'the failed operations of {iteration} may be one long outage. Only a limit above the whole range can be met. If you caused several faults, give each its own command',
    ),
    when: 'some operations of {iteration} failed while others succeeded, and the limit lies between the [bounds of the pause](../guide/failover.md#the-longest-pause)',
  },
  LIMIT_ROUNDED: {
    ...open('latencies were rounded up by up to {percent} %, and the value is that close to the limit'),
    when: 'latencies were rounded up (by at most {percent} %), and the true value may be on either side of the limit',
  },
  LIMIT_STILL_OPEN: {
    ...open('{iteration} ended before it was known. See the warnings, and repeat the test'),
    when: "a metric such as `pause` or `lost` couldn't be determined for {iteration}",
  },
  LIMIT_STILL_FAILING: open('operations still failed or hung when {iteration} ended'),
  LIMIT_NOT_BACK: {
    ...open('{iteration} ended before the load was back at its level. Let it run longer'),
    when: '{iteration} ended before the load had recovered',
  },
  LIMIT_NO_LEVEL: {
    ...open(
      '{iteration} has no load to compare before and after "{command}". Leave a few seconds on both sides of each command',
    ),
    when: "the load of {iteration} didn't run long enough before or after {command} to measure the recovery time",
  },
  LIMIT_NOT_RUN: open('there are no results of {iteration}'),
  LIMIT_CUT_SHORT: open('{iteration} did not run to its end'),
  LIMIT_WORKED_ON: {
    ...open('{missing} may have worked on unseen after second {from} of {iteration}'),
    when: 'an agent ({missing}) may have kept working after its last report, at second {from} of {iteration}',
  },
  LIMIT_GAP: {
    ...open('more than 2 s of the work of {missing} are missing after second {from} of {iteration}'),
    when: "more than 2 s of an agent's results ({missing}) are missing, from second {from} of {iteration}",
  },
  LIMIT_ONLY_AT_END: {
    ...open('{missing} had not reported this figure yet when it was lost in {iteration}'),
    when: "an agent ({missing}) was lost during {iteration}, and the limit's metric is only reported at the end",
  },
  LIMIT_LACKS_SAMPLES: {
    ...open('some samples of {missing} in {iteration} did not reach its witnesses'),
    when: 'the recovery time in {iteration} is unknown, because some rate measurements of agent {missing} were lost',
  },
  LIMIT_LEFT_OPEN: {
    ...open(
      'operations of {missing} waited or failed from second {from} of {iteration}, and nobody saw that end within the limit',
    ),
    when: 'an agent ({missing}) was lost during a pause or outage that began {from} s into {iteration}, and nobody saw when it ended',
  },
  // The next three are only in folders of format 5.
  LIMIT_LACKS_BEGINNING: {
    ...open(
      'all agents were restarted, so the results lack the beginning of {iteration}. Add an agent that keeps running',
    ),
    when: 'an older Paceline version wrote these results, and lost measurements when an agent restarted',
  },
  LIMIT_UNWATCHED: {
    ...open(
      'restarts have left a part of {iteration} unwatched. Let all agents work for a few seconds before and after each restart',
    ),
    when: 'an older Paceline version wrote these results, and lost measurements when an agent restarted',
  },
  LIMIT_MAY_HIDE: {
    ...open('an agent that was restarted may have waited or failed for up to {missed} in {iteration}'),
    when: 'an older Paceline version wrote these results, and lost measurements when an agent restarted',
  },
  LIMIT_LACKS_AGENTS: {
    ...open('the work of {missing} is missing. Repeat the test with all agents'),
    when: 'the results lack the work of agent {missing}',
  },
  LIMIT_IDLE: {
    ...open('{idle} has no value for it in {iteration}'),
    when: 'the limit applies to an agent or workload entry ({idle}) that measured nothing relevant in {iteration}',
  },
  LIMIT_NO_SCALING: {
    ...open('the step with {agents} agents has no efficiency. All steps must run, with all their agents'),
    when: "a step's scaling efficiency is unknown, because a step or an agent is missing",
  },

  BEST_STEP: {
    ...curve.held,
    when: 'At least one step of the load curve met the latency limit',
    text: bestStep,
  },
  STEP_LACKS_AGENTS: {
    ...curve.unchecked,
    verdict: 'doubtful',
    when: "A step lacks the work of an agent ({missing}), so the steps can't be compared",
    text: ({ missing, ...where }: Where & { missing: string }) =>
      `no best step: ${stepsText(where)} lacks the work of ${missing}, so the steps can't be compared`,
  },
  NO_STEP_WITHIN: { ...curve.broken, when: 'All steps ran, and none met the latency limit', text: noStep },
  NO_STEP_YET: {
    ...curve.unchecked,
    when: 'No step met the latency limit, but the test is inconclusive: steps are missing, or a [cut-off agent](../guide/lost-agents.md#leases) paused its I/O',
    text: noStep,
  },
} as const
