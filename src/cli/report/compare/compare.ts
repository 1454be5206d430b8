/** Compares the answers of runs: each step and part of a stage by its median, never single rounds or runs. Pure. */

import {
  type AnswerPoint,
  isCurve,
  LISTING_METRICS,
  metricOf,
  type RunSummary,
  readingIn,
  rowOf,
  type StageSummary,
  type Unit,
} from '../../model/mod.ts'
import { describeDamage, type PerfRow } from '../../results/mod.ts'
import { listed } from '../../shared/format.ts'
import { mergedSentence } from '../warnings.ts'
import { factorOfFormats, recounted } from './across-formats.ts'
import { SAME_SHARE } from './changes.ts'
import {
  type ComparedRun,
  type Digest,
  digestOf,
  figureOf,
  noiseBetween,
  opsOf,
  type Subject,
  type Subjects,
  subjectsOf,
  valueIn,
} from './subjects.ts'
import { type Trend, trendOf } from './trend.ts'

export interface ComparedRow {
  readonly stage: string
  readonly op: string
  readonly measure: string
  readonly base: number
  readonly other: number
  /** `other` divided by `base`; null if `base` is 0. */
  readonly ratio: number | null
}

export interface Comparison {
  readonly base: ComparedRun
  readonly other: ComparedRun
  /** All runs, from `base` to `other`. */
  readonly runs: readonly ComparedRun[]
  readonly rows: readonly ComparedRow[]
  readonly stages: readonly ComparedStage[]
  /** Load curves that the first and the last run have in common. */
  readonly curves: readonly ComparedCurve[]
  /** What changed in the plan from the first run to the last. */
  readonly changes: readonly string[]
  /** Why the runs may not be directly comparable. */
  readonly warnings: readonly string[]
  /** Sentences: what the first run measured and the last run didn't, so that it can't be judged. */
  readonly unjudged: readonly string[]
  /** What changed over all runs, and since when. Missing in comparisons that were saved by older releases. */
  readonly trend?: Trend
}

export interface ComparedCurve {
  readonly name: string
  readonly setting: string
  readonly base: Curve
  readonly other: Curve
}

/** A stage that ran with several values of one setting. */
export interface Curve {
  readonly name: string
  readonly setting: string
  readonly points: readonly CurvePoint[]
  /** Sequence of the step from which on more load mostly raises the latency; null if no step shows it. */
  readonly knee: number | null
  /** Why the last steps were left out; empty if all ran. */
  readonly ended: string
}

type Totals = 'count' | 'bytes' | 'errors' | 'opsPerSecond' | 'mibPerSecond' | 'meanUs' | 'p50Us' | 'p99Us'

interface CurvePoint extends Readonly<Record<Totals, number>> {
  readonly sequence: number
  readonly value: string
  /** How many agents the results are from. */
  readonly agents: number
}

/** One operation of a stage, in all runs. */
export interface ComparedStage {
  readonly stage: string
  /** `all` for metrics of the stage as a whole. */
  readonly op: string
  /** False for stages that prepare the storage or clean it up, and for rounds before runs. */
  readonly isMeasured: boolean
  readonly measures: readonly ComparedMeasure[]
}

export interface ComparedMeasure {
  /** `IOPS`, `Throughput`, `p50`, `p99`, `Errors`, or the title of another metric. */
  readonly name: string
  readonly metric: string
  readonly unit: Unit
  /** Whether this kind of stage is judged by it. */
  readonly isJudged: boolean
  /** Null for runs without it. */
  readonly values: readonly (number | null)[]
  /** Of the last run to the first, -0.15 for 15 % less; null if it can't be calculated. */
  readonly change: number | null
  /** The share by which equal runs may differ, 0.04 for 4 %. Missing if it isn't known. */
  readonly noise?: number
  /** If the first run has an older format: what is left of `change` if its figure is counted as that of the last run. */
  readonly ownChange?: number
  /** A rule of the newer result format may explain any change for the worse. */
  readonly mayBeOfFormat?: true
  readonly verdict: 'better' | 'worse' | 'same'
}

export interface ComparedMore {
  /** Runs between the two, in order of time. */
  readonly between?: readonly RunSummary[]
  /** What changed in the plan from the first run to the last. */
  readonly changes?: readonly string[]
  /** Performance logs of the first and of the last run, which show how much equal runs vary. */
  readonly logs?: readonly [base: readonly PerfRow[], other: readonly PerfRow[]]
}

/** These are shown for every stage, beside its own metrics. Their names in `rows` and `measures` are released. */
const USUAL = [
  { metric: 'ops', row: 'ops/s', name: 'IOPS', key: 'opsPerSecond' },
  { metric: 'throughput', row: 'MiB/s', name: 'Throughput', key: 'mibPerSecond' },
  { metric: 'p50', row: 'p50 us', name: 'p50', key: 'p50Us' },
  { metric: 'p99', row: 'p99 us', name: 'p99', key: 'p99Us' },
  { metric: 'errors', row: 'errors', name: 'Errors', key: 'errors' },
] as const

export function compareRuns(base: RunSummary, other: RunSummary, more: ComparedMore = {}): Comparison {
  const all = [base, ...(more.between ?? []), other].map((run) => digestOf(run))
  return compareMany(all, base, other, more)
}

/**
 * `all`: the runs in order of time, from `base` to `other`. `unread`: a sentence for each folder that couldn't be read, and so may
 * have been the newest.
 */
export function compareMany(
  all: readonly Digest[],
  base: RunSummary,
  other: RunSummary,
  { changes = [], logs, unread = [] }: Omit<ComparedMore, 'between'> & { readonly unread?: readonly string[] },
): Comparison {
  const [first, last] = [subjectsOf(base, logs?.[0]), subjectsOf(other, logs?.[1])]
  const subjects = [first, ...all.slice(1, -1).map((one) => one.subjects), last]
  const names = new Set(subjects.flatMap((own) => [...own.keys()]))
  const runs = all.map(({ run }) => run)
  // Plans are numbered from 1 again after a restart, so runs may have the same name.
  const called = runs.map(
    ({ name, folder = name }, at) => `${letterOf(at, runs.length)} (${runs.length > 2 ? folder : name})`,
  )
  const others = curvesOf(other)
  return {
    base: runs[0] ?? digestOf(base).run,
    other: runs.at(-1) ?? digestOf(other).run,
    runs,
    rows: [...first].flatMap(([name, subject]) => rowsOf(name, subject, last.get(name))),
    stages: [...names].flatMap((name) =>
      comparedStages(
        name,
        subjects.map((own) => own.get(name)),
      ),
    ),
    curves: curvesOf(base).flatMap((curve) => {
      const { name, setting } = curve
      const twin = others.find((one) => one.name === name && one.setting === setting)
      return twin === undefined ? [] : [{ name, setting, base: curve, other: twin }]
    }),
    changes,
    warnings: [
      ...unread,
      ...differences(all, changes.length > 0),
      ...all.flatMap((run, at) => unfinished(run, called[at])),
      ...recounts(first, last, called),
      ...gaps(all, called),
      ...doubts(all, called),
    ],
    unjudged: [
      ...unread,
      ...unfinished(base, called[0]),
      ...unfinished(other, called.at(-1)),
      ...lacking(first, last, called.at(-1)),
    ],
    trend: trendOf(runs, subjects, unread.length),
  }
}

function rowsOf(stage: string, subject: Subject, twin: Subject | undefined): ComparedRow[] {
  return opsOf(subject).flatMap((op) =>
    USUAL.flatMap(({ row: measure, key }) => {
      const [base, other] = [figureOf(subject, op, key), twin === undefined ? null : figureOf(twin, op, key)]
      return base === null || other === null
        ? []
        : [{ stage, op, measure, base, other, ratio: base === 0 ? null : other / base }]
    }),
  )
}

/** What at least two runs have, the headline first. */
function comparedStages(stage: string, inRuns: readonly (Subject | undefined)[]): ComparedStage[] {
  const known = inRuns.filter((one) => one !== undefined)
  const main = known.at(-1)?.main ?? []
  const own = main.filter((name) => metricOf(name)?.ofOp === undefined)
  const usual = new Set([
    ...USUAL.map(({ metric }) => metric),
    ...main.filter((name) => !own.includes(name)),
    ...LISTING_METRICS,
  ])
  // A kind's own headline comes before the usual rows.
  const names = own.includes(main[0] ?? '') ? [...own, ...usual] : [...usual, ...own]
  return [null, ...new Set(known.flatMap(({ errors }) => [...errors.keys()]))].flatMap((op) => {
    const measures = (op === null ? own : names).flatMap((name) => measureOf(name, op, inRuns, main.includes(name)))
    return measures.length === 0 ? [] : [{ stage, op: op ?? 'all', isMeasured: main.length > 0, measures }]
  })
}

function measureOf(
  metric: string,
  op: string | null,
  inRuns: readonly (Subject | undefined)[],
  isMain: boolean,
): ComparedMeasure[] {
  const rule = metricOf(metric)
  // Errors are released as a count.
  const isCount = metric === 'errors' && op !== null
  const values = inRuns.map((one) =>
    one === undefined ? null : isCount ? (one.errors.get(op) ?? null) : valueIn(one.metrics, metric, op),
  )
  const known = values.filter((value) => value !== null)
  if (rule === undefined) return []

  // An older run has the listings, but not their names.
  const hasOperation = inRuns.filter((one) => one?.errors.has(op ?? '')).length > 1
  if (LISTING_METRICS.includes(metric) && known.length === 1 && hasOperation) {
    return [{ name: rule.title, metric, unit: rule.unit, isJudged: false, values, change: null, verdict: 'same' }]
  }
  if (known.length < 2 || known.every((value) => value === 0)) return []

  const [first = 0, last = 0] = [known[0], known.at(-1)]
  const change = first === 0 ? null : last / first - 1
  const [base, other] = [inRuns[0], inRuns.at(-1)]
  const noise =
    change === null || isCount || base === undefined || other === undefined
      ? null
      : noiseBetween(base, other, metric, op, change)
  const factor = isCount ? 1 : factorOfFormats(base, other, metric, op)
  const own = change === null || factor === null || factor === 1 ? change : withoutFactor(change, factor, rule.better)
  const isSame = own === null ? first === last : Math.abs(own) < Math.max(SAME_SHARE, noise ?? 0)
  const rise = own ?? last - first
  const isBetter = rule.better === 'higher' ? rise > 0 : rise < 0
  const measure: ComparedMeasure = {
    name: USUAL.find((one) => one.metric === metric)?.name ?? rule.title,
    metric,
    unit: isCount ? 'count' : rule.unit,
    isJudged: isMain && values[0] !== null && values.at(-1) !== null,
    values,
    change,
    ...(own === null || own === change ? {} : { ownChange: own }),
    ...(factor === null && { mayBeOfFormat: true }),
    ...(noise === null ? {} : { noise }),
    verdict: isSame ? 'same' : isBetter ? 'better' : 'worse',
  }
  return [measure]
}

/** What is left of a change for the worse if the first value looked better by `factor`. */
function withoutFactor(change: number, factor: number, better: 'higher' | 'lower'): number {
  // The first rate is known to be too low, which would hide a regression.
  if (factor < 1) return (1 + change) * factor - 1

  return better === 'higher'
    ? Math.max(change, Math.min(0, ((1 + change) * factor || 0) - 1))
    : Math.min(change, Math.max(0, (1 + change) / factor - 1))
}

/** One sentence for each way in which the formats of the first and the last run have changed figures. */
function recounts(first: Subjects, last: Subjects, called: readonly string[]): string[] {
  const found = [...first].flatMap(([name, base]) => {
    const metrics = new Set([...base.main, ...base.followed.map((one) => one.name), 'ops', 'p99', 'pause'])
    const other = last.get(name)
    if (other === undefined) return []

    const rules = [...metrics].flatMap((metric) => recounted(base, other, metric, null))
    return rules.map(({ how }) => ({ name, text: `only ${called.at(base.format > other.format ? 0 : -1)} ${how}` }))
  })
  return [...Map.groupBy(found, ({ text }) => text)].map(
    ([text, own]) =>
      `the result formats differ: ${text}, which may change ${listed([...new Set(own.map(({ name }) => name))])}`,
  )
}

export function curvesOf({ answers, stages }: RunSummary): Curve[] {
  const points = answers.flatMap((answer) => answer.points).filter(({ steps }) => isCurve(steps))
  const curves = Map.groupBy(points, ({ part, steps }) => [part, ...steps.slice(1).map(({ value }) => value)].join('-'))
  return [...curves].map(([name, own]) => ({
    name,
    setting: own[0]?.steps[0]?.setting ?? '',
    points: own.flatMap((point) => curvePoint(point, stages)),
    knee: own.find(({ isKnee }) => isKnee)?.sequences[0] ?? null,
    ended: own.at(-1)?.ended ?? '',
  }))
}

function curvePoint(
  { sequences: [sequence = 0], counted, steps, metrics }: AnswerPoint,
  stages: readonly StageSummary[],
): CurvePoint[] {
  const results = stages.filter((stage) => counted.includes(stage.sequence))
  const sum = (key: Totals): number =>
    opsOf({ results }).reduce((all, op) => all + (figureOf({ results }, op, key) ?? 0), 0)
  // Older results have no percentiles of all operations together.
  const value = (name: string): number =>
    (readingIn(metrics, name) ?? metrics.find((one) => one.name === name))?.value ?? 0
  const agents = (results[0]?.counted.length ?? 0) + (results[0]?.partial.length ?? 0)
  const totals = { count: sum('count'), bytes: sum('bytes'), errors: sum('errors') }
  const rates = { opsPerSecond: value('ops'), mibPerSecond: value('throughput') }
  const times = { meanUs: value('mean'), p50Us: value('p50'), p99Us: value('p99') }
  return totals.count === 0 ? [] : [{ sequence, value: steps[0]?.value ?? '', agents, ...totals, ...rates, ...times }]
}

function unfinished(
  { status, verdict, damaged }: Pick<RunSummary, 'status' | 'verdict' | 'damaged'>,
  called = '',
): string[] {
  if (damaged !== undefined) return [`the result folder of ${called} is incomplete: ${describeDamage(damaged)}`]
  if (verdict === 'data_lost') return [`${called} lost data`]
  if (status !== 'completed')
    return [`${called} didn't complete: ${status === 'running' ? 'unfinished' : status.replace('_', ' ')}`]
  if (verdict === 'unfinished') return [`the results of ${called} are incomplete`]
  return verdict === 'failed' ? [`a stage of ${called} failed`] : []
}

/** A curve may end at another step than before, as long as the two have a step in common. */
function lacking(first: Subjects, last: Subjects, called = ''): string[] {
  const measured = [...first].filter(([, { main }]) => main.length > 0)
  if (measured.length === 0) return ['the first run has no measured stage']
  const shared = new Set(
    measured.flatMap(([name, { part }]) => (last.has(name) && name.startsWith(`${part}-`) ? [part] : [])),
  )
  const sentences = measured.flatMap(([name, { part, main, metrics }]) => {
    const twin = last.get(name)
    // A missing part is named once, not with each of its steps and jobs.
    if (twin === undefined)
      return shared.has(part) ? [] : [`stage ${last.has(part) ? name : part} is missing in ${called}`]
    if (twin.main.length === 0) return [`stage ${part} is not a measurement in ${called}`]
    const judged = metrics.filter((one) => main.includes(one.name) && (one.op !== null || !metricOf(one.name)?.ofOp))
    const gone = judged.filter((one) => valueIn(twin.metrics, one.name, one.op) === null)
    return [...Map.groupBy(gone, ({ op }) => op)].map(([op, own]) => {
      const titles = own.map((one) => metricOf(one.name)?.title ?? one.name)
      return `${name}, ${op ?? 'all'}: ${called} has no ${titles.join(', ')}`
    })
  })
  return [...new Set(sentences)]
}

/** `isListed`: the changes of the plan are listed. */
function differences(runs: readonly Digest[], isListed: boolean): string[] {
  const differing = (what: string, values: readonly string[]): string[] => {
    const changed = values.filter((value, at) => value !== '' && value !== values[at - 1])
    return new Set(changed).size > 1 ? [`the ${what} differ: ${listed(changed, 8)}`] : []
  }
  return [
    ...(!isListed && new Set(runs.map(({ hash }) => hash)).size > 1 ? ['the plans differ'] : []),
    ...differing(
      'numbers of agents',
      runs.map(({ agents }) => `${agents.length}`),
    ),
    ...differing(
      'versions of Paceline',
      runs.map(({ version }) => version),
    ),
  ]
}

/** One sentence for each cause, which begins with the runs that have it. */
function doubts(runs: readonly Digest[], called: readonly string[]): string[] {
  const all = runs.flatMap((run, at) => [...run.causes].map(([key, topic]) => ({ key, topic, run, at })))

  return [...Map.groupBy(all, ({ key }) => key).values()].flatMap((own) => {
    const causes = own.flatMap(({ topic }) => [...topic.told, ...topic.explained])
    const [first, ...others] = causes.filter(({ code }) => distortsComparison(code, own.length === runs.length))
    if (first === undefined) return []

    const agents = [...new Set(own.flatMap(({ run }) => run.agents))]
    const letters = listed(own.map(({ at }) => (own.length === 1 && called[at]) || letterOf(at, runs.length)))
    const { text } = mergedSentence([first, ...others.filter(({ code }) => code === first.code)], agents)
    return `${letters}: ${text}`
  })
}

function distortsComparison(code: string, isInAllRuns: boolean): boolean {
  const { severity, effect, checks, shown } = rowOf(code) ?? {}
  if (shown === 'in_comparisons') return !isInAllRuns

  // `gaps` names the stages whose outcome a cause has changed.
  return severity === 'limit' || (effect === undefined && checks !== undefined)
}

/** The stages that went wrong in a run, and those that only one run has. */
function gaps(all: readonly Digest[], called: readonly string[]): string[] {
  const having = Map.groupBy(
    all.flatMap(({ answers }) => [...new Set(answers)]),
    (name) => name,
  )
  return all.flatMap(({ troubled, answers }, at) => [
    ...troubled.map(({ name, outcome }) => `${called[at]}: stage ${name} is ${outcome}`),
    ...answers.filter((name) => having.get(name)?.length === 1).map((name) => `stage ${name} is only in ${called[at]}`),
  ])
}

/** "A" for the first run, or "run 1" if the letters don't suffice for all. */
export function letterOf(at: number, runs: number): string {
  return runs <= 26 ? String.fromCharCode(65 + at) : `run ${at + 1}`
}
