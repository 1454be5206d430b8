/** The measurements of one run, each with its phase and its load. Steps and the stages of a sweep get the same form here. Pure. */

import {
  type AnswerPoint,
  countOf,
  type Depth,
  dividedRate,
  FINDINGS,
  LANES,
  type Load,
  loadFrom,
  mainAndNeighbour,
  ofMainLoad,
  opsOf,
  type RunSummary,
  type StageSummary,
  wasBuffered,
  withoutParts,
} from '../../criteria/mod.ts'
import { byPart, joinReadings, type Measurement, measurementsOf } from '../../results/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { shortSizeText } from '../../shared/quantities.ts'
import { NEIGHBOUR_NAME } from '../../work/lanes/neighbour.ts'
import { withNeighbourInWords } from './load-words.ts'

/** What it takes to sort a measurement into the rows of a study. */
export interface Loaded {
  /** The name of its stage or part, or that of the sweep that its stage is in. */
  readonly phase: string
  /** With `agents`, and with the number of jobs that really ran. */
  readonly load: Load
  /**
   * The same with the `concurrency` and `jobs` that one agent has over all targets, and with `requests` if operations have parts. People read
   * this one, and runs are matched by it. `load` has the values of the plan's keys, for the names and fields that programs read.
   */
  readonly inFlight: Load
  /** False if the plan is unknown, or if its kind of stage doesn't say. Then a missing part is unknown, and not the default. */
  readonly isLoadKnown: boolean
  /** `plan`: it has a number of jobs. `auto`: it has `jobs: auto`. `lanes`: it has none. */
  readonly jobsFrom: 'plan' | 'auto' | 'lanes'
}

export interface LoadedPoint extends Measurement, Loaded {
  /** The load of its neighbour, or null if it has none. `load` and `metrics` are those of the main load. */
  readonly neighbour: Load | null
}

/**
 * Returns each measurement of a run (a stage or one of its steps) with its phase, its load and its iterations, in the order of the plan.
 */
export function loadedPoints(summary: RunSummary): LoadedPoint[] {
  const points = byPart(measurementsOf(summary)).flatMap((steps) =>
    withoutFollowers(steps.map((step) => withLoad(step, summary.agents.length))),
  )
  const inOrder = points.toSorted((a, b) => (a.sequences[0] ?? 0) - (b.sequences[0] ?? 0))
  return withInFlight(withRepeatsJoined(inOrder))
}

function withLoad(point: Measurement, agents: number): LoadedPoint {
  const { stage, answer, all, part } = point
  const load = point.planned?.load
  const isSwept = stage?.sweep !== undefined && part.startsWith(stage.name)

  const written = answer === null ? {} : loadOfPoint(point, load ?? {}, all.map(ofMainLoad), agents)
  const own: Load = Object.assign({}, written, ...FINDINGS.map((kind) => kind.respelled?.(all[0]?.type ?? '', written)))
  return {
    ...point,
    phase: isSwept ? stage.sweep + part.slice(stage.name.length) : part,
    load: own,
    inFlight: own,
    isLoadKnown: answer !== null && load !== undefined,
    jobsFrom: load?.jobs === 'auto' ? 'auto' : countOf(load?.jobs) ? 'plan' : 'lanes',
    neighbour: mainAndNeighbour(load ?? {}).neighbour,
  }
}

/** If the limits of entries give several steps of a phase the same depth, its steps keep the plan's values, so that each has its row. */
function withInFlight(points: readonly LoadedPoint[]): LoadedPoint[] {
  const all = points.map((point) => {
    const depths = point.depths?.filter(
      ({ load, isElsewhere }) => !isElsewhere && (point.neighbour === null || load !== NEIGHBOUR_NAME),
    )
    return { ...point, inFlight: loadInFlight(point.load, depths) }
  })
  const phases = [...Map.groupBy(all, ({ phase }) => phase)]
  const merged = phases
    .filter(
      ([, own]) =>
        new Set(own.map(({ inFlight }) => keyOf(inFlight))).size < new Set(own.map(({ load }) => keyOf(load))).size,
    )
    .map(([phase]) => phase)
  return all.map((point) => (merged.includes(point.phase) ? { ...point, inFlight: point.load } : point))
}

/** Returns a load with what one agent can have in flight for these `depths` together. Without them, the load says that already. */
export function loadInFlight(load: Load, depths: readonly Depth[] = []): Load {
  const [lanes, planned] = [countOf(load.concurrency), countOf(load.jobs)]
  if (depths.length === 0 || load.concurrency === undefined) return load

  const ops = sum(depths, (one) => one.ops)
  const requests = sum(depths, (one) => one.requests)
  const jobs = planned && lanes && Math.max(1, Math.round((planned * ops) / lanes))
  return loadFrom({
    ...load,
    concurrency: ops,
    jobs,
    depth: jobs && Number((ops / jobs).toPrecision(6)),
    requests: requests > ops && requests,
  })
}

function loadOfPoint({ steps }: AnswerPoint, planned: Load, results: readonly StageSummary[], agents: number): Load {
  const load: Load = {
    agents: `${agents}`,
    ...withNeighbourInWords(planned),
    ...Object.fromEntries(steps.map((one) => [one.setting, one.value])),
  }
  const lanes = countOf(load.concurrency)
  const jobs = jobsOf(load, results)

  return loadFrom({
    ...load,
    io_rate: dividedRate(load, countOf(load.targets) ?? 1),
    size: load.size ?? (load.op === 'get' && load.range_size === undefined ? sizeFound(results) : null),
    buffered: load.buffered ?? wasBuffered(results),
    jobs,
    depth: jobs && lanes && Number((lanes / jobs).toPrecision(6)),
  })
}

/** A plan has the rate of all its targets, and an agent reports the jobs of all. A load has those of each, as a line does. */
function ofEachTarget(total: number, { targets }: Load): number {
  return Number((total / (countOf(targets) ?? 1)).toPrecision(12))
}

/** A part that changes with the steps is no setting of its own: fio's `bs` follows `env.BS`, and the lanes follow `accelerators`. */
function withoutFollowers(curve: readonly LoadedPoint[]): readonly LoadedPoint[] {
  const stepped = curve[0]?.steps.map(({ setting }) => setting) ?? []
  const kept = stepped.some((part) => part === 'agents' || LANES.includes(part)) ? [...stepped, ...LANES] : stepped
  const follows = (part: string): boolean =>
    !kept.includes(part) && new Set(curve.map(({ load }) => load[part])).size > 1

  const followers = [...new Set(curve.flatMap(({ load }) => Object.keys(load)))].filter(follows)
  return curve.map((point) => ({ ...point, load: withoutParts(point.load, followers) }))
}

/** Without jobs, each lane of a sequential load is a stream of its own, and the lanes of a random load share all files. */
function jobsOf(load: Load, results: readonly StageSummary[]): number | null {
  const { jobs, concurrency } = load
  if (jobs !== 'auto' && jobs !== 'none') return countOf(jobs) || null

  const found = results.flatMap(({ agents }) => agents.flatMap((agent) => agent.jobs ?? []))
  if (found.length > 0) return ofEachTarget(Math.max(...found), load)
  return opsOf(load).some((op) => op === 'read' || op === 'write') ? countOf(concurrency) || null : 1
}

/** No plan knows the size of existing objects. A mean of mixed sizes is hardly ever a whole number of sectors or kilobytes. */
function sizeFound(results: readonly StageSummary[]): string | null {
  const sizes = results.flatMap(({ ops }) => ops.flatMap(({ bytes, count }) => (count === 0 ? [] : bytes / count)))
  const [size = 0, ...others] = new Set(sizes)
  return size > 0 && others.length === 0 && (size % 512 === 0 || size % 1000 === 0) ? shortSizeText(size) : null
}

/** Returns a text that is the same for equal loads, to group them by. `parts`: only these count. */
export function keyOf(load: Load, parts: readonly string[] = Object.keys(load).sort()): string {
  return JSON.stringify(parts.map((part) => [part, load[part]]))
}

/** Stages of one sweep with equal loads become one point, as the runs of `repeat` do. Other equal stages stay apart. */
function withRepeatsJoined(points: readonly LoadedPoint[]): LoadedPoint[] {
  const sweeps = new Set(points.flatMap(({ stage, phase }) => (stage?.sweep === undefined ? [] : phase)))
  const groups = Map.groupBy(points, (point) =>
    sweeps.has(point.phase) && point.steady === null ? point.phase + keyOf(point.load) : point,
  )

  return [...groups.values()].flatMap((repeats) => {
    const whole = repeats.filter(({ isWhole }) => isWhole)
    const counted = whole.length > 0 ? whole : repeats
    const [first] = counted
    if (first === undefined || repeats.length === 1) return repeats

    const results = counted.flatMap((one) => one.results)
    return {
      ...first,
      repeat: first.repeat ?? 'run',
      sequences: repeats.flatMap(({ sequences }) => sequences),
      counted: results.map(({ sequence }) => sequence),
      metrics: joinReadings(results),
      all: repeats.flatMap(({ all }) => all),
      results,
    }
  })
}
