/** Compares the answers of runs: each step and part of a stage by its median, never single rounds or runs. Pure. */

import {
  type AnswerPoint,
  FINDINGS,
  type Figures,
  metricOf,
  type Reading,
  type RunSummary,
  readingIn,
  readingsOf,
  ruleOf,
  type StageSummary,
  type Unit,
  type Verdict,
} from '../../model/mod.ts'
import { describeDamage, joinReadings, medianOf, type PerfRow } from '../../results/mod.ts'
import { listed } from '../../shared/format.ts'
import { type Samples, samplesOf } from '../timeline/stage-samples.ts'
import { causesIn, warningOf } from '../warnings.ts'
import { LOGGED, noiseOf, noiseOfIterations } from './noise.ts'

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
}

export interface ComparedRun {
  readonly name: string
  readonly status: string
  readonly verdict: Verdict
  readonly agents: number
  /** Start of its first stage: UTC, ms; null if unknown. */
  readonly startedAt: number | null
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

/** Smaller changes are as likely noise. */
const SAME_SHARE = 0.03

/** What is compared as one: a point of an answer, or a stage that only sets up. */
interface Subject {
  /** The same for all steps of a curve. */
  readonly part: string
  /** Metrics that are judged; none if it isn't a measurement. */
  readonly main: readonly string[]
  readonly metrics: readonly Reading[]
  /** The iterations that `metrics` is made from. */
  readonly results: readonly StageSummary[]
  readonly samples: readonly Samples[]
}

type Subjects = ReadonlyMap<string, Subject>

export function compareRuns(base: RunSummary, other: RunSummary, more: ComparedMore = {}): Comparison {
  const [first, last] = [subjectsOf(base, more.logs?.[0]), subjectsOf(other, more.logs?.[1])]
  const all = [base, ...(more.between ?? []), other]
  const subjects = [first, ...(more.between ?? []).map((run) => subjectsOf(run)), last]
  const names = new Set(subjects.flatMap((own) => [...own.keys()]))
  const { changes = [] } = more
  // Plans are numbered from 1 again after a restart, so runs may have the same name.
  const called = all.map((run, at) => `${letterOf(at)} (${nameOf(run)})`)
  const others = curvesOf(other)
  return {
    base: runOf(base),
    other: runOf(other),
    runs: all.map(runOf),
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
      ...differences(all, changes.length > 0),
      ...all.flatMap((run, at) => gaps(run, called[at] ?? '', all)),
      ...doubts(all, called),
    ],
    unjudged: [
      ...unfinished(base, called[0]),
      ...unfinished(other, called.at(-1)),
      ...lacking(first, last, called.at(-1)),
    ],
  }
}

/** By name, in order. Names can repeat: the second stage of a name becomes `name (2)`. */
function subjectsOf({ stages, answers }: RunSummary, log: readonly PerfRow[] = []): Subjects {
  const samples = samplesOf(stages, log)
  const subjects = new Map<string, Subject>()
  const add = (
    title: string,
    { part, metrics, counted }: Pick<AnswerPoint, 'part' | 'metrics' | 'counted'>,
    main: readonly string[],
  ) => {
    let name = title
    for (let nth = 2; subjects.has(name); nth += 1) name = `${title} (${nth})`
    const results = stages.filter(({ sequence }) => counted.includes(sequence))
    // Logs only stand for a single iteration.
    const [only] = results.length === 1 ? results.filter((one) => !FINDINGS.some((kind) => kind.endsAtOnce?.(one))) : []
    const own = samples.filter(({ sequence, agent }) => sequence === only?.sequence && only.counted.includes(agent))
    subjects.set(name, { part, main, metrics, results, samples: own })
    const ofOps = main.filter((metric) => metricOf(metric)?.ofOp !== undefined)
    for (const [job, alone] of jobsIn(results)) {
      subjects.set(`${name}, ${job}`, { part, main: ofOps, metrics: joinReadings(alone), results: alone, samples: [] })
    }
  }
  for (const { sequence, name, metrics } of stages) {
    const answer = answers.find(({ sequences }) => sequences.includes(sequence))
    if (answer === undefined && metrics.length > 0) add(name, { part: name, metrics, counted: [sequence] }, [])
    if (answer?.sequences[0] !== sequence) continue
    const titles = answer.points.map(({ part, steps }) =>
      [part, ...steps.toReversed().map(({ value }) => value)].join('-'),
    )
    for (const [at, point] of answer.points.entries()) {
      const title = titles[at] ?? ''
      // Rounds that runs follow only bring the storage into its steady state.
      if (titles.includes(title, at + 1)) add(`${title} (${point.repeat}s)`, point, [])
      else add(title, point, answer.main)
    }
  }
  return subjects
}

/** Named workload entries and the sections of a fio job, each as if it had run alone. One that is the whole stage is left out. */
function jobsIn(results: readonly StageSummary[]): Map<string, StageSummary[]> {
  const count = (ops: readonly Figures[]): number => ops.reduce((sum, one) => sum + one.count + one.errors, 0)
  const jobs = results.flatMap((stage) =>
    stage.jobs
      .filter(({ ops }) => stage.jobs.length > 1 || count(ops) < count(stage.ops))
      .map(({ name, ops }) => ({ ...stage, name, ops, metrics: readingsOf({ ...stage, ops }, null) })),
  )
  return Map.groupBy(jobs, ({ name }) => name)
}

/** The median of the iterations; null if they don't have the operation. */
function figureOf({ results }: Pick<Subject, 'results'>, op: string, key: Exclude<keyof Figures, 'op'>): number | null {
  const values = results.flatMap(({ ops }) => ops.find((one) => one.op === op)?.[key] ?? [])
  return values.length === 0 ? null : medianOf(values)
}

function opsOf({ results }: Pick<Subject, 'results'>): string[] {
  return [...new Set(results.flatMap(({ ops }) => ops.map(({ op }) => op)))]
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

function valueIn(metrics: readonly Reading[], name: string, op: string | null): number | null {
  return metrics.find((one) => one.name === name && one.op === op)?.value ?? null
}

/** What at least two runs have, the headline first. */
function comparedStages(stage: string, inRuns: readonly (Subject | undefined)[]): ComparedStage[] {
  const known = inRuns.filter((one) => one !== undefined)
  const main = known.at(-1)?.main ?? []
  const own = main.filter((name) => metricOf(name)?.ofOp === undefined)
  const usual = new Set([...USUAL.map(({ metric }) => metric), ...main.filter((name) => !own.includes(name))])
  // A kind's own headline comes before the usual rows.
  const names = own.includes(main[0] ?? '') ? [...own, ...usual] : [...usual, ...own]
  return [null, ...new Set(known.flatMap(opsOf))].flatMap((op) => {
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
    one === undefined ? null : isCount ? figureOf(one, op, 'errors') : valueIn(one.metrics, metric, op),
  )
  const known = values.filter((value) => value !== null)
  if (rule === undefined || known.length < 2 || known.every((value) => value === 0)) return []
  const [first = 0, last = 0] = [known[0], known.at(-1)]
  const change = first === 0 ? null : last / first - 1
  const [base, other] = [inRuns[0], inRuns.at(-1)]
  const noise =
    change === null || isCount || base === undefined || other === undefined
      ? null
      : noiseBetween(base, other, metric, op, change)
  const isSame = first === last || (change !== null && Math.abs(change) < Math.max(SAME_SHARE, noise ?? 0))
  const isBetter = rule.better === 'higher' ? last > first : last < first
  const measure: ComparedMeasure = {
    name: USUAL.find((one) => one.metric === metric)?.name ?? rule.title,
    metric,
    unit: isCount ? 'count' : rule.unit,
    isJudged: isMain && values[0] !== null && values.at(-1) !== null,
    values,
    change,
    ...(noise === null ? {} : { noise }),
    verdict: isSame ? 'same' : isBetter ? 'better' : 'worse',
  }
  return [measure]
}

/** Iterations are equal runs, so they are the best estimate. Without them, the logs of single iterations give one. */
function noiseBetween(base: Subject, other: Subject, metric: string, op: string | null, change: number): number | null {
  const valuesIn = ({ results }: Subject): number[] => results.flatMap((one) => valueIn(one.metrics, metric, op) ?? [])
  const logged = LOGGED[metric]
  const ofLogs = () =>
    logged === undefined ? null : noiseOf([base.samples, other.samples], op ?? 'get', logged, change)
  return noiseOfIterations(valuesIn(base), valuesIn(other), change) ?? ofLogs()
}

export function curvesOf({ answers, stages }: RunSummary): Curve[] {
  const points = answers.flatMap((answer) => answer.points).filter(({ steps }) => steps.length > 0)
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

function unfinished({ status, verdict, damaged }: RunSummary, called = ''): string[] {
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
function differences(runs: readonly RunSummary[], isListed: boolean): string[] {
  const warnings: string[] = []
  if (!isListed && new Set(runs.map(({ hash }) => hash)).size > 1) warnings.push('the plans differ')
  const agents = runs.map((run) => run.agents.length)
  if (new Set(agents).size > 1) warnings.push(`the numbers of agents differ: ${agents.join(', ')}`)
  const versions = runs.map(({ machines }) => machines[0]?.version ?? '')
  if (new Set(versions.filter(Boolean)).size > 1)
    warnings.push(`the versions of Paceline differ: ${versions.join(', ')}`)
  return warnings
}

/** One sentence for each cause, which begins with the runs that have it. */
function doubts(runs: readonly RunSummary[], called: readonly string[]): string[] {
  const found = runs.flatMap((run, at) => [...causesIn(run)].map(([cause, group]) => ({ cause, group, run, at })))
  return [...Map.groupBy(found, ({ cause }) => cause).values()].flatMap((own) => {
    const told = own
      .flatMap(({ group }) => group)
      .filter(({ code }) => {
        const { isLimit, effect, breaks, doubts, changesMeaning } = ruleOf(code) ?? {}
        return changesMeaning
          ? own.length < runs.length
          : isLimit || (effect === undefined && (breaks ?? doubts) !== undefined)
      })
    const agents = [...new Set(own.flatMap(({ run }) => run.agents))]
    const letters = listed(own.map(({ at }) => (own.length === 1 && called[at]) || letterOf(at)))
    return warningOf(told, { stages: [], answers: [], reason: '', agents }).map(({ text }) => `${letters}: ${text}`)
  })
}

/** What a run lacks, or has alone. */
function gaps(run: RunSummary, called: string, all: readonly RunSummary[]): string[] {
  const others = all.filter((one) => one !== run)
  const elsewhere = new Set(others.flatMap(({ answers }) => answers.map(({ name }) => name)))
  const alone = others.length === 0 ? [] : run.answers.filter(({ name }) => !elsewhere.has(name))
  const troubled = run.stages.filter(({ outcome }) => outcome !== 'complete')
  return [
    ...unfinished(run, called),
    ...troubled.map(({ name, outcome }) => `${called}: stage ${name} is ${outcome}`),
    ...alone.map(({ name }) => `stage ${name} is only in ${called}`),
  ]
}

/** "A" for the first run. */
export function letterOf(at: number): string {
  return at < 26 ? String.fromCharCode(65 + at) : `run ${at + 1}`
}

function nameOf({ run, plan }: RunSummary): string {
  return `${run} plan ${plan}`
}

function runOf(summary: RunSummary): ComparedRun {
  const { status, verdict, agents } = summary
  return { name: nameOf(summary), status, verdict, agents: agents.length, startedAt: startOf(summary) }
}

/** When a run began: UTC, ms; null if no agent has reported. */
export function startOf({ stages }: RunSummary): number | null {
  const starts = stages.flatMap(({ agents }) => agents.map(({ startedAt }) => startedAt))
  return starts.length === 0 ? null : starts.reduce((earliest, one) => Math.min(earliest, one))
}
