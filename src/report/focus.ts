/** Chooses the stages whose course over time answers what the plan asks: those that broke a limit. Pure. */

import {
  type Answer,
  type Check,
  isCurve,
  metricOf,
  type RunSummary,
  readingIn,
  type StageSummary,
} from '../criteria/mod.ts'
import { formatValue, withoutZeros } from '../shared/format.ts'
import type { Focus } from './types.ts'

/** The metrics that are logged over time. */
const MEASURES: Readonly<Record<string, Focus['measure']>> = {
  ops: 'opsPerSecond',
  throughput: 'mibPerSecond',
  p50: 'p50Us',
  p99: 'p99Us',
}

/** Chooses the charts over time that come first on the page: for each measured stage, the iteration that is furthest beyond a broken limit. */
export function focusOf({ answers, stages, checks }: RunSummary): Focus[] {
  return answers.flatMap((answer) => {
    const results = stages.filter(({ sequence }) => answer.sequences.includes(sequence))
    const broken = checks.filter(({ stage, result }) => stage === answer.name && result === 'broken')
    return broken.flatMap((check) => limitIn(answer, results, check)).slice(0, 1)
  })
}

/** The iteration that is furthest beyond the limit. The log has all operations together, so a limit for one of several has no chart. */
function limitIn({ points }: Answer, results: readonly StageSummary[], { name, limit, unit }: Check): Focus[] {
  const [, op, metric = '', side] = /^(?:(.+)\.)?(\w+)_(above|below)$/.exec(name) ?? []
  const measure = MEASURES[metric]
  const hasCurve = points.some(({ steps }) => isCurve(steps))
  if (measure === undefined || limit === undefined || unit === undefined || hasCurve) return []
  const excess = ({ metrics }: StageSummary): number =>
    ((readingIn(metrics, metric)?.value ?? limit) - limit) * (side === 'below' ? 1 : -1)
  const label = `limit: ${metricOf(metric)?.title} ${side} ${withoutZeros(formatValue(limit, unit))}`
  return results
    .filter(
      ({ sequence, ops }) =>
        points.some(({ counted }) => counted.includes(sequence)) && ops.every((one) => one.op === (op ?? one.op)),
    )
    .sort((a, b) => excess(b) - excess(a))
    .slice(0, 1)
    .map(({ sequence }) => ({ sequence, measure, limit: { y: limit, label } }))
}
