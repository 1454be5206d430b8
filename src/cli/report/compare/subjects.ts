/** What a comparison takes from one run: its subjects, and a digest that is small enough to keep for thousands of runs. Pure. */

import {
  type Answer,
  type AnswerPoint,
  countsWaiting,
  FINDINGS,
  type Figures,
  headlineOf,
  isCurve,
  metricOf,
  type Reading,
  type RunSummary,
  readingIn,
  readingsOf,
  type StageSummary,
  type Verdict,
} from '../../model/mod.ts'
import { joinReadings, medianOf, type PerfRow } from '../../results/mod.ts'
import { type Samples, samplesOf } from '../timeline/stage-samples.ts'
import { warningTopics } from '../warnings.ts'
import { LOGGED, noiseOf, noiseOfIterations } from './noise.ts'

export interface ComparedRun {
  readonly name: string
  /** Name of its result folder, if it was read from one. */
  readonly folder?: string
  readonly status: string
  readonly verdict: Verdict
  readonly agents: number
  /** Start of its first stage: UTC, ms; null if unknown. */
  readonly startedAt: number | null
}

/** What is compared as one: a point of an answer, or a stage that only sets up. */
export interface Subject {
  /** The same for all steps of a curve. */
  readonly part: string
  /** The result format of its run. */
  readonly format: number
  /** The planned time of one iteration; null if no duration ends it. */
  readonly expectedSeconds: number | null
  /** Metrics that are judged, the headline first; none if it isn't a measurement. */
  readonly main: readonly string[]
  /** What a trend follows, the headline first. Empty unless it ran to its end, and is the answer of its part. */
  readonly followed: readonly Reading[]
  readonly metrics: readonly Reading[]
  /** The number of failures of each of its operations. */
  readonly errors: ReadonlyMap<string, number | null>
  /** The iterations that `metrics` is made from, and their logs. Both are empty in a digest. */
  readonly results: readonly StageSummary[]
  readonly samples: readonly Samples[]
}

export type Subjects = ReadonlyMap<string, Subject>

/** A run without its iterations and without the results of single agents. */
export interface Digest extends Pick<RunSummary, 'hash' | 'status' | 'verdict' | 'damaged' | 'agents'> {
  readonly run: ComparedRun
  readonly version: string
  readonly subjects: Subjects
  /** Names of its measured stages. */
  readonly answers: readonly string[]
  /** Iterations that weren't a plain success, except for steps that broke the limit of their curve. */
  readonly troubled: readonly Pick<StageSummary, 'name' | 'outcome'>[]
  readonly causes: ReturnType<typeof warningTopics>
}

export function digestOf(summary: RunSummary, folder?: string): Digest {
  const { hash, status, verdict, damaged, agents, machines, answers, stages } = summary
  const names = { name: `${summary.run} plan ${summary.plan}`, ...(folder === undefined ? {} : { folder }) }
  const overloaded = answers.flatMap(({ points }) =>
    points.flatMap((one) => (one.outside || one.wasBusy ? one.sequences : [])),
  )
  return {
    hash,
    status,
    verdict,
    damaged,
    agents,
    run: { ...names, status, verdict, agents: agents.length, startedAt: startOf(summary) },
    version: machines[0]?.version ?? '',
    subjects: new Map([...subjectsOf(summary)].map(([name, one]) => [name, { ...one, results: [] }])),
    answers: answers.map(({ name }) => name),
    troubled: stages.flatMap(({ name, sequence, outcome }) =>
      outcome === 'complete' || overloaded.includes(sequence) ? [] : { name, outcome },
    ),
    causes: warningTopics(summary),
  }
}

/** When a run began: UTC, ms; null if no agent has reported. */
export function startOf({ stages }: RunSummary): number | null {
  const starts = stages.flatMap(({ agents }) => agents.map(({ startedAt }) => startedAt))
  return starts.length === 0 ? null : starts.reduce((earliest, one) => Math.min(earliest, one))
}

/** By name, in order. Names can repeat: the second stage of a name becomes `name (2)`. */
export function subjectsOf({ format, stages, answers, outline }: RunSummary, log: readonly PerfRow[] = []): Subjects {
  const samples = samplesOf(stages, log)
  const planned = outline.stages.flatMap(({ iterations }) => iterations)
  const subjects = new Map<string, Subject>()
  const add = (
    title: string,
    { part, metrics, counted }: Pick<AnswerPoint, 'part' | 'metrics' | 'counted'>,
    main: readonly string[],
    followed: readonly Reading[] = [],
  ) => {
    let name = title
    for (let nth = 2; subjects.has(name); nth += 1) name = `${title} (${nth})`
    const results = stages.filter(({ sequence }) => counted.includes(sequence))
    // Logs only stand for a single iteration.
    const [only] = results.length === 1 ? results.filter((one) => !FINDINGS.some((kind) => kind.endsAtOnce?.(one))) : []
    const own = samples.filter(({ sequence, agent }) => sequence === only?.sequence && only.counted.includes(agent))
    const expectedSeconds = planned.find(({ sequence }) => sequence === counted[0])?.expectedSeconds ?? null
    const common = { part, format, expectedSeconds }
    subjects.set(name, { ...common, main, followed, metrics, errors: errorsOf(results), results, samples: own })
    const ofOps = main.filter((metric) => metricOf(metric)?.ofOp !== undefined)
    for (const [job, alone] of jobsIn(results)) {
      const measured = {
        metrics: joinReadings(alone, countsWaiting(format)),
        errors: errorsOf(alone),
        results: alone,
        samples: [],
      }
      subjects.set(`${name}, ${job}`, { ...common, main: ofOps, followed: [], ...measured })
    }
  }
  for (const { sequence, name, metrics } of stages) {
    const answer = answers.find(({ sequences }) => sequences.includes(sequence))
    if (answer === undefined && metrics.length > 0) add(name, { part: name, metrics, counted: [sequence] }, [])
    if (answer?.sequences[0] !== sequence) continue
    if (outline.stages.some(({ limit, iterations }) => limit?.isSearch && iterations[0]?.sequence === sequence)) {
      // The steps of a search differ from run to run, and its latency is always near the limit. So only the rate that it found counts.
      for (const point of answer.points.filter(({ isChosen }) => isChosen)) {
        const rate = point.isWhole ? readingIn(point.metrics, 'ops') : undefined
        add(point.part, point, ['ops'], rate === undefined ? [] : [rate])
      }
      continue
    }
    if (outline.stages.some(({ isPeak, name }) => isPeak && name === answer.name)) {
      // On a flat curve, chance chooses the depth of a peak, and with it the latency. So only its rate counts.
      for (const point of answer.points.filter(({ isChosen }) => isChosen)) {
        const followed = followedIn(point, answer, { stages, outline })
        add(point.part, point, [followed[0]?.name ?? 'ops'], followed)
      }
      continue
    }
    const titles = answer.points.map(({ part, steps }) =>
      [part, ...steps.toReversed().map(({ value }) => value)].join('-'),
    )
    for (const [at, point] of answer.points.entries()) {
      const title = titles[at] ?? ''
      // Rounds that runs follow only bring the storage into its steady state.
      if (titles.includes(title, at + 1)) add(`${title} (${point.repeat}s)`, point, [])
      else add(title, point, answer.main, followedIn(point, answer, { stages, outline }))
    }
  }
  return subjects
}

function followedIn(
  point: AnswerPoint,
  { name, main }: Answer,
  run: Pick<RunSummary, 'stages' | 'outline'>,
): Reading[] {
  if (!point.isChosen || !point.isWhole) return []
  const results = run.stages.filter(({ sequence }) => point.counted.includes(sequence))
  const expect = run.outline.stages.find((stage) => stage.name === name)?.expect ?? []
  const headline = headlineOf({ ...point, results }, main, expect)
  const others = main.map((metric) => readingIn(point.metrics, metric))
  // Other metrics of a curve than its load depend on which step is the best.
  const followed = isCurve(point.steps) ? [headlineOf({ ...point, results }, main, [])] : [headline, ...others]
  const all = [...new Set(followed)].filter((one) => one !== undefined)
  // Both rates say the same.
  const rates = all.filter((one) => one.name === 'ops' || one.name === 'throughput')
  return all.filter((one) => !rates.includes(one, 1))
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
export function figureOf(
  { results }: Pick<Subject, 'results'>,
  op: string,
  key: Exclude<keyof Figures, 'op'>,
): number | null {
  const values = results.flatMap(({ ops }) => ops.find((one) => one.op === op)?.[key] ?? [])
  return values.length === 0 ? null : medianOf(values)
}

export function opsOf({ results }: Pick<Subject, 'results'>): string[] {
  return [...new Set(results.flatMap(({ ops }) => ops.map(({ op }) => op)))]
}

function errorsOf(results: readonly StageSummary[]): Subject['errors'] {
  return new Map(opsOf({ results }).map((op) => [op, figureOf({ results }, op, 'errors')]))
}

export function valueIn(metrics: readonly Reading[], name: string, op: string | null): number | null {
  return metrics.find((one) => one.name === name && one.op === op)?.value ?? null
}

/** Iterations are equal runs, so they are the best estimate. Without them, the logs of single iterations give one. */
export function noiseBetween(
  base: Subject,
  other: Subject,
  metric: string,
  op: string | null,
  change: number,
): number | null {
  const valuesIn = ({ results }: Subject): number[] => results.flatMap((one) => valueIn(one.metrics, metric, op) ?? [])
  const logged = LOGGED[metric]
  const ofLogs = () =>
    logged === undefined ? null : noiseOf([base.samples, other.samples], op ?? 'get', logged, change)
  return noiseOfIterations(valuesIn(base), valuesIn(other), change) ?? ofLogs()
}
