/** Finds the same phase in all runs, also if it has another name in some. Pure. */

import { hasTooFew, type Load, loadFrom } from '../../../criteria/mod.ts'
import { keyOf } from '../../study/points.ts'
import { sweepsOf } from '../../study/sweeps.ts'
import type { Sweep } from '../../study/types.ts'
import { typicalOf } from '../statistics.ts'
import type { MeasuredRun } from './runs.ts'
import { calmest, type MeasuredStep } from './steps.ts'

export interface RunGroup {
  readonly name: string
  readonly runs: readonly MeasuredRun[]
}

export interface PlacedStep extends MeasuredStep {
  readonly run: MeasuredRun
  /** The name of its group. */
  readonly group: string
}

/**
 * Groups the steps of all runs, in order of time, by their phase: their stage, or all stages with the same `sweep`. A phase with different
 * names in different runs becomes one: "get/read".
 */
export function phasesOf(runs: readonly MeasuredRun[], groups: readonly RunGroup[]): Map<string, PlacedStep[]> {
  const groupOf = new Map(groups.flatMap(({ name, runs: own }) => own.map((run) => [run, name])))
  const commonName = commonNames(runs.map(({ steps }) => steps.map(({ phase }) => phase)))
  const all = runs.flatMap((run) =>
    run.steps.map((step) => ({ ...step, run, group: groupOf.get(run) ?? '', phase: commonName(step.phase) })),
  )

  const renamed = namesOfEqualPhases(Map.groupBy(all, ({ phase }) => phase))
  const phases = Map.groupBy(all, ({ phase }) => renamed.get(phase) ?? phase)
  return new Map([...phases].map(([phase, own]) => [phase, withOneSize(own).map((step) => ({ ...step, phase }))]))
}

/**
 * Returns the sweeps of a comparison (figures against a load that varies), with a line for each column. It uses all runs of the columns, so
 * the caller must first remove those that don't count (`countedRuns`).
 */
export function sweepsOfColumns(columns: readonly RunGroup[]): Sweep[] {
  const runs = columns.flatMap((column) => column.runs)
  const steps = [...phasesOf(runs, columns).values()].flat().filter(({ headline }) => headline !== null)

  const ofLoads = Map.groupBy(steps, ({ group, phase, suffix, load }) =>
    JSON.stringify([group, phase, suffix, keyOf(load)]),
  )
  const counted = new Set([...ofLoads.values()].flatMap(calmest))

  return sweepsOf(
    steps
      .filter((step) => counted.has(step))
      .map((step) => ({
        ...step,
        phase: step.phase + step.suffix,
        metrics: step.measurements.filter((one) => !hasTooFew(one.name, [one])),
      })),
    typicalOf,
  )
}

/** Translates the name of an operation or stage on files into that on object storage: "get" for "read", and "put-4KiB" for "write-4KiB". */
export function asOnObjects(name: string): string {
  return name.replace(/^read(?=$|-\d)/, 'get').replace(/^write(?=$|-\d)/, 'put')
}

/**
 * Returns a function that gives the names on files and on object storage one common name: "get/read" for both "get" and "read". They stay
 * apart if one run or group has both. `lists`: the names in each run or group.
 */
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

/** If one group calls a load "small" and another calls it "get", both become "small/get". */
function namesOfEqualPhases(phases: ReadonlyMap<string, readonly PlacedStep[]>): Map<string, string> {
  const known = [...phases].filter(([, own]) => own.every(({ isLoadKnown }) => isLoadKnown))
  const alike = Map.groupBy(known, ([, own]) => [...new Set(own.map(({ load }) => keyOf(load)))].sort().join())

  return new Map(
    [...alike.values()].flatMap((equal) => {
      // Within a group, equal stages are different tests, such as a cold and a warm get.
      const groups = equal.flatMap(([, own]) => [...new Set(own.map(({ group }) => group))])
      const names = equal.map(([name]) => name)
      return new Set(groups).size < groups.length ? [] : names.map((name) => [name, names.join('/')])
    }),
  )
}

/** The size of a block is to a read what that of an object is to a get. */
function withOneSize(steps: readonly PlacedStep[]): readonly PlacedStep[] {
  const isOnBlocks = ({ operations }: PlacedStep): boolean => operations.has('read') || operations.has('write')
  const isOnObjects = ({ operations }: PlacedStep): boolean => operations.has('get') || operations.has('put')
  if (!steps.some((step) => isOnObjects(step) && !isOnBlocks(step))) return steps

  return steps.map((step) => {
    if (!isOnBlocks(step) || isOnObjects(step)) return step

    const stepped = step.marks.stepped.map((part) => (part === 'block_size' ? 'size' : part))
    const resized = (load: Load): Load => loadFrom({ ...load, size: load.block_size, block_size: null })
    return { ...step, load: resized(step.load), inFlight: resized(step.inFlight), marks: { ...step.marks, stepped } }
  })
}
