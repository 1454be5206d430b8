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
} from '../../model/mod.ts'
import type { Point } from '../figures/curves.ts'

import { joinReadings } from '../figures/points.ts'

/** The rules that differ between the formats of results. */
export interface AnswerRules {
  /** Older formats keep the order of metrics that they were released with. */
  readonly hasHeadlines: boolean
  /** Older formats keep the steps that they chose, and the median of `max` and `errors`. */
  readonly countsWaiting: boolean
}

interface Concluded {
  readonly points: readonly Point[]
  readonly wanted: readonly string[]
  /** The iterations that ran. */
  readonly results: readonly StageSummary[]
  /** The causes about the limit of its curve. */
  readonly limited: readonly Cause[]
  readonly verdict: Verdict
}

/** None if nothing was measured and nothing is expected. */
export function answerOf(
  stage: StageOutline,
  { points, wanted, results: ran, limited, verdict }: Concluded,
  rules: AnswerRules,
): Answer[] {
  const chosen = worstOfTurns(
    points.filter(({ isChosen }) => isChosen),
    rules,
  )
  const expectations = ran.flatMap((one) => one.expectations)
  const readings = chosen.flatMap(({ metrics }) => metrics)
  if (points.every(({ metrics }) => metrics.length === 0) && expectations.length === 0) return []

  const names = new Set(points.flatMap(({ metrics }) => metrics.map(({ name }) => name)))
  const special = [...names].filter((name) => metricOf(name)?.ofOp === undefined && !metricOf(name)?.isSecondary)
  const main = [...new Set([...wanted.filter((name) => names.has(name)), ...special])]

  // The first expectation, or the kind's own metric, may be about a later part.
  const heads = (rules.hasHeadlines ? chosen : []).flatMap((point) => headlineOf(point, main, stage.expect) ?? [])
  const asked = [firstExpected(stage.expect)?.metric, ...main.slice(0, 1).filter((name) => special.includes(name))]
  const [headline] = [...asked.flatMap((metric) => heads.filter(({ name }) => name === metric)), ...heads]
  const rank = (one: Reading): number => {
    if (one === headline) return -1
    return main.includes(one.name) ? main.indexOf(one.name) : main.length
  }

  const answer: Answer = {
    name: stage.name,
    type: stage.type,
    sequences: ran.map(({ sequence }) => sequence),
    verdict,
    metrics: readings.toSorted((a, b) => rank(a) - rank(b)),
    text:
      FINDINGS.map((kind) => kind.answer?.(ran) ?? '').join('') || limited.map((one) => describeCause(one)).join('. '),
    main,
    expectations,
    points: points.map(({ role: _, results: __, all: ___, ...point }) => point),
  }
  return [answer]
}

/** One point for each part. Only a part with turns has several chosen points. */
function worstOfTurns(chosen: readonly Point[], { countsWaiting }: AnswerRules): Point[] {
  return [...Map.groupBy(chosen, ({ part }) => part).values()].flatMap((own) => {
    const turns = own.map(({ metrics, results }) => ({ metrics, name: results[0]?.name ?? '' }))
    return own.slice(0, 1).map((first) => ({ ...first, metrics: joinReadings(turns, countsWaiting, true) }))
  })
}
