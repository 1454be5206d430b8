/** One line for each measured stage: its load, its headline and its p99. Pure. */

import {
  type AnswerPoint,
  type Cause,
  describeValue,
  FINDINGS,
  headlineOf,
  isMeasurement,
  isReleased,
  metricOf,
  type Reading,
  readingIn,
  rowOf,
  type StageSummary,
  sentenceOf,
  speedOf,
  tellingReading,
  VERDICTS,
} from '../criteria/mod.ts'
import { isWatchedInFull } from '../criteria/pause-bounds.ts'
import { curveOf, isSize, linesIn, type Measurement } from '../results/mod.ts'
import { formatMeasured, formatShare, formatValue, listed, plural } from '../shared/format.ts'
import { sum } from '../shared/numbers.ts'
import { countsInTotals, listsNames } from '../work/operations.ts'
import { topicsOf } from './causes/topics.ts'
import type { ChartedPart } from './charts.ts'
import type { Figure, Headline, TonedText } from './shown.ts'
import { describeSizeAndDepth } from './size-and-depth.ts'
import { hasSeveralLoads, loadsApart } from './study/loads-apart.ts'
import { mergedSentence } from './warnings.ts'

/** Below one line, this many iterations get a sentence about their figures. The others are only named. */
const FIGURE_NOTES_MAX = 3

/**
 * Returns the parts of stages that get a headline: all except a part without operations, such as an audit, that has the same `statement` as
 * the part before it. If only the dropped part has the figure of the stage's first `expect`, the part before it takes over that figure.
 */
export function partsWithLines(parts: readonly ChartedPart[]): ChartedPart[] {
  const isCovered = (part: ChartedPart, at: number): boolean =>
    part.statement !== '' &&
    parts[at - 1]?.statement === part.statement &&
    part.chosen.results.every(({ ops }) => ops.length === 0)
  return parts.flatMap((part, at) => {
    if (isCovered(part, at)) return []
    const next = parts[at + 1]
    return next?.isExpected && !part.isExpected && isCovered(next, at + 1) ? { ...part, headline: next.headline } : part
  })
}

/**
 * Returns the headline (the summary line) of a measured stage, or one for each size if it steps through sizes, which don't compete as
 * depths do. If it also steps through another setting, each size shows its fastest step, or else the step with the same value as the
 * stage's chosen step.
 */
export function headlinesOf(part: ChartedPart, notes: readonly TonedText[]): Headline[] {
  const { name, points, chosen, main, headline } = part
  if (headline === undefined || !chosen.steps.some(isSize)) return withLoadsApart(headlineLine(part, notes), part)

  const likeChosen = points.filter(
    ({ steps, results, repeat }) =>
      results.length > 0 &&
      repeat === chosen.repeat &&
      steps.every((step, at) => isSize(step) || step.value === chosen.steps[at]?.value),
  )
  const sizes = likeChosen.map((point) => {
    const ofSize = points.filter(({ steps }) =>
      steps.every((one, at) => !isSize(one) || one.value === point.steps[at]?.value),
    )
    return point === chosen ? point : (curveOf(ofSize).leading ?? point)
  })
  const otherSizes = sizes.filter((point) => point !== chosen)
  return sizes.flatMap((point) => {
    const own = [name, ...point.steps.filter(isSize).map(({ value }) => value)].join('-')
    if (point === chosen)
      return withLoadsApart({ ...headlineLine(part, notes, otherSizes), name: own, answers: name }, part)

    // Without points, it repeats none of the totals of the stage.
    const ofSize = { ...part, name: own, chosen: point, headline: headlineOf(point, main, part.headlineLimits) }
    return withLoadsApart(
      { ...headlineLine({ ...ofSize, points: [] }, kneeLines(ofSize)), ...kneeBeside(ofSize) },
      ofSize,
    )
  })
}

/**
 * Replaces the line of a stage that has several loads by one for each load, because a blend of their figures is true of neither. The notes
 * of the stage follow the last one. A figure that only the stage has, such as its longest pause, keeps a line of its own.
 */
function withLoadsApart(whole: Headline, part: ChartedPart): Headline[] {
  const { chosen, headline } = part
  const loads = loadsApart(chosen)
  if (loads.length === 0) return [{ ...whole, notes: [...whole.notes, ...blendedLines(chosen)] }]

  const { name: stage, answers = stage, notes, tone, lacksAgents, knee } = whole
  const lines = loads.map(({ name, point }): Headline => {
    // A curve whose steps all broke its limit has no answer, and so none of its loads has one.
    const figures = figuresOf({ ...part, chosen: point, headline: headline && headlineOfLoad(part, point) })
    const failures = failuresIn(point.results)
    return { name: `${stage}: ${name}`, ...figures, ...(lacksAgents && { lacksAgents }), tone, notes: failures }
  })

  const failed = failuresIn(chosen.results)[0]?.text
  const ofStage = { answers, notes: notes.filter(({ text }) => text !== failed) }
  if (headline !== undefined && metricOf(headline.name)?.ofOp === undefined) {
    return [...lines, { ...whole, ...ofStage, load: '', rate: '', p99: '' }]
  }
  return lines.map((line) =>
    line === lines.at(-1)
      ? { ...line, ...(knee && { knee }), answers, notes: [...line.notes, ...ofStage.notes] }
      : line,
  )
}

/** Chooses the figure of one load as if it had run alone. */
export function headlineOfLoad(part: ChartedPart, point: Measurement): Reading | undefined {
  return headlineOf(point, part.main, part.headlineLimits) ?? speedOf(point)
}

/** Old results may lack the figures of each load. */
function blendedLines(point: Measurement): TonedText[] {
  const isBlend = hasSeveralLoads(point) && point.results.some(({ ops }) => ops.length > 0)
  return isBlend ? [{ text: `these figures blend ${point.depths?.length} different loads` }] : []
}

/** Names a step by its settings: "size 4KiB, concurrency 8". */
export function stepsText({ steps }: Pick<AnswerPoint, 'steps'>): string {
  return steps.map(({ setting, value }) => `${setting} ${value}`).join(', ')
}

/** The knee of the chosen step's curve with its rate, unless it is that step itself. */
function otherKnee({ chosen, points, headline }: ChartedPart): { knee: Measurement; rate: string } | undefined {
  const { knee } = curveOf(linesIn(points).find((line) => line.includes(chosen)) ?? [])
  if (knee === undefined || knee === chosen) return undefined

  const isRate = headline?.name === 'ops' || headline?.name === 'throughput'
  const rate = isRate ? readingIn(knee.metrics, headline.name, headline.op) : speedOf(knee)
  return rate && { knee, rate: figureIn(rate, knee.results).text }
}

function kneeBeside(part: ChartedPart): Pick<Headline, 'knee'> {
  const other = otherKnee(part)
  return other === undefined ? {} : { knee: `${other.rate} at ${stepsText(other.knee)}` }
}

/** Returns the note that names the knee of a load curve, with its rate and p99. Empty if no knee is shown, or if it is the chosen step. */
export function kneeLines(part: ChartedPart): TonedText[] {
  const other = otherKnee(part)
  if (other === undefined) return []

  const p99 = hasSeveralLoads(other.knee) ? undefined : tellingReading(other.knee, 'p99')
  const latency = p99 === undefined ? '' : `, p99 ${formatMeasured(p99.value, p99.unit)}`
  return [{ text: `knee at ${stepsText(other.knee)} (${other.rate}${latency})` }]
}

/**
 * Builds the one line of a measured stage: its load, main figure, rate, p99 and notes. `notes`: what else the line must say, such as the
 * step that it comes from. `apart`: the points that have lines of their own.
 */
export function headlineLine(
  part: ChartedPart,
  notes: readonly TonedText[],
  apart: readonly Measurement[] = [],
): Headline {
  const { name, headline, chosen, verdict } = part
  const { results } = chosen
  const hasSpeed = results.every(isMeasurement)
  const isStated =
    part.statement !== '' && headline?.op === null && FINDINGS.some((kind) => kind.states?.(headline.name, results))
  const { fewest, all } = agentsIn(results)
  return {
    name,
    ...figuresOf(part),
    ...(isStated && { isStated }),
    ...(fewest < all && { lacksAgents: true }),
    ...kneeBeside(part),
    tone: VERDICTS[verdict].tone,
    notes: [
      ...notes,
      ...figureNotesOf(part, apart),
      ...answersOf(part),
      ...(hasSpeed ? namesIn(chosen) : []),
      ...(hasSpeed ? failuresIn(results) : []),
      ...whoseWork(results),
    ],
  }
}

function figuresOf({ headline, chosen }: ChartedPart): Pick<Headline, 'load' | 'figure' | 'rate' | 'p99'> {
  const { results } = chosen
  const isRate = headline?.name === 'ops' || headline?.name === 'throughput'
  const hasSpeed = results.every(isMeasurement)
  const p99 = hasSpeed ? tellingReading(chosen, 'p99') : undefined
  const speed = isRate || !hasSpeed ? undefined : speedOf(chosen)
  return {
    load: hasSpeed ? describeSizeAndDepth(chosen) : '',
    figure: headline === undefined ? null : figureIn(headline, results),
    rate: speed === undefined ? '' : figureIn(speed, results).text,
    p99: p99 === undefined ? '' : formatMeasured(p99.value, p99.unit),
  }
}

/** "12,700 ops/s", "263 MiB/s", "mean 6.49 ms", "get p99 12.7 ms". */
export function figureIn(reading: Reading, results: readonly StageSummary[]): Figure {
  const { name, op, value, unit } = reading
  const ops = new Set(results.flatMap((one) => one.ops.map((figures) => figures.op)).filter(countsInTotals))
  const of = op === null || (ops.size === 1 && ops.has(op)) ? '' : `${op} `
  if (name === 'ops') {
    const rate = formatValue(value, unit)
    return { value: rate, label: `${of}ops/s`, text: `${of}${rate} ops/s` }
  }
  const shown = valueText(reading, results)
  const title = metricOf(name)?.title ?? name
  const label = of + (name === 'mean' ? 'mean latency' : title)
  return { value: shown, label, text: `${of}${name === 'throughput' ? '' : `${title} `}${shown}` }
}

/** Formats the value of a reading. A longest pause of 0 becomes "unknown" if an agent may have missed a pause in these results. */
export function valueText(reading: Omit<Reading, 'op'>, results: readonly StageSummary[]): string {
  const isUnknown =
    reading.name === 'pause' && reading.value === 0 && results.some((one) => one.watchesPauses && !isWatchedInFull(one))
  return isUnknown ? 'unknown' : describeValue(reading)
}

/** Tells whether a cause is shown as a note below its stage's headline, instead of among the checks and warnings. */
export function isNoteOfStage({ code }: Cause): boolean {
  const row = rowOf(code)
  return row?.severity === 'note' && (row.shown === 'as_answer' || row.shown === 'with_figures')
}

/** Some warnings stand below their row too, because they change what its figures stand for. */
function isBelowRow(cause: Cause): boolean {
  return isNoteOfStage(cause) || rowOf(cause.code)?.shown === 'below_row'
}

/** A total, such as the verified reads, counts all steps. Other notes, such as how long the storage took to recover, are about the chosen step. */
function answersOf({ chosen, points }: ChartedPart): TonedText[] {
  const ofAllSteps = [...new Set(points.flatMap(({ all }) => all))]

  return [
    ...answersIn(chosen.all, (cause) => isBelowRow(cause) && !isTotal(cause) && !isAboutFigures(cause)),
    ...answersIn(ofAllSteps, isTotal),
  ]
}

function isAboutFigures({ code }: Cause): boolean {
  return rowOf(code)?.shown === 'with_figures'
}

/**
 * A line stands for all steps and runs of its part, so it has the notes of each, such as a rate that didn't hold. The chosen step
 * comes first. Early rounds that no figure counts are expected to differ.
 */
function figureNotesOf({ chosen, points }: ChartedPart, apart: readonly Measurement[]): TonedText[] {
  const ofPoints = [chosen, ...points.filter((point) => !apart.includes(point))].flatMap(({ results }) => results)
  const iterations = [...new Set(ofPoints)]
  const noted = iterations.filter(({ causes }) => causes.some(isAboutFigures))

  const told = noted
    .slice(0, FIGURE_NOTES_MAX)
    .flatMap(({ name, causes }) =>
      causes.filter(isAboutFigures).map((cause) => (iterations.length > 1 ? `${name}: ` : '') + sentenceOf(cause).text),
    )
  const others = noted.slice(FIGURE_NOTES_MAX).map(({ name }) => name)
  const rest = others.length === 0 ? [] : [`likewise ${listed(others)}`]
  return [...told, ...rest].map((text) => ({ text }))
}

function isTotal(cause: Cause): boolean {
  const merge = rowOf(cause.code)?.merge
  return isBelowRow(cause) && typeof merge === 'object' && 'total' in merge
}

function answersIn(all: readonly StageSummary[], isWanted: (cause: Cause) => boolean): TonedText[] {
  const notes = all.flatMap(({ sequence, causes }) => causes.filter(isWanted).map((cause) => ({ ...cause, sequence })))

  return [...topicsOf(notes, all).values()].map(({ told }) => {
    const { text } = mergedSentence(told, all[0]?.members ?? [])
    const names = all.filter(({ sequence }) => told.some((one) => one.sequence === sequence)).map(({ name }) => name)
    return { text: names.length === all.length ? text : `${listed(names)}: ${text}` }
  })
}

/** Rates leave failed operations out, and so do latencies unless they timed out. So the line must not look like a success. */
function failuresIn(results: readonly StageSummary[]): TonedText[] {
  const ops = results.flatMap((one) => one.ops)
  const errors = sum(ops, (one) => one.errors)
  if (errors === 0) return []
  const share = formatShare(errors / (errors + sum(ops, (one) => one.count)))
  const which = ops.some(({ unanswered }) => unanswered) ? 'the rate leaves' : 'these figures leave'
  return [{ text: `${which} out ${plural(errors, 'failed operation')} (${share})`, tone: 'warning' }]
}

function agentsIn(results: readonly StageSummary[]): { fewest: number; all: number } {
  const fewest = Math.min(...results.map(countWorkers))
  const all = Math.max(...results.map(({ members, absent }) => members.length + absent.length))
  return { fewest, all }
}

/**
 * Returns how many agents have work in an iteration's results. An agent that failed before its load, as in its listing, has a report but
 * doesn't count.
 */
export function countWorkers({ counted, partial, agents, ops }: StageSummary): number {
  const failedEarly = agents.filter(
    (one) => one.status === 'failed' && one.ops.length === 0 && counted.includes(one.name),
  )
  return counted.length + partial.length - (ops.length > 0 ? failedEarly.length : 0)
}

function whoseWork(results: readonly StageSummary[]): TonedText[] {
  const { fewest, all } = agentsIn(results)
  const inPart = results
    .filter(isReleased)
    .flatMap(({ agents, partial }) => agents.filter(({ name }) => partial.includes(name)))
  // Results up to format 5 only have the last process of each agent.
  const {
    away = [],
    resumed = [],
    stopped = [],
  } = Object.groupBy(inPart, ({ processes, partial }) => {
    if (processes !== undefined) return 'away'
    return partial ? 'stopped' : 'resumed'
  })
  const names = [...new Set(away.map(({ name }) => name))]

  const texts = [
    ...(fewest < all ? [`the work of ${fewest} of ${plural(all, 'agent')}`] : []),
    ...whoStopped(results, stopped),
    ...(names.length > 0 ? [`${listed(names)} worked for a part of the time`] : []),
    ...(resumed.length > 0 ? ['agents that came back count only since their return'] : []),
  ]
  return texts.map((text) => ({ text, tone: 'warning' }))
}

/**
 * A barrier may abort after agents have worked for the whole time. The note then only names the others. `stopped`: those whose work counts
 * although it was cut short.
 */
function whoStopped(results: readonly StageSummary[], stopped: StageSummary['agents']): string[] {
  const cut = results.filter((one) => !isReleased(one) || one.agents.some((agent) => stopped.includes(agent)))
  const ranToEnd = ({ status, partial, ops }: StageSummary['agents'][number]): boolean =>
    status === 'ok' && !partial && ops.length > 0
  if (!cut.every(({ agents }) => agents.some(ranToEnd))) return ['stopped early']

  const ofAborted = cut.flatMap((one) => (isReleased(one) ? [] : one.agents.filter(({ partial }) => partial)))
  const failed = cut.flatMap(({ agents }) => agents.filter(({ status, ops }) => status === 'failed' && ops.length > 0))
  const names = new Set([...stopped, ...ofAborted, ...failed].map(({ name }) => name))
  return names.size === 0 ? [] : [`${listed([...names])} stopped early`]
}

/** A rate of listings says little without their length. */
function namesIn({ metrics, results }: Measurement): TonedText[] {
  const listings = results.flatMap(({ ops }) => ops).filter(({ op, count }) => listsNames(op) && count > 0)

  return [...new Set(listings.map(({ op }) => op))].map((op) => {
    const rate = readingIn(metrics, 'names', op)
    const length = readingIn(metrics, 'names_per_listing', op)
    if (rate === undefined || length === undefined) return { text: `${op}: names/s unknown` }

    const perListing = formatMeasured(length.value, length.unit)
    return { text: `${op}: ${formatMeasured(rate.value, rate.unit)} names/s, ${perListing} per listing` }
  })
}
