/** Follows the headline of each stage over the runs, and says in one sentence what changed, and since which run. Pure. */

import { metricOf, type Reading, type Unit } from '../../model/mod.ts'
import { formatDate, formatPercent, formatValue, listed, plural } from '../../shared/format.ts'
import type { Tone } from '../shown.ts'
import { type Change, changeOfFew, courseOf, SAME_SHARE } from './changes.ts'
import { type ComparedRun, noiseBetween, type Subject, type Subjects, valueIn } from './subjects.ts'

export interface Trend {
  /** One sentence. */
  readonly text: string
  /** Missing if nothing changed. */
  readonly tone?: Tone | undefined
  readonly series: readonly Series[]
}

/** One metric of a measured stage, or of one of its parts, in all runs. */
export interface Series {
  readonly stage: string
  readonly metric: string
  readonly unit: Unit
  readonly isHeadline: boolean
  /** Null for runs without it. */
  readonly values: readonly (number | null)[]
  /** The share by which equal runs may differ; null if it isn't known. */
  readonly noise: number | null
  /** In order of time. `since` is an index of the runs. */
  readonly changes: readonly Change[]
}

/** A change of these units makes a storage slower or faster. */
const SPEEDS: readonly Unit[] = ['ops/s', 'MiB/s', 'us', 's']

/** `unread`: how many folders couldn't be read. */
export function trendOf(runs: readonly ComparedRun[], subjects: readonly Subjects[], unread: number): Trend {
  const answers = subjects.map(
    (own) => new Map([...own.values()].flatMap((one) => (one.followed.length > 0 ? [[one.part, one]] : []))),
  )
  // The newest run that has a stage says which metrics matter.
  const series = [...new Map(answers.flatMap((own) => [...own]))].flatMap(([stage, { followed }]) => {
    const inRuns = answers.map((own) => own.get(stage))
    const all = followed.flatMap((reading) => seriesOf(stage, reading, inRuns))
    return all.map((one, at): Series => ({ ...one, isHeadline: at === 0 }))
  })
  const { text, tone } = changeIn(series, runs) ?? noChangeIn(series, runs)
  const lacking = series.filter(({ isHeadline, values }) => isHeadline && values.at(-1) === null)
  const gaps = [
    ...(lacking.length === 0 ? [] : [`the newest run has no result of ${listed(lacking.map(({ stage }) => stage))}`]),
    ...(unread === 0 ? [] : [`${plural(unread, 'folder')} couldn't be read`]),
  ]
  return { text: `${[text, ...gaps].join('; ')}.`, tone: gaps.length > 0 && tone !== 'bad' ? 'warning' : tone, series }
}

function seriesOf(stage: string, { name, op, unit }: Reading, inRuns: readonly (Subject | undefined)[]) {
  const values = inRuns.map((one) => (one === undefined ? null : valueIn(one.metrics, name, op)))
  const known = values.filter((value) => value !== null)
  if (known.length < 2 || known.every((value) => value === 0)) return []
  const [base, other, change] = [inRuns[0], inRuns.at(-1), shareOf({ from: known[0] ?? 0, to: known.at(-1) ?? 0 })]
  const ofFew = () => {
    const noise =
      base === undefined || other === undefined || change === null ? null : noiseBetween(base, other, name, op, change)
    return { noise, changes: changeOfFew(values, noise) }
  }
  return [{ stage, metric: name, unit, values, ...(courseOf(values) ?? ofFew()) }]
}

/** Null if it rose from 0. */
export function shareOf({ from, to }: Pick<Change, 'from' | 'to'>): number | null {
  return from === 0 ? null : to / from - 1
}

/** One run proves nothing, so it only gets a warning, and only if it is worse. */
export function toneOf(metric: string, { kind, from, to }: Change): Tone | undefined {
  const isBetter = to > from === (metricOf(metric)?.better === 'higher')
  if (kind === 'newest') return isBetter ? undefined : 'warning'
  return isBetter ? 'good' : 'bad'
}

/** The latest lasting change, unless that was for the better or there is none, and the newest run is worse. */
export function latestOf({ metric, changes }: Pick<Series, 'metric' | 'changes'>): Change | undefined {
  const lasting = changes.findLast(({ kind }) => kind !== 'newest')
  const alarming = changes.find((one) => toneOf(metric, one) === 'warning')
  return lasting !== undefined && toneOf(metric, lasting) === 'bad' ? lasting : (alarming ?? lasting)
}

export function titleOf({ metric }: Series): string {
  return { ops: 'rate', mean: 'mean latency' }[metric] ?? metricOf(metric)?.title ?? metric
}

export function withUnit(value: number, unit: Unit): string {
  return `${formatValue(value, unit)}${unit === 'ops/s' ? ' ops/s' : ''}`
}

type Sentence = Pick<Trend, 'text' | 'tone'>

/** Names one change: the worst, of a headline if possible. */
function changeIn(series: readonly Series[], runs: readonly ComparedRun[]): Sentence | null {
  const found = series.flatMap((one) => {
    const change = latestOf(one)
    return change === undefined ? [] : { one, change, tone: toneOf(one.metric, change) }
  })
  const rank = ({ one, tone }: (typeof found)[number]): number =>
    2 * ['bad', 'warning', 'good'].indexOf(tone ?? '') + (one.isHeadline ? 0 : 1)
  const size = ({ change }: (typeof found)[number]): number => Math.abs(shareOf(change) ?? 1e9)
  const [first] = found.sort((a, b) => rank(a) - rank(b) || size(b) - size(a))
  if (first === undefined) return null
  const { one, change, tone } = first
  const { kind, since, from, to } = change
  const [worse, better] = SPEEDS.includes(one.unit) ? ['Slower', 'Faster'] : ['Worse', 'Better']
  const run = describeRun(runs[since])
  const when = kind === 'newest' ? `in the newest run, ${run}, which may be an outlier` : `since ${run}`
  const share = shareOf(change)
  const how = `${to > from ? 'rose' : 'fell'}${kind === 'drift' ? ' gradually' : ''}${share === null ? '' : ` by ${formatPercent(Math.abs(share))}`}`
  const start =
    one.changes[0] === change ? '' : ` (at first it was ${formatValue(one.changes[0]?.from ?? 0, one.unit)})`
  const others = [...new Set(found.map((other) => other.one.stage))].filter((stage) => stage !== one.stage)
  const what = `the ${titleOf(one)} of ${one.stage} ${how}, from ${formatValue(from, one.unit)} to ${withUnit(to, one.unit)}${start}`
  const also = others.length === 0 ? '' : `; ${listed(others)} changed too`
  return { text: `${tone === 'good' ? better : worse} ${when}: ${what}${also}`, tone }
}

function describeRun(run: ComparedRun | undefined): string {
  const name = run?.folder ?? run?.name ?? ''
  return typeof run?.startedAt === 'number' ? `${formatDate(run.startedAt)} (${name})` : name
}

function noChangeIn(series: readonly Series[], runs: readonly ComparedRun[]): Sentence {
  if (series.length === 0) return { text: 'No measured stage ran to its end in two of these runs', tone: 'warning' }
  const start = runs.find(({ startedAt }) => startedAt !== null)?.startedAt ?? null
  const all = `${plural(runs.length, 'run')}${start === null ? '' : ` since ${formatDate(start)}`}`
  const unsure = series.find(({ noise, values }) => {
    const known = values.filter((value) => value !== null)
    return noise === null && Math.max(...known) > (1 + SAME_SHARE) * Math.min(...known)
  })
  if (unsure === undefined) return { text: `No change in ${all}: the differences are within the noise` }
  const values = unsure.values.flatMap((value) => (value === null ? [] : withUnit(value, unsure.unit)))
  const what = `the ${titleOf(unsure)} of ${unsure.stage} was ${values.join(', then ')}`
  return { text: `No clear change in ${all}: ${what}, but the runs are too few and too short to tell that from noise` }
}
