/** Finds the same step and the same operation in all runs. Pure. */

import { metricOf, readingIn } from '../../../model/mod.ts'
import type { MeasuredRun } from './runs.ts'
import type { MeasuredStep, Measurement } from './steps.ts'

export interface MatchedStep {
  readonly name: string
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

/** The name on object storage for one on files: "get" for "read", and "put-4KiB" for "write-4KiB". */
export function asOnObjects(name: string): string {
  return name.replace(/^read(?=$|-\d)/, 'get').replace(/^write(?=$|-\d)/, 'put')
}

/** Gives both names of a thing as one, unless a run has both. `lists`: the names in each run. */
export function commonNames(lists: readonly (readonly string[])[]): (name: string) => string {
  const sets = lists.map((names) => new Set(names))
  const all = new Set(lists.flat())
  const common = new Map<string, string>()

  for (const name of all) {
    const twin = asOnObjects(name)
    if (twin === name || !all.has(twin) || sets.some((own) => own.has(name) && own.has(twin))) continue

    const both = `${twin.replace(/-.*/, '')}/${name}`
    common.set(name, both).set(twin, both)
  }
  return (name) => common.get(name) ?? name
}

export function matchedSteps(runs: readonly MeasuredRun[]): MatchedStep[] {
  const commonName = commonNames(runs.map(({ steps }) => steps.flatMap(({ name }) => name ?? [])))
  const all = runs.flatMap((run) =>
    run.steps.flatMap((step) => (step.name === null ? [] : { run, step, name: commonName(step.name) })),
  )

  return [...Map.groupBy(all, ({ name }) => name)].flatMap(([name, named]) => {
    // A depth of 8 and a rate of 8 are both called "read-8".
    const kinds = new Set(named.map(({ step }) => steppedIn(step)).filter((kind) => kind !== ''))
    const titleOf = (kind: string): string => (kinds.size > 1 && kind !== '' ? `${name} (${kind})` : name)

    return [...Map.groupBy(named, ({ step }) => titleOf(steppedIn(step)))].flatMap(([title, own]) => {
      const lists = own.map(({ step }) => [...step.operations.keys()])
      const ops = [...new Set(lists.flat().map(commonNames(lists)))]
      const inRuns = new Map(own.map(({ run, step }) => [run, step]))
      return own.slice(-1).map(({ step }) => ({ name: title, inRuns, newest: step, ops }))
    })
  })
}

/** The settings that its steps change. The size of a block is to a read what that of an object is to a get. */
export function steppedIn({ steps }: MeasuredStep): string {
  return steps.map(({ setting }) => (setting === 'block_size' ? 'size' : setting)).join(', ')
}

/** The name that this step has for a matched operation. */
export function ownOp(step: MeasuredStep, op: string): string {
  return op.split('/').find((name) => step.operations.has(name)) ?? op
}

export function measurementIn(run: MeasuredRun, { step, op, metric }: Figure): Measurement | undefined {
  const own = step.inRuns.get(run)
  if (own === undefined) return undefined

  // The total of a single operation is that operation.
  if (op === null && metricOf(metric)?.ofOp !== undefined)
    return readingIn(own.measurements, metric) as Measurement | undefined

  const wanted = op === null ? null : ownOp(own, op)
  return own.measurements.find((one) => one.name === metric && one.op === wanted)
}
