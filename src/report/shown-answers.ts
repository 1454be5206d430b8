/** Turns the answers of stages into figures, sentences, tables and charts. It knows metrics, not kinds of stages. Pure. */

import {
  type AnswerPoint,
  demandsRate,
  describeValue,
  firstExpected,
  headlineOf,
  isCurve,
  isMeasurement,
  metricOf,
  type Reading,
  type RunSummary,
  readingIn,
  speedOf,
  tellingReading,
  turnsIn,
  VERDICTS,
  wasBuffered,
} from '../criteria/mod.ts'
import {
  byPart,
  curveOf,
  failedIn,
  isAlongSizes,
  isLevelKnee,
  type Measurement,
  measurementsOf,
} from '../results/mod.ts'
import { formatPercent, formatSeconds, formatShare, plural } from '../shared/format.ts'
import { medianOf } from '../shared/numbers.ts'
import { type ChartedPart, chartOf } from './charts.ts'
import { headlineOfLoad, kneeLines, stepsText, valueText } from './headlines.ts'
import type { Figure, ShownAnswer, Table, TonedText } from './shown.ts'
import { loadsApart } from './study/loads-apart.ts'
import { isInTables, isNothing, isUsual, type ResultRow, resultsTable } from './tables.ts'

/**
 * Returns the results of each measured stage of a run: its points (one for each step), the point that stands for the stage, and its
 * headline figure. A stage gives several parts if it measures several things, such as writing and then reading.
 */
export function partsOf(summary: RunSummary): ChartedPart[] {
  return byPart(measurementsOf(summary)).flatMap((points) => {
    const curve = curveOf(points)
    const judged = curve.judged ?? points.at(-1)
    if (judged?.answer == null || points.every(({ metrics }) => metrics.length === 0)) return []

    const { answer, stage, planned } = judged
    const { metrics = [], expect = [] } = stage ?? {}
    const chosen = curve.leading ?? judged
    const first = firstExpected(expect)
    // The latency of the fastest step would look like a broken limit, although another step was judged.
    const showsLimit = chosen === judged || isAlongSizes(chosen) || (first !== undefined && demandsRate(first))
    const headlineLimits = showsLimit ? expect : []

    // A curve whose steps all broke its limit has no answer.
    const hasNone = answer.metrics.length === 0 && chosen.steps.length > 0
    const headline = hasNone ? undefined : headlineOf(chosen, answer.main, headlineLimits)
    return {
      name: judged.part,
      description: planned?.description ?? '',
      main: answer.main,
      headline,
      isExpected: headline !== undefined && headline.name === first?.metric,
      verdict: answer.verdict,
      statement: answer.text,
      expect,
      headlineLimits,
      // Details may explain why a metric has no value, so they are also asked for those that the stage only plans.
      explained: [...new Set([...answer.main, ...metrics])],
      points,
      chosen,
      judged,
    }
  })
}

/** The figures show one turn, or the median of runs. These lines name another one that was worse in what the plan limits, or in failures. */
function worstLines({ points, chosen, judged, expect, headline }: ChartedPart): TonedText[] {
  const turns = points.filter(({ isChosen }) => isChosen)
  const all = turns.flatMap((turn) => turn.results.map((result) => ({ turn, result })))
  const limited = expect.flatMap(({ metric, op }) => {
    const { takesWorst, bounds, better, title, unit = 'count' } = metricOf(metric) ?? {}
    const readings = all.map(
      ({ result }) =>
        readingIn(result.metrics, metric, op) ?? { name: metric, value: bounds?.(result, op)?.lower ?? 0, unit },
    )
    const values = readings.map(({ value }) => value)
    const value = Math.max(...values)
    const worst = readings[values.indexOf(value)]
    const { turn, result } = all[values.indexOf(value)] ?? {}
    const isNamed = turn === chosen && turn.results.length === 1 && metric === headline?.name
    if (worst === undefined || !takesWorst || better !== 'lower' || isNamed || values.every((one) => one === value))
      return []
    return {
      text: `${op === null ? '' : `${op} `}${title}: worst in ${result?.name}, with ${describeValue(worst)}`,
    }
  })
  const [most] = turns.toSorted((a, b) => failedIn(b) - failedIn(a))
  if (most === undefined || failedIn(most) <= failedIn(judged)) return limited
  return [...limited, { text: `${plural(failedIn(most), 'operation')} failed at ${stepsText(most)}`, tone: 'warning' }]
}

/** Tells whether a stage, or this part of it, had neither steps nor repeats. */
export function ranOnce({ points, chosen }: ChartedPart): boolean {
  return points.length === 1 && chosen.steps.length === 0 && chosen.repeat === null
}

/** Turns what a stage has measured into the figures, sentences, table and chart that the reports show. */
export function shownAnswer(part: ChartedPart): ShownAnswer {
  const { name, description, points, chosen } = part
  const all = points.flatMap((point) => point.all)
  const readings = mainReadings(part, chosen)
  const details = part.explained.flatMap((metric) => metricOf(metric)?.sentences?.(chosen.results, all) ?? [])
  const sentences = [
    ...details.map((text) => ({ text })),
    ...stepLines(part),
    ...repeatLines(part, readings[0]),
    ...worstLines(part),
  ]
  return {
    name,
    description,
    tone: VERDICTS[part.verdict].tone,
    figures: readings.map((one) => figureOf(one, part)),
    sentences,
    table: ranOnce(part) ? null : tableOf(part),
    chart: readings[0] === undefined ? null : chartOf(part, readings[0]),
    isPlain:
      ranOnce(part) &&
      sentences.length === 0 &&
      (part.statement !== '' || readings.every((one) => isInTables(one.name))),
  }
}

/** Returns the notes below a stage's headline, such as the step that its figures come from, and the range of its repeats. */
export function notesOf(part: ChartedPart): TonedText[] {
  const stated = part.statement === '' ? [] : [{ text: part.statement }]
  // The sentence of an audit covers all its runs.
  const repeats = stated.length > 0 ? [] : repeatLines(part, part.headline)
  return [...stated, ...stepLines(part), ...repeats, ...worstLines(part), ...allWorkingLines(part)]
}

/** The rate of a stage counts until its last agent has finished, so it is lower than the sum of the agents' rates. */
function allWorkingLines({ chosen }: ChartedPart): TonedText[] {
  const all = chosen.results.flatMap((one) => (isMeasurement(one) && one.allWorking) || [])
  const speed = speedOf(chosen)
  if (speed === undefined || 2 * all.length <= chosen.results.length) return []
  const isOps = speed.name === 'ops'
  const value = medianOf(all.map((one) => (isOps ? one.opsPerSecond : one.mibPerSecond)))
  const time = formatSeconds(medianOf(all.map(({ seconds }) => seconds)))
  const rate = `${describeValue({ ...speed, value })}${isOps ? ' ops/s' : ''}`
  return [{ text: `about ${rate} in the ${time} while all agents were working` }]
}

function mainReadings({ main, headline }: ChartedPart, point: Measurement): Reading[] {
  // Other metrics, such as the longest pause, only show if something happened.
  const others = point.metrics.map(({ name }) => name).filter((name) => !isUsual(name))
  const all = [...main, ...others].flatMap((name) => tellingReading(point, name) ?? [])
  return [...new Set([...(headline === undefined ? [] : [headline]), ...all])].filter(
    (one, at) => at === 0 || !isNothing(one, point.results),
  )
}

function figureOf(reading: Reading, { chosen }: ChartedPart): Figure {
  const { name, unit } = reading
  const label = metricOf(name)?.title ?? name
  const shown = valueText(reading, chosen.results)
  const text = label === unit ? `${shown} ${unit}` : name === 'throughput' ? shown : `${label} ${shown}`
  return { value: shown, label, text }
}

/** Why a step is outside the limit, unless its p99 shows that. */
const OUTSIDE_NOTES = {
  p99: '',
  errors: ': errors',
  late: ': agents late',
  rate: ': rate missed',
  no_latency: ': no latency',
  refuted: ': a later step broke the limit',
} as const

/** What the row of a step says about it. Empty for most. */
function markOf(point: Measurement, { points, chosen, judged, expect }: ChartedPart): string {
  const { limitedBy, outside, outsideBy, isChosen, isKnee } = point
  if (limitedBy !== undefined) return 'peak'
  if (outside !== undefined) return `outside${OUTSIDE_NOTES[outsideBy?.why ?? 'p99']}`
  if (isLevelKnee(point)) return 'knee'
  if (point === chosen && point !== judged) return 'fastest'
  if (!isChosen || points.length === 1 || !isCurve(point.steps)) return ''

  // The answer isn't the best step, and its knee isn't shown.
  const isSlower = (point === judged && point !== chosen) || (isKnee && turnsIn(point.steps).length > 0)
  if (!isSlower) return 'best'
  return expect.length > 0 ? 'judged by expect' : ''
}

/** With more kinds of operations, as in a captured log, a step only gets one row. The table of stages has the others. */
const OP_ROWS_MAX = 6

/** A row for each step, or without steps for each iteration. */
function tableOf(part: ChartedPart): Table {
  const { name, main, points, chosen } = part
  const settings = chosen.steps.map(({ setting }) => setting)
  const words = new Set(points.flatMap(({ repeat }) => repeat ?? []))
  if (settings.length > 0) {
    const rows = points.map((point): ResultRow => {
      const repeats = words.size === 0 ? [] : [plural(point.results.length, point.repeat ?? 'run')]
      const { scaling } = point
      const mark = markOf(point, part)
      return {
        labels: [...point.steps.map(({ value }) => value), ...repeats],
        stages: point.results,
        metrics: point.metrics,
        isBrief: point.results.some(({ ops }) => ops.length > OP_ROWS_MAX),
        isJudged: part.statement !== '' || part.expect.length > 0,
        note: [...(wasBuffered(point.results) ? ['buffered'] : []), ...(mark ? [`<- ${mark}`] : [])].join(' '),
        more:
          scaling === undefined
            ? {}
            : { 'speed-up': `${scaling.speedUp.toFixed(2)} x`, efficiency: formatPercent(scaling.efficiency) },
      }
    })
    return resultsTable(name, words.size === 0 ? settings : [...settings, 'median of'], rows, main)
  }
  const rows = points.flatMap(({ all, repeat }) =>
    all.map((stage, at): ResultRow => {
      const label = repeat === null ? stage.name : words.size === 1 ? `${at + 1}` : `${repeat} ${at + 1}`
      return { labels: [label], stages: [stage], metrics: stage.metrics }
    }),
  )
  return resultsTable(name, [words.size === 1 ? [...words].join() : 'iteration'], rows, main)
}

/** Nothing for a curve with a limit: its statement names the step. */
function stepLines(part: ChartedPart): TonedText[] {
  const { points, chosen, judged, statement, headline } = part
  // The row of a peak has the depth, but not a second setting.
  if (chosen.limitedBy !== undefined) return chosen.steps.length > 1 ? [{ text: `at ${stepsText(chosen)}` }] : []

  const last = points.at(-1)
  const where = stepsText(chosen)
  const turns = points.filter(({ isChosen }) => isChosen)
  if (turns.length > 1) {
    const isTie = turns.every(
      ({ metrics }) => readingIn(metrics, headline?.name ?? '', headline?.op)?.value === headline?.value,
    )
    if (!isTie || turns.some((turn) => failedIn(turn) !== failedIn(chosen)))
      return [{ text: `worst of ${turns.length} steps, at ${where}` }]
    return chosen.results.some(({ ops }) => ops.length > 0)
      ? [{ text: `first of ${turns.length} steps, at ${where}; the others have the same result` }]
      : []
  }
  if (chosen.steps.length === 0 || last === undefined) return []
  if (statement !== '') return points.some(({ lacksAgents }) => lacksAgents !== undefined) ? leftOutLines(points) : []

  const best = isLevelKnee(chosen) ? 'knee' : judged === chosen ? 'best' : 'fastest'
  const text = points.length === 1 ? `at ${where}` : `${best} at ${where}`
  return [{ text }, ...kneeLines(part), ...scalingLines(last), ...leftOutLines(points)]
}

function leftOutLines(points: readonly AnswerPoint[]): TonedText[] {
  const ended = new Set(points.flatMap((point) => (point.ended === '' ? [] : point.ended)))
  return [...ended].map((why) => ({ text: `further steps left out: ${why}` }))
}

/** About the last step, which has the most agents unless the plan lists them in another order. */
function scalingLines({ scaling, steps }: AnswerPoint): TonedText[] {
  if (scaling === undefined) return []
  const agents = steps.find(({ setting }) => setting === 'agents')?.value
  return [
    {
      text: `speed-up ${scaling.speedUp.toFixed(2)} with ${agents} agents, efficiency ${formatPercent(scaling.efficiency)}`,
    },
  ]
}

function repeatLines(part: ChartedPart, headline: Reading | undefined): TonedText[] {
  const { points, chosen } = part
  const lines: TonedText[] = []
  const { steady = null } = points.find((point) => point.steady !== null && isSameStep(point, chosen)) ?? {}
  if (steady !== null) lines.push(steadyLine(steady))

  const loads = metricOf(headline?.name ?? '')?.ofOp === undefined ? [] : loadsApart(chosen)
  if (loads.length === 0) return [...lines, ...rangeLines(chosen, headline)]
  const ranges = loads.flatMap(({ name, point }) => {
    const own = headlineOfLoad(part, point)
    // The row of a load may have several latencies.
    const figure = own?.unit === 'us' ? ` ${metricOf(own.name)?.title ?? own.name}` : ''
    return rangeLines(point, own).map(({ text }) => ({ text: `${name}${figure}: ${text}` }))
  })
  return [...lines, ...ranges]
}

/** "median of 3 runs, from 90 to 110 ops/s". Nothing for a single run. */
function rangeLines(chosen: AnswerPoint, headline: Reading | undefined): TonedText[] {
  if (headline?.lowest === undefined || headline.highest === undefined) return []
  const { lowest, highest, unit, name, value } = headline
  // Older formats have the median of `max` and `errors`.
  const { takesWorst, better } = metricOf(name) ?? {}
  const which = takesWorst && value === (better === 'lower' ? highest : lowest) ? 'worst' : 'median'
  const last = chosen.counted.length < chosen.sequences.length && chosen.steady !== null ? 'the last ' : ''
  const [from, to] = [lowest, highest].map((one) => describeValue({ name, value: one, unit }))
  const range = `${from === to ? 'each' : `from ${from} to`} ${to}${unit === 'ops/s' ? ' ops/s' : ''}`
  return [{ text: `${which} of ${last}${plural(chosen.counted.length, chosen.repeat ?? 'run')}, ${range}` }]
}

function isSameStep(a: AnswerPoint, b: AnswerPoint): boolean {
  return a.steps.every(({ value }, at) => value === b.steps[at]?.value)
}

function steadyLine(steady: NonNullable<AnswerPoint['steady']>): TonedText {
  const { rounds, window, isSteady, range, slope, allowedRange, allowedSlope } = steady
  const after = `${isSteady ? 'steady' : 'not steady'} after ${plural(rounds, 'round')}`
  const ranged = `range ${formatShare(range)}, allowed ${formatShare(allowedRange)}`
  const sloped = `slope ${formatShare(Math.abs(slope))}, allowed ${formatShare(allowedSlope)}`
  const why = rounds < window ? `it takes ${window} to tell` : `${ranged}; ${sloped}`
  return { text: `${after}: ${why}`, tone: isSteady ? undefined : 'warning' }
}
