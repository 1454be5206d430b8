/** Finds the parts of the load that vary within a phase, and puts its loads in order. Pure. */

import { amountOf, axisRank, LANES, type Load } from '../../criteria/mod.ts'
import { keyOf, type Loaded } from './points.ts'

/**
 * Returns the names of the load's parameters, such as size or concurrency, that vary within a group of runs, the x axis first. A parameter
 * that only differs between groups is what they compare, and is left out. `groups`: one phase's measurements in each group. `stepped`:
 * settings of `steps`, which count even with one value.
 */
export function varyingParts(groups: readonly (readonly Loaded[])[], stepped: readonly string[] = []): string[] {
  const all = new Set(groups.flat().flatMap(({ load }) => Object.keys(load)))
  const varying = [...all].filter((part) => stepped.includes(part) || groups.some((own) => variesIn(own, part)))
  const others = varying.filter((part) => !LANES.includes(part))
  const parts = [...others, ...(others.length < varying.length ? lanePartsOf(groups, others, varying) : [])]

  // The plan's own order keeps the names of turns and searches.
  if (parts.length === stepped.length && stepped.every((part) => parts.includes(part))) return [...stepped]
  return parts.sort((a, b) => axisRank(a) - axisRank(b) || a.localeCompare(b))
}

/** Returns a measurement as people read it: its `load` is what one agent can have in flight, over all targets. */
export function asInFlight<T extends Loaded>(measurement: T): T {
  return { ...measurement, load: measurement.inFlight }
}

/** Tells whether a measurement's value for this part of the load is known, if only as the default. */
export function knows({ load, isLoadKnown }: Loaded, part: string): boolean {
  return isLoadKnown || part in load
}

function variesIn(measurements: readonly Loaded[], part: string): boolean {
  const known = measurements.filter((one) => knows(one, part))
  return countOf(known, [part]) > 1
}

function countOf(measurements: readonly Loaded[], parts: readonly string[]): number {
  return new Set(measurements.map(({ load }) => keyOf(load, parts))).size
}

/**
 * The fewest of concurrency, jobs and depth that tell the loads apart. With 4 files, `--concurrency 1,8` gets 1 and 4 jobs, and is still
 * one curve. `--depth 1,8` with 1 job and then with 4 jobs is two rows by depth, and not four by concurrency.
 */
function lanePartsOf(
  groups: readonly (readonly Loaded[])[],
  others: readonly string[],
  varying: readonly string[],
): string[] {
  const all = groups.flat()
  const known = groups.map((own) => own.filter(({ isLoadKnown }) => isLoadKnown))
  const hasOwnJobs = all.some(({ jobsFrom, load }) => jobsFrom === 'plan' && load.jobs !== '1')

  const isGrid = (pair: readonly string[], own: readonly Loaded[]): boolean => {
    const [first = 0, second = 0] = pair.map((part) => countOf(own, [part]))
    return first > 1 && second > 1 && countOf(own, pair) === first * second
  }
  const pairs = [
    ['depth', 'jobs'],
    ['concurrency', 'jobs'],
    ['concurrency', 'depth'],
  ]
  const grids = hasOwnJobs ? pairs.filter((pair) => known.some((own) => isGrid(pair, own))) : []

  const singles = hasOwnJobs ? ['jobs', 'depth', 'concurrency'] : ['concurrency', 'jobs']
  const last = hasOwnJobs ? ['depth', 'jobs'] : ['concurrency', 'jobs']
  const usual = [
    ...(varying.includes('concurrency') || hasOwnJobs ? [] : [[]]),
    ...singles.filter((part) => varying.includes(part)).map((part) => [part]),
    last,
  ]

  const separates = (parts: readonly string[]): boolean =>
    known.every((own) => countOf(own, [...others, ...parts]) === countOf(own, [...others, ...LANES]))
  const rowsWith = (parts: readonly string[]): number => countOf(all, [...others, ...parts])
  const [best = last] = (grids.length > 0 ? grids : usual).filter(separates).sort((a, b) => rowsWith(a) - rowsWith(b))
  return best
}

/**
 * Returns the distinct values of one parameter of these loads, with undefined (the default) first. Amounts ascend. Operations and mixes
 * (`op`) are sorted by name, because a loop may run them in any order. Other values keep their order.
 */
export function valuesOf(loads: readonly Load[], part: string): (string | undefined)[] {
  const values = [...new Set(loads.map((load) => load[part]))]
  const given = values.filter((value) => value !== undefined)

  if (given.every((value) => amountOf(value) !== null))
    given.sort((a, b) => (amountOf(a)?.value ?? 0) - (amountOf(b)?.value ?? 0))
  if (part === 'op') given.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  return given.length < values.length ? [undefined, ...given] : given
}

/**
 * Returns the measurements sorted by these parts of their loads, so that one whole curve follows another, however the loads were run. The
 * first part changes fastest.
 */
export function inOrder<T extends { readonly load: Load }>(measurements: readonly T[], parts: readonly string[]): T[] {
  const loads = measurements.map(({ load }) => load)
  const orders = parts.toReversed().map((part) => ({ part, values: valuesOf(loads, part) }))

  return measurements.toSorted((a, b) => {
    const gaps = orders.map(({ part, values }) => values.indexOf(a.load[part]) - values.indexOf(b.load[part]))
    return gaps.find((gap) => gap !== 0) ?? 0
  })
}

/**
 * Returns the parameters of the load, such as size or concurrency, that have the same value in all these measurements, as far as it is
 * known.
 */
export function commonLoad(measurements: readonly Loaded[]): Load {
  const parts = new Map(measurements.flatMap(({ load }) => Object.entries(load)))
  return Object.fromEntries([...parts].filter(([part]) => !variesIn(measurements, part)))
}
