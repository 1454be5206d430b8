/** Finds the same load and the same operation in all runs. Pure. */

import { amountOf, LANES, type Load, metricOf, readingIn, withoutParts } from '../../../criteria/mod.ts'
import { loadInBrief, partInWords } from '../../study/load-words.ts'
import { keyOf } from '../../study/points.ts'
import { speedOfSweep, steppedIn } from '../../study/sweeps.ts'
import { asInFlight, commonLoad, inOrder, varyingParts } from '../../study/varying.ts'
import { commonNames, type PlacedStep, phasesOf, type RunGroup } from './phases.ts'
import type { MeasuredRun } from './runs.ts'
import type { MeasuredStep, Measurement } from './steps.ts'

/** One load of one phase, in all runs that have it. */
export interface MatchedStep {
  /** Its phase with the values that vary, as steps are called: "get-4KiB-8". */
  readonly name: string
  /** The same, or with words if its numbers alone don't say what they are: "randread, 2 jobs, depth 8". */
  readonly title: string
  /** For a sentence: "4 KiB gets at depth 8". */
  readonly words: string
  readonly phase: string
  /** The parts that all its runs have in common. */
  readonly load: Load
  /** The parts of the load that make the rows of its phase, the x axis first. */
  readonly varying: readonly string[]
  /** In order of time. */
  readonly inRuns: ReadonlyMap<MeasuredRun, MeasuredStep>
  readonly newest: MeasuredStep
  /** "get/read" stands for an operation that has two names. */
  readonly ops: readonly string[]
}

/** One figure in all runs. */
export interface Figure {
  readonly step: MatchedStep
  /** Null: all operations together, or the stage as a whole. */
  readonly op: string | null
  readonly metric: string
}

/**
 * Matches the steps of all runs by their phase and load, and returns one item for each load, with the runs that have it. `runs`: in order
 * of time.
 */
export function matchedSteps(runs: readonly MeasuredRun[], groups: readonly RunGroup[]): MatchedStep[] {
  const rows = [...phasesOf(runs, groups)].flatMap(([phase, all]) => rowsOf(phase, all))

  // A cold and a warm get have the same load, and a depth of 8 and a rate of 8 the same name.
  const byWords = Map.groupBy(rows, ({ words }) => words)
  const byName = Map.groupBy(rows, ({ name }) => name)
  return rows.map((row) => {
    const name = byName.get(row.name)?.length === 1 ? row.name : titleOf(row.phase, row.varying, row.newest)
    const words = byWords.get(row.words)?.length === 1 ? row.words : `${row.words} (${name})`
    return { ...row, name, words, title: name === row.name ? row.title : name }
  })
}

function rowsOf(phase: string, all: readonly PlacedStep[]): MatchedStep[] {
  const compared = all.filter(({ isCompared }) => isCompared).map(asRow)
  // Without a label and a plan, nothing says that two runs are the same test.
  const groups = Map.groupBy(compared, ({ group, run }) =>
    run.about.label === undefined && run.settings.plan === null ? run : group,
  )
  const varying = varyingParts([...groups.values()], steppedIn(compared))
  const speed = speedOfSweep(compared, varying)

  const rows = Map.groupBy(inOrderOfDepths(compared, varying), ({ load, step: { suffix, entry } }) =>
    JSON.stringify([keyOf(load, varying), suffix, entry]),
  )
  return [...rows.values()].flatMap((placed) => {
    const own = placed.map(({ step }) => step)
    const steps = varying.length === 0 ? own : own.map((step) => asPointOfSweep(step, speed))
    const newest = steps.at(-1)
    if (newest === undefined) return []

    const values = varying.toReversed().flatMap((part) => newest.load[part] ?? [])
    const ending = newest.suffix + (newest.entry === null ? '' : `, ${newest.entry}`)
    const name = [phase, ...values].join('-') + ending
    const isAsPlanned = own.every(({ load, inFlight }) => keyOf(load, varying) === keyOf(inFlight, varying))
    const isClear =
      isAsPlanned && varying.filter((part) => lacksUnit(part, newest.load)).length <= 1 && varying.every(isPlainAxis)
    const shared = commonLoad(own.map(asInFlight))
    const lists = own.map(({ operations }) => [...operations.keys()])

    return {
      name,
      title: isClear || newest.steps.some(({ isTurn }) => isTurn) ? name : titleOf(phase, varying, newest),
      words: shared.op === undefined ? name : loadInBrief(shared, phase, varying) + ending,
      phase,
      load: commonLoad(own),
      varying,
      inRuns: new Map(steps.map((step) => [step.run, step])),
      newest,
      ops: [...new Set(lists.flat().map(commonNames(lists)))],
    }
  })
}

/** Sorts steps by the `load` that their stage has in flight. An entry may have another depth, but its row belongs to that of its stage. */
function inOrderOfDepths(steps: readonly PlacedStep[], varying: readonly string[]): { step: PlacedStep; load: Load }[] {
  const ofStages = new Map(
    steps.filter(({ entry }) => entry === null).map(({ load, inFlight }) => [keyOf(load), inFlight]),
  )
  const placed = steps.map((step) => ({ step, load: ofStages.get(keyOf(step.load)) ?? step.inFlight }))
  return inOrder(placed, varying)
}

function lacksUnit(part: string, load: Load): boolean {
  const isSize = part === 'size' || part === 'block_size'
  return part in load && !isSize && (amountOf(load[part])?.unit ?? 'count') === 'count'
}

/** Steps have these settings, so people know names such as "read-8". */
function isPlainAxis(part: string): boolean {
  return /^(size|block_size|concurrency|jobs|depth|io_rate|agents|threads|accelerators|copies|env\..*)$/.test(part)
}

function titleOf(phase: string, varying: readonly string[], { inFlight: load, suffix, entry }: MeasuredStep): string {
  const parts = varying.toReversed().flatMap((part) => (part in load ? partInWords(part, load[part]) : []))
  return [phase, ...parts].join(', ') + suffix + (entry === null ? '' : `, ${entry}`)
}

/** A peak or a search is one row, whichever step has given its answer. */
function asRow(step: PlacedStep): PlacedStep {
  if (!step.isFound) return step

  const searched = step.marks.stepped.flatMap((part) => (LANES.includes(part) ? LANES : part))
  const inFlight = withoutParts(step.inFlight, [...searched, 'requests'])
  return { ...step, load: withoutParts(step.load, searched), inFlight, marks: { ...step.marks, stepped: [] } }
}

/** Alone, a depth of 1 asks for the latency. As a point of a sweep, it asks for the same rate as the other points. */
function asPointOfSweep(step: PlacedStep, speed: string): PlacedStep {
  if (step.isFound || !step.main.includes(speed)) return step

  const main = [...new Set([speed, ...step.main])]
  return { ...step, main, headline: step.entry === null ? speed : null }
}

/** Returns the name that this step uses for a matched operation: "get" or "read" for "get/read". */
export function ownOp(step: MeasuredStep, op: string): string {
  return op.split('/').find((name) => step.operations.has(name)) ?? op
}

/** Returns what one run has measured for a figure. Undefined if the run lacks that load or figure. */
export function measurementIn(run: MeasuredRun, { step, op, metric }: Figure): Measurement | undefined {
  const own = step.inRuns.get(run)
  if (own === undefined) return undefined

  // The total of a single operation is that operation.
  if (op === null && metricOf(metric)?.ofOp !== undefined)
    return readingIn(own.measurements, metric) as Measurement | undefined

  const wanted = op === null ? null : ownOp(own, op)
  return own.measurements.find((one) => one.name === metric && one.op === wanted)
}

/**
 * Returns a function that tells whether a run lacks a step (a measured load) that it should have. That is so if the run measured nothing,
 * or measured a step that some run has together with the missing one. It isn't so if the run has another load of the same sweep, as the
 * runs of a shell loop do.
 */
export function droppedStepTest(
  steps: readonly MatchedStep[],
  runs: readonly MeasuredRun[],
): (run: MeasuredRun, step: MatchedStep) => boolean {
  const measured = steps.filter(({ newest }) => newest.main.length > 0)
  const stepsOf = new Map(runs.map((run) => [run, measured.filter(({ inRuns }) => inRuns.has(run))]))
  const companions = new Map(
    measured.map((step) => [
      step,
      new Set(runs.filter((run) => step.inRuns.has(run)).flatMap((run) => stepsOf.get(run) ?? [])),
    ]),
  )

  return (run, step) => {
    const own = stepsOf.get(run) ?? []
    if (step.inRuns.has(run)) return false
    if (own.length === 0) return true

    const isOtherPoint = own.some(({ phase, varying }) => phase === step.phase && varying.length > 0)
    return !isOtherPoint && own.some((other) => companions.get(step)?.has(other))
  }
}
