/** Makes the entry of a stage in `answers`: its figures with the headline first, and its sentence. It decides no check. Pure. */

import {
  type Answer,
  type Cause,
  describeCause,
  FINDINGS,
  firstExpected,
  headlineOf,
  metricOf,
  type Reading,
  type StageOutline,
  type StageSummary,
  type Verdict,
} from '../../criteria/mod.ts'
import { type Measurement, storedPoint } from '../figures/measurement.ts'
import { joinReadings } from '../figures/points.ts'

interface Concluded {
  readonly points: readonly Measurement[]
  /** The metrics by which its kind is judged. */
  readonly wanted: readonly string[]
  /** The iterations that ran. */
  readonly results: readonly StageSummary[]
  /** The causes that name the best step of its curve, or say why there is none. */
  readonly stated: readonly Cause[]
  readonly verdict: Verdict
}

/**
 * Returns a stage's entry in `answers` of summary.json: its figures with the headline first, its points and its verdict. The list is empty
 * if nothing was measured and nothing is expected.
 */
export function answerOf(stage: StageOutline, concluded: Concluded): Answer[] {
  const { points, results, verdict } = concluded
  const expectations = results.flatMap((iteration) => iteration.expectations ?? [])
  if (points.every(({ metrics }) => metrics.length === 0) && expectations.length === 0) return []

  const chosen = points.filter(({ isChosen }) => isChosen)
  const parts = worstOfTurns(chosen)
  const main = mainMetricsOf(concluded)
  const headline = headlineOfStage(stage, parts, main)

  const rank = (reading: Reading): number => {
    if (reading === headline) return -1
    return main.includes(reading.name) ? main.indexOf(reading.name) : main.length
  }

  const answer: Answer = {
    name: stage.name,
    type: stage.type,
    sequences: results.map(({ sequence }) => sequence),
    verdict,
    metrics: parts.flatMap(({ metrics }) => metrics).sort((a, b) => rank(a) - rank(b)),
    text: answerInWords(concluded),
    main,
    expectations,
    points: points.map(storedPoint),
  }
  return [answer]
}

/** Those of its kind that it has measured, and then the special ones that it has. */
function mainMetricsOf({ points, wanted }: Concluded): string[] {
  const measured = points.flatMap(({ metrics }) => metrics.map(({ name }) => name))
  return [...new Set([...wanted.filter((name) => measured.includes(name)), ...measured.filter(isSpecial)])]
}

/** Only some stages have such a metric, so it is worth showing: the number of lost objects, for example. */
function isSpecial(name: string): boolean {
  const { ofOp, isSecondary } = metricOf(name) ?? {}
  return name === 'names' || (ofOp === undefined && !isSecondary)
}

/** Each part has a headline. The first limit, or the kind's own metric, may be about a later part: `lost` comes from the audit. */
function headlineOfStage(
  { expect }: StageOutline,
  parts: readonly Measurement[],
  main: readonly string[],
): Reading | undefined {
  const ofParts = parts.flatMap((point) => headlineOf(point, main, expect) ?? [])
  const expected = ofParts.find(({ name }) => name === firstExpected(expect)?.metric)
  const ofKind = ofParts.find(({ name }) => name === main[0] && isSpecial(name))

  return expected ?? ofKind ?? ofParts[0]
}

/** "8 promises: 8 held", or the best step within the limit of a curve. Empty if the figures say all. */
function answerInWords({ results, stated }: Concluded): string {
  const ofKind = FINDINGS.map((kind) => kind.answer?.(results) ?? '').join('')
  return ofKind || stated.map((cause) => describeCause(cause)).join('. ')
}

/** One point for each part. Only a part with turns has several chosen points. */
function worstOfTurns(chosen: readonly Measurement[]): Measurement[] {
  return [...Map.groupBy(chosen, ({ part }) => part).values()].flatMap((own) => {
    const turns = own.map(({ metrics, results }) => ({ metrics, name: results[0]?.name ?? '' }))
    return own.slice(0, 1).map((first) => ({ ...first, metrics: joinReadings(turns, { isWorst: true }) }))
  })
}
